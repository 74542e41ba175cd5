"""A ready-made replicated log, for learners who want to go on without finishing stages 3 to 5.

`Replica` gives the project's interface to clusterlab's own Raft. The Raft is a component, so its
fields and messages can't clash with the learner's. Reports say where it was used.
"""

import sys
from typing import Any

from clusterlab.core.errors import DeclarationError
from clusterlab.core.node import WORLD, Message, Node, NodeId
from clusterlab.core.node_support.components import component
from clusterlab.core.replica import ReplicaState
from clusterlab.protocols.raft.messages import LEADER, Entry
from clusterlab.protocols.raft.snapshots import Snapshot, Snapshots, pieces

__all__ = ["Replica"]


class ProvidedCommand(Message):
    """Reports a committed command to the `Replica`."""

    index: int
    command: Any


class ProvidedSnapshot(Message):
    """Reports the state from a snapshot to the `Replica`."""

    state: Any


class ProvidedRaft(Snapshots):
    """clusterlab's Raft, with its state machine moved to the node that contains it."""

    snapshot_entries: int = sys.maxsize  # the container decides when to compact

    def apply(self, command: Any) -> None:
        """Pass a committed command to the container."""
        self.send(WORLD, ProvidedCommand(self.last_applied, command))

    def restore_state(self, applied: dict[str, Any]) -> None:
        """Pass a snapshot's state to the container. The empty first snapshot has none."""
        if applied:
            self.send(WORLD, applied["report"])

    def compact(self, index: int, state: Any) -> None:
        """Replace the entries up to `index` with the container's state."""
        data = pieces({"report": ProvidedSnapshot(state)})
        self.replace(Snapshot(index, self.term_at(index), data), self.entries_after(index))


class Replica(Node):
    """A replicated log with the interface of stage 4, and with the snapshots of stage 7.

    Subclass it and override `apply`. If `max_log_entries` is set, also override `take_snapshot`
    and `restore_snapshot`. Snapshots are restored after your `on_start` has run.

    Args:
        members: The IDs of all servers in the group.
        max_log_entries: The number of applied entries that triggers a snapshot, or None for never.
    """

    members: tuple[NodeId, ...]
    max_log_entries: int | None = None

    provided_raft: ProvidedRaft = component(ProvidedRaft)

    @property
    def role(self) -> str:
        """This server's role: "leader", "candidate" or "follower"."""
        return self.provided_raft.role

    def propose(self, command: Any) -> bool:
        """Start replicating a command. Return False if this server isn't the leader."""
        raft = self.provided_raft
        if raft.role != LEADER:
            return False
        raft.append((Entry(raft.current_term, command),))
        return True

    def apply(self, command: Any) -> None:
        """Called for each committed command, in log order."""

    def take_snapshot(self) -> Any:
        """Return your state machine's state, as a value that a message could hold."""
        raise DeclarationError(f"{self} has max_log_entries set, so it needs `take_snapshot`.")

    def restore_snapshot(self, state: Any) -> None:  # noqa: ARG002 - for subclasses
        """Replace your state machine's state with a value from `take_snapshot`."""
        raise DeclarationError(f"{self} has max_log_entries set, so it needs `restore_snapshot`.")

    def replica_state(self) -> ReplicaState:
        """Return the role, the term and the log."""
        raft = self.provided_raft
        return ReplicaState(raft.role, raft.current_term, raft.log, raft.commit_index, raft.offset)

    def on_provided_command(self, _: NodeId, m: ProvidedCommand) -> None:
        """Apply a command, and compact the log if it has grown too long."""
        self.apply(m.command)
        limit = self.max_log_entries
        if limit is not None and m.index - self.provided_raft.offset >= limit:
            self.provided_raft.compact(m.index, self.take_snapshot())

    def on_provided_snapshot(self, _: NodeId, m: ProvidedSnapshot) -> None:
        """Restore a snapshot from this server's disk or from the leader."""
        self.restore_snapshot(m.state)
