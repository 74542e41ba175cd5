"""Follows the users' requests, and finds stale reads, lost writes and duplicated effects.

The detectors are in `histories`. This module collects three kinds of evidence for them:

- The history says what each read returned.
- The databases say what is left: each key's value, and the primaries' change logs.
- Nodes report their side effects in notes. A job is lost if an acknowledged request has a note
  "effect due", but the effect has neither happened nor is among any part's `waiting_jobs`.

A handler can make this evidence meaningless. `RunChecker.gaps` then says what couldn't be checked.

Stale reads are checked for the keys that users write only with `Put` and `CompareAndSet`, only with
`Increment`, or only with `Append`.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple, TypeAlias
from zlib import crc32

from clusterlab.core.display.reprs import brief, format_call
from clusterlab.core.history import Operation
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import Get
from clusterlab.core.trace_events import InvokeEvent, NoteEvent, ReturnEvent
from clusterlab.core.values import canonical_key
from clusterlab.design.database import Database
from clusterlab.design.scoring.job_writes import Job
from clusterlab.design.scoring.keys import (
    is_acknowledged,
    lost_write,
    seconds,
    shown,
    stale_read,
    wrong_at_end,
)
from clusterlab.design.scoring.lost_updates import lost_updates
from clusterlab.design.scoring.simulation import DesignSimulation
from clusterlab.design.scoring.wrong_results import (
    LOST_JOB,
    LOST_UPDATE,
    MISSING_VALUE,
    NOT_REPLICATED,
    REPEATED_EFFECT,
    REPEATED_WRITE,
    Finding,
    Kind,
    Request,
)
from clusterlab.histories.duplicates import Effects, effect_of, origin_of, repeated_writes
from clusterlab.histories.durability import unlogged
from clusterlab.histories.writes import Counter as CounterWrites
from clusterlab.histories.writes import Register, Writes, record_invocation
from clusterlab.protocols.services.app_server import OVERWRITE_NOTE
from clusterlab.protocols.services.database import DatabaseServer
from clusterlab.protocols.services.messages import NoOperation, Origin, Query
from clusterlab.protocols.services.operations import WRITES, Change

DUE_NOTE = "effect due"
ABANDONED_NOTE = "effect abandoned"
"""The note for a job that was set aside on purpose, as in a dead-letter queue."""
EVENT_KINDS = frozenset(("invoke", "return", "note"))
WRITE_KINDS: tuple[Kind, ...] = ("lost write", "duplicated effect")


class Evidence(NamedTuple):
    """What the users saw in a run, and what the databases hold at its end."""

    requests: list[Request]
    """Every request whose operation isn't a plain `Get`, in the order in which they began."""
    data: Mapping[str, list[Any]]
    """For each key, its value in every database that has it."""
    saved: Mapping[Origin | None, Mapping[str, NodeId]]
    """For each request that has ever changed a database, its keys and the machine for each."""
    now_ms: float
    writes: Counter[Origin | None]
    """How many writes of each request the databases have kept."""
    machines: list[Node]
    """The machines that are up."""


Audit: TypeAlias = Callable[[Evidence], Iterable[Finding]]
"""Checks the rules of one application, such as that no seat is sold twice."""


