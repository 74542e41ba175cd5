"""Carry out a list of terms on Raft servers, which proves that the protocol allows them."""

from collections.abc import Sequence
from typing import Any

from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.faults import Kill, Restart
from clusterlab.core.node import NodeId, Timer
from clusterlab.problems.board.position import Run
from clusterlab.problems.board.raft_history import Term, quoted
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.messages import LEADER, Entry, GivenEntry
from clusterlab.protocols.raft.safe_entries import Log, has_prefix, voters


class ClientRequest(Timer, says="Append a new entry"):
    """Stands for a client, whose command doesn't matter on the board."""


class TextbookRaft(Raft):
    """Raft as Figure 2 has it, in which a new leader needn't append a no-op."""

    entries_max: int = 1

    refuses_client_requests = True
    _follows_its_base = True  # see `published_class`

    def append(self, entries: tuple[Entry, ...]) -> None:
        """Append the entries, unless they are a new leader's no-op."""
        self.set_timer(ClientRequest(), 0)
        if isinstance(entries[0], GivenEntry):
            super().append(entries)

    def on_client_request(self, t: ClientRequest) -> None:  # noqa: ARG002 - as in every handler
        """Append one entry."""
        self.append((GivenEntry(self.current_term),))

    def clear_leader_state(self) -> None:
        """Also stop taking requests."""
        super().clear_leader_state()
        self.cancel_timer(ClientRequest())


def servers_with(names: Sequence[NodeId], logs: Sequence[Log]) -> list[TextbookRaft]:
    """Return followers with these logs, all in the term of the newest entry."""
    term = max((term for log in logs for term in log), default=0)
    given: list[dict[str, Any]] = [{"log": log, "current_term": term} for log in logs]
    return [
        TextbookRaft(name, members=tuple(names), **state)
        for name, state in zip(names, given, strict=True)
    ]


class RaftRun(Run):
    """A run that starts from given logs, and goes through the given terms.

    A `deposed` server is asked for its vote only if a candidate can't win without it.
    """

    def __init__(
        self,
        names: Sequence[NodeId],
        logs: Sequence[Log],
        terms: Sequence[Term],
        down: Sequence[int] = (),
        deposed: int | None = None,
    ) -> None:
        super().__init__(servers_with(names, logs))
        self._down, self._deposed = down, deposed
        for server in down:
            self.apply(Kill(names[server]))
        self.say("The servers start with these logs." if any(logs) else "All logs start empty.")
        for term in terms:
            leader = names[term.leader]
            self.drop_all()
            self._elect(leader, term.number)
            if self.node(leader).role != LEADER:
                return
            for _ in range(term.appends):
                self.tick()
                self.fire(leader, "ClientRequest")
            if term.appends:
                self.say(f"{leader} appends {pluralize(term.appends, 'entry', 'entries')}.")
            for log in dict.fromkeys(term.writes.values()):
                followers = [names[s] for s, wanted in term.writes.items() if wanted == log]
                self._replicate(leader, followers, log)

    def log_of(self, name: NodeId) -> Log:
        """Return the terms in a server's log."""
        return tuple(entry.term for entry in self.node(name).log)

    def logs(self) -> list[Log]:
        """Return the terms in every log."""
        return [*map(self.log_of, self.servers)]

    def _elect(self, candidate: NodeId, term: int) -> None:
        if self.node(candidate).role == LEADER:
            self.apply(Kill(candidate))
            self.apply(Restart(candidate))
            self.say(f"{candidate} crashes and restarts, so it is no longer the leader.")
        while self.node(candidate).current_term < term:
            self.drop_all()
            self.tick()
            self.fire(candidate, "ElectionTimeout")
        willing = voters(self.logs(), self.servers.index(candidate), self._down)
        able = [self.servers[s] for s in sorted(willing, key=lambda s: s == self._deposed)]
        others = [name for name in able if name != candidate][: self.node(candidate).quorum - 1]
        for voter in others:
            self.pass_on(candidate, voter)
        for voter in others:
            self.pass_on(voter, candidate)
        self.drop_all()
        self.say(f"{candidate} wins term {term}, with its own vote and {_votes_of(others)}.")

    def _replicate(self, leader: NodeId, followers: Sequence[NodeId], log: Log) -> None:
        """Exchange messages until each follower has these entries, and no longer."""
        is_overwrite = any(not has_prefix(log, self.log_of(name)) for name in followers)
        for follower in followers:
            while not has_prefix(self.log_of(follower), log):
                if not (self.pass_on(follower, leader) or self.pass_on(leader, follower)):
                    self.fire(leader, "HeartbeatDue")
        names = join_with_and(followers)
        if is_overwrite:
            self.say(f"{leader} overwrites conflicting entries, leaving {quoted(log)} on {names}.")
        else:
            self.say(f"{leader} replicates its log up to entry {len(log)} to {names}.")


def _votes_of(names: Sequence[NodeId]) -> str:
    return f"{'those' if len(names) > 1 else 'that'} of {join_with_and(names)}"
