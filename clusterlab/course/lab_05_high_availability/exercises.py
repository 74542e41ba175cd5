"""Exercises for lab 05: choosing a backup to promote, and catching up after a failover."""

from collections.abc import Callable, Iterator, Sequence
from itertools import permutations, product
from typing import Any

from clusterlab.core.effects import Effect, Send
from clusterlab.core.network import Network
from clusterlab.core.node import Deliver, Node, NodeId, restart
from clusterlab.exercises.assertions import Assertion, has, same, sends, sends_no
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.searches import ModelCheck
from clusterlab.exercises.unit_tests import (
    Case,
    GeneratedTests,
    UnitTest,
    after_searches,
    in_every_case,
    prepared_node,
)
from clusterlab.experiments.failover.models import (
    primary_crash_model,
    primary_restart,
    servers_and_client,
)
from clusterlab.protocols.client import Client, counting_writes
from clusterlab.protocols.failover import FailoverManager
from clusterlab.protocols.log_shipping import Replicate, ReplicateAck
from clusterlab.protocols.records import Record
from clusterlab.protocols.replicated_log import LogEnd
from clusterlab.protocols.replication import Asynchronous, SemiSynchronous

# --- the manager ---------------------------------------------------------------------------------

FIVE_SERVERS = ("n1", "n2", "n3", "n4", "n5")


def _manager(members: Sequence[NodeId], complete: Sequence[NodeId]) -> Callable[[Answer], Node]:
    """Return a factory for a manager whose first epoch has ended.

    The leader of that epoch was `complete[0]`.
    """
    fields = {"epoch": 2, "complete": tuple(complete), "last": complete[0]}
    return lambda answer: restart(answer("m", members=tuple(members)), fields)


def _log_end_replies(ends: Sequence[tuple[NodeId, tuple[int, int]]]) -> tuple[Deliver, ...]:
    return tuple(Deliver(node, LogEnd(2, *end)) for node, end in ends)


def _chooses_leader(node: Any, _: Sequence[Effect]) -> str:
    return "" if node.leader else f"{node.id} should choose a leader, but it keeps waiting"


def _every_order() -> Iterator[Case]:
    """Yield cases in which three or four of five servers reply.

    Across the cases, each server takes a turn at having the most up-to-date log.
    """
    for missing in FIVE_SERVERS:
        alive = [node for node in FIVE_SERVERS if node != missing]
        for ends in permutations(((1, 4), (1, 9), (2, 3), (2, 5))):
            answers = tuple(zip(alive, ends, strict=True))
            yield from (
                (_log_end_replies(replies), same("leader")) for replies in (answers[:3], answers)
            )


QUORUM_RULE = "the manager waits for all but one of the up-to-date servers, in any cluster size"


def _every_size() -> Iterator[UnitTest]:
    """Yield tests with three to seven servers, of which only some are up to date."""
    for size in (3, 4, 5, 7):
        members = tuple(f"s{number}" for number in range(1, size + 1))
        for count in range(2, size + 1):
            complete = members[-count:]
            ends = [(node, (1, length)) for length, node in enumerate(complete[1:], 3)]
            for answers in (ends, ends[::-1]):
                for replies in (answers[:-1], answers):
                    explanation = (
                        "Servers that aren't in `self.complete` may lack acknowledged writes, so "
                        "they don't count."
                    )
                    node, assertions = _manager(members, complete), same("leader")
                    yield UnitTest(
                        QUORUM_RULE, node, _log_end_replies(replies), assertions, explanation
                    )


def three_server_cluster(answer: Answer) -> list[Node]:
    """Create three semi-synchronous servers, a client and the learner's manager."""
    return servers_and_client(3, SemiSynchronous, manager_class=answer)


def _shop(*servers: NodeId) -> Client:
    return Client("shop", servers=servers, workload=counting_writes(), every_ms=100, retry_ms=200)


def _manager_demo(answer: Answer) -> Demo:
    return Demo(
        SemiSynchronous.group(3, manager_class=answer),
        [_shop("n1", "n2", "n3")],
        network=Network(delay_ms=(10, 30)),
        invitation="Crash the primary, and watch your manager promote a backup. Restart n1, wait "
        "until it has caught up, and then crash the new primary too. Do the shop's writes resume "
        "each time, with no entry missing from the new primary's log?",
    )


MANAGER = Exercise(
    name="05/manager",
    base=FailoverManager,
    methods=("has_enough_replies", "pick"),
    demo=_manager_demo,
    source="Budhiraja et al. 1993; Oki and Liskov 1988, section 4",
    tests=(
        UnitTest(
            "the manager chooses a leader when two of three servers have replied",
            _manager(("n1", "n2", "n3"), ("n1", "n2", "n3")),
            _log_end_replies((("n2", (1, 4)), ("n3", (1, 4)))),
            (_chooses_leader,),
            "The third server has crashed, so a manager that waits for it will wait forever.",
        ),
    ),
    checks=(
        ModelCheck(
            "every interleaving of three servers, one semi-synchronous write and one crash",
            lambda answer: primary_crash_model(three_server_cluster(answer)),
            no_progress_hint="The manager must eventually promote a server, or the service stays "
            "down.",
        ),
        in_every_case(
            "the most up-to-date log wins once four of five servers have replied",
            _manager(FIVE_SERVERS, FIVE_SERVERS),
            _every_order,
            "An acknowledged write may be stored only on the backup with the most up-to-date "
            "log. As long as two servers haven't replied, that backup could be one of the two.",
        ),
        GeneratedTests(QUORUM_RULE, _every_size),
        after_searches(
            UnitTest(
                "the only up-to-date server is promoted as soon as it replies",
                _manager(("n1", "n2", "n3"), ("n2",)),
                _log_end_replies((("n2", (1, 4)),)),
                (has(leader="n2"),),
                "That server was running alone, became unreachable and has now returned. There is "
                "no other server to wait for.",
            )
        ),
    ),
)

