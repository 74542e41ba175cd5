"""A MongoDB replica set, modeled as Raft with a primary that may acknowledge writes early.

Only the log and elections are modeled. The primary pushes log entries here, whereas MongoDB's
secondaries pull them. The model omits priorities, a new primary's catch-up phase, transactions and
retryable writes. Rolled-back entries are saved in a field instead of in rollback files.

`tests/real/test_mongodb.py` compares the model with MongoDB 8.3, which differs in two ways. First,
a real primary that is partitioned together with a secondary stays primary for two election
timeouts. Second, a member that was replicating from the old primary also rolls back.

| Behavior | Default | Source |
|---|---|---|
| Heartbeat interval and election timeout | 2 s and 10 s | mongodb/mongo, `repl_set_config.idl` |
| Write concern | `majority` since 5.0 | MongoDB Manual, Default MongoDB Write Concern |
| Write concern with arbiters, if the data-bearing members are no more than a majority | `w: 1` | Same |
| A write acknowledged with `w: 1` is rolled back if the next primary doesn't have it | - | Manual, Rollbacks |
| With read concern `local`, the primary answers from its own data without contacting other members | `local` | Manual, Default MongoDB Read Concern |
| With read concern `linearizable`, the primary contacts a majority before it answers | - | Manual, Read Concern "linearizable" |
| A primary that can reach only a minority steps down, but accepts `w: 1` writes until then | After 10 s | Manual, Replica Set Elections |
"""  # noqa: E501 - a table

from typing import Any, Literal

from clusterlab.core.node import Message, NodeId, Timer, durable, volatile
from clusterlab.core.quorum import majority
from clusterlab.core.spec import Get, try_apply
from clusterlab.protocols.client import Reply, Request, reply_with
from clusterlab.protocols.raft.check_quorum import CheckQuorum
from clusterlab.protocols.raft.messages import (
    LEADER,
    AppendEntries,
    AppendReply,
    Entry,
    RequestVote,
)
from clusterlab.protocols.raft.prevote import PreVote, PreVoteReply, RequestPreVote


class SilenceDue(Timer, says="Step down if no majority is reachable"):
    """Fires when a primary should check whether it can still reach a majority."""


