"""Correct answers to the exercises in lab 26. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.transactions import Canceled, SagaService, SnapshotStore
from clusterlab.protocols.two_phase_commit import Ask, InDoubt, Participant


class FirstCommitterSolution(SnapshotStore):
    def may_commit(self, txn):
        conflicts = [key for key in txn.writes if self.last_commit(key) > txn.snapshot]
        return not conflicts


class RecoverySolution(Participant):
    def on_start(self):
        self.poll()

    def on_in_doubt(self, t):
        self.poll()

    def poll(self):
        for trip in sorted(self.kept):
            self.send(self.coordinator, Ask(trip))
        self.set_timer(InDoubt(), self.poll_ms)


class CompensationSolution(SagaService):
    def on_cancel(self, src, m):
        self.booked.discard(m.trip)
        self.taken = len(self.booked)
        self.canceled.add(m.trip)
        self.send(src, Canceled(m.trip))


RIGHT = {
    "26/first-committer": (FirstCommitterSolution,),
    "26/recovery": (RecoverySolution,),
    "26/compensate": (CompensationSolution,),
}
