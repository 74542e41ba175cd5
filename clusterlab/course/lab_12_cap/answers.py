"""Correct answers to the merge exercise in lab 12.

`answers.toml` derives known mistakes from them.
"""

from clusterlab.protocols.convergent import ConvergentStore
from clusterlab.protocols.dynamo import descends


def _by_tag(versions):
    return tuple(sorted(versions, key=lambda version: version.tag))


def _not_superseded(versions):
    every = dict.fromkeys(versions)
    return [
        one
        for one in every
        if not any(one != other and descends(other.vector, one.vector) for other in every)
    ]


class MergeSolution(ConvergentStore):
    """Iterates over the sorted keys of both states."""

    @staticmethod
    def merge(mine, theirs):
        local, remote, merged = dict(mine), dict(theirs), {}
        for key in sorted(local.keys() | remote.keys()):
            both = (*local.get(key, ()), *remote.get(key, ()))
            merged[key] = _by_tag(_not_superseded(both))
        return tuple(merged.items())


class AsInstanceMethod(ConvergentStore):
    """Uses an instance method, which works because `merge` is always called on a replica."""

    def merge(self, mine, theirs):
        return MergeSolution.merge(mine, theirs)


RIGHT = {"12/merge": (MergeSolution, AsInstanceMethod)}
