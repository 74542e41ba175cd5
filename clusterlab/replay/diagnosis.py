"""Turn a failing run into a report that leads to the faulty line.

The report has four parts: one sentence that says what went wrong, the suspect steps with the code
that they ran, the counterexample step by step (or the stuck state, for a stall), and the command
that replays a step under the debugger.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.core.errors import ScenarioError, is_user_code
from clusterlab.core.faults import Kill
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import fault_of
from clusterlab.replay.changes import abbreviate, describe_difference, join_with_and
from clusterlab.replay.clues import (
    Clue,
    Weight,
    changed_fields,
    general_clues,
    wrong_result_clues,
)
from clusterlab.replay.log_clues import log_clues
from clusterlab.replay.replicas import LogDiagrams
from clusterlab.replay.source_lines import (
    ExecutedLine,
    SourceLine,
    declaration_of,
    executed_lines,
    is_framework_field,
    listing,
)
from clusterlab.replay.stalls import Stall, until_stuck
from clusterlab.replay.steps import RecordedStep, recorded_steps, surviving_state
from clusterlab.replay.story import describe_input

SUSPECTS_MAX, STALL_SUSPECTS_MAX = 3, 5
MESSAGE_MAX = 160
"""The maximum length of a message in a step's description, in characters."""


class Suspect(NamedTuple):
    """A step that may contain the bug."""

    step: int
    node: NodeId
    reason: str
    lines: tuple[SourceLine, ...]
    """The lines that made the suspect change, or that declare a field that was lost."""
    executed: tuple[SourceLine, ...]
    """All lines that ran in the step. A wrong condition is usually among them."""
    code: tuple[str, ...]
    """The step and the code that it ran, formatted for the report."""


@dataclass(frozen=True)
class Diagnosis:
    """The explanation of a failure. Print it for the whole report, or use its parts."""

    summary: str
    """What went wrong, in one sentence."""
    suspects: tuple[Suspect, ...]
    """The steps that are most likely to contain the bug, starting with the likeliest."""
    counterexample: str
    """The failing run as text, with its logs. For a stall, the faults and the stuck state."""
    trace: Trace = field(repr=False)
    steps: tuple[RecordedStep, ...] = field(repr=False)
    """The steps of the run. Step 1 is `steps[0]`."""
    command: str = ""
    """The shell command that prints this report again, if there is one."""

    def step(self, number: int | None = None) -> RecordedStep:
        """Return the step with this number, or by default the first suspect step."""
        if number is None:
            number = next((s.step for s in self.suspects if s.step), len(self.steps))
        if not 1 <= number <= len(self.steps):
            raise ScenarioError(
                f"There is no step {number} in this run, which has {len(self.steps)} steps. Use a "
                "step number from the report."
            )
        return self.steps[number - 1]

    def debug(self, step: int | None = None) -> None:
        """Replay one step under pdb, with the node in the state that it had at that point.

        Args:
            step: A step number from the report. The default is the first suspect step.
        """
        self.step(step).debug()

    def __str__(self) -> str:
        parts = [self.summary]
        if self.suspects:
            parts.append(
                "Suspect steps, likeliest first. Each shows the lines that ran, and > marks those "
                "that made the change."
            )
        for suspect in self.suspects:
            where = _format_lines(suspect.lines)
            title = f"Step {suspect.step}" if suspect.step else "At startup"
            title += f" ({where})" if where else ""
            parts.append("\n".join([f"{title}: {suspect.reason}.", *suspect.code]))
        parts.append(self.counterexample)
        if self.steps:
            number = self.step().number
            how = f"{self.command} --step {number}"
            how = how if self.command else f"report.diagnose().debug({number})"
            parts.append(f"To replay step {number} in the debugger: {how}")
        return "\n\n".join(parts)

    def _repr_mimebundle_(self, **_: Any) -> dict[str, str]:
        return {"text/plain": str(self)}


def summary_of(name: str, explanation: str) -> str:
    """Return the sentence that opens a report."""
    quoted = f"“{name}”" if " " in name else name  # the name may be a phrase
    quoted = "Linearizability" if name == "linearizable" else quoted
    return f"{quoted} is violated: {explanation.rstrip('.')}."


