"""Shrinks a failing fuzz run and explains it. `replay/diagnosing/` writes the report."""

import re
import sys
from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import groupby
from math import inf

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.invariants.clients import LINEARIZABLE
from clusterlab.check.model.model import Model, require_model
from clusterlab.core.display.shell import command_line
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import is_user_code
from clusterlab.core.faults import DropMessage, MessageFault, Schedule
from clusterlab.core.history import History, Operation
from clusterlab.core.node import Node
from clusterlab.core.spec import Spec
from clusterlab.core.trace import FAULT_KINDS
from clusterlab.core.values import canonical_key
from clusterlab.fuzz.base_class import departures, departures_in_stall
from clusterlab.fuzz.guided.bare_majorities import changes_membership
from clusterlab.fuzz.guided.seeds import is_loop_seed, is_majority_seed
from clusterlab.fuzz.programs import describe_failure, runs_programs
from clusterlab.fuzz.run import SeedRun, runner_for
from clusterlab.fuzz.shrinker.passes import ProgressCallback
from clusterlab.fuzz.shrinker.pipeline import STEPS_MAX, Counterexample, ShrunkSchedule, shrink_run
from clusterlab.fuzz.shrinker.step_replay import trace_of_steps
from clusterlab.fuzz.tested_copies import find_copy_test, with_copy_test
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.histories.verdict import Verdict
from clusterlab.replay.changes import abbreviate, fields_of
from clusterlab.replay.diagnosing.clues import Clue, wrong_reply
from clusterlab.replay.diagnosing.diagnosis import (
    FAULTS_MAX,
    Diagnosis,
    diagnose_stall,
    diagnose_trace,
    summary_of,
)
from clusterlab.replay.diagnosing.stalls import Cause
from clusterlab.replay.diagnosing.walkthrough import CHANGE_MAX, unsent_at_start, walkthrough
from clusterlab.replay.replicas import table
from clusterlab.replay.steps import RecordedStep, recorded_steps
from clusterlab.replay.story import describe_input

__all__ = ["Diagnosis", "command_for", "debug_command", "diagnose", "diagnose_shrunk"]

OPERATIONS_MAX = 5
MESSAGE_FAULTS_MAX = 10
"""If more faults than this affect single messages, a report only counts them."""
_LONG_FRACTION = re.compile(r"((?<=\b0)\.00+\d|\.\d\d)\d*")
"""Keeps two decimals, or as many as it takes for a small probability not to look like 0."""


@skipping_breakpoints()
def diagnose(
    model: Model,
    run: SeedRun,
    *,
    steps_max: float = STEPS_MAX,
    shrink_s: float = inf,
    command: str = "",
    on_progress: ProgressCallback = lambda _: None,
) -> Diagnosis:
    """Shrink a failing run, and explain where it went wrong.

    Unless you set `shrink_s`, the result is the same on every machine.

    Args:
        model: The model that was fuzzed.
        run: The failing run, such as `report.run` or `run_seed(model, seed=7)`.
        steps_max: The limit on shrinking, as the number of steps to simulate in all attempts.
        shrink_s: An additional limit on shrinking, in seconds of CPU time.
        command: The shell command that prints this diagnosis again. The report shows it, followed
            by `--step N`.
        on_progress: A function that receives a progress message after each stage.

    Returns:
        A `Diagnosis`. Print it for a short report.

    Raises:
        ScenarioError: If the run didn't fail.
    """
    require_model(model)
    if run.violations and not run.events:  # a node failed to start, so there is nothing to shrink
        nodes, (name, explanation, _) = runner_for(model).nodes(run.seed), run.violations[0]
        trace = trace_of_steps(nodes, [])
        found = diagnose_trace(trace, nodes, summary_of(name, explanation))
        return with_copy_test(found, find_copy_test(model, name, trace, nodes))
    shrunk = shrink_run(model, run, on_progress, steps_max=steps_max, shrink_s=shrink_s, search_s=0)
    return diagnose_shrunk(model, run, shrunk, command)


