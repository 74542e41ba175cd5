"""Correct answers to the exercises in lab 25. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.computing.all_reduce import Ring, vector_sum
from clusterlab.protocols.computing.policies import Backfill

# --- ring all-reduce -----------------------------------------------------------------------------


class RingSolution(Ring):
    def process_buffer(self):
        while self.is_ready and (self.round, self.step) in self.early:
            self.process_chunk(self.early.pop((self.round, self.step)))

    def process_chunk(self, chunk):
        size = len(self.members)
        index = (self.rank - self.step - 1) % size
        if self.step < size - 1:
            chunk = vector_sum(self.shares[index], chunk)
        self.shares[index] = chunk
        self.step += 1
        if self.step < 2 * (size - 1):
            self.send_chunk(self.right_neighbor, self.step, chunk)
        else:
            self.finish_round(tuple(value for sums in self.shares for value in sums))


# --- backfill scheduling -------------------------------------------------------------------------


class BackfillSolution(Backfill):
    def pick(self):
        queue, free = self.job_queue(), len(self.free_machines())
        if not queue or queue[0].machines <= free:
            return queue[0] if queue else None
        start_ms, spare = self.reservation_for(queue[0])
        for job in queue[1:]:
            ends_in_time = self.now_ms + job.time_limit_ms <= start_ms
            if job.machines <= free and (ends_in_time or job.machines <= spare):
                return job
        return None


RIGHT = {
    "25/ring": (RingSolution,),
    "25/backfill": (BackfillSolution,),
}
