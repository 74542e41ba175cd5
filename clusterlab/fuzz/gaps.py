"""Finds what a passing fuzz test didn't cover, for the report's "Not covered" lines.

The fuzzer compares the faults that the model allows with the faults in the runs' traces. The plan
is no evidence, because a planned fault may be skipped or have no effect. A pass also means little
if most operations failed, or if a program's handlers raised exceptions that it only printed.
"""

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from clusterlab.check.model.faults import (
    Faults,
    allows_clock_drift,
    allows_clock_jumps,
)
from clusterlab.check.model.model import Model
from clusterlab.check.replica_notes import has_replica_state
from clusterlab.core.display.words import pluralize
from clusterlab.core.faults import (
    CorruptDisk,
    DropMessage,
    DuplicateMessage,
    Isolate,
    Kill,
    Link,
    Partition,
    Pause,
    Restart,
    Skew,
)
from clusterlab.core.history import History
from clusterlab.core.node import Node, NodeId
from clusterlab.core.program_host import first_program_host
from clusterlab.core.trace import FAULT_KINDS, Trace
from clusterlab.sim.recording import Recording

CRASHES, RESTARTS, LOST_DISKS, CORRUPTION = "crashes", "restarts", "disk loss", "disk corruption"
PAUSES, JUMPS, DRIFT, PARTITIONS = "pauses", "clock jumps", "clock drift", "partitions"
LOSS, DUPLICATES, DELAYS = "message loss", "message duplication", "message delays"
CLIENT_CRASHES = "client crashes"
KINDS = (
    CRASHES, RESTARTS, LOST_DISKS, CORRUPTION, PAUSES, JUMPS, DRIFT, PARTITIONS, LOSS, DUPLICATES,
    DELAYS,
)  # fmt: skip
"""The kinds of faults that `Faults` can allow, in the order in which a report lists them."""

KEPT_DISKS = "lost disks, because every server restarts with its disk"
"""The gap of a built-in check that rules out disk loss, which its user didn't choose."""

SEEDS_PER_MODEL_MIN = 30
"""If one of several models ran this often, a fault that it never got is not just bad luck."""
OPERATIONS_MIN = 10
"""A class of operations that never succeeds is reported if it was tried this often."""
NAMES_SHOWN, TRACEBACK_LINES_SHOWN, LINE_CHARS_MAX = 6, 6, 200
WORK: Final = ("send", "save")
"""The kinds of events that show that a cluster is busy."""
TRACEBACK_HEADER = "Traceback (most recent call last):"
_EXCEPTION = re.compile(r"(?:[ |]*\| )?([A-Za-z_][\w.<>]*)(:|$)")


class FaultKind(NamedTuple):
    """A kind of fault. Crashes count for each node, since `Faults` says which nodes may crash."""

    name: str
    node: NodeId | None = None


class PrintedTraceback(NamedTuple):
    """A traceback in a program's output."""

    node: NodeId
    exception: str
    """The name of the exception's class, or an empty string if the output doesn't show it."""
    lines: tuple[str, ...]


class RunCoverage(NamedTuple):
    """What one run could have covered, and what it did cover."""

    allowed: frozenset[FaultKind] = frozenset()
    injected: frozenset[FaultKind] = frozenset()
    operations: tuple[tuple[str, bool, int], ...] = ()
    """The number of operations for each class name, separately for those that succeeded."""
    tracebacks: tuple[PrintedTraceback, ...] = ()
    """The first traceback for each class of exception."""
    checked_liveness: frozenset[str] = frozenset()
    skipped_liveness: frozenset[str] = frozenset()
    """The names of the liveness properties that the run didn't evaluate."""
    roles: frozenset[str] = frozenset()
    """The roles that the nodes' `replica_state` reported."""
    has_busy_crash: bool = False
    """Whether a crash came while the cluster still had work to do."""
    was_idle: bool | None = None
    """Whether the cluster had finished before the first fault. None if there were no faults."""


# --- one run --------------------------------------------------------------------------------------