def diagnose_shrunk(
    model: Model,
    run: SeedRun,
    shrunk: Counterexample | ShrunkSchedule,
    command: str = "",
    *,
    is_consensus: bool = False,
) -> Diagnosis:
    """Like `diagnose`, for a run that `shrink_run` has already shrunk."""
    nodes = runner_for(model).nodes(run.seed)
    if isinstance(shrunk, ShrunkSchedule):
        name, explanation = shrunk.violation.property, shrunk.violation.explanation
        faults = _describe_faults(model, run, shrunk)
        if runs_programs(model):
            return replace(_diagnose_program(model, run, shrunk, faults[:-1]), command=command)
        if any(prop.name == name and prop.kind != "eventually" for prop in model.properties):
            found = _diagnose_whole_run(shrunk, nodes, faults[:-1], is_consensus=is_consensus)
            return replace(found, command=command)
        diagnosis = diagnose_stall(
            shrunk.trace,
            nodes,
            summary_of(name, explanation),
            shrunk.end_ms,
            faults,
            is_consensus=is_consensus,
            cause=shrunk.cause or Cause(),
            evidence=departures_in_stall,
        )
        return replace(diagnosis, command=command)
    found = diagnose_counterexample(shrunk, nodes, model.spec, run.seed, is_consensus=is_consensus)
    test = find_copy_test(model, shrunk.property, shrunk.trace, shrunk.nodes)
    return replace(with_copy_test(found, test), command=command)


def _describe_faults(model: Model, run: SeedRun, shrunk: ShrunkSchedule) -> list[str]:
    """List a run's faults under a heading. The last line says how they end."""
    if is_loop_seed(run.seed):
        return ["Nothing is lost, and the loop needs no slow message and no early timeout."]
    unsent = [DropMessage(seq) for seq in unsent_at_start(shrunk.trace)]  # part of a crash
    schedule = [(at_ms, fault) for at_ms, fault in shrunk.schedule if fault not in unsent]
    heading = (
        f"Faults in seed {run.seed} (shrunk from {shrunk.original_faults - len(unsent)} to "
        f"{len(schedule)}):"
    )
    listed = [heading, *_fault_lines(schedule)] if schedule else []
    if run.lasting is not None:
        return [*listed, "All servers are up in the end, but one fault of the network lasts."]
    if not schedule:
        return []
    servers = "all servers are up"
    if model.faults.failures == "crash-stop":
        servers = "crashed servers stay down"
    elif is_majority_seed(run.seed) and changes_membership(model):
        servers = "crashed servers stay down unless a configuration needs them"
    elif tolerated := model.faults.tolerated_failures:
        servers = f"at most {pluralize(tolerated, 'server')} may stay down"
    return [*listed, f"The network heals at {model.faults.fault_phase_ms:.0f} ms, and {servers}."]


def _diagnose_whole_run(
    shrunk: ShrunkSchedule, nodes: Sequence[Node], faults: list[str], *, is_consensus: bool
) -> Diagnosis:
    """Explain a safety violation that depends on the run's times, losses or duplicates."""
    if len(faults) > FAULTS_MAX + 2:
        earlier = f"  ({len(faults) - FAULTS_MAX - 1} earlier lines)"
        faults = [faults[0], earlier, *faults[-FAULTS_MAX:]]
    return diagnose_trace(
        shrunk.trace,
        nodes,
        summary_of(shrunk.property, shrunk.violation.explanation),
        title=f"The run, up to the violation at {shrunk.end_ms:.0f} ms",
        is_consensus=is_consensus,
        evidence=lambda _: ([], faults),
        shows_network=True,
    )


