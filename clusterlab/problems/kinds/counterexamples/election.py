"""Raft's leader election among three servers whose logs don't change."""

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
    "vote once": Rule(
        "Normally, a server votes for at most one candidate in each term. With this rule "
        "removed, any server, even a candidate or a leader, ignores whom it has already voted "
        "for.",
        "Two servers must become candidates in the same term, and each gets the vote of a server "
        "whose log isn't more up-to-date than its own.",
        "With the rule, the two majorities couldn't share a voter, but any two majorities do.",
    ),
    "store vote": Rule(
        "Normally, a server keeps votedFor on disk. With this rule removed, a server forgets "
        "its vote when it restarts, but not its term or its log.",
        "Two servers must become candidates in the same term. Some server votes for one of them, "
        "restarts, and votes for the other.",
        "With the rule, it would remember its first vote and refuse the second.",
    ),
    "check reply": Rule(
        "Normally, a candidate ignores replies from earlier terms. With this rule removed, it "
        "counts every granted vote that arrives while it is a candidate.",
        "A vote must be delayed until its candidate has started the next election. Meanwhile, "
        "another candidate wins that later term.",
        "With the rule, the old vote wouldn't count, because it says nothing about the new term.",
    ),
}


class Server(NamedTuple):
    """A server's state, apart from its log."""

    term: int
    voted_for: int | None = None
    role: str = "follower"


class Election(NamedTuple):
    """The servers, and the messages that they have sent."""

    removed: str
    logs: tuple[tuple[int, ...], ...]
    servers: tuple[Server, ...]
    requests: frozenset[tuple[int, int]] = frozenset()
    """The term and the candidate of each election so far."""
    replies: frozenset[tuple[tuple[int, int, int], int, bool]] = frozenset()
    """A request's voter, candidate and term, with the reply's term and whether it is a yes."""
    leaders: frozenset[tuple[int, int]] = frozenset()
    """The term and the winner of each election that was won."""

    @property
    def failure(self) -> str:
        """Says so if two servers have won the same term."""
        for (term, first), (other, second) in permutations(sorted(self.leaders), 2):
            if term == other:
                return f"S{first + 1} and S{second + 1} have both been elected in term {term}."
        return ""

    def _with(self, index: int, server: Server) -> Self:
        return self._replace(servers=replaced(self.servers, index, server))

    def time_out(self, candidate: int, term: int) -> tuple[Self, str]:
        """Start an election."""
        name, server = f"S{candidate + 1}", self.servers[candidate]
        if server.role == "leader":
            raise ImpossibleStepError(f"{name} is a leader, so it doesn't time out")
        if server.term != term - 1:
            raise ImpossibleStepError(f"{name} is in term {server.term}, not in term {term - 1}")
        after = self._with(candidate, Server(term, candidate, "candidate"))
        after = after._replace(requests=self.requests | {(term, candidate)})
        return after, f"{name} becomes a candidate in term {term}"

    def request(self, voter: int, candidate: int, term: int) -> tuple[Self, str]:
        """Deliver a RequestVote."""
        if (term, candidate) not in self.requests:
            raise ImpossibleStepError(f"S{candidate + 1} hasn't started an election in term {term}")
        server = Server(term) if term > self.servers[voter].term else self.servers[voter]
        own, other = ((log[-1], len(log)) for log in (self.logs[voter], self.logs[candidate]))
        refusal = ""
        if term < server.term:
            refusal = "it is in a later term"
        elif server.voted_for not in (None, candidate) and self.removed != "vote once":
            refusal = "it has already voted"
        elif other < own:
            refusal = "its own log is more up-to-date"
        after = self._with(voter, server if refusal else server._replace(voted_for=candidate))
        reply = ((voter, candidate, term), server.term, not refusal)
        verdict = f"refuses, because {refusal}" if refusal else f"votes for S{candidate + 1}"
        return after._replace(replies=self.replies | {reply}), f"S{voter + 1} {verdict}"

    def reply(self, voter: int, candidate: int, term: int) -> tuple[Self, str]:
        """Deliver the reply to a RequestVote. One vote and the candidate's own are a majority."""
        name, server = f"S{candidate + 1}", self.servers[candidate]
        sent = [reply for reply in self.replies if reply[0] == (voter, candidate, term)]
        if not sent:
            raise ImpossibleStepError(f"S{voter + 1} hasn't received that request")
        ((_, reply_term, is_granted),) = sent
        if reply_term > server.term:
            return self._with(candidate, Server(reply_term)), f"{name} learns of a later term"
        is_counted = reply_term == server.term or self.removed == "check reply"
        if not (is_granted and is_counted and server.role == "candidate"):
            return self, f"the reply changes nothing at {name}"
        after = self._with(candidate, server._replace(role="leader"))
        after = after._replace(leaders=self.leaders | {(server.term, candidate)})
        return after, f"{name} becomes the leader of term {server.term}"

    def round_trip(self, voter: int, candidate: int, term: int) -> tuple[Self, str]:
        """Deliver a RequestVote, and then its reply."""
        middle, first = self.request(voter, candidate, term)
        after, second = middle.reply(voter, candidate, term)
        return after, f"{first}, and {second}"

    def restart(self, index: int) -> tuple[Self, str]:
        """Restart a server."""
        term, voted_for, _ = self.servers[index]
        forgets = self.removed == "store vote"
        after = self._with(index, Server(term, None if forgets else voted_for))
        return after, f"S{index + 1} restarts{' and forgets its vote' if forgets else ''}"


