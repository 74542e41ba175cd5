"""Decide who can be elected from given logs, and which entries every future leader must have.

It isn't enough to look at the servers that can win now. A leader can replace another server's log
with a short prefix of its own, after which that server may vote for a candidate that it refused.

Take a set of servers that includes all that can win now, and let P be the prefix that they share.
These servers never lose P under a leader that has it, and the worst that such a leader can do is to
cut their logs to P and one more entry of one of theirs. A server that is less up to date than all
of those cut logs never gets their votes, and the others are no majority. So we add every server
that isn't, and repeat. In the end, P is safe.

In the middle of a run, a log can also be written by a leader that is elected already, by a
candidate that has its votes already, or by a message in flight. We add such a `Writer` to the set
too, unless its term is older than the last entry of every cut log, so that the set ignores it.
"""

from collections.abc import Collection, Sequence
from itertools import takewhile
from typing import NamedTuple, TypeAlias

from clusterlab.core.quorum import majority

Log: TypeAlias = tuple[int, ...]
"""The term of each entry. By Log Matching, an index and a term identify an entry."""


class Writer(NamedTuple):
    """Something that can give servers a log without a new election. Servers are numbered from 0."""

    term: int
    log: Log
    votes: Collection[int] | None = None
    """For a candidate, the servers that have voted for it."""


def rank(log: Log) -> tuple[int, int]:
    """The term and index of the last entry, which is what voters compare."""
    return (log[-1] if log else 0), len(log)


def has_prefix(log: Log, prefix: Log) -> bool:
    """Whether a log has the last entry of `prefix`, and therefore all of them."""
    return log[: len(prefix)] == prefix


def common_prefix(first: Log, *others: Log) -> Log:
    """Return the entries that all of these logs have."""
    columns = zip(first, *others, strict=False)
    return tuple(terms[0] for terms in takewhile(lambda terms: len({*terms}) == 1, columns))


def voters(logs: Sequence[Log], candidate: int, down: Collection[int] = ()) -> list[int]:
    """Return the servers that may vote for a candidate, including itself."""
    able = (server for server, log in enumerate(logs) if rank(log) <= rank(logs[candidate]))
    return [server for server in able if server not in down]


def electable(logs: Sequence[Log], down: Collection[int] = ()) -> list[int]:
    """Return the servers that can win the next election."""
    up = (server for server in range(len(logs)) if server not in down)
    return [server for server in up if len(voters(logs, server, down)) >= majority(len(logs))]


def lowest_cut(logs: Sequence[Log]) -> Log:
    """Return the least up-to-date log that one of these can cut another down to."""
    shared = len(common_prefix(*logs))
    return min((log[: shared + 1] for log in logs), key=rank)


def safe_prefix(logs: Sequence[Log], writers: Sequence[Writer] = ()) -> Log:
    """Return the entries that every future leader must have."""
    servers = electable(logs)
    included = {logs[server] for server in servers}
    while True:
        prefix, lowest = common_prefix(*included), lowest_cut([*included])
        servers = [server for server, log in enumerate(logs) if rank(log) >= rank(lowest)]
        more = {logs[server] for server in servers} | {
            writer.log
            for writer in writers
            if writer.term >= rank(lowest)[0] and not has_prefix(prefix, writer.log)
            if writer.votes is None or any(server in writer.votes for server in servers)
        }
        if more <= included:
            return prefix
        included |= more
