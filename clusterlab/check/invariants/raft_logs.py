"""Helpers for comparing Raft logs, including logs that have been compacted into snapshots.

- A server with a snapshot has an `offset`, the index just before its first entry. Two logs are
  compared only at the indexes where both have entries.
- A server with asynchronous disk writes keeps new entries in `unsynced`. They are part of its log
  but not yet on disk.
- A crashed server is represented by its state on disk.
- A server that has detected lost entries on its disk (`lost`) still votes as if it had them.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from clusterlab.check.global_state import GlobalState, NodeView, read_field


def servers(world: GlobalState) -> tuple[NodeView, ...]:
    """The nodes that are Raft servers."""
    return world.having("current_term", "log")


def offset(server: NodeView) -> int:
    """The number of log entries that have been compacted into a snapshot."""
    before: int = read_field(server, "offset", 0)
    return before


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


class Log(NamedTuple):
    """A server's entries, and the number of earlier entries that were compacted."""

    before: int
    entries: tuple[Any, ...]

    def differ_at(self, other: Log, last: int) -> int | None:
        """The first index up to `last` at which two logs have different entries."""
        first = max(self.before, other.before)
        if last <= first:
            return None
        own = self.entries[first - self.before : last - self.before]
        others = other.entries[first - other.before : last - other.before]
        if own == others:
            return None
        pairs = enumerate(zip(own, others, strict=False), first + 1)
        return next((index for index, (x, y) in pairs if x != y), None)

    def lacks(self, other: Log, last: int) -> bool:
        """Whether this log is missing any of the other log's entries up to index `last`."""
        return self.before + len(self.entries) < last or self.differ_at(other, last) is not None


def log_of(server: NodeView) -> Log:
    """The log of a server."""
    return Log(offset(server), entries(server))


def differ_at(a: NodeView, b: NodeView, last: int) -> int | None:
    """The first index up to `last` at which two logs have different entries."""
    return log_of(a).differ_at(log_of(b), last)


def lacks(server: NodeView, other: NodeView) -> bool:
    """Whether `server` is missing any entry that `other` has committed."""
    return log_of(server).lacks(log_of(other), commit_index(other))


def committed_end(server: NodeView) -> tuple[int, int]:
    """The term and index of the server's last committed entry."""
    last = commit_index(server)
    behind = last - offset(server)
    term = entries(server)[behind - 1].term if behind > 0 else server.snapshot.last_term
    return int(term), last


def misses_entries(server: NodeView) -> bool:
    """Whether the disk has lost entries that no leader has replaced yet."""
    return bool(read_field(server, "lost", (0, 0)) != (0, 0))


def stands_for(server: NodeView, end: tuple[int, int]) -> bool:
    """Whether a server that has lost entries votes as if its log reached `end`.

    `end` is a (term, index) pair. As in an election, terms are compared first. If a server votes
    only for logs that end in a later term, then every log that it votes for contains all entries
    committed in earlier terms.
    """
    return bool(read_field(server, "lost", (0, 0)) >= end > (0, 0))


def told(server: NodeView, last: int | None = None) -> str:
    """Format the log. If `last` is given, stop at that index."""
    before = f"a snapshot through {offset(server)} and " if offset(server) else ""
    kept = entries(server) if last is None else entries(server)[: last - offset(server)]
    return f"{before}[{', '.join(map(_format_entry, kept))}]"


def _format_entry(entry: Any) -> str:
    """Format an entry as `term 2: Put(key='x', value=1)`. A no-op entry shows only its term."""
    command = getattr(entry, "command", None)
    operation = getattr(command, "operation", command)
    return f"term {entry.term}" + (f": {operation!r}" if operation is not None else "")


def told_committed(server: NodeView) -> str:
    """Format the committed part of the log."""
    return told(server, commit_index(server))


LOG = ("current_term", "log", "offset", "snapshot", "unsynced", "lost")
"""The fields of a server that make up its log."""
