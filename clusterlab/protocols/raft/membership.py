"""Cluster membership changes without downtime.

Source: Diego Ongaro, "Consensus: Bridging Theory and Practice", 2014, §4.1 to §4.3. This includes
the fix from July 2015 (raft-dev, "bug in single-server membership changes"): a leader must commit
an entry from its own term before it changes the configuration.

Adding or removing a single voter takes one step, because every old majority overlaps every new
majority. Larger changes use joint consensus. New voters first catch up on the log, because a voter
that is far behind could leave the cluster unable to commit.
"""

from typing import Any

from clusterlab.core.history import AdminOperation
from clusterlab.core.node import Node, NodeId, Timer, volatile
from clusterlab.protocols.raft.administration import Administered, not_leader_reason
from clusterlab.protocols.raft.configuration import Configurable, Configuration
from clusterlab.protocols.raft.messages import LEADER, AppendReply, Command, Entry

ROUNDS_MAX = 10
"""The number of election timeouts that new servers get to catch up (§4.2.1)."""


class AddServer(AdminOperation, says="Add {server} as a voter"):
    """Asks the leader to add a voter. Returns the resulting voters."""

    server: NodeId

    required_cluster_example = "Membership.group(5)"

    def required_server_ids(self) -> tuple[NodeId, ...]:
        return (self.server,)


class RemoveServer(AdminOperation, says="Remove {server}"):
    """Asks the leader to remove a voter or a learner. Returns the resulting voters."""

    server: NodeId

    required_cluster_example = "Membership.group(5)"


class AddLearner(AdminOperation, says="Add {server} as a learner"):
    """Asks the leader to add a non-voting member. Returns the voters."""

    server: NodeId

    required_cluster_example = "Membership.group(5)"

    def required_server_ids(self) -> tuple[NodeId, ...]:
        return (self.server,)


class ChangeMembers(AdminOperation, says="Change the voters to {voters}"):
    """Asks the leader to replace the set of voters. Returns the resulting voters."""

    voters: tuple[NodeId, ...]

    required_cluster_example = "Membership.group(5)"

    def required_server_ids(self) -> tuple[NodeId, ...]:
        return self.voters


class RoundDue(Timer, says="End the catch-up round"):
    """An election timeout has passed during a catch-up round."""


