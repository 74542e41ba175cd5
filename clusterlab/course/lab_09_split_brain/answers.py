"""Correct answers to the exercises in lab 09. `answers.toml` derives known mistakes from them."""

from clusterlab.core.node import durable
from clusterlab.protocols.primary_backup import Deposed, Granted, Witness
from clusterlab.protocols.shared_storage import Fenced, Storage

# --- fencing tokens ------------------------------------------------------------------------------


class FencingSolution(Storage):
    def on_write_block(self, src, m):
        if m.token < self.newest:
            self.send(src, Fenced(self.newest))
            return
        self.newest = max(self.newest, m.token)
        self.write(src, m)


class AlsoFencesMounts(Storage):
    """Refuses to be mounted with an old token, too."""

    def accepts_token(self, src, token):
        return token >= self.newest

    def on_write_block(self, src, m):
        if self.accepts_token(src, m.token):
            self.write(src, m)
        else:
            self.send(src, Fenced(self.newest))


# --- the witness ---------------------------------------------------------------------------------


class WitnessSolution(Witness):
    def on_claim(self, src, m):
        is_behind = (m.last, m.length) < (self.last, self.length)
        if m.epoch <= self.epoch:
            self.send(src, Deposed(self.epoch))
        elif not is_behind:
            self.epoch = m.epoch
            self.send(src, Granted(m.epoch))


class RepeatsGrant(Witness):
    """Can grant the same epoch to the same server twice, like a Raft vote, so retries are safe."""

    owner: str = durable("")

    def on_claim(self, src, m):
        if m.epoch < self.epoch or (m.epoch == self.epoch and src != self.owner):
            self.send(src, Deposed(self.epoch))
        elif (m.last, m.length) >= (self.last, self.length):
            self.epoch, self.owner = m.epoch, src
            self.send(src, Granted(m.epoch))


RIGHT = {
    "09/fencing": (FencingSolution, AlsoFencesMounts),
    "09/witness": (WitnessSolution, RepeatsGrant),
}