def allowed_faults(
    faults: Faults,
    allows: Callable[..., bool],
    crashable: Collection[NodeId],
    servers: Sequence[NodeId],
    clients: Sequence[NodeId],
) -> frozenset[FaultKind]:
    """Return the faults that a model allows, given the servers that may crash in this run."""
    named = faults.crashable if isinstance(faults.crashable, Collection) else ()
    if not allows(Kill):
        crashable = named = ()
    elif isinstance(faults.crashable, int):
        crashable = servers  # other runs pick other servers
    may_restart = bool(crashable) and allows(Restart)
    has_links = len(servers) + len(clients) > 1
    kinds = {
        RESTARTS: may_restart,
        LOST_DISKS: may_restart and faults.restarts != "keep",
        CORRUPTION: faults.corrupted_disks > 0 and allows(CorruptDisk),
        PAUSES: allows(Pause),
        JUMPS: allows(Skew) and allows_clock_jumps(faults),
        DRIFT: allows(Skew) and allows_clock_drift(faults),
        PARTITIONS: has_links and allows(Partition),
        LOSS: has_links and allows(Link, DropMessage),
        DUPLICATES: has_links and allows(Link, DuplicateMessage),
        DELAYS: has_links and allows(Link),
    }
    return frozenset(
        (
            *(FaultKind(name) for name, is_allowed in kinds.items() if is_allowed),
            *(FaultKind(CRASHES, node) for node in crashable),
            *(FaultKind(CLIENT_CRASHES, node) for node in clients if node in named),
        )
    )


def measure_coverage(
    allowed: frozenset[FaultKind], trace: Recording, history: History, fault_counts: Collection[str]
) -> RunCoverage:
    """Read a run's coverage from its trace. `fault_counts` is the trace's `fault_counts()`."""
    counted = {LOSS: "message lost", DUPLICATES: "message duplicated", DELAYS: "message reordered"}
    injected = {FaultKind(name) for name, label in counted.items() if label in fault_counts}
    operations = Counter((type(op.call).__name__, op.outcome == "ok") for op in history)
    return RunCoverage(
        allowed,
        frozenset(injected.union(_injected_faults(trace))),
        tuple((name, is_ok, count) for (name, is_ok), count in operations.items()),
        _tracebacks(trace) if first_program_host(trace.nodes) is not None else (),
        roles=_replica_roles(trace),
        has_busy_crash=_has_busy_crash(trace),
        was_idle=_was_idle(trace),
    )


def _was_idle(trace: Recording) -> bool | None:
    """Whether a cluster that had done some work did none between its first fault and a restart."""
    faults = (event for event in trace.select(FAULT_KINDS) if event.at_ms > 0)
    first = next((event for event in faults if event.kind not in ("heal", "restart")), None)
    if first is None:
        return None
    later = (kind for _, kind, *_ in trace.iter_outline(first.seq) if kind in (*WORK, "start"))
    if next(later, None) in WORK:
        return False
    return any(seq < first.seq and kind in WORK for seq, kind, *_ in trace.iter_outline())


def _has_busy_crash(trace: Recording) -> bool:
    """Whether some node went on to send or save something between a crash and the next restart."""
    if len(trace.nodes) == 1:
        return True  # it has no exchange of messages that a crash could miss
    kills = trace.of("kill")
    is_after_crash = False
    for _, kind, *_ in trace.iter_outline(kills[0].seq) if kills else ():
        if kind in ("kill", "start"):
            is_after_crash = kind == "kill"
        elif is_after_crash and kind in WORK:
            return True
    return False


def _replica_roles(trace: Trace) -> frozenset[str]:
    # A trace records `status`, so it has the roles of `replica_state` unless that is overridden.
    replicas = {node.id: type(node) for node in trace.nodes if has_replica_state(node)}
    if not replicas or any(cls.status is not Node.status for cls in replicas.values()):
        return frozenset()
    states = (event for event in trace.of("state") if event.node in replicas)
    return frozenset(str(role) for event in states if (role := event.data.get("role")))