class RunChecker:
    """Keeps the writes of a run, and each read until it has been checked."""

    def __init__(self, sim: DesignSimulation, *, is_audited: bool = False) -> None:
        self._sim = sim
        self._is_audited = is_audited
        """Whether an `Audit` checks what the handler does, with knowledge of what it means."""
        self.gaps: dict[Kind, str] = {}
        """The kinds of wrong results that may have gone unnoticed, each with the reason."""
        self._seen: dict[tuple[Origin | None, str], set[Hashable]] = {}
        self._highest: dict[Hashable, float] = {}
        self.open: dict[Origin, Request] = {}
        """The requests that haven't returned."""
        self.invoked = 0
        self.last_effect_ms = 0.0
        self.stale: list[Finding] = []
        self.abandoned: set[Job] = set()
        self._reads: defaultdict[Hashable, list[Request]] = defaultdict(list)
        self._keys: dict[Hashable, Writes] = {}
        self._writes: defaultdict[Hashable, dict[int, Request]] = defaultdict(dict)
        """For each key, the requests that write it, by their `invoke_seq`."""
        self._writers: dict[Origin, Request] = {}
        self._key_of: dict[Origin, Hashable] = {}
        self._has_read_data = False
        self._committed: dict[Origin | None, dict[str, NodeId]] = {}
        """For each request and key, the first machine that applied its write."""
        self._cursors: dict[NodeId, tuple[list[Change], int]] = {}
        self._due: dict[Job, None] = {}
        """The effects that are due and haven't happened, in order."""
        self._with_jobs: set[Origin] = set()
        self._done: set[Job] = set()
        self._effects = Effects()
        self._repeats: list[tuple[NoteEvent, NoteEvent]] = []
        """Each repeated report of an effect, after the first report of that effect."""
        self._readers: dict[Origin, Request] = {}
        """The reads that a handler may have given an effect. Other reads are forgotten."""

    # --- Following the run ---

    def follow(self) -> list[Request]:
        """Read the simulation's remembered events, and return the requests that have ended."""
        for name in self._sim.database_machines:
            self._follow_changes(name)
        ended = []
        for event in self._sim.peek_rare_events(EVENT_KINDS):
            if event.kind == "invoke":
                self._invoke(event)
            elif event.kind == "return" and (request := self._return(event)):
                ended.append(request)
            elif event.kind == "note":
                self._note(event)
        return ended

    def _invoke(self, event: InvokeEvent) -> None:
        query = event.data["operation"]
        if not isinstance(query, Query) or query.origin is None:
            return
        self.invoked += 1
        operation = Operation(query.user, query.operation, event.at_ms, invoke_seq=event.seq)
        self.open[query.origin] = request = Request(query.origin, operation)
        if not isinstance(query.operation, Get):
            self._writes[query.key][event.seq] = self._writers[query.origin] = request
            record_invocation(self._keys, query.key, operation)
            self._key_of[query.origin] = query.key
            if not isinstance(query.operation, WRITES):
                call = format_call(query.operation)
                self.gaps.setdefault("stale read", f"only your code knows what {call} means")

    def _return(self, event: ReturnEvent) -> Request | None:
        data = event.data
        query = data.get("operation")
        if not isinstance(query, Query) or query.origin not in self.open:
            return None
        origin, begun, _ = self.open.pop(query.origin)
        ending = (event.at_ms, data["outcome"], data["value"], begun.invoke_seq, event.seq)
        operation = Operation(begun.client, begun.call, begun.invoked_ms, *ending)
        request = Request(origin, operation)
        if origin in self._key_of:
            self._writes[query.key][begun.invoke_seq] = self._writers[origin] = request
            self._keys[query.key].returned(operation, is_refused=operation.value is False)
        elif operation.outcome == "ok":
            self._has_read_data |= operation.value is not None
            if query.key in self._writes:
                self._reads[query.key].append(request)
            elif operation.value:
                self._cannot_check(request)
        has_effects = origin in self._with_jobs or origin in self._committed
        if origin not in self._key_of and (has_effects or operation.outcome == "info"):
            self._readers[origin] = request
        return request

    def _note(self, event: NoteEvent) -> None:
        note = event.data["name"]
        if first := self._effects.add(event):
            self._repeats.append((first, event))
        match event.data["data"]:
            case (origin, key, value) if note == OVERWRITE_NOTE and not self._is_audited:
                self._seen.setdefault((origin, key), set()).add(canonical_key(value))
                return
            case (str(name), (str(users), int(number))):
                job = name, (users, number)
            case _:
                return
        if effect_of(event.node, note, job):
            self._done.add(job)
            self.last_effect_ms = event.at_ms
        elif note == ABANDONED_NOTE:
            self.abandoned.add(job)
        elif note == DUE_NOTE:
            self._due[job] = None
            self._with_jobs.add(job[1])
        if job in self._done or job in self.abandoned:
            self._due.pop(job, None)

    def _follow_changes(self, name: NodeId) -> None:
        changes = self._database_server(name).changes
        old, count = self._cursors.get(name, (changes, 0))
        for change in changes[count if old is changes else 0 :]:
            self._committed.setdefault(change.origin, {}).setdefault(change.key, name)
            if isinstance(change.value, int | float):
                self._highest[change.key] = max(change.value, self._highest.get(change.key, 0))
        self._cursors[name] = changes, len(changes)

    # --- Checking ---

    @property
    def can_check_reads(self) -> bool:
        """Whether the design stores anything that a read could return."""
        return self._has_read_data or bool(self._databases())

    @property
    def can_check_writes(self) -> bool:
        """Whether the design has a place from which a write could be lost."""
        return bool(self._with_jobs or self._databases())

    @property
    def has_primaries(self) -> bool:
        """Whether every shard of every database has a primary."""
        return all(None not in part.primaries(self._sim) for part in self._databases())

    def check_reads(self) -> None:
        """Add the stale reads among those that have returned since the last call to `stale`."""
        found: list[Finding] = []
        for key, reads in self._reads.items() if self.can_check_reads else ():
            writes = self._keys[key]
            for read in reads:
                value = read.operation.value
                if missed := next(writes.missed_by(read.operation), None):
                    since_ms = (
                        writes.first_written_ms(value) if isinstance(writes, Register) else 0.0
                    )
                    found.append(stale_read(read, self._writes[key][missed.invoke_seq], since_ms))
                if "stale read" not in self.gaps and not self._explains(key, value):
                    self._cannot_check(read)
        self.stale += sorted(found, key=lambda finding: finding.until_ms)
        self._reads.clear()

    def _explains(self, key: Hashable, value: Any) -> bool:
        """Whether a value can come from the writes to a key, even if some were duplicated."""
        is_total = isinstance(self._keys[key], CounterWrites) and type(value) in (int, float)
        return self._keys[key].explains(value) or (is_total and value <= self._highest.get(key, 0))

    def _cannot_check(self, read: Request) -> None:
        self.gaps.setdefault(
            "stale read",
            f"{format_call(read.operation.call)} returned {shown(read.operation.value)}, which "
            "can't be traced to the users' writes to that key",
        )

    def check_writes(self) -> list[Finding] | None:
        """Return the writes that are lost or duplicated now, or None if a shard has no primary."""
        for kind in WRITE_KINDS:
            self.gaps.pop(kind, None)
        if not self.has_primaries:
            self.gaps |= dict.fromkeys(WRITE_KINDS, "a shard has no primary")
            return None
        primaries = self._primaries()
        data: dict[Any, Any] = {k: v for server in primaries for k, v in server.data.items()}
        # A handler may store the data under other keys than the users'.
        has_keys = primaries and not (data and data.keys().isdisjoint(self._keys))
        values = {key: data.get(key) for key in self._keys if has_keys}
        # One mistake can show in a log, in a value and in a job, but it counts only once.
        lost, repeated = self._lost_changes(primaries), [*self._repeated_changes(primaries)]
        lost_requests = {_origin(finding) for finding in lost}
        found = [
            *lost,
            *(f for f in repeated if _origin(f) not in self._effects.repeated_requests),
            *self._wrong_values(values, [*lost, *repeated]),
            *(f for f in self._lost_jobs() if _origin(f) not in lost_requests),
            *self._repeated_effects(),
        ]
        found += [*self._check_workers(primaries, found)]
        if primaries and not self._is_audited:
            self.gaps |= self._sim.job_writes.gaps()
            understood = {key for key, value in values.items() if self._explains(key, value)}
            found += self._check_handlers(primaries, understood, found)
        found.sort(key=lambda finding: finding.requests[-1].operation.invoked_ms)
        # A lost job that probably had nothing to write is a poor example, so it comes last.
        names = self._sim.job_writes.without_writes(self._done) if found else ()
        idle = {origin for name, origin in self._due if name in names}
        return sorted(found, key=lambda f: f.cause == LOST_JOB and _origin(f) in idle)

    def _wrong_values(
        self, values: dict[Hashable, Any], logged: list[Finding]
    ) -> Iterator[Finding]:
        """Yield what the keys' values reveal, beyond what the logs have already explained."""
        explained = Counter((f.kind, self._key_of.get(_origin(f))) for f in logged)
        known = {(finding.kind, _origin(finding)) for finding in logged}
        for key, value in values.items():
            findings = [*wrong_at_end(self._keys[key], self._writes[key], value, self._sim.now_ms)]
            if findings:  # a value is either too low or too high, so they are all of one kind
                new = [f for f in findings if (f.kind, _origin(f)) not in known]
                yield from new[: max(0, len(findings) - explained[findings[0].kind, key])]

    def contents(self) -> dict[str, dict[str, Any]]:
        """Return the keys and values of each database."""
        return {part.name: part.contents(self._sim) for part in self._databases()}

    def evidence(self) -> Evidence:
        """Return what an `Audit` needs."""
        data: dict[str, list[Any]] = {}
        for values in self.contents().values():
            for key, value in values.items():
                data.setdefault(key, []).append(value)
        return Evidence(
            [*self._writers.values()],
            data,
            self._committed,
            self._sim.now_ms,
            Counter(change.origin for server in self._primaries() for change in server.changes),
            self._sim.running_machines(),
        )

    def _primaries(self) -> list[DatabaseServer]:
        names = [name for part in self._databases() for name in part.primaries(self._sim)]
        return [self._database_server(name) for name in names if name is not None]

    def _lost_changes(self, primaries: list[DatabaseServer]) -> list[Finding]:
        applied = (
            ((origin, key), (origin, machine))
            for origin, machines in self._committed.items()
            for key, machine in machines.items()
        )
        kept = ((change.origin, change.key) for server in primaries for change in server.changes)
        found: dict[Origin, Finding] = {}
        for origin, machine in unlogged(applied, kept):
            if origin is not None and is_acknowledged((write := self._request(origin)).operation):
                cause = MISSING_VALUE
                consequence = f"the write that {machine} had applied is gone from the database"
                if len(self._sim.design.part_of(machine).shard_ids()[0]) > 1:
                    cause = NOT_REPLICATED
                    consequence += ", because it wasn't replicated in time"
                found.setdefault(origin, lost_write(write, self._sim.now_ms, cause, consequence))
        return [*found.values()]

    def _repeated_changes(self, primaries: list[DatabaseServer]) -> Iterator[Finding]:
        for server in primaries:
            log = ((change.origin, change.operation) for change in server.changes)
            for (origin, operation), extra in repeated_writes(log).items():
                request = self._request(origin)
                text = (
                    f"The database applied {format_call(operation)} {_times(extra + 1)} for one "
                    f"request, which began at {seconds(request.operation.invoked_ms)}."
                )
                yield from [_duplicate(request, REPEATED_WRITE, text, self._sim.now_ms)] * extra

    def _check_workers(
        self, primaries: list[DatabaseServer], found: list[Finding]
    ) -> Iterator[Finding]:
        """Yield the jobs whose writes were repeated or lost, unless they have been counted."""
        writes, now_ms = self._sim.job_writes, self._sim.now_ms
        for (name, origin), write in writes.repeated(primaries, self._effects.repeated_requests):
            request = self._request(origin)
            text = (
                f"The job “{name}” of {format_call(request.operation.call)} was started again "
                f"after its write, so the database repeated {format_call(write)}."
            )
            yield _duplicate(request, REPEATED_WRITE, text, now_ms)
        known = {_origin(finding) for finding in found if finding.kind == "lost write"}
        for (_, origin), write in writes.lost(primaries, self._done):
            if origin not in known and is_acknowledged(self._request(origin).operation):
                consequence = f"its job's {format_call(write)} is gone from the database"
                yield lost_write(self._request(origin), now_ms, NOT_REPLICATED, consequence)

    def _check_handlers(
        self, primaries: list[DatabaseServer], understood: set[Hashable], found: list[Finding]
    ) -> Iterable[Finding]:
        """Return the lost updates that no final value reveals, and record the gaps that remain."""
        for origin, key in self._key_of.items():
            is_traced = key in understood or origin in self._committed or origin in self._with_jobs
            if not is_traced and is_acknowledged(done := self._request(origin).operation):
                self.gaps["lost write"] = (
                    f"{format_call(done.call)} succeeded without changing a database, so it was "
                    "either refused or lost. A handler that refuses a write should return False"
                )
                break
        counted = {key for key in understood if not isinstance(self._keys[key], Register)}
        keys = {key for _, key in self._seen} - counted
        known = {_origin(f) for f in found if f.kind == "lost write"}
        updates: dict[Origin, Finding] = {}
        for server in primaries if keys else ():
            changes = [change for change in server.changes if change.key in keys]
            for lost, other in lost_updates(changes, self._seen):
                if lost.origin and other.origin and lost.origin not in known:
                    write, rival = self._request(lost.origin), self._request(other.origin)
                    if is_acknowledged(write.operation):
                        updates[lost.origin] = _lost_update(write, lost, rival, self._sim.now_ms)
            for (source, key), count in Counter((c.origin, c.key) for c in changes).items():
                if count > 1 and len(self._seen.get((source, key), ())) > 1:
                    self.gaps["duplicated effect"] = (
                        f"the handler read and overwrote {key!r} {_times(count)} for one request, "
                        "and only your code knows whether that is harmless"
                    )
        return updates.values()

    def unfinished_jobs(self, before_ms: float = math.inf) -> list[Job]:
        """Return the jobs of acknowledged requests that are neither done nor abandoned."""
        due = ((job, self._request(job[1]).operation) for job in self._due)
        return [job for job, op in due if is_acknowledged(op) and op.invoked_ms < before_ms]

    def queued_jobs(self) -> list[Job]:
        """Return the unfinished jobs that some part still holds, and so aren't lost."""
        unfinished = self.unfinished_jobs()
        parts = self._sim.design.parts if unfinished else ()
        waiting = {origin for part in parts for origin in part.waiting_jobs(self._sim.node)}
        return [job for job in unfinished if job[1] in waiting]

    def _lost_jobs(self) -> Iterator[Finding]:
        queued = {*self.queued_jobs()}
        for name, origin in (job for job in self.unfinished_jobs() if job not in queued):
            consequence = f"its job “{name}” was never done, and is in no queue"
            if origin in self._committed:
                consequence += (
                    ". The write itself reached the database, but a lost job counts too, because "
                    "every job has an external effect, such as a notification"
                )
            yield lost_write(self._request(origin), self._sim.now_ms, LOST_JOB, consequence)

    def _repeated_effects(self) -> Iterator[Finding]:
        for first, repeat in self._repeats:
            request = self._request(cause_of_effect(data := repeat.data["data"]))
            match data:
                case (str(name), (str(), int())):
                    effect = f"The job “{name}” of {format_call(request.operation.call)}"
                case _:
                    effect = f"The request {brief(data)}"
            text = (
                f"{effect} took effect at {seconds(first.at_ms)} on {first.node}, and again at "
                f"{seconds(repeat.at_ms)} on {repeat.node}."
            )
            yield _duplicate(request, REPEATED_EFFECT, text, repeat.at_ms)

    def _request(self, origin: Origin) -> Request:
        known = self._writers.get(origin) or self._readers.get(origin) or self.open.get(origin)
        return known or Request(origin, Operation(origin[0], NoOperation(), 0.0))

    def _databases(self) -> list[Database]:
        return [part for part in self._sim.design.parts if isinstance(part, Database)]

    def _database_server(self, name: NodeId) -> DatabaseServer:
        server = self._sim.node(name)
        assert isinstance(server, DatabaseServer)
        return server


