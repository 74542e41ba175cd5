"""Cluster configurations, stored as log entries.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", 2014, §4.1 and §4.3.

A server always uses the latest configuration in its log, whether or not that entry is committed. If
the entry is later deleted, the server falls back to the previous configuration.
"""

from collections.abc import Collection, Mapping
from typing import Any

from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import Message, NodeId, volatile
from clusterlab.core.quorum import majority
from clusterlab.protocols.raft.messages import Command, Entry
from clusterlab.protocols.raft.server import Raft


def _configuration(m: Configuration) -> str:
    groups = {"voters": m.voters, "old voters": m.old, "learners": m.learners}
    return "; ".join(f"{name} {join_with_and(group)}" for name, group in groups.items() if group)


class Configuration(Message, says=_configuration):
    """The voting members of a cluster, and the learners, which receive the log but don't vote.

    If `old` is set, this is a joint configuration (§4.3): elections and commits need separate
    majorities of `old` and `voters`.

    >>> joint = Configuration(voters=("c", "d", "e"), old=("a", "b", "c"))
    >>> joint.is_quorum({"c", "d", "e"}), joint.is_quorum({"b", "c", "d"})
    (False, True)
    """

    voters: tuple[NodeId, ...]
    learners: tuple[NodeId, ...] = ()
    old: tuple[NodeId, ...] = ()

    @property
    def groups(self) -> tuple[tuple[NodeId, ...], ...]:
        """The groups of voters that must each provide a majority."""
        return (self.voters, self.old) if self.old else (self.voters,)

    @property
    def servers(self) -> tuple[NodeId, ...]:
        """All voters and learners, without duplicates."""
        return tuple(dict.fromkeys((*self.voters, *self.old, *self.learners)))

    def is_voter(self, server: NodeId) -> bool:
        """Whether `server` votes in either group."""
        return server in self.voters or server in self.old

    def is_quorum(self, servers: Collection[NodeId]) -> bool:
        """Whether `servers` include a majority of each group."""
        return all(
            sum(server in servers for server in group) >= majority(len(group))
            for group in self.groups
        )


def configuration_in(entry: Entry) -> Configuration | None:
    """The configuration in a log entry, or None for any other kind of entry."""
    operation = None if entry.command is None else entry.command.operation
    return operation if isinstance(operation, Configuration) else None


def _held_by_majority(group: tuple[NodeId, ...], match_index: Mapping[NodeId, int]) -> int:
    """The highest index that is stored on a majority of `group`."""
    indexes = sorted((match_index.get(server, 0) for server in group), reverse=True)
    return indexes[majority(len(group)) - 1]