@skipping_breakpoints()
def diagnose_trace(
    trace: Trace,
    nodes: Sequence[Node],
    summary: str,
    *,
    title: str = "Counterexample",
    wrong_return: int | None = None,
) -> Diagnosis:
    """Explain a run that ends in a safety violation. The shorter the run, the better the report.

    Args:
        trace: The failing run.
        nodes: All servers and clients in their initial state, even those that take no steps.
        summary: The sentence that describes the violation.
        title: The heading of the list of steps.
        wrong_return: The seq of the `return` event that no valid order of operations explains.
    """
    steps = recorded_steps(trace, nodes)
    clues = [*general_clues(steps), *log_clues(steps, nodes)]
    if wrong_return is not None:
        clues += wrong_result_clues(steps, wrong_return)
    elif steps and steps[-1].number:
        clues += _violation_clues(steps)
    suspects = _suspects(sorted(clues, key=lambda clue: (clue.weight, clue.step.number)))
    text = "\n".join([f"{title}:", *_walkthrough(steps, nodes, {s.step for s in suspects})])
    return Diagnosis(summary, suspects, text, trace, tuple(step for step in steps if step.number))


@skipping_breakpoints()
def diagnose_stall(
    trace: Trace, nodes: Sequence[Node], summary: str, end_ms: float, faults: Sequence[str]
) -> Diagnosis:
    """Explain a run that violates a liveness property.

    Args:
        trace: The failing run.
        nodes: All servers and clients in their initial state.
        summary: The sentence that describes the violation.
        end_ms: The time at which the run ended.
        faults: The lines of text that list the run's faults.
    """
    examined, end_ms = until_stuck(trace, end_ms)
    steps = recorded_steps(examined, nodes)
    stall, diagrams = Stall(steps, end_ms), LogDiagrams()
    # This run isn't minimal, so most of its unusual steps have nothing to do with the stall.
    earlier = [c for c in (*general_clues(steps), *log_clues(steps, nodes)) if not c.weight]
    earlier.sort(key=lambda clue: clue.step.number)
    suspects = _suspects([*earlier[:1], *stall.clues()], STALL_SUSPECTS_MAX)
    losses = [f"  {line}" for line in stall.losses()]
    repeats = [f"  {line}" for line in stall.repeats()] or ["  none"]
    lines = [
        f"State at {end_ms:.0f} ms, with the step that last changed each field:",
        *(f"  {line}" for line in stall.states()),
        *_logs(diagrams, nodes, stall.last.values(), "Logs:"),
        *diagrams.legend(),
        "",
        f"Messages that keep being sent in the last {stall.window_ms:.0f} ms:",
        *repeats,
    ]
    if losses:
        lines += ["", "The last messages that were lost and never sent again:", *losses]
    lines += ["", *faults]
    numbered = tuple(step for step in steps if step.number)
    summary = " ".join([summary, *stall.holes()])
    return Diagnosis(summary, suspects, "\n".join(lines), trace, numbered)


def _violation_clues(steps: Sequence[RecordedStep]) -> Iterator[Clue]:
    last = steps[-1]
    if last.input is not None and not last.has_output("error"):
        yield Clue(Weight.SUSPICIOUS, last, f"The violation becomes visible at {last.node}")
    if last.origin is not None and last.message is not None:
        reason = f"{last.origin.node} sends the message that {last.node} handles in the last step"
        yield Clue(Weight.UNUSUAL, last.origin, reason)


def _suspects(clues: Iterable[Clue], limit: int = SUSPECTS_MAX) -> tuple[Suspect, ...]:
    """Turn the first clues into suspects, skipping any that would show the same code again."""
    suspects: list[Suspect] = []
    for clue in clues:
        if len(suspects) == limit:
            break
        if any(other.step == clue.step.number and clue.declared is None for other in suspects):
            continue
        suspect = _suspect(clue)
        if not any(_is_redundant(suspect, other) for other in suspects):
            suspects.append(suspect)
    return tuple(suspects)


def _is_redundant(suspect: Suspect, other: Suspect) -> bool:
    return suspect.lines == other.lines and set(suspect.executed) <= set(other.executed)


def _suspect(clue: Clue) -> Suspect:
    step = clue.step
    executed = executed_lines(step, clue.fields)
    marked = [e for e in executed if _is_responsible(e, clue)]
    declared = declaration_of(step.after, clue.declared) if clue.declared else None
    code = [f"  {describe_input(step.event, MESSAGE_MAX, exact=True)}."] if step.number else []
    lines = [e.line for e in marked]
    if declared is not None:
        code += [f"  {declared}, in {declared.function}:"]
        code += [f"  > {declared.number:>4}  {declared.text.strip()}"]
        lines.insert(0, declared)
    if marked and clue.fields is not None:
        # A function that was first called after the last marked statement can't have caused it.
        end = max(e.calls_seen for e in marked)
        calls = list(dict.fromkeys(e.call for e in executed))[:end]
        executed = [e for e in executed if e.call in calls]
    if any(is_user_code(e.line.file) for e in executed):  # hide most of the built-in base classes
        needed = {e.call for e in marked}
        executed = [e for e in executed if is_user_code(e.line.file) or e.call in needed]
    code += listing(executed, lines)
    ran = tuple(e.line for e in executed)
    return Suspect(step.number, step.node, clue.reason, tuple(lines), ran, tuple(code))


