"""Read Raft logs, and word the answers about them."""

from collections.abc import Sequence
from typing import Any, ClassVar

from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import Node
from clusterlab.core.quorum import majority
from clusterlab.problems.board import raft_future, raft_history
from clusterlab.problems.board.notations import read_logs
from clusterlab.problems.board.position import (
    DISAGREEMENT,
    POSSIBLE,
    UNDECIDED,
    VERDICTS,
    Answer,
    Editor,
    Position,
)
from clusterlab.problems.board.raft_history import HistorySearch, Term
from clusterlab.problems.board.raft_runs import RaftRun, servers_with
from clusterlab.protocols.raft import safe_entries
from clusterlab.protocols.raft.messages import LEADER
from clusterlab.protocols.raft.safe_entries import Log, has_prefix, rank


class RaftPosition(Position):
    """The logs of a Raft cluster."""

    protocol = "raft"
    editor = Editor(
        "Raft logs",
        "server",
        "One server on each line, as in “S1: 1 1 2”, “S2 (down): 1 1” or “S3: -”",
        cell="term of entry ",
    )
    assumptions = (
        "As in textbooks, a new leader needn't append a no-op, and a message may carry a single "
        "entry. The members never change, disks don't fail, and no message is still in flight."
    )
    presets: ClassVar = {
        "Figure 8": "S1: 1 2 4\nS2: 1 2\nS3: 1 2\nS4: 1\nS5: 1 3",
        "Figure 7": (
            "L: 1 1 1 4 4 5 5 6 6 6\n(a): 1 1 1 4 4 5 5 6 6\n(b): 1 1 1 4\n"
            "(c): 1 1 1 4 4 5 5 6 6 6 6\n(d): 1 1 1 4 4 5 5 6 6 6 7 7\n(e): 1 1 1 4 4 4 4\n"
            "(f): 1 1 1 2 2 2 3 3 3 3 3"
        ),
    }

    def __init__(self, given: Sequence[object]) -> None:
        rows, self.logs, remarks = read_logs(given)
        self._take_names(rows, *remarks)
        self.electable: list[int] | None = None
        self.safe: list[int | None] | None = None
        """For each server, how many of its entries are safe. None stands for undecided."""
        self._leaders = {server: row for server, row in enumerate(rows) if row.role}
        self._term = max(*(rank(log)[0] for log in self.logs), *(row.term or 0 for row in rows))
        if flaw := raft_history.malformation(self.names, self.logs):
            self.possible = False
            self.answers = [Answer(POSSIBLE, VERDICTS[False], flaw)]
        else:
            self.answers = [self._history(), self._election(), self._safety()]
        if self.possible is False and self.answers[1:]:
            self.answers[1] = self.answers[1]._replace(question="If it did, who could be elected?")

    def cells(self) -> list[list[str]]:
        """Return the terms in each log."""
        return [[*map(str, log)] for log in self.logs]

    def nodes(self) -> list[Node]:
        """Return followers with these logs."""
        return [] if self.safe is None else [*servers_with(self.names, self.logs)]

    def results(self) -> dict[str, Any]:
        """Return `possible`, `electable` and `safe`."""
        winners = self.electable
        electable = None if winners is None else [self._ids("n")[server] for server in winners]
        return {"possible": self.possible, "electable": electable, "safe": self.safe}

    def _list(self, servers: Sequence[int]) -> str:
        return join_with_and(self.names[server] for server in servers)

    def _history(self) -> Answer:
        self.possible, runs = False, {}
        if not (reason := raft_history.second_leader(self.names, self.logs) or self._false_note()):
            search = HistorySearch(self.logs)
            terms = search.history()
            noted = self._with_leaders(terms) if terms is not None else None
            run = RaftRun(self.names, [()] * len(self.logs), noted or terms or ())
            if run.logs() == self.logs and noted is None:
                if answer := self._as_deposed_leader():
                    self.possible = True
                    return answer
                notes = join_with_and(self.labels[server] for server in self._leaders)
                self.possible = None
                reason = (
                    f"The logs can occur, but the board found no history that also fits {notes}. A "
                    "leader needs the votes of a majority whose logs are no more up to date."
                )
            elif run.logs() == self.logs:
                self.possible, runs = True, {"Replay this history": run}
                reason = self._summary(noted or ())
            elif terms is None and search.is_complete:
                reason = search.objection()
                if len(self.logs) == 2:
                    reason += " If the cluster has more than these two servers, add the others."
            else:
                self.possible, reason = None, UNDECIDED
        return Answer(POSSIBLE, VERDICTS[self.possible], reason, runs)

    def _as_deposed_leader(self) -> Answer | None:
        """Find a history in which the noted leader still leads, unaware of a later term."""
        (server, row), *others = self._leaders.items()
        if others or server in safe_entries.electable(self.logs):
            return None
        terms = HistorySearch(self.logs, deposed=server).history() or []
        run = RaftRun(self.names, [()] * len(self.logs), terms, deposed=server)
        node = run.node(row.name)
        term = node.current_term
        if run.logs() != self.logs or node.role != LEADER or row.term not in (None, term):
            return None
        reason = (
            f"{row.name} can't be the latest leader, because too many logs are more up to date. "
            f"But it can have led term {term}, and not have heard of a later term. "
            + self._summary(terms)
        )
        verdict = f"Yes, but {row.name} has been deposed."
        return Answer(POSSIBLE, verdict, reason, {"Replay this history": run})

    def _false_note(self) -> str:
        """Say why a server can't be the leader of the term in its note, or return ""."""
        for server, row in self._leaders.items():
            if row.role != "leader" or not row.term:
                continue
            own, start = self.logs[server], f"{row.name} can't be the leader of term {row.term}"
            if rank(own)[0] > row.term:
                return f"{start}: it has an entry from term {own[-1]}, so it has stepped down."
            for name, log in zip(self.names, self.logs, strict=True):
                if log.count(row.term) > own.count(row.term):
                    return f"{start}: {name} has an entry from that term which {row.name} lacks."
        return ""

    def _with_leaders(self, terms: list[Term]) -> list[Term] | None:
        """Adapt a history so that the servers lead as their notes say, if that is possible."""

        def led(server: int) -> list[Term]:
            """Return the terms that would fit this server's note."""
            row = self._leaders[server]
            is_current = row.role == "leader" and not row.is_down
            return [
                t for t in (terms[-1:] if is_current else terms) if row.term in (None, t.number)
            ]

        for server, row in sorted(self._leaders.items(), key=lambda item: item[1].role == "leader"):
            twins = [t.leader for t in led(server) if self.logs[t.leader] == self.logs[server]]
            last = terms[-1].number if terms else 0
            if twins:  # servers with equal logs can swap their parts
                swap = {server: twins[-1], twins[-1]: server}
                terms = [
                    t._replace(
                        leader=swap.get(t.leader, t.leader),
                        writes={swap.get(s, s): log for s, log in t.writes.items()},
                    )
                    for t in terms
                ]
            elif (row.term or last + 1) > last and server in safe_entries.electable(self.logs):
                terms = [*terms, Term(row.term or last + 1, server, 0, {})]
        fits = all(any(t.leader == server for t in led(server)) for server in self._leaders)
        return terms if fits else None

    def _summary(self, terms: Sequence[Term]) -> str:
        if not terms:
            return "Every cluster starts with empty logs."
        led: dict[str, list[int]] = {}
        for term in terms:
            led.setdefault(self.names[term.leader], []).append(term.number)
        leaders = "; ".join(f"{name} leads {_terms(numbers)}" for name, numbers in led.items())
        silent = [term.number for term in terms if term.writes and not term.appends]
        spread = f" In {_terms(silent)}, the leader only spreads older entries."
        return f"In one history, {leaders}.{spread if silent else ''}"

    def _election(self) -> Answer:
        question, logs, down = "Who can win the next election?", self.logs, self.down
        winners, runs = safe_entries.electable(logs, down), {}
        self.electable = winners
        needs = f"A candidate needs {majority(len(logs))} of {len(logs)} votes"
        if not winners:
            return Answer(question, "Nobody.", f"{needs}, and too few servers are up.")
        for server in winners:
            run = RaftRun(self.names, logs, [Term(self._term + 1, server, 0, {})], down)
            assert run.node(self.names[server]).role == LEADER, DISAGREEMENT
            runs[f"Elect {self.names[server]}"] = run
        votes = {s: safe_entries.voters(logs, s, down) for s in range(len(logs)) if s not in down}
        weakest = min(winners, key=lambda server: len(votes[server]))
        reason = (
            f"{needs}. A server refuses if its own log ends in a later term, or in the same term "
            f"and is longer. {self.names[weakest]} can get the votes of "
            f"{self._list(votes[weakest])}."
        )
        longest = max(votes, key=lambda server: (len(logs[server]), server in winners))
        if longest not in winners:
            reason += (
                f" {self.names[longest]} loses although its log is longer, because it ends in "
                f"term {logs[longest][-1]}."
            )
        details = tuple(
            f"{self.names[s]} can get {len(own)}: {self._list(own)}." for s, own in votes.items()
        )
        return Answer(question, f"{self._list(winners)}.", reason, runs, details)

    def _safety(self) -> Answer:
        prefix = safe_entries.safe_prefix(self.logs)
        counts = [len(safe_entries.common_prefix(log, prefix)) for log in self.logs]
        pairs = list(zip(self.logs, counts, strict=True))
        # Overwriting an entry also removes all later ones, so only the first unsafe ones count.
        entries = [*dict.fromkeys(log[: count + 1] for log, count in pairs if log[count:])]
        entries.sort(key=lambda entry: -len(self._holders(entry)))
        attacks = {entry: found for entry in entries if (found := self._attack(entry))}
        self.safe = [
            count if not log[count:] or log[: count + 1] in attacks else None
            for log, count in pairs
        ]
        verdict = {0: "None.", 1: "Entry 1."}.get(len(prefix), f"Entries 1 to {len(prefix)}.")
        sentences = [self._protection(prefix)] if prefix else []
        sentences += [self._threat(entry, attacks[entry][0]) for entry in [*attacks][:1]]
        if None in self.safe:
            sentences.append("For some other entries, the search couldn't decide.")
        elif len(entries) > 1 or any(log[count + 1 :] for log, count in pairs):
            sentences.append("Every other entry can be overwritten too.")
        if self.down:
            sentences.append("This allows for a server that is down to restart with its log.")
        runs = {f"Overwrite {_entry(entry)}": run for entry, (_, run) in attacks.items()}
        reason = " ".join(sentences) or "The logs have no entries."
        return Answer("Which entries are safe?", verdict, reason, runs)

    def _holders(self, entry: Log) -> list[int]:
        return [server for server, log in enumerate(self.logs) if has_prefix(log, entry)]

    def _attack(self, entry: Log) -> tuple[list[Term], RaftRun] | None:
        terms = raft_future.overwriting(self.logs, entry, self._term + 1) or []
        run = RaftRun(self.names, self.logs, terms)
        if any(has_prefix(log, entry) for log in run.logs()):
            return None
        caption = f"{run.chapters.pop().text} No server has {_entry(entry)} any more."
        run.say(caption)
        return terms, run

    def _protection(self, prefix: Log) -> str:
        holders = self._holders(prefix)
        if len(holders) == len(self.logs):
            return f"Every server has {_entry(prefix)}, so every leader will."
        return (
            f"{_entry(prefix).capitalize()} is on {self._list(holders)}, and no server without it "
            "can get a majority, now or later."
        )

    def _threat(self, entry: Log, terms: Sequence[Term]) -> str:
        *earlier, last = terms
        rival, name = self.names[last.leader], _entry(entry).capitalize()
        is_common = len(self._holders(entry)) >= majority(len(self.logs))
        start = f"{name} {'is on a majority, but ' if is_common else ''}isn't safe"
        if not earlier:
            return f"{start}: {rival} can win without it, and overwrite it."
        cutter = earlier[-1]
        return (
            f"{start}, although every server that can win now has it. {self.names[cutter.leader]} "
            f"can first shorten the log of {self._list([*cutter.writes])}. After that, {rival} can "
            "win without the entry."
        )


def _terms(numbers: Sequence[int]) -> str:
    return f"{'terms' if len(numbers) > 1 else 'term'} {join_with_and(numbers)}"


def _entry(prefix: Log) -> str:
    return f"entry {len(prefix)} of term {prefix[-1]}"
