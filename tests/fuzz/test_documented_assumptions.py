"""Each built-in check states the assumptions that docs/protocols.md gives its protocol."""

from pathlib import Path
from typing import NamedTuple

import pytest

from clusterlab import Faults, Model, Node, always, fuzz_model
from clusterlab.fuzz.targets import TARGETS, find_models

PAGE = Path(__file__).parents[2] / "docs" / "protocols.md"


class Claim(NamedTuple):
    """A sentence of the page, and the words with which the checks' reports state it."""

    sentence: str
    words: tuple[str, ...]
    all_models_of: tuple[str, ...] = ()
    some_models_of: tuple[str, ...] = ()
    """The checks in which the sentence concerns only one option or property."""


CLAIMS = (
    Claim(
        "Every loyal general's message must arrive within one round",
        ("reliable links", "synchronous"),
        all_models_of=("oral-generals", "signed-generals"),
    ),
    Claim(
        "A crashed general counts as a traitor",
        ("no crashes",),
        all_models_of=("oral-generals", "signed-generals"),
    ),
    Claim(
        "`clocks`, `snapshot`, `monitoring`, `systems.controller` | **none** | **Every message "
        "must arrive exactly once**",
        ("reliable links", "no crashes"),
        all_models_of=("clocks", "commit-wait", "snapshot", "logs", "controller"),
    ),
    Claim(
        "one, provided that no message is lost or delayed beyond the timeout",
        ("FIFO links", "reliable links", "synchronous", "1 server", "no crashes", "no Pause"),
        some_models_of=("pair",),
    ),
    Claim("Commands must arrive in order", ("lossy FIFO links",), all_models_of=("kubernetes",)),
    Claim("one block server between repairs", ("1 server",), all_models_of=("parity",)),
    Claim(
        "the primary or the backup, but **not both at once**",
        ("no crashes",),
        some_models_of=("view-service",),
    ),
    Claim(
        "Leases need bounded clock drift",
        ("clock rates within",),
        all_models_of=("raft-membership", "raft-complete", "lease", "lease-election"),
        some_models_of=("multipaxos",),
    ),
    Claim(
        "Clocks must run at the same rate",
        ("equal clock rates",),
        all_models_of=("failover-elected",),
        some_models_of=("pair", "file-cache", "view-service"),
    ),
    Claim(
        "A node must not pause for longer than its lease",
        ("no Pause",),
        all_models_of=("lease", "lease-election", "failover-elected"),
        some_models_of=("raft-membership",),
    ),
    Claim(
        "`failover.elected`, where a badly delayed renewal can too",
        ("no MessageFault",),
        all_models_of=("failover-elected",),
    ),
    Claim(
        "Clocks must be synchronized** for deletes in `dynamo` and for `systems.cassandra`",
        ("synchronized clocks",),
        all_models_of=("deletes", "cassandra"),
    ),
    Claim(
        "to within `uncertainty_ms` for `clocks.commit_wait` and sharded transactions",
        ("clock errors up to",),
        all_models_of=("commit-wait", "sharded-transactions", "transaction-shards"),
    ),
    Claim(
        "The clock of a node that loses its disk must not be set back",
        ("with disk loss", "equal clock rates"),
        some_models_of=("dynamo", "convergent"),
    ),
    Claim(
        "Raft and Multi-Paxos make progress under steady delays",
        ("steady-delays",),
        all_models_of=(
            *("raft", "raft-disk", "raft-sessions", "raft-snapshots", "raft-production"),
            *("raft-membership", "raft-complete", "multipaxos"),
        ),
        some_models_of=("replica-set",),
    ),
    Claim(
        "With leases, Multi-Paxos also survives a partial partition",
        ("partial-partition",),
        some_models_of=("multipaxos",),
    ),
    Claim(
        "survives that, a one-way link and a slow node, as long as its voters don't change",
        ("partial-partition", "one-way-link", "slow-node"),
        all_models_of=("raft-production",),
        some_models_of=("raft-membership", "raft-complete"),
    ),
)


def further_assumptions(model: Model) -> list[str]:
    """Return the parts of a report's line that differ from the default system model."""
    default = Faults().assumptions().split(", ")
    return [part for part in model.faults.assumptions().split(", ") if part not in default]


def states(model: Model, words: str) -> bool:
    return any(words in part for part in further_assumptions(model))


def test_the_page_makes_these_claims():
    page = PAGE.read_text(encoding="utf-8")
    assert [claim.sentence for claim in CLAIMS if claim.sentence not in page] == []


@pytest.mark.long
def test_every_check_states_what_the_page_assumes_and_nothing_more():
    documented: dict[str, list[str]] = {name: [] for name in TARGETS}
    models = {name: find_models(name) for name in TARGETS}
    for claim in CLAIMS:
        for quantifier, names in ((all, claim.all_models_of), (any, claim.some_models_of)):
            for name in names:
                documented[name] += claim.words
                for words in claim.words:
                    assert quantifier(states(m, words) for m in models[name]), (name, words)
    undocumented = {
        (name, part)
        for name in TARGETS
        for model in models[name]
        for part in further_assumptions(model)
        if not any(words in part for words in documented[name])
    }
    assert undocumented == set()


def test_a_report_marks_the_system_model_in_which_it_checked_fewer_properties():
    weak = Model([Node("n1")], faults=Faults(fault_phase_ms=10))
    strong = Model(
        [Node("n1")],
        properties=always("StaysUp", lambda state: "n1" in state.up),
        faults=Faults(failures="none", fault_phase_ms=10),
    )
    assert fuzz_model((weak, strong), range(2)).assumptions == (
        "fair-loss links, crash-recovery, asynchronous (only for some properties); or "
        "fair-loss links, no crashes, asynchronous"
    )
