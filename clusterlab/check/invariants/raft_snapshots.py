"""Invariants of Raft's snapshots and log compaction.

Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm (Extended
Version)", 2014, section 7; Ongaro's dissertation (2014), chapters 5 and 6.

In addition to the fields listed in `raft_logs`, the invariants read `last_applied`, `machine`,
`sessions` and the `spec` setting.
"""

from typing import Any, NamedTuple

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.invariants.raft_logs import LOG, commit_index, entries, offset, servers
from clusterlab.check.properties import PredicateResult, Property, always, sometimes
from clusterlab.core.spec import Rejection, invalid_in_every_state, try_apply


class Reached(NamedTuple):
    """A server's state after applying the entries up to index `last`."""

    last: int
    whose: str
    machine: Any
    sessions: Any


def _reached(server: NodeView, up: bool) -> list[Reached]:
    found = []
    if up:
        label = f"{server.id}'s state machine has"
        found.append(Reached(server.last_applied, label, server.machine, server.sessions))
    if offset(server):
        label, held = f"{server.id}'s snapshot has", server.snapshot.state()
        found.append(Reached(offset(server), label, held.get("machine"), held.get("sessions")))
    return found


@always("StateIsFoldOfLog", reads=(*LOG, "commit_index", "last_applied", "machine", "sessions"))
def STATE_IS_FOLD(world: GlobalState) -> PredicateResult:
    """Each state machine and snapshot equals the result of applying the log.

    Each command must be applied only once.

    If every server has compacted the relevant entries, the servers' states are compared with each
    other instead.
    """
    everyone = servers(world)
    if not everyone:
        return True
    reached = sorted(
        (one for s in everyone for one in _reached(s, s.id in world.up)), key=lambda one: one.last
    )
    log: dict[int, Any] = {}
    for s in everyone:
        known = commit_index(s) - offset(s)
        log.update(enumerate(entries(s)[:known], offset(s) + 1))
    spec = everyone[0].spec
    index, machine, sessions = 0, spec.initial(), dict[Any, Any]()
    for one in reached:
        while index < one.last and index + 1 in log:
            index += 1
            machine, sessions = _apply(spec, machine, sessions, log[index].command)
        if index < one.last:  # the earlier entries were compacted, so start from here
            index, machine, sessions = one.last, one.machine, one.sessions
        if machine != one.machine or not _are_alike(sessions, one.sessions):
            return (
                f"applying the log up to index {index} gives {machine} with sessions {sessions}, "
                f"but {one.whose} {one.machine} with sessions {one.sessions}"
            )
    return True


def _are_alike(expected: Any, found: Any) -> bool:
    """Compare sessions. The spec also rejects entries that bypass it, such as configurations."""
    if not isinstance(expected, dict) or not isinstance(found, dict):
        return bool(expected == found)
    rejected = {client for client, (_, result) in expected.items() if isinstance(result, Rejection)}
    return all(expected.get(one) == found.get(one) for one in {*expected, *found} - rejected)


def _apply(spec: Any, machine: Any, sessions: dict[Any, Any], command: Any) -> tuple[Any, Any]:
    """Apply a command, unless it is a duplicate or the spec doesn't recognize it."""
    if command is None or command.serial <= sessions.get(command.client, (0, None))[0]:
        return machine, sessions
    if invalid_in_every_state(spec, command.operation):
        return machine, sessions
    machine, result = try_apply(spec, machine, command.operation)
    return machine, {**sessions, command.client: (command.serial, result)}


@always("LogIsBounded", reads=(*LOG, "last_applied"))
def LOG_IS_BOUNDED(world: GlobalState) -> PredicateResult:
    """A server never keeps more applied entries than its `snapshot_entries`."""
    for s in servers(world):
        applied = s.last_applied - offset(s)
        if s.id in world.up and applied >= s.snapshot_entries:
            return (
                f"{s.id} still has {applied} applied entries in its log, which it should have "
                "compacted into a snapshot"
            )
    return True


SNAPSHOT_TAKEN = sometimes(
    "a snapshot is taken", lambda world: any(offset(s) > 0 for s in servers(world)), reads=LOG
)

SNAPSHOT_SENT = sometimes(
    "a snapshot is sent",
    lambda world: any(s.transfers for s in servers(world)),
    reads=(*LOG, "transfers"),
)

SAFETY: tuple[Property, ...] = (STATE_IS_FOLD, LOG_IS_BOUNDED)
