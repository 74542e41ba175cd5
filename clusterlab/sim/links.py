"""The simulated network: the links between the nodes, and the faults of links and messages.

The `Switch` decides what happens to a message. Asking it about every message would be slow, so a
fault-free `Channel` caches its range of delays until a fault affects it.
"""

from collections.abc import Mapping

from clusterlab.core import faults
from clusterlab.core.network import Network, Switch, links_between
from clusterlab.core.node import WORLD, NodeId
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import DropData, SendData
from clusterlab.sim.event_queue import EventQueue
from clusterlab.sim.host import Channel, Host


class Links:
    """The links between `hosts`, which may gain nodes later."""

    def __init__(self, network: Network, hosts: Mapping[NodeId, Host]) -> None:
        self.switch = Switch(network)
        self._hosts = hosts

    def channel(self, src: NodeId, dst: NodeId) -> Channel:
        """Return the link from `src` to `dst`, creating it on first use."""
        channels = self._hosts[src].channels
        if dst not in channels:
            channels[dst] = Channel(src, self._hosts[dst])
        return channels[dst]

    def refresh(self, channel: Channel) -> faults.Range | None:
        """Update a link's cached range of delays, and return it."""
        channel.healthy_delays = self.switch.healthy_delays.get((channel.src, channel.target.id))
        return channel.healthy_delays

    def apply(self, fault: faults.Fault) -> None:
        """Apply a fault to the network, and clear the affected links' cached delay ranges."""
        self.switch.apply(fault)
        if isinstance(fault, faults.Link):
            for src, dst in links_between(fault.src, fault.dst):
                host = self._hosts.get(src)
                if host is not None and dst in host.channels:
                    host.channels[dst].healthy_delays = None
        elif isinstance(fault, faults.LinkFault | faults.Heal):
            for host in self._hosts.values():
                for channel in host.channels.values():
                    channel.healthy_delays = None

    def drop_reason(self, host: Host, channel: Channel) -> str | None:
        """Return why a message on `channel` would be dropped now, or None if it would arrive."""
        if not host.alive:
            return "dead"
        if channel.src == WORLD:
            return None
        reason = self.switch.block_reason(channel.src, host.id)
        self.refresh(channel)
        return reason


def apply_message_fault(
    fault: faults.MessageFault, queue: EventQueue, trace: Trace, now_ms: float
) -> bool:
    """Hold, release, drop or duplicate one message, and return whether that took effect."""
    seq = fault.message
    entry = queue.find(seq)
    redundant = faults.HoldMessage if seq in queue.held else faults.ReleaseMessage
    if entry is None or isinstance(fault, redundant):
        return False
    assert entry.channel is not None
    src, dst, msg = entry.channel.src, entry.host.id, entry.payload
    trace.append(now_ms, None, fault.kind, fault.data())
    match fault:
        case faults.HoldMessage():
            queue.hold(entry)
        case faults.ReleaseMessage():
            queue.release(seq, now_ms)
        case faults.DropMessage():
            queue.drop(entry)
            dropped: DropData = {"src": src, "msg": msg, "why": "lost"}
            trace.append(now_ms, dst, "drop", dropped, seq)
        case faults.DuplicateMessage():
            due_ms = max(entry.due_ms, now_ms)
            sent: SendData = {"dst": dst, "msg": msg, "delay_ms": due_ms - now_ms}
            copy_seq = trace.append(now_ms, src, "duplicate", sent, seq)
            queue.push(due_ms, entry.host, entry.channel, msg, copy_seq)
    return True