def _injected_faults(trace: Trace) -> Iterator[FaultKind]:
    """Yield the faults that took effect. Many events, such as resetting a clock, only end one."""
    for event in trace.select(FAULT_KINDS):
        match fault := event.fault:
            case Link():
                names = {PARTITIONS: fault.block, DELAYS: fault.delay_ms is not None}
            case Kill():
                yield FaultKind(CRASHES, fault.node)
                continue
            case Restart():
                names = {RESTARTS: True, LOST_DISKS: fault.disk == "lose"}
            case Skew():
                names = {JUMPS: fault.offset_ms != 0, DRIFT: fault.rate != 1}
            case Partition():
                names = {PARTITIONS: len(fault.groups) > 1}
            case _:
                names = {
                    PARTITIONS: isinstance(fault, Isolate),
                    PAUSES: isinstance(fault, Pause),
                    CORRUPTION: isinstance(fault, CorruptDisk),
                    DELAYS: event.kind == "hold_message",
                }
        yield from (FaultKind(name) for name, has_occurred in names.items() if has_occurred)


def _tracebacks(trace: Trace) -> tuple[PrintedTraceback, ...]:
    found: dict[str, PrintedTraceback] = {}
    for event in trace.select(frozenset({"note"})):
        if event.kind == "note" and event.data["name"] == "printed":
            for traceback in _parse_tracebacks(event.node or "", event.data["data"]):
                found.setdefault(traceback.exception, traceback)
    return tuple(found.values())


def _parse_tracebacks(node: NodeId, printed: str) -> Iterator[PrintedTraceback]:
    """Yield the end of each traceback, up to the first line that names the exception."""
    for text in printed.split(TRACEBACK_HEADER)[1:]:
        lines, exception = [], ""
        for line in text.splitlines()[1:]:
            if line.strip(" |~^"):
                lines.append(line[:LINE_CHARS_MAX])
            if match := _EXCEPTION.match(line):
                exception = match[1]
                break
        yield PrintedTraceback(node, exception, tuple(lines[-TRACEBACK_LINES_SHOWN:]))


# --- all runs -------------------------------------------------------------------------------------


def describe_gaps(runs_by_model: Sequence[Sequence[RunCoverage]]) -> Iterator[str]:
    """Describe the properties that no run tested, missing faults and failing operations."""
    runs = [run for own in runs_by_model for run in own]
    if not runs:
        return
    yield from _describe_untested(runs)
    missing, failures = _missing_faults(runs), _describe_failures(runs)
    yield from _describe_faults(missing, runs)
    yield from _describe_idle_crashes(runs)
    yield from failures
    for number, own in enumerate(runs_by_model, 1):
        if len(runs) > len(own) >= SEEDS_PER_MODEL_MIN:
            lines = [
                *_describe_faults(_missing_faults(own) - missing, own),
                *(() if failures else _describe_failures(own)),
            ]
            yield from (f"in model {number} of {len(runs_by_model)}, {line}" for line in lines)
    if unused := [str(number) for number, own in enumerate(runs_by_model, 1) if not own]:
        yield (
            f"{'model' if len(unused) == 1 else 'models'} {_first_names(unused)} of "
            f"{len(runs_by_model)}, which no seed ran"
        )


def describe_idle_checks(runs: Sequence[RunCoverage]) -> Iterator[str]:
    """Describe only the gaps that no further fault would close. See `describe_gaps`."""
    yield from _describe_untested(runs)
    yield from _describe_failures(runs)


def assumes_kept_disks(models: Sequence[Model]) -> bool:
    """Whether servers with durable fields restart, but none of the models lets one lose them."""
    restarting = [model for model in models if model.faults.allows(Kill, Restart)]
    has_disks = any(server._durable for model in restarting for server in model.servers())
    return has_disks and all(model.faults.restarts == "keep" for model in restarting)


def were_all_idle(runs: Iterable[RunCoverage]) -> bool:
    """Whether there were faults, but each run's came after its cluster had finished."""
    return {run.was_idle for run in runs} - {None} == {True}


