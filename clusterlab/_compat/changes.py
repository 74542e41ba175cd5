"""The `answers.txt` notation of release b263d25. The course now uses `exercises/edits.py`.

Each class name is followed by the feedback for a mistake, and then by the indented edits that
introduce the mistake. An edit has one of three forms:

`old -> new`, `method: new body` or `field: int = durable(0)`.
"""

import inspect
import re
import sys
import textwrap
from collections.abc import Iterable, Iterator
from itertools import groupby
from pathlib import Path
from typing import Any

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import paragraphs
from clusterlab.exercises.exercise import Answer, Mistake

STILL_RIGHT = "Right."
"""The prefix of the feedback for an edit that leaves the answer correct."""
CHANGE = re.compile(r" *(?:(\w+): )?(?:(.+)  ->  )?(.+)")
"""Matches an edit that replaces text: the method, the old text and the new text."""
METHOD = re.compile(r" *\w+:")
"""Matches the name of a method whose new body follows on the next lines."""


def changes_in(path: Path, name: str) -> Iterator[tuple[str, str]]:
    """Yield a (feedback, edit) pair for each edit that a file lists under this name."""
    says = ""
    for part in paragraphs(path):
        head, *text = part.strip().splitlines()
        for is_code, lines in groupby(text if head == name else (), lambda one: one[0] == " "):
            if is_code:
                for change in re.split(r"\n {4}(?=\S)", "\n" + "\n".join(lines))[1:]:
                    yield says, change
            else:
                says = " ".join(lines)


def changes_of(right: Answer, changes: Iterable[tuple[str, str]]) -> Iterator[Mistake]:
    """Return the answers that result from applying these edits to a correct answer."""
    names = vars(sys.modules[right.__module__])
    for says, change in changes:
        source = changed(textwrap.dedent(inspect.getsource(right)), change)
        made: dict[str, Any] = {}
        exec(compile(source, "<answer>", "exec", dont_inherit=True), names, made)  # noqa: S102 - ours
        yield Mistake(made[right.__name__], says, change)


def changed(source: str, change: str) -> str:
    """Return the source of a correct answer with one edit applied.

    Raises ScenarioError if the source doesn't contain the text to be replaced.
    """
    lines = change.splitlines()
    while lines:
        line = lines.pop(0)
        method, old, new = CHANGE.fullmatch(line).groups()  # type: ignore[union-attr]  # any line
        if METHOD.fullmatch(line):
            method = line.strip(" :")
            depths = [len(one) - len(one.lstrip()) for one in (line, *lines, "")]
            end = next(at for at, depth in enumerate(depths[1:]) if depth <= depths[0])
            new = textwrap.indent(textwrap.dedent("\n".join(lines[:end])), " " * 8).lstrip()
            del lines[:end]
        parts = re.split(r"^(?=    def )", source, flags=re.MULTILINE)
        if not old and " = " in new and f"    def {method}(" not in source:  # a field
            parts[0] += f"    {line.strip()}\n"
        for at, part in enumerate(parts):
            if part.startswith(f"    def {method}(") or (old and not method):
                head = part.partition("\n")[0]
                parts[at] = part.replace(old, new) if old else f"{head}\n        {new}\n\n"
        if "".join(parts) == source:
            raise ScenarioError(
                f"{line.strip()!r} changes nothing below. Write `method: all it does`, "
                f"or `what stands there  ->  what is to stand there`:\n{source}"
            )
        source = "".join(parts)
    return source
