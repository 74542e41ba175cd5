"""Every guarantee in the manual has a node that breaks it, and correct nodes of any style pass.

Each test uses a challenge's own command, with fewer operations at a higher rate.
"""

import re

import pytest

from clusterlab.maelstrom.workloads import kafka
from tests.maelstrom.programs import SLOW_S, flags
from tests.maelstrom.solutions import SOLUTIONS, program

G_SET = "-w g-set --node-count 2"
PN_COUNTER = "-w pn-counter --node-count 2"
LIN_KV = "-w lin-kv --node-count 2"
LISTS = "-w txn-list-append --node-count 2"
REGISTERS = "-w txn-rw-register --node-count 2"
UNCOMMITTED = f"{REGISTERS} --consistency-models read-uncommitted"


@pytest.fixture
def run(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def test(settings, name, code, operations=300):
        words = settings.split() if settings.startswith("-") else ["--challenge", *settings.split()]
        binary, *arguments = program(name)
        # The settings come last, so that they can override the flags.
        words = [*flags(operations), *words, "--strict", "--bin", binary, "--", *arguments]
        return command("maelstrom", "test", *words, code=code)

    return test


def kinds(verdict, output):
    found = re.search(rf"{verdict} verdict: \w+\. (?:Found: ([^.]*)\.)?", output)
    return set(found[1].split(", ")) if found[1] else set()


def broken(settings, name, maelstrom="", strict="", *, is_quick=False):
    marks = () if is_quick else pytest.mark.long
    return pytest.param(settings, name, maelstrom, strict, id=name, marks=marks)


@pytest.mark.extra(except_for=["AddsExtraField"])
@pytest.mark.parametrize(
    ("settings", "name", "maelstrom", "strict"),
    [
        broken("1", "ChangesEcho", "wrong echo"),
        broken("1", "RefusesSomeEchoes", "no echo"),
        broken("2", "IdsWithoutNode", "duplicate ID"),
        broken("2", "RefusesSomeIds", "unavailable"),
        broken("3b", "LosesElement", "lost elements"),
        broken("3b", "NeverReads", "no successful read"),
        broken("3c", "FirstNodeLosesElement", strict="not converged"),
        broken("3b --concurrency 1", "LastNodeLosesElement", strict="not converged"),
        broken("3b", "FirstNodeNeverReads", strict="failed final read"),
        broken("3a", "InventsElement", strict="unexpected elements"),
        broken("3a", "GuessesElement", strict="unexpected elements"),
        broken("3a", "RefusesButBroadcasts", strict="unexpected elements"),
        broken("3a", "RepeatsElement", strict="duplicated elements"),
        broken("3a", "AddsExtraField", strict="invalid reply"),
        broken(f"{G_SET} --node-count 1", "ListAsSet", strict="duplicated elements", is_quick=True),
        broken(f"{G_SET} --node-count 1", "RefusesButInserts", strict="unexpected elements"),
        broken("4", "LosesAdds", "convergence"),
        broken("4", "OvershootsAtFirst", strict="impossible read"),
        broken("4", "FirstNodeNeverCounts", strict="failed final read"),
        broken("4", "RefusesButAdds", strict="refused add applied", is_quick=True),
        broken(LIN_KV, "CachesReads", "not linearizable"),
        broken(LIN_KV, "ReadsNull", strict="not linearizable"),
        broken(LIN_KV, "ReadDeniesKey", strict="not linearizable"),
        broken(LIN_KV, "CasDeniesKey", strict="not linearizable"),
        broken(LIN_KV, "CasDeniesMatch", strict="not linearizable"),
        broken("5a", "HidesMessage", "lost-write"),
        broken("5a", "SkipsMessage", "poll-skip"),
        broken("5a", "ReversesPolls", "nonmonotonic-poll"),
        broken("5a", "AppendsTwice", "duplicate"),
        broken("5a", "InventsMessage", strict="unexpected message"),
        broken("5a", "StartsLate", strict="wrong first offset"),
        broken("5b", "SecondNodeHidesKey", strict="not converged"),
        broken("5a", "InventsCommits", strict="wrong committed offset"),
        broken("5a", "DropsCommits", strict="lost commit"),
        broken("5a", "KeepsFirstCommit", strict="lost commit"),
        broken("5b", "LocalCommits", strict="lost commit", is_quick=True),
        broken("5b", "SecondNodeNeverLists", strict="failed final read"),
        broken("6c --node-count 1", "KeepsFirstWrite", "G1b"),
        broken("6b", "NoReplication", strict="not converged", is_quick=True),
        broken("6c", "PrefersOwnWrites", strict="not converged"),
        broken(UNCOMMITTED, "SecondNodeRefusesKey", strict="failed final read"),
        broken("6a", "ReadsBeforeWriting", strict="internal", is_quick=True),
        broken("6a", "WritesBeforeReading", strict="future-read"),
        broken("6a", "ReadsZero", strict="unwritten-read"),
        broken("6a", "OmitsWrites", strict="altered transaction"),
        broken(f"{UNCOMMITTED} --node-count 1", "AbortsButWrites", strict="aborted write kept"),
    ],
)
def test_a_node_that_breaks_one_guarantee_is_rejected(
    run, monkeypatch, settings, name, maelstrom, strict
):
    monkeypatch.setattr(kafka, "FINAL_POLLS_S", 0)  # these nodes return everything in one poll
    output = run(settings, f"broken.{name}", code=1)
    if maelstrom:
        assert maelstrom in kinds("Maelstrom's", output)
    else:
        assert kinds("Maelstrom's", output) == set()
        assert strict in kinds("Strict", output)


RECOVERY = "--recovery-time 5"
"""The time for nodes that replicate in the background. They need about half a second."""
UNTIL_SETTLED = f"--recovery-time {SLOW_S}"
"""Transactional workloads have no fixed wait, and end as soon as the nodes agree."""


@pytest.mark.extra(except_for=["1-stateless.Echo"])
@pytest.mark.long
@pytest.mark.parametrize(
    ("settings", "name"),
    [
        *((challenge, SOLUTIONS[challenge]) for challenge in ("1", "2", "3a", "4", "6a")),
        *((challenge, SOLUTIONS[challenge]) for challenge in ("5a", "5b", "5c")),
        (f"3c {RECOVERY}", SOLUTIONS["3b"]),
        (f"6c {UNTIL_SETTLED}", SOLUTIONS["6c"]),
        ("3c --concurrency 2", "styles.StoredBroadcast"),
        (G_SET, "styles.StoredSet"),
        (f"{PN_COUNTER} --concurrency 1", "styles.BusyCounter"),
        (f"4 {RECOVERY}", "counter.GossipCounter"),
        (LIN_KV, "styles.KeyValueProxy"),
        ("5a", "styles.SparseLog"),
        ("5b", "styles.LatestCommitWins"),
        ("5b --concurrency 1", "kafka.StoredLog"),
        (f"5b {RECOVERY}", "styles.GossipedCommits"),
        ("6c", "styles.StoredDatabase"),
        (f"{LISTS} {UNTIL_SETTLED}", "styles.AbortingDatabase"),
    ],
)
def test_a_correct_node_passes(run, monkeypatch, settings, name):
    monkeypatch.setattr(kafka, "FINAL_POLLS_S", SLOW_S)
    assert "Strict verdict: valid" in run(settings, name, code=0)