def _describe_untested(runs: Sequence[RunCoverage]) -> Iterator[str]:
    skipped = {name for run in runs for name in run.skipped_liveness}
    for name in sorted(skipped.difference(*(run.checked_liveness for run in runs))):
        yield f"the liveness property {name}, which no run checked. Seeds from 0 up always check it"
    roles = sorted({role for run in runs for role in run.roles})
    if roles and "leader" not in roles:
        yield (
            "OneLeaderPerEpoch, because `replica_state` never returned the role 'leader', only "
            f"{_first_names([repr(role) for role in roles])}"
        )


def _describe_idle_crashes(runs: Sequence[RunCoverage]) -> Iterator[str]:
    count = sum(any(kind.name == CRASHES for kind in run.injected) for run in runs)
    if count and not any(run.has_busy_crash for run in runs):
        yield (
            f"crashes of a busy cluster, because the cluster was idle at every crash "
            f"({pluralize(count, 'run')} had one). Run more seeds"
        )


def _missing_faults(runs: Iterable[RunCoverage]) -> set[FaultKind]:
    allowed, injected = set[FaultKind](), set[FaultKind]()
    for run in runs:
        allowed |= run.allowed
        injected |= run.injected
    return allowed - injected


def _describe_faults(missing: set[FaultKind], runs: Sequence[RunCoverage]) -> Iterator[str]:
    def nodes(name: str) -> list[NodeId]:
        return sorted(kind.node for kind in missing if kind.name == name and kind.node)

    names = [name for name in KINDS if FaultKind(name) in missing]
    if DUPLICATES in names and all(FaultKind(LOST_DISKS) in run.allowed for run in runs):
        names.remove(DUPLICATES)
        yield f"{DUPLICATES}, which random runs leave out if disks can be lost"
    if servers := nodes(CRASHES):
        names.insert(0, f"crashes of {_first_names(servers, 'or')}")
    if names:
        separator = "; " if len(servers) > 2 else ", "
        yield (
            f"{separator.join(names)} (allowed, but never injected in "
            f"{pluralize(len(runs), 'run')})"
        )
    if clients := nodes(CLIENT_CRASHES):
        yield f"crashes of {_first_names(clients, 'or')}, because the fuzzer crashes only servers"


def _describe_failures(runs: Sequence[RunCoverage]) -> list[str]:
    tried, succeeded = Counter[str](), Counter[str]()
    for name, is_ok, count in (entry for run in runs for entry in run.operations):
        tried[name] += count
        succeeded[name] += count if is_ok else 0
    total, failed = tried.total(), tried.total() - succeeded.total()
    if 2 * failed > total:
        share = f"{failed:,} of {total:,} ({failed / total:.0%})"
        return [f"most operations, because {share} failed or got no reply"]
    return [
        f"{name} operations, because all {count:,} of them failed or got no reply"
        for name, count in sorted(tried.items())
        if count >= OPERATIONS_MIN and not succeeded[name]
    ]


def describe_tracebacks(runs: Sequence[tuple[int, RunCoverage]]) -> Iterator[str]:
    """Say how many runs printed a traceback, and show the end of the first. Runs have seeds."""
    printing = [(seed, run.tracebacks) for seed, run in runs if run.tracebacks]
    if not printing:
        return
    seed, (first, *_) = printing[0]
    counts = Counter(each.exception for _, found in printing for each in found if each.exception)
    names = [f"{name} in {count:,}" for name, count in counts.most_common()]
    summary = (
        f"exceptions that the program only printed. {len(printing):,} of "
        f"{pluralize(len(runs), 'run')} printed a traceback"
        f"{f' ({_first_names(names)})' if len(names) > 1 else ''}. The first, from {first.node} "
        f"in seed {seed}, ends with:"
    )
    yield "\n".join([summary, *(f"    {line}" for line in first.lines)])


def _first_names(names: Sequence[str], conjunction: str = "and") -> str:
    if len(names) > NAMES_SHOWN:
        names = [*names[: NAMES_SHOWN - 1], f"{len(names) - NAMES_SHOWN + 1} more"]
    return f"{', '.join(names[:-1])} {conjunction} {names[-1]}" if len(names) > 1 else names[0]
