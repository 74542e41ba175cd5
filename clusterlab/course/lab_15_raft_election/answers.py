"""Correct answers to the exercises in lab 15. `answers.toml` derives known mistakes from them."""

from clusterlab.core.node import durable, volatile
from clusterlab.protocols.raft import FOLLOWER, ElectionTimeout, Raft, VoteReply
from clusterlab.protocols.raft.snapshots import Snapshots

# --- stepping down -------------------------------------------------------------------------------


class StepDownSolution(Raft):
    def handle_higher_term(self, term):
        self.current_term = term
        self.voted_for = None
        self.leader_id = None
        self.become_follower()


# --- voting --------------------------------------------------------------------------------------


class RequestVoteSolution(Raft):
    def on_request_vote(self, src, m):
        is_free = self.voted_for in (None, src)
        granted = m.term == self.current_term and is_free and self.is_up_to_date(m)
        if granted:
            self.voted_for = src
            self.reset_election_timer()
        self.send(src, VoteReply(self.current_term, granted))


class RepliesFirst(Raft):
    """Replies before recording the vote, which is safe because a handler runs atomically."""

    def on_request_vote(self, src, m):
        yes = m.term >= self.current_term and self.voted_for in {None, src}
        yes = yes and self.is_up_to_date(m)
        self.send(src, VoteReply(self.current_term, yes))
        if yes:
            self.reset_election_timer()
            self.voted_for = src


class UsesLongestTimeout(Raft):
    """Sets the longest election timeout after granting a vote."""

    def on_request_vote(self, src, m):
        """Grant or reject the vote."""
        yes = m.term == self.current_term and self.voted_for in {None, src}
        yes = yes and self.is_up_to_date(m)
        if yes:
            self.voted_for = src
            self.set_timer(ElectionTimeout(), max(self.election_timeout_ms))
        self.send(src, VoteReply(self.current_term, yes))


class KeepsAllVotes(Raft):
    given: dict[int, str] = volatile({})

    def on_request_vote(self, src, m):
        is_free = {self.voted_for, self.given.get(m.term)} <= {None, src}
        granted = m.term == self.current_term and is_free and self.is_up_to_date(m)
        if granted:
            self.given[m.term] = self.voted_for = src
            self.reset_election_timer()
        self.send(src, VoteReply(self.current_term, granted))


class RepeatsReplies(Raft):
    """Answers a duplicate from memory, because a candidate's log is fixed during its election."""

    replies: dict[str, VoteReply] = durable({})

    def on_request_vote(self, src, m):
        if m.term < self.current_term:
            self.send(src, VoteReply(self.current_term, False))
            return
        self.replies = {name: r for name, r in self.replies.items() if r.term == m.term}
        if src not in self.replies:
            granted = self.voted_for in (None, src) and self.is_up_to_date(m)
            self.replies[src] = VoteReply(m.term, granted)
            if granted:
                self.voted_for = src
                self.reset_election_timer()
        self.send(src, self.replies[src])


# --- the election restriction --------------------------------------------------------------------


class RestrictionSolution(Raft):
    def is_up_to_date(self, m):
        mine = self.term_at(self.last_log_index)
        if m.last_log_term != mine:
            return m.last_log_term > mine
        return m.last_log_index >= self.last_log_index


class WithSnapshots(Snapshots):
    """Inherits from a subclass of `Raft` that has more features."""

    def is_up_to_date(self, m):
        """Compare the last entries of the two logs."""
        last = self.last_log_index
        return (m.last_log_term, m.last_log_index) >= (self.term_at(last), last)


RIGHT = {
    "15/step-down": (StepDownSolution,),
    "15/request-vote": (
        RequestVoteSolution,
        RepliesFirst,
        UsesLongestTimeout,
        KeepsAllVotes,
        RepeatsReplies,
    ),
    "15/election-restriction": (RestrictionSolution, WithSnapshots),
}
