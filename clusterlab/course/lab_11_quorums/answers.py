"""Correct answers to the exercises in lab 11. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.dynamo import descends
from clusterlab.protocols.dynamo.contexts import ContextStore
from clusterlab.protocols.dynamo.coordinator import Coordinator, ReadRepair


def _tag(version):
    return version.tag


# --- the coordinator -----------------------------------------------------------------------------


class QuorumSolution(Coordinator):
    def newest_version(self, replies):
        versions = dict(replies)
        return max(versions.values(), key=_tag) if len(versions) >= self.r else None

    def has_write_quorum(self, replicas):
        return len(set(replicas)) >= self.w


# --- read repair ---------------------------------------------------------------------------------


class ReadRepairSolution(ReadRepair):
    def stale_replicas(self, newest, replies):
        return [replica for replica, version in replies.items() if version != newest]

    def may_finish_read(self, replicas):
        return len(set(replicas)) >= self.w


# --- siblings -------------------------------------------------------------------------------------


class SiblingsSolution(ContextStore):
    def add_version(self, stored, new):
        if any(descends(old.vector, new.vector) for old in stored):
            return stored
        return (*(old for old in stored if not descends(new.vector, old.vector)), new)

    def causal_context(self, versions):
        seen = {}
        for version in versions:
            for writer, count in version.vector:
                seen[writer] = max(count, seen.get(writer, 0))
        return seen


class ComparesAllPairs(SiblingsSolution):
    """Compares every pair of versions."""

    def add_version(self, stored, new):
        every = {*stored, new}
        return [
            one
            for one in every
            if not any(descends(other.vector, one.vector) for other in every - {one})
        ]


class DropsSupersededFirst(ContextStore):
    """Drops superseded versions first, then checks whether the new one is superseded."""

    def add_version(self, stored, new):
        left = {old for old in stored if not descends(new.vector, old.vector)}
        late = [old for old in left if descends(old.vector, new.vector)]
        return left if late else left | {new}

    def causal_context(self, versions):
        pairs = sorted(pair for version in versions for pair in version.vector)
        return dict(pairs)


RIGHT = {
    "11/coordinator": (QuorumSolution,),
    "11/read-repair": (ReadRepairSolution,),
    "11/siblings": (SiblingsSolution, ComparesAllPairs, DropsSupersededFirst),
}
