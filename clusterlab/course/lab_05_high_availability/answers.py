"""Correct answers to the exercises in lab 05. `answers.toml` derives known mistakes from them."""

from clusterlab.core.node import volatile
from clusterlab.core.quorum import majority
from clusterlab.protocols.failover import FailoverManager
from clusterlab.protocols.log_shipping import LogGap, ReplicateAck
from clusterlab.protocols.replication import Asynchronous

# --- the manager ---------------------------------------------------------------------------------


class ManagerSolution(FailoverManager):
    def has_enough_replies(self):
        return len(self.ends) >= len(self.complete) - 1

    def pick(self):
        return max(self.ends, key=self.ends.get)


class PrefersPreviousLeader(FailoverManager):
    """Breaks ties in favor of the previous leader, which avoids an unnecessary failover."""

    def has_enough_replies(self):
        return len([node for node in self.complete if node not in self.ends]) <= 1

    def pick(self):
        best = max(self.ends.values())
        if self.ends.get(self.last) == best:
            return self.last
        return next(node for node in self.members if self.ends.get(node) == best)


# --- catching up ---------------------------------------------------------------------------------


class CatchUpSolution(Asynchronous):
    def store_records(self, src, m):
        if m.at > 0 and not (self.is_prefix_in_epoch(m.epoch) and m.at <= len(self.log)):
            self.send(src, LogGap(m.epoch))
            return
        new = self.log[: m.at] + m.records
        if not self.is_prefix_in_epoch(m.epoch) or len(new) > len(self.log):
            self.log = new
        self.send(src, ReplicateAck(m.epoch, m.at + len(m.records)))


class AcknowledgesWholeLog(Asynchronous):
    def store_records(self, src, m):
        mine = self.log if self.is_prefix_in_epoch(m.epoch) else ()
        if m.at > len(mine):
            self.send(src, LogGap(m.epoch))
        else:
            self.log = mine[: m.at] + m.records + mine[m.at + len(m.records) :]
            self.send(src, ReplicateAck(m.epoch, len(self.log)))


class TracksPrimary(Asynchronous):
    copy_of: int = volatile(0)

    def store_records(self, src, m):
        is_copy = self.copy_of == m.epoch or self.is_prefix_in_epoch(m.epoch)
        if m.at and (not is_copy or m.at > len(self.log)):
            self.send(src, LogGap(m.epoch))
            return
        end = m.at + len(m.records)
        if not is_copy or end > len(self.log):
            self.log = (*self.log[: m.at], *m.records)
        self.copy_of = m.epoch
        self.send(src, ReplicateAck(m.epoch, end))


RIGHT = {
    "05/manager": (ManagerSolution, PrefersPreviousLeader),
    "05/catch-up": (CatchUpSolution, AcknowledgesWholeLog, TracksPrimary),
}
