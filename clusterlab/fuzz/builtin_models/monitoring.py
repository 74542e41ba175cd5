"""The checks of a collector that merges the logs of several machines."""

from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, always, eventually
from clusterlab.core.logs import Line
from clusterlab.core.node import Delay, Message, Node, NodeId, Timer, durable
from clusterlab.fuzz.builtin_models import target
from clusterlab.fuzz.builtin_models.workloads import CONVERGENCE_MS
from clusterlab.protocols.monitoring.collector import Collector

LINES = 15


class Talk(Timer):
    """The timer for sending the next message."""


class Said(Message):
    """A message between machines. The sender and the receiver both log its number."""

    number: int


class Machine(Node):
    """A node that messages its peers and sends each of its log lines to the collector."""

    members: tuple[NodeId, ...]
    every_ms: Delay = (5, 100)

    lines: int = durable(0)

    def on_start(self) -> None:
        """Set the timer for the first message."""
        self.set_timer(Talk(), self.every_ms)

    def on_talk(self, t: Talk) -> None:
        """Send a message to another machine, and log the send."""
        number = self.lines * len(self.members) + self.members.index(self.id)
        self.write("sends", sent=number)
        self.send(self.choose([name for name in self.members if name != self.id]), Said(number))
        if self.lines < LINES:
            self.set_timer(t, self.every_ms)

    def on_said(self, _: NodeId, m: Said) -> None:
        """Log the message."""
        self.write("gets", received=m.number)

    def write(self, text: str, **message: int) -> None:
        """Send a line of the log to the collector."""
        self.lines += 1
        self.send("logs", Line(self.id, self.lines, self.now_ms, text, **message))


@always("RespectsCauses", reads=("merged",))
def CAUSAL_ORDER(state: GlobalState) -> PredicateResult:
    for collector in state.having("merged"):
        lines: dict[NodeId, int] = {}
        sent: set[int | None] = {None}
        for line in collector.merged:
            if line.number != lines.get(line.node, 0) + 1 or line.received not in sent:
                return f"{line!r} appears in the merged log before one of its causes"
            lines[line.node] = line.number
            sent.add(line.sent)
    return True


@eventually("EveryLineIsMerged", within_ms=CONVERGENCE_MS)
def ALL_MERGED(state: GlobalState) -> PredicateResult:
    merged = sum(len(collector.merged) for collector in state.having("merged"))
    written = sum(machine.lines for machine in state.having("lines", "members"))
    return merged == written >= LINES or f"only {merged} of {written} lines have been merged"


def _machines(node: type[Any], count: int) -> list[Node]:
    names = tuple(f"n{number}" for number in range(1, count + 1))
    return [node("logs"), *(Machine(name, members=names) for name in names)]


@target("logs", Collector)
def log_collector_model(node: type[Any], size: int) -> Model:
    """The merged log is complete and in causal order. Assumes no message loss."""
    nodes = partial(_machines, node, max(2, size))
    return Model(
        nodes,
        properties=(CAUSAL_ORDER, ALL_MERGED),
        faults=Faults(links="reliable", failures="none"),
    )
