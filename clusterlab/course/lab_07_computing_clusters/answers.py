"""Correct answers to the exercises in lab 07. `answers.toml` derives known mistakes from them."""

from collections import Counter

from clusterlab.core.node import volatile
from clusterlab.protocols.computing import JobLeader

# --- lost tasks and duplicate results ------------------------------------------------------------


class RetrySolution(JobLeader):
    def add_counts(self, piece, counts):
        if piece in self.missing:
            self.missing.remove(piece)
            for word, count in counts:
                self.total[word] = self.total.get(word, 0) + count

    def reassign_work(self, worker):
        self.doing.pop(worker, None)
        self.kept = {piece: keeper for piece, keeper in self.kept.items() if keeper != worker}


class TracksAddedPieces(JobLeader):
    added: set[int] = volatile(set())

    def reassign_work(self, worker):
        self.doing = {w: piece for w, piece in self.doing.items() if w != worker}
        self.kept = {piece: w for piece, w in self.kept.items() if w != worker}

    def add_counts(self, piece, counts):
        if piece not in self.added:
            self.added.add(piece)
            self.missing.discard(piece)
            for word, count in counts:
                self.total[word] = self.total.get(word, 0) + count


# --- backup tasks --------------------------------------------------------------------------------


class BackupTasksSolution(JobLeader):
    def pick(self):
        busy = list(self.doing.values())
        free = [piece for piece in self.unfinished() if piece not in busy]
        alone = [piece for piece in self.unfinished() if busy.count(piece) == 1]
        return (free + alone + [None])[0]


RIGHT = {
    "07/retry": (RetrySolution, TracksAddedPieces),
    "07/copies": (BackupTasksSolution,),
}
