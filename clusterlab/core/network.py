"""The network model that the simulator and the live cluster share.

`Network` describes the conditions of a link, and `Switch` tracks how faults have changed each link.
Neither has its own random number generator or clock. The engine supplies those.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import NamedTuple

from clusterlab.core import faults
from clusterlab.core.delays import Distribution
from clusterlab.core.message import LOCAL_CLIENT
from clusterlab.core.node import NodeId

REORDER_DELAY_FACTOR = 4
"""The maximum extra delay of a reordered message, as a multiple of the link's maximum delay."""


@dataclass(frozen=True)
class Network:
    """The conditions of a one-way link. Each cluster has a default `Network` for all its links.

    For example, `Network(delay_ms=(20, 80), loss=0.05)` is a slow network that loses 5% of
    messages. It doesn't apply within one machine: a node's messages to itself, and those of the
    client that `at=` uses, take 0.01 ms and are never lost.
    """

    delay_ms: faults.Range | Distribution = (5.0, 15.0)
    """The message delay in ms, as a range to sample uniformly or as a distribution.

    As with TCP, messages on the same link stay in order even if their delays differ.
    """
    loss: float = 0.0
    """The probability that a message is lost."""
    duplicate: float = 0.0
    """The probability that a message is delivered twice. Each copy has its own delay."""
    reorder: float = 0.0
    """The probability that a message is delayed so that later messages can overtake it."""
    block: bool = False
    """Whether the link drops all messages, including those already in flight."""

    def __post_init__(self) -> None:
        if isinstance(self.delay_ms, int | float):
            object.__setattr__(self, "delay_ms", (self.delay_ms, self.delay_ms))
        faults.check_delay_range(self.delay_ms)
        for name in ("loss", "duplicate", "reorder"):
            faults.check_probability(name, getattr(self, name))

    def _between(self, src: NodeId, dst: NodeId) -> Network:  # noqa: ARG002 - for subclasses
        """Return the conditions of one link. In a subclass, they may differ from link to link."""
        return self


LOOPBACK = Network(delay_ms=(0.01, 0.01))
"""The link within one machine. Without a delay, a node that polls itself would stop the clock."""


def links_between(src: NodeId, dst: NodeId) -> tuple[tuple[NodeId, NodeId], ...]:
    """Return the link between two nodes, and those of their local clients, which depend on it."""
    return (src, dst), (LOCAL_CLIENT + src, dst), (src, LOCAL_CLIENT + dst)


class MessageCopy(NamedTuple):
    """One copy of a message, with its delay."""

    delay_ms: float
    reordered: bool


