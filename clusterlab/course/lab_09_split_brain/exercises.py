"""Exercises for lab 09: fencing tokens, and a witness that votes but stores no data."""

from collections.abc import Iterator
from itertools import product
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.invariants.primary_backup import (
    FENCING,
    ONE_WRITER_PER_EPOCH,
    PROMOTIONS,
)
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, always, sometimes
from clusterlab.core.effects import Send
from clusterlab.core.naming.old_imports import module_aliases
from clusterlab.core.network import Network
from clusterlab.core.node import Deliver, Event, Node
from clusterlab.exercises.assertions import has, same, sends, sends_only
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.searches import ModelCheck
from clusterlab.exercises.unit_tests import (
    Case,
    Crash,
    UnitTest,
    in_every_case,
    prepared_node,
)
from clusterlab.experiments.split_brain.models import (
    FAILOVER_HAPPENS,
    LEASE_BOUNDS,
    NOTHING_CORRUPTED,
    lease_holders,
)
from clusterlab.protocols.client import Client, counting_writes
from clusterlab.protocols.lease import Leased
from clusterlab.protocols.primary_backup import Claim, Deposed, Granted, Vouch, Witness, Witnessed
from clusterlab.protocols.records import PRIMARY, Record
from clusterlab.protocols.shared_storage import BlockWritten, Fenced, ReadAll, Storage, WriteBlock


def _writer() -> Client:
    work = counting_writes("x")
    return Client("c1", servers=("n1", "n2"), workload=work, every_ms=100, retry_ms=300)


# --- fencing tokens ------------------------------------------------------------------------------

EPOCH_1_RECORD, EPOCH_2_RECORD = Record(1, "c1", 1), Record(2, "c2", 1)


def _disk(answer: Answer) -> Any:
    return answer("disk")


def _every_token() -> Iterator[Case]:
    """Yield cases that write to a mounted disk with the newest token and with a stale one."""
    for newest, block in product((2, 9), (0, 1)):
        mounted = (Deliver("n1", ReadAll(1)), Deliver("n2", ReadAll(newest)))
        late = Deliver("n1", WriteBlock(block, EPOCH_1_RECORD, 1))
        written = Deliver("n2", WriteBlock(block, EPOCH_2_RECORD, newest))
        refusal, done = Send("n1", Fenced(newest)), Send("n2", BlockWritten(block, newest))
        refuses, writes = ((sends(*message), sends_only(message)) for message in (refusal, done))
        after = has(blocks=(None, EPOCH_2_RECORD) if block else (EPOCH_2_RECORD,))
        yield (*mounted, late), (*refuses, has(blocks=()))
        yield (*mounted, late, late), (*refuses, has(blocks=()))
        yield (*mounted, written), (*writes, after)
        yield (*mounted, written, late), (*refuses, after)


def _leased_disk(answer: Answer) -> Demo:
    """Create two servers that take turns leasing the learner's disk."""
    return Demo(
        Leased.with_disk(answer),
        clients=[_writer()],
        network=Network(delay_ms=(10, 30)),
        invitation="Right-click the server with the crown and pause it, ideally while it is "
        "writing. Resume it after the other server has taken over. The disk's newest "
        "token should go up, and no record should be corrupted.",
    )


FENCING_TOKEN = Exercise(
    name="09/fencing",
    base=Storage,
    methods=("on_write_block",),
    requires_durability=True,
    demo=_leased_disk,
    source="Kleppmann 2016; Burrows 2006, section 2.4",
    tests=(
        UnitTest(
            "a write with the newest token succeeds",
            _disk,
            (Deliver("n1", ReadAll(1)), Deliver("n1", WriteBlock(0, EPOCH_1_RECORD, 1))),
            (sends("n1", BlockWritten(0, 1)), has(blocks=(EPOCH_1_RECORD,))),
            "The disk hasn't seen a newer token, so call `self.write(src, m)` to perform the "
            "write.",
        ),
    ),
    checks=(
        ModelCheck(
            "every interleaving of two lock holders with an expiring lease and delayed messages",
            lambda answer: Model(
                lease_holders(answer),
                properties=(FENCING, NOTHING_CORRUPTED, FAILOVER_HAPPENS),
                bounds=LEASE_BOUNDS,
            ),
            no_progress_hint="The disk must accept writes from the current lock holder.",
        ),
        in_every_case(
            "a write with a stale token is rejected with Fenced and changes nothing",
            _disk,
            _every_token,
            "Without a Fenced reply, the writer would keep acting as if it held the lock.",
        ),
    ),
)

# --- the witness ---------------------------------------------------------------------------------


def _servers(state: GlobalState) -> list[NodeView]:
    return [node for node in state.nodes if hasattr(node, "vouched")]


def _no_write_is_lost(state: GlobalState) -> PredicateResult:
    for later in _servers(state):
        for earlier in _servers(state):
            if later.role != PRIMARY or later.epoch <= earlier.epoch:
                continue
            if later.log[: earlier.committed] != earlier.log[: earlier.committed]:
                return (
                    f"{later.id} is primary in epoch {later.epoch}, but it lacks a write that "
                    f"{earlier.id} acknowledged"
                )
    return True


NOTHING_IS_LOST = always(
    "NothingIsLost", _no_write_is_lost, reads=("role", "epoch", "log", "committed", "vouched")
)
"""Every write that a primary acknowledged is in the log of every later primary."""


def pair_with_witness(answer: Answer) -> list[Node]:
    """Create two servers and the learner's witness."""
    return [*Witnessed.pair(witness="w"), answer("w")]


def up_to(epoch: int) -> Any:
    """Return a search bound that caps both the epoch number and the log length at `epoch`."""

    def bound(node: NodeView) -> bool:
        return bool(getattr(node, "epoch", 0) <= epoch and len(getattr(node, "log", ())) <= epoch)

    return bound


