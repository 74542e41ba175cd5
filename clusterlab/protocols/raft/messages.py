"""Raft's messages, log entries and timers.

Source: Ongaro and Ousterhout 2014 (extended version), Figure 2. Each RPC is a request message and a
reply message. There are no `candidateId` and `leaderId` fields, because a handler is given the
sender of every message.
"""

from typing import NamedTuple

from clusterlab.core.node import Message, NodeId, Timer

FOLLOWER, CANDIDATE, LEADER = "follower", "candidate", "leader"


class Command(NamedTuple):
    """A client's operation. A retry has the same `serial`, so servers can detect duplicates."""

    client: NodeId
    serial: int
    operation: Message


class Entry(NamedTuple):
    """A log entry: a command and the term in which the leader received it.

    The no-op entry that a new leader appends has no command.
    """

    term: int
    command: Command | None = None


class RequestVote(Message):
    """Sent by a candidate to gather votes (§5.2)."""

    term: int
    last_log_index: int = 0
    last_log_term: int = 0


class VoteReply(Message):
    """The reply to RequestVote."""

    term: int
    granted: bool


class AppendEntries(Message):
    """Sent by the leader to replicate entries (§5.3), or without entries as a heartbeat."""

    term: int
    prev_log_index: int = 0
    prev_log_term: int = 0
    entries: tuple[Entry, ...] = ()
    leader_commit: int = 0


class AppendReply(Message):
    """The reply to AppendEntries.

    On success, the logs match up to `match_index`. On failure, `match_index` is the highest index
    at which they could still match.
    """

    term: int
    success: bool
    match_index: int


class StillThere(Message):
    """A log probe: asks whether a follower still has the entries up to `last_index`."""

    term: int
    last_index: int


class EntriesLost(Message):
    """The reply to StillThere from a follower whose log now ends earlier, at `last_index`."""

    term: int
    last_index: int


class ElectionTimeout(Timer):
    """The election timeout has elapsed."""


class HeartbeatDue(Timer):
    """It is time for the leader to send heartbeats."""


class AppendDue(Timer):
    """It is time for the leader to append a batch of commands. Used only with `batch_delay_ms`."""
