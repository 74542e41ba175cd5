"""Fit the code of many handlers into one report: every function once, before any of them twice."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence

from clusterlab.core.errors import is_user_code
from clusterlab.replay.diagnosing.clues import Clue
from clusterlab.replay.diagnosing.suspects import CANDIDATES_MAX, title_of
from clusterlab.replay.source_lines import WIDTH, ExecutedLine, SourceLine, executed_lines, listing
from clusterlab.replay.steps import RecordedStep

type Call = list[ExecutedLine]


def handler_listings(
    main: Sequence[RecordedStep],
    others: Sequence[RecordedStep],
    lines_max: int,
    seen: Collection[SourceLine] = (),
) -> dict[Clue, list[str]]:
    """List as much of the code of some steps as fits, apart from lines that have been `seen`.

    The handlers of the `main` steps come first, then their helpers, then the other functions, and
    last other paths through any of those. A helper never appears without its handler.
    """
    page = _Page(list(dict.fromkeys([*main, *others]))[:CANDIDATES_MAX], lines_max, seen)
    calls = [(step, call) for step, calls in page.calls.items() for call in calls]
    for step, call in calls:
        if step in main and call is page.calls[step][0] and page.lacks_path(call):
            page.add(step, call)
    # A helper that had an effect shows more of its code than one that only tested a condition.
    for step, call in sorted(calls, key=lambda pair: not _matters(pair[1])):
        if page.lacks_function(call):
            page.add(step, call)
    for step, call in calls:
        if step.number and page.lacks_path(call):
            page.add(step, call)
    return page.listings()


class _Page:
    """The calls that have been chosen so far."""

    def __init__(
        self, steps: Iterable[RecordedStep], lines_max: int, seen: Collection[SourceLine]
    ) -> None:
        ran = {step: executed_lines(step) for step in steps}
        own = {step: [e for e in lines if is_user_code(e.line.file)] for step, lines in ran.items()}
        ran = own if any(own.values()) else ran
        self.calls = {step: _calls(lines) for step, lines in ran.items() if lines}
        self._room = lines_max
        self._outcomes = {line: {False, True} for line in seen}
        """The lines that are shown, with the outcomes that they show of a condition."""
        self._shown: dict[RecordedStep, Call] = {}

    def lacks_function(self, call: Call) -> bool:
        """Whether no line of this function is shown."""
        file, _, function = call[0].call
        return all((line.file, line.function) != (file, function) for line in self._outcomes)

    def lacks_path(self, call: Call) -> bool:
        """Whether a call has a line that isn't shown, or another outcome of a condition."""
        return any(
            one.line not in self._outcomes or one.outcomes - self._outcomes[one.line]
            for one in call
        )

    def add(self, step: RecordedStep, call: Call) -> None:
        """Show a call in a step, with the step's handler, if they fit."""
        shown, handler = self._shown.get(step, []), self.calls[step][0]
        wanted = [*(shown or ([] if call is handler else handler)), *call]
        size = len(_format(step, wanted)) - len(_format(step, shown))
        if size <= self._room:
            self._shown[step] = wanted
            self._room -= size
            for statement in wanted:
                self._outcomes.setdefault(statement.line, set()).update(statement.outcomes)

    def listings(self) -> dict[Clue, list[str]]:
        """Format the chosen calls. Values get lines of their own for as long as there is room."""
        found, room = {}, self._room
        for step, statements in self._shown.items():
            short, long = _format(step, statements), _format(step, statements, wraps=True)
            found[Clue(step)] = code = long if len(long) - len(short) <= room else short
            room -= len(code) - len(short)
        return found


def _format(step: RecordedStep, statements: Call, *, wraps: bool = False) -> list[str]:
    """List a step's statements. Its title shares a line with the handler's name, if both fit."""
    if not statements:
        return []
    place, *code = listing(statements, wraps=wraps)
    title = f"{title_of(step)}{place}"
    return [title, *code] if len(title) <= WIDTH else [title_of(step), place, *code]


def _calls(executed: Sequence[ExecutedLine]) -> list[Call]:
    """Return the longest call of each function that ran, with the handler first."""
    calls: dict[int, Call] = defaultdict(list)
    for statement in executed:
        calls[statement.invocation].append(statement)
    longest = {call[0].call: call for call in sorted(calls.values(), key=len)}
    return sorted(longest.values(), key=lambda call: call[0].invocation)


def _matters(call: Call) -> bool:
    """Whether a call is a handler's, or changes a field or sends a message."""
    return call[0].outer is None or any(one.changed or one.sent for one in call)
