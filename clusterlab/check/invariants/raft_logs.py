"""Helpers for comparing Raft logs, including logs that have been compacted into snapshots.

- A server with a snapshot has an `offset`, the index just before its first entry. Two logs are
  compared only at the indexes where both have entries.
- A server with asynchronous disk writes keeps new entries in `unsynced`. They are part of its log
  but not yet on disk.
- A crashed server is represented by its state on disk.
- A server that has detected lost entries on its disk (`lost`) still votes as if it had them.
"""

from functools import cached_property
from itertools import combinations
from typing import Any

from clusterlab.check.derived import Derived
from clusterlab.check.global_state import GlobalState, NodeView, read_field
from clusterlab.core.display.sentences import name_operation
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Buy

LOG_FIELDS = ("current_term", "log", "offset", "snapshot", "unsynced", "lost")
"""The fields of a server that make up its log."""


def servers(state: GlobalState) -> tuple[NodeView, ...]:
    """The nodes that are Raft servers."""
    return state.having("current_term", "log")


def offset(server: NodeView) -> int:
    """The number of log entries that have been compacted into a snapshot."""
    compacted: int = read_field(server, "offset", 0)
    return compacted


def entries(server: NodeView) -> tuple[Any, ...]:
    """The entries after the snapshot, including those not yet on disk."""
    log: tuple[Any, ...] = server.log
    unsynced = read_field(server, "unsynced", ())
    return log + unsynced if unsynced else log


def last_index(server: NodeView) -> int:
    """The index of the last entry of the log."""
    return offset(server) + len(entries(server))


def last_term(server: NodeView) -> int:
    """The term of the last entry, or 0 if the log is empty."""
    log = entries(server)
    if log:
        return int(log[-1].term)
    return int(server.snapshot.last_term) if offset(server) else 0


def commit_index(server: NodeView) -> int:
    """The server's commit index, which is at least the index of its snapshot."""
    return max(int(server.commit_index), offset(server))


class Log:
    """A server's entries, and the number of earlier entries that were compacted."""

    def __init__(self, server: NodeView) -> None:
        self.offset = offset(server)
        self.entries = entries(server)
        self.last_index = self.offset + len(self.entries)
        self.last_on_disk = self.offset + len(server.log)

    @cached_property
    def terms(self) -> list[int]:
        """The term of each entry."""
        return [entry.term for entry in self.entries]

    @cached_property
    def has_ordered_terms(self) -> bool:
        """Whether the terms of the entries never decrease."""
        return self.terms == sorted(self.terms)

    def is_same_as(self, other: Log) -> bool:
        """Whether both were read from the same values of a server's fields."""
        is_aligned = self.offset == other.offset and self.last_on_disk == other.last_on_disk
        return is_aligned and self.entries is other.entries

    def first_difference(self, other: Log, last: int) -> int | None:
        """The first index up to `last` at which two logs have different entries."""
        first = max(self.offset, other.offset)
        if last <= first:
            return None
        own = self.entries[first - self.offset : last - self.offset]
        others = other.entries[first - other.offset : last - other.offset]
        if own == others:
            return None
        pairs = enumerate(zip(own, others, strict=False), first + 1)
        return next((index for index, (x, y) in pairs if x != y), None)


def first_difference(a: NodeView, b: NodeView, last: int) -> int | None:
    """The first index up to `last` at which two logs have different entries."""
    return Log(a).first_difference(Log(b), last)


def lacks_committed(server: NodeView, other: NodeView) -> bool:
    """Whether `server` is missing any entry that `other` has committed."""
    last = commit_index(other)
    return last_index(server) < last or first_difference(server, other, last) is not None


