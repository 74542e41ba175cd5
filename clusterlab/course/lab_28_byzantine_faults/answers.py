"""Correct answers to the exercises in lab 28. `answers.toml` derives known mistakes from them."""

import math

from clusterlab.protocols.byzantine import PBFT, PBFTClient


class RoundsUp(PBFT):
    def quorum_size(self, n, f):
        return math.ceil((n + f + 1) / 2)


class WaitsForAllHonest(PBFT):
    def quorum_size(self, n, f):
        return n - f


class ComparesFields(PBFT):
    def is_prepared(self, m, prepares):
        backups = []
        for signer, vote, _ in prepares:
            if signer == self.primary(m.view) or signer in backups:
                continue
            if vote.view == m.view and vote.seq == m.seq and vote.digest == m.digest:
                backups.append(signer)
        return len(backups) >= self.quorum - 1


class ListsMatchingReplicas(PBFTClient):
    def is_confirmed(self, result, replies):
        witnesses = [name for name in replies if replies[name] == result]
        return len(witnesses) > self.f


RIGHT = {
    "28/quorum": (RoundsUp, WaitsForAllHonest),
    "28/prepared": (ComparesFields,),
    "28/replies": (ListsMatchingReplicas,),
}
