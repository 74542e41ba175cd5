"""Correct answers to the exercises in lab 19. `answers.toml` derives known mistakes from them."""

from clusterlab.protocols.monitoring.alerts import Alarm
from clusterlab.protocols.monitoring.collector import Collector

# --- merging logs --------------------------------------------------------------------------------


class CollectorSolution(Collector):
    def is_ready(self, line):
        return self.is_next(line) and self.was_sent(line)

    def is_next(self, line):
        return sum(one.node == line.node for one in self.merged) == line.number - 1

    def was_sent(self, line):
        return line.received is None or line.received in [one.sent for one in self.merged]


# --- alerting ------------------------------------------------------------------------------------


class AlertSolution(Alarm):
    def should_page(self):
        last = self.samples[-5:]
        return sum(one.errors for one in last) > 0.2 * sum(one.requests for one in last)


class ThreeConsecutiveMinutes(Alarm):
    def should_page(self):
        last = self.samples[-3:]
        return len(last) == 3 and all(one.errors > 0.25 * one.requests for one in last)


class TwoWindows(Alarm):
    def share(self, minutes):
        some = self.samples[-minutes:]
        return sum(one.errors for one in some) / sum(one.requests for one in some)

    def should_page(self):
        return self.share(10) > 0.1 and self.share(2) > 0.1


RIGHT = {
    "19/merge": (CollectorSolution,),
    "19/alarm": (AlertSolution, ThreeConsecutiveMinutes, TwoWindows),
}
