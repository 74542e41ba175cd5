"""Read the promises and votes of Paxos acceptors, and word the answers about them."""

from collections import Counter
from collections.abc import Collection, Iterable, Sequence
from itertools import combinations
from typing import Any, ClassVar

from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Node
from clusterlab.core.quorum import majority
from clusterlab.problems.board.notations import BALLOT, read_votes
from clusterlab.problems.board.paxos_history import State, Vote, VoteSearch
from clusterlab.problems.board.paxos_runs import PaxosRun, Round, proposer
from clusterlab.problems.board.position import (
    DISAGREEMENT,
    POSSIBLE,
    UNDECIDED,
    VERDICTS,
    Answer,
    Editor,
    Position,
)
from clusterlab.protocols.paxos import ZERO, Acceptor, Ballot
from clusterlab.protocols.paxos_outcomes import proposable

BALLOT_MAX = 999
OWN_VALUE = "its own value"


class PaxosPosition(Position):
    """The acceptors of one instance of Paxos.

    Ballots are numbers. If they were typed as a round and a proposer, 3.1 is stored as 31.
    """

    protocol = "paxos"
    editor = Editor(
        "Paxos votes",
        "acceptor",
        "One acceptor on each line: promise, ballot and value, as in “A1: 3 2 Ada”",
        columns=("promised", "accepted in", "value"),
    )
    assumptions = (
        "Accepting a ballot also counts as promising it. Any majority is a quorum, disks don't "
        "fail, and no message is still in flight."
    )
    presets: ClassVar = {
        "A majority, but not chosen": "a1: 3 1 Ada\na2: 2 2 Bob\na3: 3 3 Ada",
        "Chosen without a trace": "a1: 2 2 Ada\na2: 2 1 Ada\na3: 1 - -",
    }

    def __init__(self, given: Sequence[object]) -> None:
        rows, fields = read_votes(given)
        self._has_proposers = any("." in word for row in fields for word in row[:2])
        self._highest = max(self._number(word) for row in fields for word in row[:2])
        # A source often lists only votes. Higher promises rule out no history of those votes.
        has_promises = any(promised for promised, _, _ in fields)
        unknown = [a for a, row in enumerate(fields) if not row[0] and (row[1] or not has_promises)]
        self.states = []
        for acceptor, (promised, ballot, value) in enumerate(fields):
            promise = self._highest if acceptor in unknown else self._number(promised)
            self.states.append(
                State(max(promise, self._number(ballot)), self._number(ballot), value)
            )
        names = join_with_and(rows[acceptor].name for acceptor in unknown)
        remark = f"No promise was given for {names}, so the board assumes the highest ballot."
        self._take_names(rows, remark if unknown and self._highest else "")
        self._needed = majority(len(self.states))
        usable = [b for b in range(1, self._highest + 1) if self._is_ballot(b)]
        self._search = VoteSearch(self.states, usable)
        self._votes: frozenset[Vote] | None = None
        self.chosen: str | None = None
        self.possibly_chosen: str | None = None
        self.proposals: dict[tuple[int, ...], str | None] = {}
        """The value that each majority forces on the next proposer, or None if it forces none."""
        self.answers = [self._history()]
        if self.possible:
            self.answers += [self._choice(), self._next_proposal()]

    def cells(self) -> list[list[str]]:
        """Return each acceptor's promise, and the ballot and value of its vote."""
        return [[*map(self._label, state[:2]), state.value or "-"] for state in self.states]

    def nodes(self) -> list[Node]:
        """Return two proposers that are ready for a higher ballot, and the acceptors."""
        if self._conflict():
            return []
        ballots = [self._next_ballot()._replace(proposer=name) for name in self._proposers()]
        proposers = [proposer(ballot, self.names) for ballot in ballots]
        return [*proposers, *self._acceptors(learners=self._proposers())]

    def results(self) -> dict[str, Any]:
        """Return `possible`, `chosen`, `possibly_chosen` and `proposals`."""
        proposals = [
            {"majority": [self._ids("a")[acceptor] for acceptor in quorum], "value": value}
            for quorum, value in self.proposals.items()
        ]
        chosen = {"chosen": self.chosen, "possibly_chosen": self.possibly_chosen}
        return {"possible": self.possible, **chosen, "proposals": proposals}

    # --- ballots ---

    def _number(self, word: str) -> int:
        if (match := BALLOT.fullmatch(word)) is None or word == "0":
            return 0
        if self._has_proposers and not match[2]:
            raise ScenarioError(f"Write all ballots alike, so give {word} a proposer: {word}.1.")
        number = int(match[1] + (match[2] or ""))
        if number > BALLOT_MAX or not self._is_ballot(number):
            raise ScenarioError(
                f"The board takes ballots from 1 to {BALLOT_MAX}, or from 1.1 to 99.9, but not "
                f"{word[:20]}. Renumber the ballots in the same order, and keep their gaps."
            )
        return number

    def _is_ballot(self, number: int) -> bool:
        return number > 10 and number % 10 > 0 if self._has_proposers else number > 0

    def _label(self, number: int) -> str:
        return "-" if not number else f"{number / 10:.1f}" if self._has_proposers else str(number)

    def _proposer_name(self, number: int) -> str:
        name = f"p{number}"
        while name in self.names:
            name += "'"
        return name

    def _proposers(self) -> tuple[str, str]:
        return self._proposer_name(1), self._proposer_name(2)

    def _ballot(self, number: int) -> Ballot:
        round_, owner = divmod(number, 10) if self._has_proposers else (number, number)
        return Ballot(round_, self._proposer_name(owner))

    def _stored(self, number: int) -> Ballot:
        return self._ballot(number) if self._has_proposers and number else Ballot(number, "")

    def _next_ballot(self) -> Ballot:
        return Ballot(self._ballot(self._highest).round + 1, self._proposer_name(1))

    def _acceptors(self, learners: tuple[str, ...] = ()) -> list[Node]:
        acceptors: list[Node] = []
        for name, (promised, ballot, value) in zip(self.names, self.states, strict=True):
            accepted = (self._stored(ballot), value) if ballot else None
            given: dict[str, Any] = {"promised": self._stored(promised), "accepted": accepted}
            acceptors.append(Acceptor(name, learners=learners, **given))
        return acceptors

    def _named(self, acceptors: Iterable[int]) -> list[str]:
        return [self.names[acceptor] for acceptor in sorted(acceptors)]

    def _list(self, acceptors: Iterable[int]) -> str:
        return join_with_and(self._named(acceptors))

    # --- could this happen? ---

    def _history(self) -> Answer:
        self.possible, runs = False, {}
        if not (reason := self._conflict() or self._impossible_ballot()):
            self._votes = self._search.history(self._search.known)
            if self._votes is not None:
                self.possible, runs = True, {"Replay this history": self._run(self._votes)}
                reason = self._summary(self._votes)
            elif self._search.is_complete:
                reason = "A complete search found no earlier votes that explain all these ballots."
            else:
                self.possible, reason = None, UNDECIDED
        return Answer(POSSIBLE, VERDICTS[self.possible], reason, runs)

    def _conflict(self) -> str:
        for one, other in combinations(sorted(self._search.known), 2):
            if one.ballot == other.ballot and one.value != other.value:
                return (
                    f"{self._list([one.acceptor, other.acceptor])} accepted different values in "
                    f"ballot {self._label(one.ballot)}. A ballot belongs to one proposer, which "
                    "proposes only one value in it."
                )
        return ""

    def _impossible_ballot(self) -> str:
        if (vote := self._search.impossible_vote()) is None:
            return ""
        ballot, promisers = self._label(vote.ballot), self._search.promisers(vote.ballot)
        if len(promisers) < self._needed:
            return (
                f"Ballot {ballot} needed {self._needed} promises before it could propose "
                f"{vote.value}, but only {self._list(promisers)} can have promised it."
            )
        supporters = self._search.supporters(self._search.known, vote.ballot, vote.value)
        others = " or ".join(self._named({*promisers} - {*supporters}))
        return (
            f"Ballot {ballot} can't have proposed {vote.value}. Every majority that can have "
            f"promised it includes {others}, whose earlier vote would have forced another value."
        )

    def _summary(self, votes: frozenset[Vote]) -> str:
        earlier = [
            f"{self.names[vote.acceptor]} first accepts {vote.value} in ballot "
            f"{self._label(vote.ballot)}"
            for vote in sorted(votes - self._search.known)
        ]
        if earlier:
            history = f"In one history, {join_with_and(earlier)}."
            return f"It takes a vote that was later replaced. {history}"
        if not votes:
            return "No acceptor has voted, and any ballot can be promised."
        ballot, value, _ = max(votes)
        quorum = self._quorum(votes, ballot, value)
        has_report = any(vote.ballot < ballot and vote.acceptor in quorum for vote in votes)
        found = f"their highest earlier vote is for {value}" if has_report else "none has voted yet"
        return (
            f"Ballot {self._label(ballot)} gets promises from {self._list(quorum)}. It can propose "
            f"{value}, because {found}."
        )

    def _quorum(self, votes: Collection[Vote], ballot: int, value: str) -> list[int]:
        """Return a majority whose promises allow a value. It includes the highest report."""
        able = self._search.supporters(votes, ballot, value)
        reports = {vote.acceptor: vote.ballot for vote in sorted(votes) if vote.ballot < ballot}
        return sorted(able, key=lambda acceptor: -reports.get(acceptor, 0))[: self._needed]

    def _run(self, votes: Collection[Vote]) -> PaxosRun:
        """Run the ballots of a history on empty acceptors, and check that it leads here."""
        rounds, values = [], {vote.ballot: vote.value for vote in votes}
        for number in sorted({*values, *(s.promised for s in self.states if s.promised)}):
            value = values.get(number, OWN_VALUE)
            quorum = self._quorum(votes, number, value) if number in values else []
            last = [a for a, state in enumerate(self.states) if state.promised == number]
            voters = self._named(vote.acceptor for vote in votes if vote.ballot == number)
            named = self._named({*quorum, *last}), self._named(quorum), voters
            rounds.append(Round(self._ballot(number), self._label(number), value, *named))
        run = PaxosRun([Acceptor(name, learners=()) for name in self.names], rounds)
        for name, state in zip(self.names, self.states, strict=True):
            accepted = (self._ballot(state.ballot), state.value) if state.ballot else None
            promised = self._ballot(state.promised) if state.promised else ZERO
            assert run.state(name) == {"promised": promised, "accepted": accepted}, DISAGREEMENT
        return run

    # --- what follows ---

    def _choice(self) -> Answer:
        question = "Is a value chosen?"
        newest = sorted(self._search.known, reverse=True)
        if not newest:
            return Answer(question, "No.", f"No value has a vote, and one needs {self._needed}.")
        counts = Counter((vote.value, vote.ballot) for vote in newest)
        tally = join_with_and(
            f"{value} has {pluralize(count, 'vote')} in ballot {self._label(ballot)}"
            for (value, ballot), count in counts.most_common()
        )
        tally += f". A value needs {self._needed} votes in the same ballot."
        if len(newest) < self._needed:
            return Answer(question, "No.", tally)
        ballot, value, _ = newest[self._needed - 1]
        later = [vote for vote in newest if vote.ballot > ballot]
        if rival := next((vote for vote in later if vote.value != value), None):
            reason = (
                f"{tally} No earlier votes chose a value either, or ballots {self._label(ballot)} "
                f"and {self._label(rival.ballot)} would both have proposed it."
            )
            return Answer(question, "No.", reason)
        self.possibly_chosen, label = value, self._label(ballot)
        if counts[value, ballot] >= self._needed:
            self.chosen = value
            return Answer(question, f"Yes, {value}.", tally)
        self.caveat = (
            f"The table lacks the votes that were replaced earlier, so {value} may be chosen "
            "although the table doesn't show it."
        )
        replaced = {vote._replace(ballot=ballot) for vote in later}
        reason = (
            f"{tally} But "
            f"{self._list(vote.acceptor for vote in later)} may have accepted {value} in ballot "
            f"{label} too, before a later ballot replaced that vote."
        )
        run = self._run({*(self._votes or ()), *replaced})
        return Answer(question, f"Possibly {value}.", reason, {f"See {value} chosen": run})

    def _next_proposal(self) -> Answer:
        runs, quorums = {}, dict[str, list[tuple[int, ...]]]()
        question = "What may the next proposer propose?"
        up = [acceptor for acceptor in range(len(self.states)) if acceptor not in self.down]
        needs = f"It needs promises from {self._needed} of {len(self.states)} acceptors"
        if len(up) < self._needed:
            return Answer(question, "Nothing.", f"{needs}, and too few are up.")
        for quorum in combinations(up, self._needed):
            reports = {a: [self.states[a][1:] if self.states[a].ballot else None] for a in quorum}
            (forced,) = proposable(reports, lambda heard: len(heard) >= self._needed)
            self.proposals[quorum] = forced
            quorums.setdefault(forced or OWN_VALUE, []).append(quorum)
        for value, (first, *_) in quorums.items():
            ballot, heard = self._next_ballot(), self._named(first)
            run = PaxosRun(self._acceptors(), [Round(ballot, str(ballot), OWN_VALUE, heard, heard)])
            assert run.node(ballot.proposer).proposed.value == value, DISAGREEMENT
            runs[f"Propose {value}"] = run
        examples = "; ".join(f"{self._list(q[0])} lead to {value}" for value, q in quorums.items())
        reason = f"{needs}, and must take the value of the highest vote that they report, if any."
        reason += f" For example, {examples}." if len(quorums) > 1 else ""
        verdict = " or ".join(quorums) if len(quorums) > 1 else f"Only {next(iter(quorums))}"
        details = tuple(f"{self._list(q)}: {v or OWN_VALUE}" for q, v in self.proposals.items())
        return Answer(question, f"{verdict}.", reason, runs, details)
