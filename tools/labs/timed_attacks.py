"""The well-timed attacks that the labs ask for, which follow the captions as a learner does."""

from collections.abc import Callable
from typing import Any, Protocol

from clusterlab.replay.drawings import Drawings
from clusterlab.views.feeds.commands import COMMANDS
from clusterlab.views.feeds.example_request import next_request
from clusterlab.views.moments import KINDS, Moments


class Controls(Protocol):
    """What a learner can see and do in a paused view."""

    servers: list[str]
    leader: str

    def do(self, action: str, node: str | None = None) -> None:
        """Choose `request`, `split`, `kill`, `isolate` or `fire`."""

    def step_until(self, words: str) -> str | None:
        """Step until a caption has these words, and return its first word."""


def half_replicated(view: Controls, caption: str = "2 of 5") -> None:
    view.do("request")
    view.step_until(caption)
    view.do("kill", view.leader)


def witness_crashes(view: Controls, caption: str = "w answers") -> None:
    view.do("split")
    view.step_until(caption)
    view.do("kill", "w")


def proposer_crashes(view: Controls, caption: str = "One vote") -> None:
    view.do("request")
    view.step_until(caption)
    view.do("kill", "p1")


def candidate_behind(view: Controls, caption: str = "2 of 5") -> None:
    view.do("request")
    holder = view.step_until(caption)
    view.do("isolate", view.leader)
    view.do("fire", next(node for node in view.servers if node not in (view.leader, holder)))


ATTACKS: dict[str, Callable[..., None]] = {
    attack.__name__.replace("_", "-"): attack
    for attack in (half_replicated, witness_crashes, proposer_crashes, candidate_behind)
}
"""The attack for each tag `timed:NAME`."""


class SimulatedControls:
    """Controls for a simulation without a view."""

    def __init__(self, cluster: Any) -> None:
        self.cluster, self.servers = cluster, [*cluster.servers]
        self.leader = cluster.leader() or self.servers[0]
        self._moments = Moments(Drawings(cluster.trace), KINDS)
        self._new_captions()

    def _new_captions(self) -> list[str]:
        self._moments.drawings.follow(end := len(self.cluster.trace))
        return [moment.chapter.text for moment in self._moments.follow(end)]

    def do(self, action: str, node: str | None = None) -> None:
        if action == "request":
            self.cluster.submit(*next_request(self.cluster, node))
        elif action == "split":
            self.cluster.partition([self.leader], [n for n in self.servers if n != self.leader])
        elif action == "fire":
            if self.cluster.health(node) == "up":
                self.cluster.fire(node)
        else:
            for fault in COMMANDS[action]({"node": node}):
                self.cluster.apply(fault)

    def step_until(self, words: str) -> str | None:
        end_ms = self.cluster.now_ms + 1000
        while self.cluster.now_ms < end_ms and self.cluster.step():
            if caption := next((text for text in self._new_captions() if words in text), None):
                return caption.split()[0]
        return None
