"""The simulated runs of Raft in which labs 15 and 16 test their exercises."""

from collections.abc import Iterable
from itertools import groupby
from typing import Any

from clusterlab.exercises.simulated_runs import Run
from clusterlab.protocols.ticket_shop import BoxOffice


def raft_run(size: int, seed: int, **options: Any) -> Run:
    """Return a run in which two box offices order tickets from `size` servers."""
    servers = tuple(f"n{number}" for number in range(1, size + 1))
    offices = [
        BoxOffice(name, servers=order, every_ms=(0, 700), operations=5)
        for name, order in (("west", servers), ("east", servers[::-1]))
    ]
    # Rare heartbeats cause more elections, and fewer steps in which nothing changes.
    return Run(lambda raft: raft.group(size, heartbeat_ms=120, **options), seed, offices)


def format_terms(log: Iterable[Any]) -> str:
    """Format a log as the terms of its entries. In a long log, equal terms are counted."""
    terms = [str(getattr(entry, "term", entry)) for entry in log]
    if len(terms) > 20:
        runs = ((term, len([*equal])) for term, equal in groupby(terms))
        terms = [f"{term} ({count} times)" if count > 1 else term for term, count in runs]
    return f"[{', '.join(terms)}]"


def describe_log(server: Any) -> str:
    """Describe a server's log and commit index, as the end of a sentence about that server."""
    if not server.log:
        return "its log is empty"
    terms = format_terms(server.log)
    return f"its log has entries from the terms {terms} (commit index {server.commit_index})"
