"""Raft's messages, log entries and timers.

Source: Ongaro and Ousterhout 2014 (extended version), Figure 2. Each RPC is a request message and a
reply message. There are no `candidateId` and `leaderId` fields, because a handler is given the
sender of every message.
"""

from typing import NamedTuple

from clusterlab.core.display.sentences import name_operation
from clusterlab.core.display.words import join_with_and
from clusterlab.core.message import Tag
from clusterlab.core.node import Message, NodeId, Timer
from clusterlab.core.values.appending import allocated_together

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


allocated_together(Entry)  # only for speed, and no part of the algorithm


class GivenEntry(Entry):
    """An entry of which only the term is known, as in a textbook's figure."""

    __slots__ = ()
    display_label = ""


def _request_vote(m: RequestVote) -> str:
    log = f". My log ends with entry {m.last_log_index} of term {m.last_log_term}"
    return f"Vote for me in term {m.term}{log if m.last_log_index else ''}"


class RequestVote(Message, says=_request_vote):
    """Sent by a candidate to gather votes (§5.2)."""

    term: int
    last_log_index: int = 0
    last_log_term: int = 0

    def tag_in_views(self) -> Tag:
        return Tag("Vote for me", note=f"term {self.term}")


def _vote_reply(m: VoteReply) -> str:
    return f"{'Yes, I' if m.granted else 'No, I do not'} vote for you in term {m.term}"


class VoteReply(Message, says=_vote_reply):
    """The reply to RequestVote."""

    term: int
    granted: bool

    def tag_in_views(self) -> Tag:
        return Tag("I vote for you" if self.granted else "Vote refused", note=f"term {self.term}")


def name_entry(entry: Entry) -> str:
    """Name an entry's command for a sentence."""
    if isinstance(entry, GivenEntry):
        return "an entry"
    return name_operation(entry.command and entry.command.operation)


def _append_entries(m: AppendEntries) -> str:
    entries = join_with_and(
        name_entry(entry) + (f" from term {entry.term}" if entry.term != m.term else "")
        for entry in m.entries
    )
    previous = f" after entry {m.prev_log_index} of term {m.prev_log_term}"
    action = f"Append {entries}" if entries else "I have nothing to add"
    commit = f". Commit up to entry {m.leader_commit}" if m.leader_commit else ""
    return f"I lead term {m.term}. {action}{previous if m.prev_log_index else ''}{commit}"


class AppendEntries(Message, says=_append_entries):
    """Sent by the leader to replicate entries (§5.3), or without entries as a heartbeat."""

    term: int
    prev_log_index: int = 0
    prev_log_term: int = 0
    entries: tuple[Entry, ...] = ()
    leader_commit: int = 0

    def tag_in_views(self) -> Tag:
        commands = [entry.command for entry in self.entries if entry.command]
        verb = "Store" if commands else "Follow me" if self.entries else "Heartbeat"
        return Tag(verb, commands, f"term {self.term}")


def _append_reply(m: AppendReply) -> str:
    if not m.success and not m.match_index:  # the follower may not have looked at its log
        return f"No, I reject your request. I'm in term {m.term}"
    if not m.success:
        return f"No. I'm in term {m.term}, and could match only up to entry {m.match_index}"
    return f"Yes, my log matches yours up to entry {m.match_index}. I'm in term {m.term}"


class AppendReply(Message, says=_append_reply):
    """The reply to AppendEntries.

    On success, the logs match up to `match_index`. On failure, `match_index` is the highest index
    at which they could still match. A reply to an outdated term always has 0, which says nothing
    about the logs.
    """

    term: int
    success: bool
    match_index: int

    def tag_in_views(self) -> Tag:
        if not self.success:
            return Tag("Rejected", note=f"term {self.term}")
        return Tag("Stored", ..., f"up to entry {self.match_index}", "OK")


class StillThere(Message, says="I lead term {term}. Do you still have entry {last_index}?"):
    """A log probe: asks whether a follower still has the entries up to `last_index`."""

    term: int
    last_index: int


class EntriesLost(Message, says="I've lost entries. My log now ends at entry {last_index}"):
    """The reply to StillThere from a follower whose log now ends earlier, at `last_index`."""

    term: int
    last_index: int


class ElectionTimeout(Timer, says="Time out and start an election"):
    """The election timeout has elapsed."""


class HeartbeatDue(Timer, says="Send heartbeats"):
    """It is time for the leader to send heartbeats."""


class AppendDue(Timer, says="Append the waiting commands"):
    """It is time for the leader to append a batch of commands. Used only with `batch_delay_ms`."""
