"""Chain replication: each server passes writes on to its successor in a chain.

Source: van Renesse and Schneider, "Chain Replication for Supporting High Throughput and
Availability" (2004).

A write enters at the head and is committed when it reaches the tail, at which point every server
has it. The head sends each write only once, no matter how long the chain is. The trade-off is
latency, because a write has to cross every link in turn. A server that recovers becomes the new
tail once it has caught up.

In the paper, the tail serves reads and replies to clients. Here the head replies, and every server
reports its progress to the head, so that the head can resend lost records.
"""

from clusterlab.core.node import NodeId, volatile
from clusterlab.protocols.log_shipping import Replicate
from clusterlab.protocols.replicated_log import Lead
from clusterlab.protocols.replication.modes import Synchronous


class Chain(Synchronous):
    """A server in a chain. The manager's list of standbys determines the order."""

    chain: tuple[NodeId, ...] = volatile(())

    def on_lead(self, src: NodeId, m: Lead) -> None:
        """Update the order of the chain, from head to tail."""
        if m.epoch >= self.epoch:
            self.chain = (m.leader, *m.standbys)
        super().on_lead(src, m)

    def receivers(self) -> tuple[NodeId, ...]:
        """Return the next server in the chain, plus any servers that haven't joined it yet."""
        outside = tuple(node for node in self.others if node not in self.chain)
        return (*self.next_in_chain(), *outside)

    def next_in_chain(self) -> tuple[NodeId, ...]:
        """Return a tuple with this server's successor, or an empty tuple if there is none."""
        if self.id not in self.chain:
            return ()
        position = self.chain.index(self.id)
        return self.chain[position + 1 : position + 2]

    def on_replicate(self, src: NodeId, m: Replicate) -> None:
        """Ignore records until the manager names the head.

        The sender isn't necessarily the head.
        """
        if m.epoch == self.epoch and self.leader is not None:
            super().on_replicate(src, m)

    def store_records(self, src: NodeId, m: Replicate) -> None:
        """Store the records, acknowledge them to the head, and forward them down the chain."""
        assert self.leader is not None
        super().store_records(self.leader, m)
        if self.is_prefix_in_epoch(m.epoch) and m.at + len(m.records) <= len(self.log):
            self.broadcast(m, self.next_in_chain())