BOTH_CLAIM = (
    "n1 fires PartnerSilent()",
    "n2 fires PartnerSilent()",
    "n1 -> w Claim(epoch=1, last=0, length=0)",
    "w -> n1 Granted(epoch=1)",
    "n2 -> w Claim(epoch=1, last=0, length=0)",
    "w -> n2 Deposed(epoch=1)",
    "n2 fires PartnerSilent()",
    "n2 -> w Claim(epoch=2, last=0, length=0)",
    "w -> n2 Granted(epoch=2)",
)
"""Steps after which each server's log has one record, and the two records' epochs differ."""


def _witness(epoch: int = 0, last: int = 0, length: int = 0) -> Any:
    """Return a factory for a witness that has granted `epoch` and vouched for this log position."""
    events = list[Event]()
    for number in range(1, epoch + 1):
        log = (last, length) if number > last else (0, 0)
        events.append(Deliver("n3", Claim(number, *log)))
        if number == last:
            events.append(Deliver("n3", Vouch(last, length)))
    return prepared_node(lambda answer: answer("w"), events, epoch=epoch, last=last, length=length)


def _every_claim() -> Iterator[Case]:
    """Yield claims for several epochs, with logs behind, equal to and ahead of the witness's."""
    claims = [
        Claim(*claim, n) for n, claim in product((1, 2, 3, 4), product((1, 2, 3, 9), (1, 2, 3)))
    ]
    like_reference = same("epoch", "last", "length")
    for claim in claims:
        yield (Deliver("n2", claim),), like_reference
        if (claim.last, claim.length) == (2, 3):
            for later in claims:
                yield (Deliver("n2", claim), Deliver("n1", later)), like_reference


def _witnessed_pair(answer: Answer) -> Demo:
    """Create two servers, the learner's witness and a client."""
    return Demo(
        pair_with_witness(answer),
        clients=[_writer()],
        network=Network(delay_ms=(10, 30)),
        invitation="Crash the backup, and let the primary's log grow. Then crash the primary, "
        "wait until its last messages are gone, and restart the backup. The backup "
        "lacks acknowledged writes, so your witness should keep it from taking over.",
    )


WITNESS = Exercise(
    name="09/witness",
    base=Witness,
    methods=("on_claim",),
    requires_durability=True,
    demo=_witnessed_pair,
    source="Paris 1986; Ongaro and Ousterhout 2014, section 5.4.1",
    tests=(
        UnitTest(
            "an epoch is granted to the first server that claims it",
            _witness(),
            (Deliver("n1", Claim(1, 0, 0)),),
            (sends("n1", Granted(1)), has(epoch=1)),
            "The witness and one server form a majority of two out of three.",
        ),
        UnitTest(
            "a claim for an epoch that is already granted is rejected with Deposed",
            _witness(epoch=2),
            (Deliver("n1", Claim(2, 1, 1)),),
            (sends("n1", Deposed(2)),),
            "Otherwise the server would keep claiming the same epoch forever.",
        ),
        UnitTest(
            "a granted epoch survives a restart",
            _witness(),
            (Deliver("n1", Claim(1, 0, 0)), Crash()),
            (has(epoch=1),),
            "A witness that forgets its vote could vote twice in the same epoch.",
        ),
        UnitTest(
            "a new epoch can start even if the previous one had no writes",
            _witness(epoch=2, last=1, length=1),
            (Deliver("n1", Claim(3, 1, 1)),),
            (sends("n1", Granted(3)),),
            "Compare the claimant's log with `self.last` and `self.length`. They hold the epoch "
            "and length of the latest log that a primary has reported to the witness.",
        ),
        UnitTest(
            "a server can take over if it has every write that the witness has confirmed",
            _witness(epoch=1),
            (Deliver("n1", Vouch(1, 3)), Deliver("n2", Claim(2, 1, 3))),
            (sends("n2", Granted(2)),),
            "A log that ends at the same position is up to date.",
        ),
    ),
    checks=(
        ModelCheck(
            "every interleaving with up to two epochs",
            lambda answer: Model(
                pair_with_witness(answer),
                properties=(
                    NOTHING_IS_LOST,
                    ONE_WRITER_PER_EPOCH,
                    sometimes(
                        "a second epoch begins", lambda w: len(w.ghost) > 1, ghost=PROMOTIONS
                    ),
                ),
                bounds=Bounds(constraint=up_to(2)),
            ),
            no_progress_hint="The witness must grant valid claims, or no server can become "
            "primary.",
        ),
        ModelCheck(
            "runs that start with two logs from different epochs",
            lambda answer: Model(
                pair_with_witness(answer),
                properties=(NOTHING_IS_LOST,),
                bounds=Bounds(after=BOTH_CLAIM, constraint=up_to(3), states_max=60_000),
            ),
            allow_partial=True,
        ),
        in_every_case(
            "an epoch is granted only once, and only to a server with an up-to-date log",
            _witness(epoch=2, last=2, length=3),
            _every_claim,
            "If the claimed epoch isn't higher than the current epoch, reply `Deposed` with the "
            "current epoch. If it is higher but the claimant's log is behind, ignore the claim. "
            "A log is behind if it ends in an earlier epoch, or if it ends in the same epoch and "
            "is shorter. A claim never changes `self.last` or `self.length`.",
        ),
    ),
)

EXERCISES = (FENCING_TOKEN, WITNESS)

module_aliases(
    __name__,
    COMPLETE="NOTHING_IS_LOST",
    DISPUTED="BOTH_CLAIM",
    FENCE="FENCING_TOKEN",
    trio="pair_with_witness",
)