class LogComparison:
    """How the logs of all servers relate to each other. Get it from `compare_logs`.

    A step changes at most one log, so the results for the other pairs come from the `previous` one.
    """

    def __init__(self, state: GlobalState, previous: LogComparison | None) -> None:
        self.logs: dict[NodeId, Log] = {}
        self.conflicts: dict[tuple[NodeId, NodeId], int] = {}
        """For the pairs of servers that have different entries at some index, the first one."""
        unchanged = set()
        for server in servers(state):
            name, log = server.id, Log(server)
            if previous and (old := previous.logs[name]).is_same_as(log):
                log = old
                unchanged.add(name)
            self.logs[name] = log
        for (a, first), (b, second) in combinations(self.logs.items(), 2):
            if previous and a in unchanged and b in unchanged:
                index = previous.conflicts.get((a, b))
            else:
                index = first.first_difference(second, min(first.last_index, second.last_index))
            if index is not None:
                self.conflicts[a, b] = index
        self.reach = {
            name: dict.fromkeys(self.logs, log.last_index) for name, log in self.logs.items()
        }
        """`a` lacks none of `b`'s entries up to an index if that is at most `reach[a][b]`."""
        for (a, b), index in self.conflicts.items():
            self.reach[a][b] = self.reach[b][a] = index - 1

    def end(self, server: NodeView) -> tuple[int, int]:
        """The term and index at which a log ends. The greater end is more up-to-date (§5.4.1)."""
        log = self.logs[server.id]
        return log.terms[-1] if log.entries else last_term(server), log.last_index


compare_logs = Derived(LogComparison, reads=LOG_FIELDS)
commit_indexes = Derived[dict[NodeId, int]](
    lambda state, _: {server.id: commit_index(server) for server in servers(state)},
    reads=(*LOG_FIELDS, "commit_index"),
)


def last_committed(server: NodeView) -> tuple[int, int]:
    """The term and index of the server's last committed entry."""
    last = commit_index(server)
    position = last - offset(server)
    term = entries(server)[position - 1].term if position > 0 else server.snapshot.last_term
    return int(term), last


def has_lost_entries(server: NodeView) -> bool:
    """Whether the disk has lost entries that no leader has replaced yet."""
    return bool(read_field(server, "lost", (0, 0)) != (0, 0))


def votes_as_if_log_reached(server: NodeView, end: tuple[int, int]) -> bool:
    """Whether a server that has lost entries votes as if its log reached `end`.

    `end` is a (term, index) pair. As in an election, terms are compared first. If a server votes
    only for logs that end in a later term, then every log that it votes for contains all entries
    committed in earlier terms.
    """
    return bool(read_field(server, "lost", (0, 0)) >= end > (0, 0))


def format_log(server: NodeView, last: int | None = None) -> str:
    """Format the log. If `last` is given, stop at that index."""
    prefix = f"a snapshot through {offset(server)} and " if offset(server) else ""
    shown = entries(server) if last is None else entries(server)[: last - offset(server)]
    return f"{prefix}[{', '.join(map(_format_entry, shown))}]"


def _format_entry(entry: Any) -> str:
    """Format an entry as `term 2: Put(key='x', value=1)`. A no-op entry shows only its term."""
    operation = _operation(entry)
    return f"term {entry.term}" + (f": {operation!r}" if operation is not None else "")


def _operation(entry: Any) -> Any:
    command = getattr(entry, "command", None)
    return getattr(command, "operation", command)


def format_committed(server: NodeView) -> str:
    """Format the committed part of the log."""
    return format_log(server, commit_index(server))


def format_missing(server: NodeView, *others: NodeView) -> str:
    """Name an entry that `server` has committed and the `others` lack, preferably a command."""
    last = commit_index(server)
    committed = enumerate(entries(server)[: last - offset(server)], offset(server) + 1)
    missing = [pair for pair in committed if all(_lacks(other, *pair) for other in others)]
    if not missing:
        return f"its log up to index {last}"
    index, entry = min(missing, key=lambda pair: _operation(pair[1]) is None)
    operation = _operation(entry)
    if isinstance(operation, Buy):
        return f"{name_operation(operation)} (entry {index}, term {entry.term})"
    return f"entry {index} ({_format_entry(entry)})"


def _lacks(server: NodeView, index: int, entry: Any) -> bool:
    position = index - offset(server)
    return position > 0 and entry not in entries(server)[position - 1 : position]