def _diagnose_program(
    model: Model, run: SeedRun, shrunk: ShrunkSchedule, faults: list[str]
) -> Diagnosis:
    """Explain a program's failure. It has no handlers, so there are no suspect steps."""
    summary = summary_of(shrunk.property, shrunk.violation.explanation)
    is_safety = all(p.kind != "eventually" for p in model.properties if p.name == shrunk.property)
    has_last_step = is_safety and shrunk.property != LINEARIZABLE
    details = describe_failure(model, run, shrunk.schedule, has_last_step=has_last_step)
    if any(entry not in run.schedule for entry in shrunk.schedule):
        faults = [*faults, "Shrinking has moved these faults to other times or servers."]
    return Diagnosis(summary, (), "\n".join([*faults, *details]), shrunk.trace, ())


def diagnose_counterexample(
    shrunk: Counterexample,
    nodes: Sequence[Node],
    spec: Spec | None,
    seed: int,
    *,
    is_consensus: bool = False,
) -> Diagnosis:
    """Explain a shrunk safety violation, which need not come from a `Model`."""
    explanation, verdict = shrunk.explanation, None
    if shrunk.property == LINEARIZABLE and spec is not None:
        verdict = check_linearizability(History.of(shrunk.trace), spec)
        if (failing := verdict.failing_operation) is not None:
            explanation = f"{failing.client} received {failing.value!r} for {failing.call!r}, " + (
                f"but after the other operations, the result should be {verdict.expected_result!r}"
                if verdict.is_correctable
                else "and the results of the operations below conflict"
            )
    limit = ", until the limit was reached" if shrunk.reached_limit else ""
    title = (
        f"Counterexample ({pluralize(len(shrunk.path), 'step')}, shrunk from "
        f"{shrunk.original_steps:,} in seed {seed}{limit})"
    )
    return diagnose_trace(
        shrunk.trace,
        nodes,
        summary_of(shrunk.property, explanation),
        title=title,
        is_consensus=is_consensus,
        evidence=partial(_evidence, verdict),
    )


def _evidence(
    verdict: Verdict | None, steps: Sequence[RecordedStep]
) -> tuple[list[Clue], list[str]]:
    """Return the clues from a base class and from a wrong result, and the operations involved."""
    clues = list(departures(steps))
    failing = verdict.failing_operation if verdict is not None else None
    if verdict is None or failing is None or failing.return_seq is None:
        return clues, []
    ends = [op.return_seq for op in _related_operations(verdict, failing) if op.outcome == "ok"]
    last = [] if verdict.is_correctable else sorted(filter(None, ends))[-1:]
    for seq in dict.fromkeys([*last, failing.return_seq]):
        clues += wrong_reply(steps, seq)
    return clues, list(_conflicting_operations(verdict, steps))


def _related_operations(verdict: Verdict, failing: Operation) -> list[Operation]:
    """Return the operations that share a key with the failing one, and began before it ended."""
    keys, end = _keys(failing.call), failing.return_seq or 0
    return [
        operation
        for operation in verdict.history or ()
        if (operation.invoke_seq or 0) < end and (not keys or keys & _keys(operation.call))
    ]


def _conflicting_operations(verdict: Verdict, steps: Sequence[RecordedStep]) -> Iterator[str]:
    """List the operation that no order explains, and the latest ones that share a key with it."""
    failing = verdict.failing_operation
    assert failing is not None
    related = _related_operations(verdict, failing)
    shown = [op for op in related[:-OPERATIONS_MAX] if op == failing] + related[-OPERATIONS_MAX:]
    numbers = {event.seq: step.number for step in steps for event in step.outputs}
    yield "The operations that conflict, with the steps in which each began and ended:"
    if len(related) > len(shown):
        yield f"  ({pluralize(len(related) - len(shown), 'earlier operation')} left out)"
    rows = []
    for operation in shown:
        began, ended = (
            numbers.get(seq or -1) for seq in (operation.invoke_seq, operation.return_seq)
        )
        is_done = operation.outcome == "ok" and ended is not None
        result = (
            f"returns {abbreviate(operation.value, exact=True)}" if is_done else "has no result"
        )
        is_marked = operation == failing and verdict.is_correctable
        if is_marked:
            result += f", but should return {verdict.expected_result!r}"
        span = f"{began} to {ended}" if is_done else f"from {began}"
        text = f"{abbreviate(operation.call, most=200)} {result}"
        rows.append([">" if is_marked else " ", span, operation.client, text])
    yield from table(rows)