def cause_of_effect(data: Any) -> Origin:
    """Return the request that an effect's note names, or else a stand-in for its replay."""
    return origin_of(data) or ("", crc32(repr(data).encode()))


def _origin(finding: Finding) -> Origin:
    return finding.requests[-1].origin


def _duplicate(request: Request, cause: str, text: str, until_ms: float) -> Finding:
    is_read = isinstance(request.operation.call, Get)
    named = (request._replace(name="the read" if is_read else "the write"),)
    return Finding(
        "duplicated effect", text, named, request.operation.invoked_ms, until_ms, cause=cause
    )


def _lost_update(write: Request, change: Change, rival: Request, now_ms: float) -> Finding:
    text = (
        f"The request that began at {seconds(write.operation.invoked_ms)} succeeded after its "
        f"handler's {format_call(change.operation)}. Another request had read an older value of "
        f"{change.key!r}, and then overwrote this write. This is a lost update."
    )
    requests = (rival._replace(name="the other update"), write._replace(name="the lost update"))
    since_ms = min(request.operation.invoked_ms for request in requests)
    ends = [request.operation.returned_ms or now_ms for request in requests]
    return Finding("lost write", text, requests, since_ms, max(ends), cause=LOST_UPDATE)


def _times(count: int) -> str:
    return "twice" if count == 2 else f"{count} times"
