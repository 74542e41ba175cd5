"""Single-decree Paxos with three acceptors and two ballots."""

from random import Random
from typing import NamedTuple, Self

from clusterlab.problems.kinds.counterexamples.runs import (
    ImpossibleStepError,
    Rule,
    Step,
    counterexample_problem,
    replaced,
)
from clusterlab.problems.kinds.paxos import VALUES
from clusterlab.problems.problem import Problem

RULES = {
    "adopt": Rule(
        "Normally, a proposer adopts the value that the promises report. With this rule removed, "
        "it always proposes its own value.",
        "Two acceptors must accept ballot 1 before they see ballot 2. Two must accept ballot 2.",
        "With the rule, one of the promises would report the first value, and Q would propose it.",
    ),
    "promise": Rule(
        "Normally, an acceptor rejects an Accept whose ballot is lower than its "
        "promise. With this rule removed, it accepts every Accept.",
        "Q must get two promises that report nothing, and then two acceptors accept each ballot.",
        "With the rule, both acceptors that promised would reject ballot 1, leaving it one vote.",
    ),
    "store promise": Rule(
        "Normally, an acceptor keeps its promise on disk. With this rule removed, a restarted "
        "acceptor has no promise, so it rejects no ballot. It still reports what it has accepted.",
        "Q must get two promises that report nothing. One of these acceptors restarts and then "
        "accepts ballot 1, and each ballot reaches two acceptors.",
        "With the rule, the acceptor would remember its promise and reject ballot 1.",
    ),
    "store accepted": Rule(
        "Normally, an acceptor keeps the accepted proposal on disk. With this rule removed, an "
        "acceptor forgets what it has accepted when it restarts, but not its promise.",
        "An acceptor must accept ballot 1, restart, and then report nothing to Q. Q's other "
        "promise reports nothing either, and each ballot reaches two acceptors.",
        "With the rule, the acceptor would report the first value, and Q would propose it.",
    ),
}
BY_DIFFICULTY = (("adopt",), ("promise",), ("store promise", "store accepted"))


class Paxos(NamedTuple):
    """The state of the acceptors and of proposer Q. A ballot of 0 stands for none."""

    removed: str
    values: tuple[str, str]
    """The values that P and Q want."""
    promised: tuple[int, ...]
    accepted: tuple[int, ...] = (0, 0, 0)
    reports: tuple[int, ...] = ()
    """The accepted ballots in the first two promises that Q has received."""
    votes: frozenset[tuple[int, int]] = frozenset()
    """Each ballot with each acceptor that has ever accepted it."""

    def value_of(self, ballot: int) -> str:
        """Return the value that is proposed in a ballot."""
        adopts = any(self.reports) and self.removed != "adopt"
        return self.values[0 if ballot == 1 or adopts else 1]

    @property
    def failure(self) -> str:
        """Says so if two different values have been chosen."""
        ballots = [ballot for ballot, _ in self.votes]
        if min(ballots.count(1), ballots.count(2)) < 2 or self.value_of(1) == self.value_of(2):
            return ""
        return f"Both {self.values[0]} and {self.values[1]} have been chosen."

    def prepare(self, acceptor: int) -> tuple[Self, str]:
        """Deliver Q's Prepare to an acceptor, and the promise to Q."""
        ballot = self.accepted[acceptor]
        if self.promised[acceptor] == 2:
            return self, f"S{acceptor + 1} has already seen ballot 2"
        after = self._replace(
            promised=replaced(self.promised, acceptor, 2), reports=(*self.reports, ballot)[:2]
        )
        report = self.value_of(ballot) if ballot else "nothing"
        proposal = f", so Q proposes {after.value_of(2)}" if len(self.reports) == 1 else ""
        return after, f"S{acceptor + 1} promises ballot 2 and reports {report}{proposal}"

    def accept(self, acceptor: int, ballot: int) -> tuple[Self, str]:
        """Deliver a ballot's Accept to an acceptor."""
        if ballot == 2 and len(self.reports) < 2:
            raise ImpossibleStepError("Q doesn't have two promises yet, so it has sent no Accept")
        if ballot < self.promised[acceptor] and self.removed != "promise":
            return self, f"S{acceptor + 1} rejects ballot {ballot}"
        after = self._replace(
            promised=replaced(self.promised, acceptor, max(ballot, self.promised[acceptor])),
            accepted=replaced(self.accepted, acceptor, ballot),
            votes=self.votes | {(ballot, acceptor)},
        )
        return after, f"S{acceptor + 1} accepts {self.value_of(ballot)} in ballot {ballot}"

    def restart(self, acceptor: int) -> tuple[Self, str]:
        """Restart an acceptor, which loses whatever isn't on its disk."""
        name = f"S{acceptor + 1}"
        if self.removed == "store promise":
            after = self._replace(promised=replaced(self.promised, acceptor, 0))
            return after, f"{name} restarts and forgets its promise"
        if self.removed == "store accepted":
            after = self._replace(accepted=replaced(self.accepted, acceptor, 0))
            return after, f"{name} restarts and forgets what it has accepted"
        return self, f"{name} restarts and forgets nothing"


def draw(random: Random, difficulty: int, _: None) -> Problem | None:
    """Return a problem in which ballot 1 has finished its first phase."""
    removed, (first, second) = random.choice(BY_DIFFICULTY[difficulty]), random.sample(VALUES, 2)
    promisers = sorted(random.sample(range(3), 2))
    steps = []
    for a in range(3):
        steps += [
            Step(f"S{a + 1} receives Q's Prepare, and any reply reaches Q.", "prepare", (a,)),
            Step(f"S{a + 1} receives P's Accept.", "accept", (a, 1)),
            Step(f"S{a + 1} receives Q's Accept.", "accept", (a, 2)),
        ]
        if difficulty == 2:
            steps.append(Step(f"S{a + 1} crashes and restarts.", "restart", (a,)))
    return counterexample_problem(
        random,
        Paxos(removed, (first, second), tuple(int(a in promisers) for a in range(3))),
        steps,
        situation="A single-decree Paxos instance has the acceptors S1, S2 and S3, which have "
        f"accepted nothing. Proposer P has promises for ballot 1 from S{promisers[0] + 1} and "
        f"S{promisers[1] + 1}, and has sent an Accept for {first} to all three. Proposer Q wants "
        f"{second}, and has sent a Prepare for ballot 2 to all three. As soon as Q has two "
        "promises, it picks its value as Paxos prescribes, and sends its Accept to all three. An "
        "acceptor may accept a ballot whose Prepare it hasn't seen. A value is chosen once two "
        "acceptors have accepted it in the same ballot, whatever happens later.",
        rule=RULES[removed],
        goal="two different values are chosen",
    )