def _steps(terms: list[int], elections: list[tuple[int, int]], *, delays: bool) -> list[Step]:
    """Return the steps of these elections. With `delays`, the first term's replies can be late."""
    steps = []
    for candidate, term in elections:
        name = f"S{candidate + 1}"
        text = f"{name} times out in term {term - 1}, and starts an election for term {term}."
        steps.append(Step(text, "time_out", (candidate, term)))
        for voter in (voter for voter in range(3) if voter != candidate):
            arguments = (voter, candidate, term)
            text = f"S{voter + 1} receives {name}'s RequestVote for term {term}"
            if delays and term == min(terms) + 1:
                late = f"S{voter + 1}'s reply to {name}'s RequestVote for term {term} arrives."
                steps += [
                    Step(f"{text}, and sends a reply.", "request", arguments),
                    Step(late, "reply", arguments),
                ]
            else:
                steps.append(
                    Step(f"{text}, and its reply reaches {name}.", "round_trip", arguments)
                )
    return steps


def draw(random: Random, difficulty: int, _: None) -> Problem | None:
    """Return a problem in which the logs decide who can vote for whom."""
    removed, term = [*RULES][difficulty], random.randint(3, 7)
    longest = (1, *sorted(random.choices(range(1, term + 1), k=3)))
    logs = tuple(longest[: random.randint(2, 4)] for _ in range(3))
    if len(set(logs)) == 1:
        return None
    terms = [term] * 3
    if removed == "check reply":
        first, second = random.sample(range(3), 2)
        terms[second] += 1
        elections = [(first, term + 1), (first, term + 2), (second, term + 2)]
        steps = _steps(terms, elections, delays=True)
        ahead = (
            f", except that S{second + 1} is already in term {term + 1}, in which it has voted "
            "for itself"
        )
    else:
        steps = _steps(terms, [(server, term + 1) for server in range(3)], delays=False)
        steps += [Step(f"S{s + 1} crashes and restarts.", "restart", (s,)) for s in range(3)]
        ahead = ""
    servers = tuple(Server(t, index if t > term else None) for index, t in enumerate(terms))
    return counterexample_problem(
        random,
        Election(removed, logs, servers),
        steps,
        situation="A Raft cluster has three servers with the logs below, in which each number is "
        f"an entry's term. The logs don't change. All servers are followers in term {term}{ahead}. "
        "No heartbeats or other messages arrive, apart from those in the steps.",
        rule=RULES[removed],
        goal="two different servers are elected in the same term",
        state=log_table({f"S{index + 1}": log for index, log in enumerate(logs)}),
    )