class ReplicaSetMember(CheckQuorum):
    """A member of a replica set.

    Args:
        arbiters: The IDs of the members that vote but store no data.
        w: The write concern: 1 or "majority". None uses MongoDB's default for this replica set.
        read_concern: `local`, or `linearizable` to make reads wait for a majority too.

    >>> [member.write_concern for member in ReplicaSetMember.group(3)]
    ['majority', 'majority', 'majority']
    >>> ReplicaSetMember.group(3, arbiters=("n3",))[0].write_concern
    1
    """

    election_timeout_ms: tuple[int, int] = (10_000, 11_500)
    heartbeat_ms: int = 2_000
    arbiters: tuple[NodeId, ...] = ()
    w: int | str | None = None
    read_concern: Literal["local", "linearizable"] = "local"

    rolled_back: tuple[Entry, ...] = durable(())
    """The rolled-back entries, which MongoDB saves in `rollback/` for manual recovery."""

    heard_at: dict[NodeId, int] = volatile({})

    delay_range_settings = ("election_timeout_ms",)

    @property
    def write_concern(self) -> int | str:
        """The effective write concern: `w`, or MongoDB's default for this replica set."""
        if self.w is not None:
            return self.w
        data_bearing = len(self.members) - len(self.arbiters)
        has_no_spare = bool(self.arbiters) and data_bearing <= majority(len(self.members))
        return 1 if has_no_spare else "majority"

    # --- Stepping down ---

    def on_message(self, src: NodeId, m: Message) -> None:
        """Record when each member was last heard from."""
        self.heard_at[src] = self.now_ms
        super().on_message(src, m)

    def become_leader(self) -> None:
        """Become the primary, and start checking that a majority is reachable."""
        super().become_leader()
        self.set_timer(SilenceDue(), self.election_timeout_ms[0])

    def on_silence_due(self, t: SilenceDue) -> None:
        """Step down if a majority hasn't been reachable for a whole election timeout."""
        if self.role != LEADER or not self.peers:
            return
        heard = sorted((self.heard_at.get(name, 0) for name in self.peers), reverse=True)
        needed = heard[majority(len(self.members)) - 2]  # when a majority was last heard from
        left_ms = needed + self.election_timeout_ms[0] - self.now_ms
        if left_ms > 0:
            self.set_timer(t, left_ms)
        else:
            self.leader_id = None
            self.become_follower()

    # --- Read and write concerns ---

    def is_quorum_ready(self) -> bool:
        """Whether to append right away. A `w: 1` primary doesn't wait to batch requests."""
        return self.write_concern == 1 or super().is_quorum_ready()

    def on_request(self, src: NodeId, m: Request) -> None:
        """Serve `local` reads from the primary's own log, including uncommitted entries."""
        reads_locally = self.role == LEADER and self.read_concern == "local"
        if reads_locally and isinstance(m.operation, Get):
            self.send(src, Reply(m.serial, self.latest().get(m.operation.key)))
        else:
            super().on_request(src, m)

    def latest(self) -> dict[str, Any]:
        """Return the state with every log entry applied, whether or not it is committed."""
        state = self.machine
        for entry in self.entries_after(self.last_applied):
            if entry.command is not None:
                state, _ = try_apply(self.spec, state, entry.command.operation)
        return dict(state)

    def append(self, entries: tuple[Entry, ...]) -> None:
        """Append entries. With `w: 1`, acknowledge them before they are replicated."""
        before = self.latest()
        super().append(entries)
        if self.write_concern == 1:
            for entry in entries:
                command = entry.command
                if command is None or isinstance(command.operation, Get):
                    continue
                if self.waiting.pop(command.client, None) is not None:
                    before, result = try_apply(self.spec, before, command.operation)
                    self.send(command.client, reply_with(command.serial, result))

    def truncate(self, last: int) -> None:
        """Roll back the entries that the new primary doesn't have, and save them."""
        lost = tuple(entry for entry in self.entries_after(last) if entry.command is not None)
        if lost:
            self.rolled_back += lost
            self.note("rollback", len(lost))
        super().truncate(last)

    # --- Arbiters ---

    def campaign(self) -> None:
        """Start an election, unless this member is an arbiter."""
        if self.id in self.arbiters:
            self.reset_election_timer()
        else:
            super().campaign()

    def on_append_entries(self, src: NodeId, m: AppendEntries) -> None:
        """Follow the primary. An arbiter replies without storing any entries."""
        if self.id in self.arbiters and m.term >= self.current_term:
            self.follow(src)
            self.send(src, AppendReply(self.current_term, True, 0))
        else:
            super().on_append_entries(src, m)

    def status(self) -> dict[str, Any]:
        roles = {"leader": "leader", "follower": "secondary"}
        role = "arbiter" if self.id in self.arbiters else roles.get(self.role, self.role)
        back = len(self.rolled_back)
        label = f"{len(self.log)} in the log" + (f" · {back} rolled back" if back else "")
        return {
            **super().status(),
            "role": role,
            "title": "primary" if role == "leader" else None,
            "label": label,
            "rolled_back": back,
        }


class TooStale(PreVoteReply, says="No, your data is staler than mine"):
    """A refusal to vote for a candidate whose log is behind, in nearly MongoDB's words."""


class DryRunMember(ReplicaSetMember, PreVote):
    """A member that holds a dry run before each election, as MongoDB's members do."""

    why_phrases = {"TooStale": "{src}'s log is less up to date than {node}'s"}  # noqa: RUF012

    refused_by: NodeId | None = volatile(None)
    """The last member that found this one too stale to vote for."""

    def on_request_pre_vote(self, src: NodeId, m: RequestPreVote) -> None:
        """Tell a stale candidate why it gets no vote."""
        if self.is_up_to_date(RequestVote(m.next_term, m.last_log_index, m.last_log_term)):
            super().on_request_pre_vote(src, m)
        else:
            self.send(src, TooStale(self.current_term, m.next_term, granted=False))

    def on_too_stale(self, src: NodeId, m: TooStale) -> None:
        """Record the refusal."""
        self.refused_by = src