class Switch:
    """The current state of every link in a cluster, including active faults.

    >>> switch = Switch(Network())
    >>> switch.apply(faults.Partition((("a",), ("b", "c"))))
    >>> switch.block_reason("a", "b"), switch.block_reason("b", "c")
    ('partition', None)
    >>> switch.apply(faults.Heal())
    >>> switch.block_reason("a", "b") is None
    True
    """

    def __init__(self, default: Network) -> None:
        self.default = default
        self.faults: list[faults.Fault] = []
        """The faults applied since the network last healed, in order."""
        self._groups: dict[NodeId, int] = {}
        self._isolated: set[NodeId] = set()
        self._links: dict[tuple[NodeId, NodeId], Network] = {}
        # Cached because every message needs it and only faults change it.
        self._link_cache: dict[tuple[NodeId, NodeId], tuple[str | None, Network]] = {}
        self.healthy_delays: dict[tuple[NodeId, NodeId], faults.Range] = {}
        """A fast path for engines: the delay of each fault-free link, as (low, high - low).

        Links are added when they are first used, and removed by the faults that may affect them.
        """

    def apply(self, fault: faults.Fault) -> None:
        """Update the links for a fault. Node faults don't affect the links."""
        if isinstance(fault, faults.Link):
            for link in links_between(fault.src, fault.dst):
                self._link_cache.pop(link, None)
                self.healthy_delays.pop(link, None)
        elif isinstance(fault, faults.LinkFault | faults.Heal):
            self._link_cache.clear()
            self.healthy_delays.clear()
        self.faults.append(fault)
        if isinstance(fault, faults.Partition):
            self._groups = {name: i for i, group in enumerate(fault.groups) for name in group}
        elif isinstance(fault, faults.Isolate):
            self._isolated.add(fault.node)
        elif isinstance(fault, faults.Heal):
            self._groups, self._isolated, self._links = {}, set(), {}
            self.faults.clear()
        elif isinstance(fault, faults.Link):
            overrides = {
                name: getattr(fault, name)
                for name in ("loss", "delay_ms", "duplicate", "reorder")
                if getattr(fault, name) is not None
            }
            self._links[fault.src, fault.dst] = replace(
                self.default._between(fault.src, fault.dst), block=fault.block, **overrides
            )

    def link(self, src: NodeId, dst: NodeId) -> tuple[str | None, Network]:
        """Return a pair: the reason why a link is down, and the link's conditions.

        If the link is up, the reason is None.
        """
        cached = self._link_cache.get((src, dst))
        if cached is None:
            reason, link = self._find_block_reason(src, dst), self._conditions(src, dst)
            cached = self._link_cache[src, dst] = (reason, link)
            delay_ms = link.delay_ms
            is_faulty = reason is not None or link.loss or link.duplicate or link.reorder
            if not is_faulty and not isinstance(delay_ms, Distribution):
                self.healthy_delays[src, dst] = (delay_ms[0], delay_ms[1] - delay_ms[0])
        return cached

    def block_reason(self, src: NodeId, dst: NodeId) -> str | None:
        """Return "partition", "isolated" or "blocked" if a link is down, or None if it is up."""
        return self.link(src, dst)[0]

    def transmit(
        self, src: NodeId, dst: NodeId, draw: Callable[[], float]
    ) -> list[MessageCopy] | str:
        """Decide whether a message is lost, delayed, duplicated or reordered.

        Args:
            src: The sender.
            dst: The receiver.
            draw: A generator of random numbers in [0, 1). The way the numbers are used depends only
                on the link's conditions, which keeps runs reproducible.

        Returns:
            The copies of the message to deliver, or the reason why the message was dropped.
        """
        reason, link = self.link(src, dst)
        if reason is not None:
            return reason
        if link.loss and draw() < link.loss:
            return "lost"
        copies = [self._draw_copy(link, draw)]
        if link.duplicate and draw() < link.duplicate:
            copies.append(self._draw_copy(link, draw))
        return copies

    def _draw_copy(self, link: Network, draw: Callable[[], float]) -> MessageCopy:
        delay = link.delay_ms
        if isinstance(delay, Distribution):
            delay_ms, high = delay.draw(draw), 2 * delay.mean_ms
        else:
            low, high = delay
            delay_ms = low + draw() * (high - low) if high > low else low
        if link.reorder and draw() < link.reorder:
            return MessageCopy(delay_ms + draw() * REORDER_DELAY_FACTOR * max(high, 1.0), True)
        return MessageCopy(delay_ms, False)

    def _conditions(self, src: NodeId, dst: NodeId) -> Network:
        is_local = src.removeprefix(LOCAL_CLIENT) == dst.removeprefix(LOCAL_CLIENT)
        usual = LOOPBACK if is_local else self.default._between(src, dst)
        return self._links.get((src, dst), usual)

    def _find_block_reason(self, src: NodeId, dst: NodeId) -> str | None:
        src, dst = src.removeprefix(LOCAL_CLIENT), dst.removeprefix(LOCAL_CLIENT)
        if src == dst:
            return None
        if src in self._isolated or dst in self._isolated:
            return "isolated"
        groups = self._groups
        if src in groups and dst in groups and groups[src] != groups[dst]:
            return "partition"
        return "blocked" if self._conditions(src, dst).block else None