def _is_responsible(executed: ExecutedLine, clue: Clue) -> bool:
    if clue.fields is None:
        return bool(executed.changed or executed.sent or executed.raised)
    return executed.raised or bool(executed.changed & clue.fields)


def _walkthrough(
    steps: Sequence[RecordedStep], nodes: Sequence[Node], suspects: set[int]
) -> Iterator[str]:
    """Describe every step, and draw the logs after each suspect step and at the end."""
    diagrams, latest = LogDiagrams(), dict[NodeId, RecordedStep]()
    delivered = {(step.origin, step.node, step.message) for step in steps}
    for step in steps:
        latest[step.node] = step
        if not step.number:
            continue
        sent = f" (sent in step {step.origin.number})" if _is_delayed(step) and step.origin else ""
        mark = ">" if step.number in suspects else " "
        yield f"{mark}{step.number:>4}. {describe_input(step.event, MESSAGE_MAX, exact=True)}{sent}"
        yield from (f"         {line}" for line in _consequences(step, delivered))
        if step.number in suspects or step is steps[-1]:
            yield from _logs(diagrams, nodes, latest.values(), f"Logs after step {step.number}:")
    if not any(step.number for step in steps):
        yield "The violation occurs as the nodes start."
    yield from diagrams.legend()


def _is_delayed(step: RecordedStep) -> bool:
    origin = step.origin if step.message is not None else None
    return origin is not None and 0 < origin.number < step.number - 1


def _logs(
    diagrams: LogDiagrams, nodes: Sequence[Node], latest: Iterable[RecordedStep], title: str
) -> list[str]:
    latest = list(latest)
    states = {node.id: node for node in nodes} | {s.node: surviving_state(s) for s in latest}
    rows = diagrams.draw(states.values(), [step.node for step in latest if step.crashes])
    return [f"       {title}", *(f"       | {row}" for row in rows)] if rows else []


def _consequences(step: RecordedStep, delivered: set[tuple[Any, ...]]) -> Iterator[str]:
    """Describe what a step did. Messages that never arrive are left out."""
    executed = executed_lines(step)
    old = step.before
    if step.event.kind == "restart" and step.origin is not None:
        lost = changed_fields(step.origin.after, step.after)
        values = [
            f"{name}={abbreviate(getattr(step.origin.after, name), exact=True, most=40)}"
            for name in lost
        ]
        yield from [f"loses {join_with_and(values)}"] if lost else []
    else:
        by_place: dict[str, list[str]] = defaultdict(list)
        order = {name: index for index, e in enumerate(executed) for name in e.changed}
        for name in sorted(changed_fields(old, step.after), key=lambda name: order.get(name, 0)):
            if is_framework_field(old, name):
                continue
            words = describe_difference(name, getattr(old, name), getattr(step.after, name))
            if name == "procedures" and (own := step.after.describe_change(name, old)) is not None:
                words = [own] if own else []  # the journal of a waiting procedure is unreadable
            by_place[_location(e for e in executed if name in e.changed)] += words
        yield from (f"{join_with_and(words)}{place}" for place, words in by_place.items() if words)
    receivers: dict[str, list[NodeId]] = defaultdict(list)
    for sent in step.sends:
        if (step, sent["dst"], sent["msg"]) in delivered:
            receivers[type(sent["msg"]).__name__].append(sent["dst"])
    for kind, names in receivers.items():
        place = _location(e for e in executed if kind in e.sent)
        yield f"sends {kind} to {join_with_and(names)}{place}"
    for event in step.outputs:
        match event.kind:
            case "invoke":
                yield f"begins the operation {abbreviate(event.data['operation'])}"
            case "return":
                yield f"returns {abbreviate(event.data['value'])} ({event.data['outcome']})"
            case "kill":
                yield f"crashes after {fault_of(event, Kill).effects} of this step's effects"
            case "error":
                yield f"raises an exception{_location(e for e in executed if e.raised)}"


def _location(executed: Iterable[ExecutedLine]) -> str:
    names = _format_lines([e.line for e in executed])
    return f"  [{names}]" if names else ""


def _format_lines(lines: Sequence[SourceLine]) -> str:
    """List lines as in "raft.py:12, 15"."""
    return ", ".join(
        str(line.number if index and line.file == lines[index - 1].file else line)
        for index, line in enumerate(lines)
    )