# --- catching up ---------------------------------------------------------------------------------

OLD_LOG = (Record(1), Record(1, "c1", 1), Record(1, "c1", 2), Record(1, "c1", 3))
"""The crashed primary's log. Its last two writes were never replicated."""
NEW_LOG = (*OLD_LOG[:2], Record(2), Record(2, "c1", 4), Record(2, "c1", 5))
"""The new primary's log."""


def _standby(log: Sequence[Record]) -> Callable[[Answer], Node]:
    disk = {"epoch": 2, "log": tuple(log)}
    return lambda answer: restart(answer("n1", members=("n1", "n2")), disk)


def _replicate(at: int, upto: int) -> Deliver:
    return Deliver("n2", Replicate(2, at, NEW_LOG[at:upto]))


def same_log_and_reply(kit: Any, expected_effects: Sequence[Effect]) -> Iterator[Assertion]:
    """Require the same log and reply as the reference node.

    The node may also acknowledge its whole log.
    """
    yield has(log=kit.log)
    (answer,) = (effect for effect in expected_effects if isinstance(effect, Send))
    if not isinstance(answer.msg, ReplicateAck):
        yield from (sends(*answer), sends_no("ReplicateAck"))
        return
    epoch, least = answer.msg.epoch, answer.msg.length

    def want(node: Node, effects: Sequence[Effect]) -> str:
        sent = [effect.msg for effect in effects if isinstance(effect, Send)]
        lengths = [
            msg.length for msg in sent if isinstance(msg, ReplicateAck) and msg.epoch == epoch
        ]
        if lengths and all(least <= length <= len(kit.log) for length in lengths):
            return ""
        actual = f"acknowledges length {lengths[-1]}" if lengths else "doesn't"
        return f"{node.id} should send ReplicateAck(epoch={epoch}, length={least}), but it {actual}"

    yield from (want, sends_no("LogGap"))


def _second_segment_cases() -> Iterator[Case]:
    """Yield cases in which a prefix of the new log arrives, followed by any other segment."""
    parts = [_replicate(at, upto) for at, upto in product(range(5), range(3, 6)) if at < upto]
    for begun, segment in product([_replicate(0, upto) for upto in (3, 4, 5)], parts):
        yield (begun, segment), same_log_and_reply


def _every_part() -> Iterator[Case]:
    """Yield cases in which a later segment of the new log arrives without the first one."""
    for at, upto in product(range(1, 5), range(3, 6)):
        if at < upto:
            yield (_replicate(at, upto),), same_log_and_reply


def _every_leader() -> Iterator[Case]:
    """Yield cases in which the leader of a later epoch sends all or part of its log."""
    for epoch, leader in ((3, "n3"), (8, "n5")):
        log = (*OLD_LOG[:2], Record(epoch), Record(epoch, "c1", 4))
        begun = Deliver(leader, Replicate(epoch, 0, log[:3]))
        yield (begun,), same_log_and_reply
        yield from (
            ((begun, Deliver(leader, Replicate(epoch, at, log[3:]))), same_log_and_reply)
            for at in (3, 4)
        )


OLD_PRIMARY_RETURNS = primary_restart(Asynchronous)


def _catch_up_demo(answer: Answer) -> Demo:
    return Demo(
        answer.group(2, lag_ms=400),
        [_shop("n1", "n2")],
        network=Network(delay_ms=(10, 30)),
        invitation="Crash the primary while its log is ahead of the backup's. After the "
        "failover, restart it. Does your code replace the records that were never replicated?",
    )


CATCH_UP = Exercise(
    name="05/catch-up",
    base=Asynchronous,
    methods=("store_records",),
    demo=_catch_up_demo,
    requires_durability=True,
    source="Budhiraja et al. 1993; PostgreSQL manual, pg_rewind",
    tests=(
        UnitTest(
            "a new backup stores the records and acknowledges them",
            _standby(()),
            (_replicate(0, 3),),
            same_log_and_reply,
            "The leader is waiting for `self.send(src, ReplicateAck(m.epoch, ...))`.",
        ),
        UnitTest(
            "the next records are appended to the log",
            prepared_node(_standby(()), (_replicate(0, 3),), log=NEW_LOG[:3]),
            (_replicate(3, 5),),
            same_log_and_reply,
            "`m.at` is the number of records that precede these in the log.",
        ),
    ),
    checks=(
        ModelCheck(
            "every interleaving in which the primary crashes during a write and restarts",
            OLD_PRIMARY_RETURNS.model_for,
            no_progress_hint="A restarted server must catch up before it can act as a backup.",
        ),
        in_every_case(
            "a server whose log has diverged rejects a segment and requests the whole log",
            _standby(OLD_LOG),
            _every_part,
            "Even if the log is long enough, its earlier records may differ from the leader's.",
        ),
        in_every_case(
            "delayed, duplicate and out-of-order segments are handled",
            _standby(OLD_LOG),
            _second_segment_cases,
            "A server must keep every record that it has acknowledged, because the leader relies "
            "on it.",
        ),
        in_every_case(
            "the server follows a different leader in a later epoch",
            _standby(OLD_LOG),
            _every_leader,
        ),
    ),
)

EXERCISES = (MANAGER, CATCH_UP)
