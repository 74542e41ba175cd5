"""Decide whether Raft can produce given logs, by searching backward from them.

Each server goes through its terms in order, and a message matters only within its term. So the
steps of any history can be sorted by term. In one term, a leader is elected, may append entries,
and gives each follower any prefix of its log.

The search undoes one term at a time. If a follower's log is a prefix of the leader's, that leader
can have written it, so the follower is **free** before that term: it can have had any log, and the
best choice is an empty one, which votes for everybody. All other logs are **fixed**. Every real
history has the fixed logs on different servers, so an election fails in all of them if too many
fixed logs are ahead of the leader's.

A term that has entries leaves no choice. Any other term, also one after the last entry, can have a
leader that only spreads old entries. That leader may even owe its election to an entry that was
overwritten later, which matters only with six servers or more.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations, pairwise
from typing import NamedTuple, TypeAlias

from clusterlab.core.display.words import join_with_and
from clusterlab.core.quorum import majority
from clusterlab.protocols.raft.safe_entries import Log, has_prefix, rank

_Fixed: TypeAlias = tuple[Log | None, ...]
"""Each server's log, or None if the server is free."""
STATES_MAX = 20_000


class Term(NamedTuple):
    """What happens in one term. Servers are numbered from 0."""

    number: int
    leader: int
    appends: int
    writes: Mapping[int, Log]
    """The log that each follower ends up with, if it changes."""


def quoted(log: Log) -> str:
    """Write a log for a sentence."""
    return f"“{' '.join(map(str, log))}”"


def _before(log: Log, term: int) -> Log:
    return log[: log.index(term)]


def malformation(names: Sequence[str], logs: Sequence[Log]) -> str:
    """Say why Raft can't even run on these logs, or return "" if it can."""
    for name, log in zip(names, logs, strict=True):
        for index, (term, later) in enumerate(pairwise(log), 2):
            if later < term:
                return (
                    f"Entry {index} of {name} is from term {later}, but follows one from term "
                    f"{term}. A leader's term is at least that of every entry that it has."
                )
    for (name, log), (other_name, other) in combinations(zip(names, logs, strict=True), 2):
        for index, (term, other_term) in enumerate(zip(log, other, strict=False), 1):
            if term == other_term and log[:index] != other[:index]:
                return (
                    f"{name} and {other_name} both have entry {index} from term {term}, but "
                    "differ before it. That violates Log Matching: a follower accepts an entry "
                    "only if the one before it matches the leader's."
                )
    return ""


def second_leader(names: Sequence[str], logs: Sequence[Log]) -> str:
    """Say which term would need two leaders, or return "" if none would."""
    for (name, log), (other_name, other) in combinations(zip(names, logs, strict=True), 2):
        for term in sorted({*log} & {*other}):
            if log.index(term) != other.index(term):
                return (
                    f"The entries of term {term} start at index {log.index(term) + 1} on {name}, "
                    f"but at index {other.index(term) + 1} on {other_name}. A term has only one "
                    "leader, and that leader never overwrites its own log."
                )
    return ""


