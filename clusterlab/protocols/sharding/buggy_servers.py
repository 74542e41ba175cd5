"""Servers with migration bugs. Each server omits a step of the protocol."""

from clusterlab.core.node import NodeId
from clusterlab.protocols.sharding.messages import Freeze, Frozen, Install, Installed
from clusterlab.protocols.sharding.server import SlotServer


class Unfenced(SlotServer):
    """A server without fencing, which obeys even a mover with an outdated configuration."""

    def on_freeze(self, src: NodeId, m: Freeze) -> None:
        """Give up the slot without checking the configuration number."""
        self.serving.discard(m.slot)
        self.send(src, Frozen(m.number, m.slot, self.values[m.slot], self.answers[m.slot]))

    def on_install(self, src: NodeId, m: Install) -> None:
        """Take over the slot without checking the configuration number."""
        self.values[m.slot], self.answers[m.slot] = m.values, m.answers
        self.serving.add(m.slot)
        self.send(src, Installed(m.number, m.slot))


class ForgetsRequests(SlotServer):
    """A server that migrates a slot's data but not its deduplication table."""

    def on_install(self, src: NodeId, m: Install) -> None:
        """Take over the slot, and discard its deduplication table."""
        super().on_install(src, Install(m.number, m.slot, m.values, ()))


class CopiesFirst(SlotServer):
    """A server that keeps serving a slot while it is copied, to avoid downtime."""

    def on_freeze(self, src: NodeId, m: Freeze) -> None:
        """Send the slot's data but keep serving it, so later writes never reach the new owner."""
        served = m.slot in self.serving
        super().on_freeze(src, m)
        if served:
            self.serving.add(m.slot)