def _keys(call: object) -> set[Hashable]:
    """Return the keys that an operation uses, including those of the operations inside it."""
    if isinstance(call, tuple | list):
        return set[Hashable]().union(*map(_keys, call))
    fields = fields_of(call)
    return {canonical_key(fields["key"])} if "key" in fields else _keys([*fields.values()])


def _fault_lines(schedule: Schedule) -> Iterator[str]:
    """List faults in order. Simultaneous faults of one kind, as on every link, share a line."""
    counts = Counter(type(fault).__name__ for _, fault in schedule if _affects_one_message(fault))
    if counts.total() > MESSAGE_FAULTS_MAX:
        schedule = [(at_ms, fault) for at_ms, fault in schedule if not _affects_one_message(fault)]
        kinds = ", ".join(f"{count} {name}" for name, count in counts.most_common())
        yield f"  (Not listed: faults that affect a single message. There are {kinds}.)"
    for (at_ms, _), group in groupby(schedule, lambda pair: (pair[0], type(pair[1]))):
        texts = [_LONG_FRACTION.sub(r"\1", abbreviate(fault, most=200)) for _, fault in group]
        more = f" and {len(texts) - 2} more of this kind" if len(texts) > 3 else ""
        yield f"{at_ms:>8.0f} ms  {', '.join(texts[:2] if more else texts)}{more}"


def _affects_one_message(fault: object) -> bool:
    return isinstance(fault, MessageFault)


def with_every_step(model: Model, seed: int, diagnosis: Diagnosis) -> Diagnosis:
    """Add the steps that a report skips, such as the end of a long stall."""
    require_model(model)
    if runs_programs(model):
        return diagnosis
    steps = recorded_steps(diagnosis.trace, runner_for(model).nodes(seed))
    return replace(diagnosis, steps=tuple(step for step in steps if step.number))


def full_report(model: Model, seed: int, diagnosis: Diagnosis) -> Iterator[str]:
    """Yield the lines that describe every step of a diagnosed run, and then its report."""
    require_model(model)
    yield "Every step of the run:"
    if runs_programs(model):  # a program has no handlers to rerun, so only its inputs are known
        kinds = {"deliver", "fire", *FAULT_KINDS}
        for event in (event for event in diagnosis.trace if event.kind in kinds):
            yield f"{event.at_ms:>8.0f} ms  {describe_input(event, CHANGE_MAX, exact=True)}"
    else:
        nodes = runner_for(model).nodes(seed)
        steps = recorded_steps(diagnosis.trace, nodes)
        network = diagnosis.trace.of("drop", "duplicate")
        yield from walkthrough(steps, nodes, diagnosis.clues, len(steps), network=network)
    yield f"\n{replace(diagnosis, body=diagnosis.full_body or diagnosis.body)}"


def debug_command(models: Sequence[Model], seed: int, steps_max: float = STEPS_MAX) -> str:
    """Return the `clusterlab debug` command for a seed, or "" if no module names these models."""
    for name, module in sorted(sys.modules.copy().items()):
        file = getattr(module, "__dict__", {}).get("__file__")
        if name.startswith("__") or not isinstance(file, str) or not is_user_code(file):
            continue
        for variable, value in vars(module).items():
            candidates = value if type(value) is tuple else (value,)
            if list(map(id, candidates)) == list(map(id, models)):
                return command_for([f"{name}:{variable}"], seed, steps_max)
    return ""


def command_for(target: Sequence[str], seed: int, steps_max: float = STEPS_MAX) -> str:
    """Return the `clusterlab debug` command for a target's arguments and a seed."""
    limit = [] if steps_max == STEPS_MAX else ["--shrink-steps", str(int(min(steps_max, 1e15)))]
    return command_line(["clusterlab", "debug", *target, "--seed", str(seed), *limit])