class HistorySearch:
    """The search for a history of logs that pass `malformation` and `second_leader`.

    A `deposed` server leads the term of its last entry, and takes no part in any later one. With
    such a server, finding nothing proves nothing.
    """

    def __init__(self, logs: Sequence[Log], deposed: int | None = None) -> None:
        self._logs, self._size, self._deposed = tuple(logs), len(logs), deposed
        self._used = {term for log in logs for term in log}
        self._failed: set[tuple[int, tuple[Log, ...]]] = set()
        self._lost_elections: list[tuple[int, int, Log, list[Log]]] = []
        self._tried_lost_entries = False
        self.is_complete = True
        """Whether finding nothing proves that there is no history."""

    def history(self) -> list[Term] | None:
        """Return a history with the fewest terms after the last entry, if there is one."""
        last = max(self._used, default=0)
        # Each useful term frees a server, or creates an entry that helps to free one.
        for term in range(last, last + 2 * self._size + 1):
            if (found := self._undo(self._logs, term)) is not None:
                return found
        return None

    def objection(self) -> str:
        """Explain the election at which the search ended."""
        if self._tried_lost_entries:
            return "A complete search found no order of elections and appends that leads here."
        term, count, base, ahead = min(self._lost_elections)
        votes = majority(self._size)
        had = f"the log {quoted(base)}" if base else "an empty log"
        voters = "with logs that were no more up to date" if base else "with empty logs"
        return (
            f"The leader of term {term} had {had} when it was elected, because its entries start "
            f"at index {len(base) + 1}. So it needed the votes of {votes} servers {voters}, "
            f"counting itself. But to end up with these logs, at least {count} of the "
            f"{self._size} servers must already have been ahead of it, with "
            f"{'logs' if count > 1 else 'a log'} such as {join_with_and(map(quoted, ahead))}."
        )

    def _undo(self, fixed: _Fixed, term: int) -> list[Term] | None:
        """Return a history that leads to these fixed logs, and ends by this term."""
        newest = max(rank(log or ())[0] for log in fixed)
        if newest == 0:
            return []
        key = term, tuple(sorted(log for log in fixed if log is not None))
        if key in self._failed:
            return None
        if len(self._failed) >= STATES_MAX:
            self.is_complete = False
            return None
        choices = [*self._writers(fixed, newest)]
        if term > newest:
            choices += self._spreaders(fixed, term)
        for step, earlier in choices:
            if (history := self._undo(earlier, step.number - 1)) is not None:
                return [*history, step]
        self._failed.add(key)
        return None

    def _ahead(self, fixed: _Fixed, log: Log) -> list[Log]:
        return [other for other in fixed if other and rank(other) > rank(log)]

    def _is_cut_off(self, server: int, term: int) -> bool:
        return server == self._deposed and term > rank(self._logs[server])[0]

    def _can_win(self, fixed: _Fixed, log: Log, term: int) -> bool:
        reachable = tuple(own for s, own in enumerate(fixed) if not self._is_cut_off(s, term))
        return len(reachable) - len(self._ahead(reachable, log)) >= majority(self._size)

    def _led_by(
        self, fixed: _Fixed, term: int, leader: int, before: Log, after: Log
    ) -> tuple[Term, _Fixed]:
        """Return a term in which the leader's log grows like this, and the logs before it."""
        writes = {
            server: log
            for server, log in enumerate(fixed)
            if log
            and server != leader
            and has_prefix(after, log)
            and not self._is_cut_off(server, term)
        }
        earlier = [None if server in writes else log for server, log in enumerate(fixed)]
        earlier[leader] = before
        return Term(term, leader, after.count(term), writes), tuple(earlier)

    def _writers(self, fixed: _Fixed, term: int) -> Iterator[tuple[Term, _Fixed]]:
        """Yield the ways in which the newest entries can have been created."""
        tip = max((log for log in fixed if log), key=rank)
        base = _before(tip, term)
        bases = [base] if term in self._used else [base, *self._with_lost_entry(base, term)]
        holders = [server for server, log in enumerate(fixed) if log == tip]
        leader = max(holders, key=lambda server: server == self._deposed)
        for before in bases:
            step, earlier = self._led_by(fixed, term, leader, before, tip)
            if self._can_win(earlier, before, term):
                yield step, earlier
            else:
                ahead = sorted(self._ahead(earlier, before), key=rank)
                self._lost_elections.append((term, len(ahead), before, ahead))

    def _spreaders(self, fixed: _Fixed, term: int) -> Iterator[tuple[Term, _Fixed]]:
        """Yield the ways in which a leader without entries of its own can free a server."""
        logs = [*dict.fromkeys(log for log in fixed if log)]
        winners = [log for log in logs if self._can_win(fixed, log, term)]
        for log in winners:
            step, earlier = self._led_by(fixed, term, fixed.index(log), log, log)
            if step.writes:
                yield step, earlier
        if None not in fixed:
            return
        # A free server can lead instead, thanks to an entry that is overwritten later. That takes
        # this server, so it helps only if it frees two others.
        for prefix in sorted({log[:end] for log in logs for end in range(1, len(log) + 1)}):
            freed = sum(has_prefix(prefix, log) for log in fixed if log)
            if freed < 2 or any(has_prefix(log, prefix) for log in winners):
                continue
            for log in self._with_lost_entry(prefix, term):
                if self._can_win(fixed, log, term):
                    self._tried_lost_entries = True
                    # Two such entries might also share a log, which isn't tried.
                    self.is_complete &= all(other[-1] in self._used for other in logs)
                    yield self._led_by(fixed, term, self._spare(fixed, prefix), log, log)

    def _with_lost_entry(self, log: Log, before_term: int) -> list[Log]:
        terms = range(rank(log)[0] + 1, before_term)
        return [(*log, term) for term in terms if term not in self._used]

    def _spare(self, fixed: _Fixed, prefix: Log) -> int:
        """Choose a free server, if possible one whose final log can overwrite this prefix."""
        free = [server for server, log in enumerate(fixed) if log is None]
        return min(free, key=lambda server: has_prefix(prefix, self._logs[server]))
