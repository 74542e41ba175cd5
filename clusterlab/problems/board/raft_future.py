"""Plan the terms in which an entry that isn't safe gets overwritten.

`protocols/raft/safe_entries.py` decides which entries are safe. It also explains why a leader may
first have to cut other logs short, before a server without the entry can win.
"""

from collections.abc import Sequence

from clusterlab.core.quorum import majority
from clusterlab.problems.board.raft_history import Term
from clusterlab.protocols.raft.safe_entries import (
    Log,
    common_prefix,
    electable,
    has_prefix,
    lowest_cut,
    rank,
)


def overwriting(logs: Sequence[Log], entry: Log, term: int, depth: int = 0) -> list[Term] | None:
    """Return terms from this one on, whose last leader overwrites the last entry of `entry`."""
    leaders = electable(logs)
    for leader in leaders:
        if not has_prefix(logs[leader], entry):
            holders = [server for server, log in enumerate(logs) if has_prefix(log, entry)]
            shared = len(common_prefix(logs[leader], entry))
            replacement = (*logs[leader], term)[: shared + 1]
            appends = int(shared == len(logs[leader]))
            return [Term(term, leader, appends, dict.fromkeys(holders, replacement))]
    lowest = lowest_cut([logs[server] for server in leaders])
    hopeful = [s for s, log in enumerate(logs) if s not in leaders and rank(log) >= rank(lowest)]
    for candidate in sorted(hopeful, key=lambda server: has_prefix(logs[server], entry)):
        steps = _make_way(logs, candidate, term)
        after = _after(logs, steps)
        if depth < len(logs) and (rest := overwriting(after, entry, term + len(steps), depth + 1)):
            return [*steps, *rest]
    return None


def _make_way(logs: Sequence[Log], candidate: int, term: int) -> list[Term]:
    """Return terms that cut back enough logs for a candidate to win."""
    leaders = electable(logs)
    lowest = lowest_cut([logs[server] for server in leaders])
    cutter = next(server for server in leaders if has_prefix(logs[server], lowest))
    ahead = [s for s, log in enumerate(logs) if rank(log) > rank(logs[candidate]) and s != cutter]
    # A follower ignores a prefix that it already has, so another leader must replace it first.
    immune = [server for server in ahead if has_prefix(logs[server], lowest)]
    if len(logs) - len(immune) - 1 >= majority(len(logs)):
        return [Term(term, cutter, 0, {s: lowest for s in ahead if s not in immune})]
    rival = next(server for server in leaders if not has_prefix(logs[server], lowest))
    return [
        Term(term, cutter, 1, {}),  # with this entry, it can win again later
        Term(term + 1, rival, 0, dict.fromkeys(immune, logs[rival][: len(lowest)])),
        Term(term + 2, cutter, 0, dict.fromkeys(ahead, lowest)),
    ]


def _after(logs: Sequence[Log], steps: Sequence[Term]) -> list[Log]:
    after = dict(enumerate(logs))
    for step in steps:
        after[step.leader] += (step.number,) * step.appends
        after.update(step.writes)
    return [*after.values()]
