"""Find the methods that a step runs in which the user's subclass differs from its base class."""

from collections.abc import Collection
from inspect import isfunction

from clusterlab.core.errors import is_user_code
from clusterlab.core.node import Node
from clusterlab.replay.source_lines import executed_lines
from clusterlab.replay.steps import RecordedStep


def overridden_method(step: RecordedStep, known: Collection[str]) -> str | None:
    """Return the name of an overriding method that a step runs, unless it is already `known`."""
    places = {place for place in _overrides(type(step.before)) if place[2] not in known}
    calls = (executed.call for executed in executed_lines(step)) if places else ()
    return next((call.function for call in calls if tuple(call) in places), None)


def _overrides(cls: type[Node]) -> list[tuple[str, int, str]]:
    """Return the file, first line and name of each method that replaces one of a protocol's."""
    bases = [base for base in cls.__mro__ if not base.__module__.startswith("clusterlab.core.")]
    found = []
    for depth, owner in enumerate(bases):
        for name, method in vars(owner).items():
            if isfunction(method) and any(name in vars(base) for base in bases[depth + 1 :]):
                code = method.__code__
                if is_user_code(code.co_filename):
                    found.append((code.co_filename, code.co_firstlineno, code.co_name))
    return found
