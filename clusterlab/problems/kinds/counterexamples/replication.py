"""Raft's log replication among three servers, with one leader at a time."""

from itertools import permutations
from random import Random
from typing import NamedTuple, Self

from clusterlab.problems.figures import log_table
from clusterlab.problems.kinds.counterexamples.runs import (
    ImpossibleStepError,
    Rule,
    Step,
    counterexample_problem,
    replaced,
)
from clusterlab.problems.problem import Problem

RULES = {
    "compare logs": Rule(
        "Normally, a server votes only for a candidate whose log is at least as "
        "up-to-date as its own. With this rule removed, it ignores the logs.",
        "A leader must append an entry and replicate it to one follower, which commits it. Then "
        "the third server is elected.",
        "With the rule, both servers that have the entry would refuse to vote for the third.",
    ),
    "compare terms": Rule(
        "Normally, a voter prefers the log that ends in the later term, and length only breaks a "
        "tie. With this rule removed, it votes for any candidate whose log is at least as long "
        "as its own.",
        "A leader must append an entry and replicate it to one follower, which commits it. Then "
        "the third server is elected, because its log is at least as long.",
        "With the rule, the voter would refuse, because its own log ends in a later term.",
    ),
    "own term": Rule(
        "Normally, a leader commits an entry by counting replicas only if the entry is "
        "from its own term. With this rule removed, it commits any entry that it has replicated "
        "to a majority.",
        "A leader must commit an entry from an earlier term, without replicating one of its own. "
        "The third server, whose log ends in a later term than that entry's, is then elected. This "
        "is Figure 8 of the Raft paper.",
        "With the rule, the leader would first have to replicate an entry from its own term, and "
        "the third server could then no longer win.",
    ),
}


class Replication(NamedTuple):
    """The logs, and the latest leader. An entry is identified by its index and its term."""

    removed: str
    logs: tuple[tuple[int, ...], ...]
    term: int
    leader: int | None = None
    committed: tuple[int, ...] = ()
    failure: str = ""

    def elect(self, candidate: int, voter: int) -> tuple[Self, str]:
        """Elect a candidate in the next term, with its own vote and one other."""
        name, log, other = f"S{candidate + 1}", self.logs[candidate], self.logs[voter]
        is_behind = {"compare logs": False, "compare terms": len(log) < len(other)}.get(
            self.removed, (log[-1], len(log)) < (other[-1], len(other))
        )
        if candidate == self.leader:
            raise ImpossibleStepError(f"{name} is already the leader")
        if is_behind:
            raise ImpossibleStepError(f"S{voter + 1} compares the logs and refuses its vote")
        failure = self.failure
        if not failure and log[: len(self.committed)] != self.committed:
            failure = (
                f"{name} is the leader, but it lacks the committed entry {len(self.committed)} "
                f"from term {self.committed[-1]}."
            )
        after = self._replace(term=self.term + 1, leader=candidate, failure=failure)
        return after, f"{name} becomes the leader of term {after.term}"

    def _log_of(self, leader: int) -> tuple[int, ...]:
        if leader != self.leader:
            raise ImpossibleStepError(f"S{leader + 1} isn't the leader")
        return self.logs[leader]

    def append(self, leader: int) -> tuple[Self, str]:
        """Append an entry to the leader's log."""
        log = (*self._log_of(leader), self.term)
        after = self._replace(logs=replaced(self.logs, leader, log))
        return after, f"S{leader + 1} appends entry {len(log)} in term {self.term}"

    def replicate(self, leader: int, follower: int) -> tuple[Self, str]:
        """Bring a follower up to date, and commit what the two servers then have in common."""
        log, other = self._log_of(leader), self.logs[follower]
        merged = other if other[: len(log)] == log else log
        after = self._replace(logs=replaced(self.logs, follower, merged))
        result = f"S{follower + 1}'s log is now {' '.join(map(str, merged))}, and S{leader + 1}"
        if log[-1] != self.term and self.removed != "own term":
            return after, f"{result} commits nothing, because no entry is from its own term"
        committed = max(self.committed, log, key=len)
        return after._replace(committed=committed), f"{result} commits up to entry {len(log)}"


def _start(random: Random, removed: str) -> Replication:
    """Let up to two leaders append entries that reach nobody, after a prefix that all share."""
    shared = (1,) * random.randint(1, 2) + (2,) * random.randint(0, 1)
    logs, term = [shared] * 3, shared[-1]
    for server in random.sample(range(3), 1 if removed == "own term" else random.randint(1, 2)):
        term += 1
        logs[server] += (term,) * random.randint(1, 2)
    return Replication(removed, tuple(logs), term)


def draw(random: Random, difficulty: int, _: None) -> Problem | None:
    """Return a problem that starts without a leader."""
    start = _start(random, [*RULES][difficulty])
    steps = [
        Step(f"S{s + 1}, as the leader, appends a new entry to its own log.", "append", (s,))
        for s in range(3)
    ]
    for a, b in permutations(range(3), 2):
        steps += [
            Step(f"S{a + 1} is elected, with its own vote and that of S{b + 1}.", "elect", (a, b)),
            Step(
                f"S{a + 1}, as the leader, replicates its whole log to S{b + 1}.",
                "replicate",
                (a, b),
            ),
        ]
    return counterexample_problem(
        random,
        start,
        steps,
        situation="A Raft cluster has three servers with the logs below, in which each number is "
        f"an entry's term. All are followers in term {start.term}. An election step is possible "
        "only if the other server would grant its vote. It starts a term that is one higher than "
        "any so far, and the previous leader steps down. Entries are appended only in the steps "
        "that say so. After each replication step, the leader advances its commit index as far "
        "as the rules allow.",
        rule=RULES[start.removed],
        goal="a leader commits an entry, and a later leader's log doesn't contain that entry",
        state=log_table({f"S{index + 1}": log for index, log in enumerate(start.logs)}),
        length_min=4,
    )
