"""The strict checks of the `kafka` workload's committed offsets, which Maelstrom never looks at."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence

from clusterlab.maelstrom.history import Op
from clusterlab.maelstrom.wire import short_json
from clusterlab.maelstrom.workloads.base import Problem, failed_final_read


def wrong_commits(ops: Sequence[Op]) -> Iterator[Problem]:
    """Find listed offsets that were never committed, and commits that a node lacks at the end."""
    attempted: dict[str, set[int]] = defaultdict(set)
    refused: dict[tuple[str, int], Op] = {}
    for op in sorted(ops, key=lambda op: (op.f == "assign" and op.return_index) or op.index):
        for key, offset in op.extra.get("commit", {}).items():
            if op.is_refused:
                refused[key, offset] = op
            else:
                attempted[key].add(offset)
        for key, offset in op.extra.get("committed", {}).items():
            if offset > 0 and offset not in attempted[key]:  # many nodes list 0 or -1 for "none"
                text = (
                    f"{op.node} listed {offset} as the committed offset of key {short_json(key)}, "
                    "but "
                )
                if commit := refused.get((key, offset)):
                    text += "the error reply to that commit promised that it had no effect."
                else:
                    text += "no client had committed that offset."
                yield Problem("wrong committed offset", text, (commit, op) if commit else (op,))
    commits = _Commits(ops)
    yield from filter(None, map(commits.problem, commits.acknowledged))


def unsettled_keys(ops: Sequence[Op], nodes: Collection[str]) -> list[str]:
    """Return the committed keys that some node hasn't listed yet, or has listed incorrectly."""
    commits = _Commits(ops)
    return [
        key
        for key in commits.acknowledged
        if len(commits.listings[key]) < len(nodes) or commits.problem(key) is not None
    ]


class _Commits:
    """The commits of each key before the probes, and each node's latest reply to a probe."""

    def __init__(self, ops: Sequence[Op]) -> None:
        self.acknowledged: dict[str, list[Op]] = defaultdict(list)
        self.listings: dict[str, dict[str, Op]] = defaultdict(dict)
        self._unknown: dict[str, list[Op]] = defaultdict(list)
        self._failures: dict[str, dict[str, Op]] = defaultdict(dict)
        probes = [op for op in ops if op.is_probe and op.f == "assign" and not op.is_final]
        end = min((op.index for op in probes), default=None)
        for op in ops:
            if not op.is_refused and (end is None or op.index < end):
                for key in op.extra.get("commit", ()):
                    (self.acknowledged if op.is_ok else self._unknown)[key].append(op)
        for op in probes:
            for key in op.value:
                (self.listings if op.is_ok else self._failures)[key][op.node] = op

    def _lowest(self, key: str) -> Op:
        """Return the commit with the lowest offset that the key may end up with.

        A node may keep the highest offset or the latest one, and nodes may disagree on which
        commit is the latest. So only a later commit through the same node rules a commit out.
        """
        commits = self.acknowledged[key]
        last_start = {op.node: op.index for op in sorted(commits, key=lambda op: op.index)}
        current = [op for op in commits if (op.return_index or 0) > last_start[op.node]]
        return min((*current, *self._unknown[key]), key=lambda op: op.extra["commit"][key])

    def problem(self, key: str) -> Problem | None:
        """Check the offsets that the nodes listed for a key at the end."""
        listings = self.listings[key]
        for node, failure in self._failures[key].items():
            if node not in listings:
                return failed_final_read(failure)
        lowest = self._lowest(key).extra["commit"][key]
        highest = max(self.acknowledged[key], key=lambda op: op.extra["commit"][key])
        listed = {op: op.extra["committed"].get(key) for op in listings.values()}
        for op, offset in listed.items():
            if offset is None or offset < lowest:
                text = (
                    f"At the end, {op.node} listed {'no offset' if offset is None else offset} for "
                    f"key {short_json(key)}, although a commit of offset "
                    f"{highest.extra['commit'][key]} through {highest.node} had succeeded."
                )
                return Problem("lost commit", text, (highest, op), is_stale=True)
        if len(set(listed.values())) > 1:
            behind, _ = min(listed.items(), key=lambda item: item[1])
            ahead, _ = max(listed.items(), key=lambda item: item[1])
            text = (
                f"At the end, the committed offset of key {short_json(key)} was {listed[ahead]} on "
                f"{ahead.node}, but only {listed[behind]} on {behind.node}."
            )
            return Problem("lost commit", text, (ahead, behind), is_stale=True)
        return None
