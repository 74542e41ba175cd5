"""Correct answers to the exercises in lab 10. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.records import PRIMARY
from clusterlab.protocols.replication import ReadReplicas, SemiSynchronous, WithToken
from clusterlab.protocols.replication.reads import After, is_read

# --- semi-synchronous replication ----------------------------------------------------------------


class SemiSynchronousSolution(SemiSynchronous):
    def committable_length(self):
        return max(self.confirmed_lengths(), default=len(self.log))


# --- session tokens: the server ------------------------------------------------------------------


class FreshnessSolution(ReadReplicas):
    def is_fresh(self, position):
        return not position > self.committed


# --- session tokens: the client ------------------------------------------------------------------


class TokenSolution(WithToken):
    def request_payload(self):
        return After(self.operation, self.token) if is_read(self.operation) else self.operation

    def update_token(self, position):
        self.token = max(self.token, position)


RIGHT = {
    "10/semi-synchronous": (SemiSynchronousSolution,),
    "10/fresh": (FreshnessSolution,),
    "10/token": (TokenSolution,),
}