class Membership(Administered, Configurable):
    """A server that supports adding and removing servers while the cluster is running."""

    proposed: Configuration | None = volatile(None)  # the configuration that was requested
    round_goal: int = volatile(0)  # the index that new servers must reach in this round
    rounds: int = volatile(0)  # election timeouts that have passed while catching up
    on_time: bool = volatile(True)  # whether this round is still within an election timeout

    delay_range_settings = ("election_timeout_ms",)

    # --- Administrative requests ------------------------------------------------------------------

    def on_add_server(self, src: NodeId, m: AddServer) -> None:
        """Add a voter, or promote a learner to voter."""
        current = self.config
        learners = tuple(server for server in current.learners if server != m.server)
        voters = current.voters if m.server in current.voters else (*current.voters, m.server)
        self.propose(Configuration(voters, learners))

    def on_remove_server(self, src: NodeId, m: RemoveServer) -> None:
        """Remove a voter or a learner."""
        current = self.config
        voters, learners = (
            tuple(server for server in group if server != m.server)
            for group in (current.voters, current.learners)
        )
        self.propose(Configuration(voters, learners))

    def on_add_learner(self, src: NodeId, m: AddLearner) -> None:
        """Add a learner. A server that is already a voter remains a voter."""
        current = self.config
        added = () if m.server in current.servers else (m.server,)
        self.propose(Configuration(current.voters, (*current.learners, *added)))

    def on_change_members(self, src: NodeId, m: ChangeMembers) -> None:
        """Replace the set of voters."""
        voters = tuple(dict.fromkeys(m.voters))
        learners = tuple(server for server in self.config.learners if server not in voters)
        self.propose(Configuration(voters, learners))

    def propose(self, target: Configuration) -> None:
        """Start changing to the configuration `target`, or report why that isn't possible."""
        reason = self.validate_change(target)
        if reason is not None:
            self.reply_to_admin("fail", reason)
        elif target == self.config:
            self.reply_to_admin("ok", target.voters)
        else:
            self.proposed, self.rounds = target, 0
            self.begin_round()

    def validate_change(self, target: Configuration) -> str | None:
        """The reason why the change can't start now, or None if the change is allowed."""
        if self.role != LEADER:
            return not_leader_reason(self)
        if self.proposed is not None or self.config_index > self.commit_index:
            return "another membership change is in progress; wait until it completes"
        if not self.has_committed_in_term():
            return f"{self.id} hasn't committed an entry in term {self.current_term} yet; try again"
        return None if target.voters else "a cluster needs at least one voter"

    def has_committed_in_term(self) -> bool:
        """Whether the leader has committed an entry from its current term."""
        # Ongaro 2015: until then, another server may hold an uncommitted configuration from an
        # earlier term whose majorities don't overlap those of the new configuration.
        return self.term_at(self.commit_index) == self.current_term

    # --- Catching up new servers (§4.2.1) ---------------------------------------------------------

    @property
    def newcomers(self) -> tuple[NodeId, ...]:
        """The servers that must catch up before they become voters."""
        if self.proposed is None or self.config.old:
            return ()
        current_voters = self.config.voters
        return tuple(server for server in self.proposed.voters if server not in current_voters)

    @property
    def peers(self) -> tuple[NodeId, ...]:
        """The other servers, including those that are catching up."""
        return tuple(dict.fromkeys((*super().peers, *self.newcomers)))

    def begin_round(self) -> None:
        """Start a round of replication to the new servers."""
        # §4.2.1: each round replicates the entries that the leader had when the round started.
        self.round_goal, self.on_time = self.last_log_index, True
        self.update_peer_progress()
        self.set_timer(RoundDue(), self.election_timeout_ms[0])
        for newcomer in self.newcomers:
            self.replicate(newcomer)
        self.end_round()

    def end_round(self) -> None:
        """If the new servers have finished the round, make the change or start another round."""
        # §4.2.1: if a round took less than an election timeout, the new servers are close enough
        # that adding them won't cause a noticeable pause.
        if self.proposed is None or self.is_changing():
            return
        if all(self.match_index[server] >= self.round_goal for server in self.newcomers):
            if self.on_time:
                self.cancel_timer(RoundDue())
                self.append_configuration(self.next_configuration(self.proposed))
            else:
                self.begin_round()

    def is_changing(self) -> bool:
        """Whether a configuration change is in the log but not yet complete."""
        return self.config_index > self.commit_index or bool(self.config.old)

    def on_round_due(self, t: RoundDue) -> None:
        """Mark the round as too slow, and abort the change after `ROUNDS_MAX` timeouts."""
        if self.proposed is None or self.is_changing():
            return
        self.on_time = False
        self.rounds += 1
        if self.rounds < ROUNDS_MAX:
            self.set_timer(RoundDue(), self.election_timeout_ms[0])
            return
        lagging = [
            server for server in self.newcomers if self.match_index[server] < self.round_goal
        ]
        self.proposed = None
        self.update_peer_progress()
        self.reply_to_admin("fail", f"{', '.join(lagging) or 'a new server'} didn't catch up")

    def on_append_reply(self, src: NodeId, m: AppendReply) -> None:
        """Ignore replies from servers that have been removed."""
        if src in self.next_index or self.role != LEADER:
            super().on_append_reply(src, m)

    def record_match(self, peer: NodeId, index: int) -> None:
        """Record a follower's progress, which may complete a catch-up round."""
        super().record_match(peer, index)
        if self.role == LEADER:
            self.end_round()

    # --- Changing the configuration ---------------------------------------------------------------

    def next_configuration(self, target: Configuration) -> Configuration:
        """The next configuration to append: either `target` itself or a joint configuration."""
        current_voters = self.config.voters
        if len(set(current_voters) ^ set(target.voters)) <= 1:
            # §4.1: every old majority overlaps every new majority.
            return target
        # §4.3: go through C_old,new, in which every decision needs both majorities.
        return Configuration(target.voters, target.learners, old=current_voters)

    def append_configuration(self, configuration: Configuration) -> None:
        """Append a configuration entry to the log."""
        command = Command(self.id, self.last_log_index + 1, configuration)
        self.append((Entry(self.current_term, command),))

    def commit(self, index: int) -> None:
        """Commit entries, and continue the change once the latest configuration is committed."""
        super().commit(index)
        if self.role == LEADER and self.config_index <= self.commit_index:
            self.continue_change()

    def continue_change(self) -> None:
        """Take the next step after the latest configuration has been committed.

        After a joint configuration, append the new configuration. Otherwise, report that the change
        is complete.
        """
        current = self.config
        if current.old:
            # §4.3: once C_old,new is committed, it is safe to append C_new.
            self.append_configuration(Configuration(current.voters, current.learners))
            return
        if self.proposed == current:
            self.proposed = None
            self.reply_to_admin("ok", current.voters)
        if not current.is_voter(self.id):
            # §4.2.2: a leader that is not in C_new steps down once C_new is committed.
            self.leader_id = None
            self.become_follower()

    def clear_leader_state(self) -> None:
        """Clear the leader's state, and report any pending change as "info".

        The outcome is unknown because the next leader may complete the change.
        """
        if self.proposed is not None:
            self.proposed = None
            self.reply_to_admin("info", "the leader stepped down before the change completed")
        super().clear_leader_state()
        self.cancel_timer(RoundDue())

    # --- For the cluster's `add_server` and `remove_server` ---------------------------------------

    def create_joining_server(self, server: Node | NodeId) -> Node:
        """Return a server that waits for the leader to add it.

        :meta private:
        """
        name = server if isinstance(server, str) else server.id
        model = server if isinstance(server, Membership) else self
        # Like the others, it starts from the initial configuration, in which it has no vote.
        place = {
            "id": name,
            "members": (*self.members, name),
            "voters": self.voters or self.members,
        }
        return type(model)(**{**model.configuration(), **place})

    def membership_change_operation(self, server: NodeId, *, joins: bool) -> AdminOperation:
        """Return the operation that adds or removes a server.

        :meta private:
        """
        return AddServer(server) if joins else RemoveServer(server)

    def status(self) -> dict[str, Any]:
        status = super().status()
        if self.config.is_voter(self.id):
            return status
        is_learner = self.id in self.config.learners
        return {**status, "role": "learner" if is_learner else "outside"}
