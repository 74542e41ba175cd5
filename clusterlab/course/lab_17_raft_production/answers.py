"""Correct answers to the exercises in lab 17. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.raft import LEADER
from clusterlab.protocols.raft.configuration import Configuration
from clusterlab.protocols.raft.membership import Membership
from clusterlab.protocols.raft.reads import ReadIndex
from clusterlab.protocols.raft.snapshots import Snapshots

# --- linearizable reads --------------------------------------------------------------------------


class ReadIndexSolution(ReadIndex):
    def may_read(self):
        return self.term_at(self.commit_index) == self.current_term

    def on_heartbeat_reply(self, src, m):
        if self.is_current(m.term) and self.role == LEADER and m.round == self.read_round:
            self.read_replies.add(src)
            self.count_replies()


# --- snapshots -----------------------------------------------------------------------------------


class SnapshotSolution(Snapshots):
    def needs_snapshot(self, m):
        return m.last_included_index > self.commit_index

    def entries_to_keep(self, snapshot):
        if self.has_entry(snapshot.last_index, snapshot.last_term):
            return self.entries_after(snapshot.last_index)
        return ()


# --- membership changes --------------------------------------------------------------------------


class MembershipSolution(Membership):
    def has_committed_in_term(self):
        return self.term_at(self.commit_index) == self.current_term

    def next_configuration(self, target):
        present = self.config.voters
        if len(set(present) ^ set(target.voters)) <= 1:
            return target
        return Configuration(target.voters, target.learners, old=present)


class ChecksMajorityOverlap(MembershipSolution):
    def next_configuration(self, target):
        now, then = set(self.config.voters), set(target.voters)
        needed = [len(one) // 2 + 1 - len(one - other) for one, other in ((now, then), (then, now))]
        if sum(max(0, one) for one in needed) > len(now & then):
            return target
        return Configuration(target.voters, target.learners, old=self.config.voters)


RIGHT = {
    "17/read-index": (ReadIndexSolution,),
    "17/snapshot": (SnapshotSolution,),
    "17/members": (MembershipSolution, ChecksMajorityOverlap),
}
