"""Edits to Python source: the format of every planted bug that isn't written as a subclass.

The exercises' known mistakes (`answers.toml`), the personal bug hunts (`hunts/bugs.toml`) and the
term project's planted bugs (`tests/project/planted_bugs.toml`) are all lists of these edits:

```toml
edits = [
  { old = "m.number > self.number", new = "True" },
  { method = "on_announce", body = "pass" },
  { field = "last: int = durable(0)" },
]
```

Use an edit when the result must be source code that someone reads or runs, and a subclass (see
`course/planted_bugs`) when a class is enough.
"""

import re
import textwrap
from collections.abc import Sequence
from typing import NotRequired, TypeAlias, TypedDict, final

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.content import Code


@final
class Replace(TypedDict):
    """Replace every occurrence of `old` with `new`, in one method or in the whole source."""

    old: Code
    new: Code
    method: NotRequired[str]


@final
class NewBody(TypedDict):
    """Replace the whole body of a method."""

    method: str
    body: Code


@final
class NewField(TypedDict):
    """Add a field to the class, such as `last: int = durable(0)`."""

    field: Code


Edit: TypeAlias = Replace | NewBody | NewField


def apply_edits(source: str, edits: Sequence[Edit], *, unique: bool = False) -> str:
    """Apply edits in order.

    Args:
        source: A class, or a whole module if the edits only replace text.
        edits: The edits to apply.
        unique: Require each `old` to occur only once, so that an edit can't spread unnoticed when
            the source grows.

    Raises:
        ScenarioError: An edit changes nothing, or is ambiguous although `unique` is set.
    """
    for edit in edits:
        edited = _apply(source, edit)
        if edited == source:
            raise ScenarioError(
                f"the edit {edit} changes nothing. Check `old` and `method` against:\n{source}"
            )
        if unique and edited != _apply(source, edit, count=1):
            raise ScenarioError(
                f"the edit {edit} matches in several places. Add surrounding code to `old` and "
                "`new`, or name a `method`."
            )
        source = edited
    return source


def describe_edit(edit: Edit) -> str:
    """Describe an edit for a report, as in `on_ping: True  ->  False`."""
    if "field" in edit:
        return edit["field"]
    if "body" in edit:
        return f"{edit['method']}:\n{_indented(edit['body'], 4)}"
    scope = f"{edit['method']}: " if "method" in edit else ""
    return f"{scope}{edit['old']}  ->  {edit['new']}"


def _apply(source: str, edit: Edit, count: int = -1) -> str:
    header, *methods = re.split(r"^(?=    def )", source, flags=re.MULTILINE)
    if "field" in edit:
        return "".join([header, f"    {edit['field']}\n", *methods])
    if "body" not in edit and "method" not in edit:
        return source.replace(edit["old"], edit["new"], count)
    for index, method in enumerate(methods):
        if not method.startswith(f"    def {edit['method']}("):
            continue
        if "body" in edit:
            signature = method.partition("\n")[0]
            methods[index] = f"{signature}\n{_indented(edit['body'], 8)}\n\n"
        else:
            methods[index] = method.replace(edit["old"], edit["new"], count)
    return "".join([header, *methods])


def _indented(code: str, spaces: int) -> str:
    return textwrap.indent(textwrap.dedent(code).strip("\n"), " " * spaces)
