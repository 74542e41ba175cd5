"""Decides whether the cell that the learner runs is about a watched cluster, or about another run.

A live view follows the learner through a notebook only while its cluster is the subject. See
`js/topology/dock.js` for the side panel, and `moving_view.py` for editors that have none.
"""

import ast
from collections.abc import Callable, Iterator, Mapping, Sequence
from types import FunctionType
from typing import Any, ClassVar

from clusterlab.views.fallback import StaticFallback, on_event

DISPLAY_METHODS = ("_ipython_display_", "_repr_mimebundle_", "_repr_html_")
COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
SCOPES = (ast.FunctionDef, ast.AsyncFunctionDef, ast.Lambda, ast.ClassDef, *COMPREHENSIONS)


class SubjectWatcher:
    """Watches a notebook's cells on behalf of one live view.

    A cell that neither uses the cluster nor shows a result, such as a question, changes nothing.

    Args:
        own: The cluster and its view. A cell that names either one uses the cluster.
        run: Returns the ID of the cluster's run, which changes when the cluster is rewound.
        report: Called with whether the current cell is about the cluster.
        on_use: Called before a cell that uses the cluster.
    """

    _all: ClassVar[list[SubjectWatcher]] = []

    def __init__(
        self,
        own: Sequence[object],
        run: Callable[[], str],
        report: Callable[[bool], None],
        on_use: Callable[[], None],
    ) -> None:
        self._own, self._run, self._report, self._on_use = own, run, report, on_use
        self._is_used = True
        self._runs_shown: set[str | None] = set()
        self._views_shown = StaticFallback.views_shown
        self._cleanups = [
            on_event("pre_run_cell", self._before_cell),
            on_event("post_run_cell", self._after_cell),
        ]
        self._all.append(self)

    @classmethod
    def note_shown(cls, run: str | None) -> None:
        """Record that the current cell shows a chart or a view, and of which run if it has one."""
        for watcher in cls._all:
            watcher._runs_shown.add(run)

    def stop(self) -> None:
        """Stop watching."""
        while self._cleanups:
            self._cleanups.pop()()
        if self in self._all:
            self._all.remove(self)

    def _before_cell(self, cell: Any) -> None:
        from IPython.core.getipython import get_ipython  # noqa: PLC0415 - only notebooks get here

        shell: Any = get_ipython()
        self._runs_shown.clear()
        self._views_shown = StaticFallback.views_shown
        # An editor runs code of its own, for example to list variables, outside the history.
        code = cell.raw_cell if cell.store_history else ""
        used = _values_used(code, shell.user_ns)
        self._is_used = any(value is own for value in used for own in self._own)
        if self._is_used:
            self._report(True)
            self._on_use()

    def _after_cell(self, result: Any) -> None:
        if runs := self._runs_shown - {None}:
            self._report(self._run() in runs)
        elif not self._is_used and (
            self._runs_shown
            or self._views_shown != StaticFallback.views_shown
            or _is_result(getattr(result, "result", None))
        ):
            self._report(False)


def _is_result(value: object) -> bool:
    """Whether a cell's value is one of our tables, reports or figures."""
    kind = type(value)
    return (
        kind.__module__.startswith("clusterlab.")
        and any(hasattr(kind, method) for method in DISPLAY_METHODS)
        and not getattr(kind, "is_question", False)
    )


def _values_used(code: str, variables: Mapping[str, Any]) -> Iterator[object]:
    """Yield the values that a cell names, directly or in one of the notebook's functions."""
    for value in map(variables.get, names_used(code)):
        yield value
        if isinstance(value, FunctionType) and value.__globals__ is variables:
            yield from map(variables.get, value.__code__.co_names)


def names_used(code: str) -> set[str]:
    """Return the variables that a cell reads, except for those that it replaces or stops.

    >>> names_used("old.stop(); new = shop; new.run(5)")
    {'shop'}
    >>> names_used("shop.run_until(lambda shop: shop.leader())")
    {'shop'}
    """
    try:
        return _read_in(ast.parse(code))
    except SyntaxError, ValueError, RecursionError:
        return set()


def _read_in(scope: ast.AST) -> set[str]:
    """Like `names_used`. A function's or a comprehension's variable hides a name only inside it."""
    read, ended = set(), set()
    pending = list(ast.iter_child_nodes(scope))
    while pending:
        match node := pending.pop():
            case _ if isinstance(node, SCOPES):
                read |= _read_in(node)
                continue
            case ast.Name(name, ast.Load()):
                read.add(name)
            case ast.Name(name) | ast.arg(name) | ast.Attribute(ast.Name(name), "stop"):
                ended.add(name)
        pending += ast.iter_child_nodes(node)
    return read - ended
