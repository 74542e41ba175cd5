"""Correct answers to the exercises in lab 16. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.raft import Raft

# --- appending entries ---------------------------------------------------------------------------


class AppendEntriesSolution(Raft):
    def has_entry(self, index, term):
        return index == 0 or (index <= self.last_log_index and self.term_at(index) == term)

    def merge_entries(self, prev, entries):
        for i, entry in enumerate(entries):
            place = prev + i
            if place >= len(self.log) or self.log[place].term != entry.term:
                self.truncate(place)
                self.store(entries[i:])
                return


# --- the commit rule -----------------------------------------------------------------------------


class CommitRuleSolution(Raft):
    def advance_commit_index(self):
        held = sorted((self.last_log_index, *self.match_index.values()), reverse=True)
        index = held[self.quorum - 1]
        if index > self.commit_index and self.term_at(index) == self.current_term:
            self.commit(index)


class SendsCommitImmediately(Raft):
    """Sends the new commit index immediately instead of with the next heartbeat."""

    def advance_commit_index(self):
        """Commit, and notify the followers."""
        held = sorted((self.last_log_index, *self.match_index.values()), reverse=True)
        index = held[self.quorum - 1]
        if index > self.commit_index and self.term_at(index) == self.current_term:
            self.commit(index)
            for peer in self.peers:
                self.replicate(peer)


RIGHT = {
    "16/append-entries": (AppendEntriesSolution,),
    "16/commit-rule": (CommitRuleSolution, SendsCommitImmediately),
}