class Configurable(Raft):
    """A server that uses the latest configuration in its log.

    Args:
        members: The servers that the cluster starts with. Those outside the configuration
            are idle until they are added.
        voters: The initial configuration. By default, all members vote.
    """

    voters: tuple[NodeId, ...] = ()

    settled: Configuration | None = volatile(None)  # the latest applied configuration, if any

    config: Configuration = volatile(Configuration(()))
    # The index of the current configuration's entry, or `offset` if the entry isn't in the log.
    config_index: int = volatile(0)

    def on_start(self) -> None:
        """Load the latest configuration from disk."""
        unknown = sorted(set(self.voters) - set(self.members))
        assert not unknown, f"members={self.members} must include the voters {unknown}"
        super().on_start()
        self.reload_configuration()

    def reload_configuration(self) -> None:
        """Find the latest configuration in the log, and start using it."""
        # §4.1: a configuration takes effect as soon as it is in the log, and is undone if its entry
        # is deleted. A snapshot covers only applied entries, so it never contains a configuration
        # that could still be undone.
        self.config_index, self.config = self.offset, self.committed_config
        for index in range(self.last_log_index, self.offset, -1):
            config = configuration_in(self.entry(index))
            if config is not None:
                self.config_index, self.config = index, config
                return

    @property
    def committed_config(self) -> Configuration:
        """The latest configuration that this server knows to be committed."""
        return self.settled or Configuration(self.voters or self.members)

    @property
    def configurations(self) -> tuple[Configuration, ...]:
        """The committed configuration, followed by any uncommitted configurations in log order."""
        unapplied = map(configuration_in, self.entries_after(self.last_applied))
        return (self.committed_config, *(config for config in unapplied if config is not None))

    # --- Quorums and elections --------------------------------------------------------------------

    @property
    def peers(self) -> tuple[NodeId, ...]:
        """The other servers in the configuration, including learners."""
        return tuple(server for server in self.config.servers if server != self.id)

    def is_voter(self, server: NodeId) -> bool:
        """Whether `server` is a voter in the latest configuration."""
        return self.config.is_voter(server)

    def is_quorum(self, servers: Collection[NodeId]) -> bool:
        """Whether `servers` form a quorum. Only voters in the latest configuration count."""
        return self.config.is_quorum(servers)

    def is_quorum_ready(self) -> bool:
        """Whether a quorum of the latest configuration is ready for new entries."""
        ready = set(self.config.servers) - self.unanswered.keys()
        return self.is_quorum(ready)

    def quorum_match_index(self) -> int:
        """The highest index that is stored on a majority of each group of voters."""
        # §4.2.2: a leader that is removing itself keeps leading until the change is committed, but
        # doesn't count toward majorities.
        match_index = {**self.match_index, self.id: self.synced_index}
        return min(_held_by_majority(group, match_index) for group in self.config.groups)

    def campaign(self) -> None:
        """Try to become leader, unless this server is a learner or outside the cluster."""
        if self.may_campaign():
            super().campaign()
        else:
            self.leader_id = None  # stop redirecting clients to a former leader
            self.reset_election_timer()

    def may_campaign(self) -> bool:
        """Whether this server votes in the committed configuration or any later configuration."""
        # §4.2.2: a server that has been removed must still campaign until the removal is committed,
        # because it may be the only server that can win. Voting is not restricted: a server answers
        # vote requests regardless of its configuration.
        return any(config.is_voter(self.id) for config in self.configurations)

    # --- The log ----------------------------------------------------------------------------------

    def append(self, entries: tuple[Entry, ...]) -> None:
        """Append entries.

        A new configuration takes effect immediately, so its own quorums decide when its entry is
        committed.
        """
        for index, entry in enumerate(entries, self.last_log_index + 1):
            config = configuration_in(entry)
            if config is not None:
                self.config_index, self.config = index, config
                self.update_peer_progress()
        super().append(entries)

    def update_peer_progress(self) -> None:
        """Start tracking the progress of added servers, and stop tracking removed servers."""
        for peer in self.peers:
            self.next_index.setdefault(peer, self.last_log_index + 1)
            self.match_index.setdefault(peer, 0)
        for removed in self.next_index.keys() - set(self.peers):
            del self.next_index[removed], self.match_index[removed]
            self.unanswered.pop(removed, None)

    def replicate(self, peer: NodeId) -> None:
        """Send entries to a server, unless the server has been removed."""
        if peer in self.next_index:
            super().replicate(peer)

    def merge_entries(self, prev: int, entries: tuple[Entry, ...]) -> None:
        """Merge the leader's entries into the log.

        If this adds or deletes a configuration entry, switch to the latest configuration.
        """
        super().merge_entries(prev, entries)
        if self.config_index > prev or any(map(configuration_in, entries)):
            self.reload_configuration()

    def apply(self, command: Command) -> None:
        """Record a committed configuration, or apply any other command to the state machine."""
        if isinstance(command.operation, Configuration):
            self.settled = command.operation
        else:
            super().apply(command)

    def applied_state(self) -> dict[str, Any]:
        """Include the committed configuration in snapshots (Raft paper, §7)."""
        return {**super().applied_state(), "settled": self.settled}

    def restore_state(self, applied: dict[str, Any]) -> None:
        """Restore a snapshot and its configuration.

        If the log contains a later configuration, use that configuration instead.
        """
        super().restore_state(applied)
        self.reload_configuration()
