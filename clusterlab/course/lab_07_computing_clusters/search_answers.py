"""Correct answers to the exercises on search. `answers.toml` derives known mistakes from them."""

from clusterlab.core.node import volatile
from clusterlab.protocols.load_balancing import Coordinator

# --- scatter-gather with a deadline --------------------------------------------------------------


class DeadlineSolution(Coordinator):
    def on_done(self, src, m):
        missing = self.missing.get(m.request.number)
        if missing is not None:
            missing.discard(m.request.key)
            if not missing:
                self.respond(m.request.number)

    def on_deadline_over(self, t):
        if t.number in self.missing:
            self.respond(t.number)


class TracksReceivedParts(Coordinator):
    received: dict[int, set[int]] = volatile({})
    answered: set[int] = volatile(set())

    def on_done(self, src, m):
        number = m.request.number
        if number in self.missing and number not in self.answered:
            self.received.setdefault(number, set()).add(m.request.key)
            self.missing[number] = set(range(len(self.workers))) - self.received[number]
            if not self.missing[number]:
                self.answered.add(number)
                self.respond(number)

    def on_deadline_over(self, t):
        if t.number not in self.answered:
            self.answered.add(t.number)
            self.respond(t.number)


# --- hedged requests -----------------------------------------------------------------------------


class HedgeSolution(Coordinator):
    def on_hedge_due(self, t):
        for part in sorted(self.missing[t.number]):
            self.hedge(t.number, part, self.workers[(part + 1) % len(self.workers)])


RIGHT = {
    "07/deadline": (DeadlineSolution, TracksReceivedParts),
    "07/hedge": (HedgeSolution,),
}
