"""Recognizes an answer that has passed before, even in another notebook's kernel."""

import dis
import hashlib
from types import CodeType, FunctionType
from typing import Any

from clusterlab._runtime.version import source_digest
from clusterlab.core.node import Node
from clusterlab.exercises.catalog import home_of
from clusterlab.exercises.exercise import Answer, Exercise


class _UnknownError(Exception):
    """The answer may depend on something that its code doesn't show."""


def fingerprint(exercise: Exercise, answer: Answer) -> str | None:
    """Return a digest of an answer and of its lab's checks, which ignores comments and layout.

    Return None unless the class adds only plain methods, which use only clusterlab's names.
    """
    lab, base = home_of(exercise.name), exercise.base
    if lab is None or answer.__bases__ != (base,) or not issubclass(base, Node):
        return None
    if answer.__dataclass_fields__ != base.__dataclass_fields__:
        return None
    automatic = _automatic(base)
    try:
        own = {name: _method(one) for name, one in vars(answer).items() if name not in automatic}
    except _UnknownError:
        return None
    return hashlib.sha256(repr((own, source_digest(lab.folder))).encode()).hexdigest()[:16]


def _automatic(base: type[Node]) -> set[str]:
    """Return the members that every subclass of `base` gets."""
    return {*vars(type("Empty", (base,), {})), "__firstlineno__", "__static_attributes__"}


def _method(member: Any) -> object:
    if type(member) is not FunctionType or member.__closure__ or vars(member):
        raise _UnknownError
    if member.__defaults__ or member.__kwdefaults__:
        raise _UnknownError
    return _code(member.__code__, member.__globals__)


def _code(code: CodeType, variables: dict[str, Any]) -> object:
    constants = [_code(one, variables) if type(one) is CodeType else one for one in code.co_consts]
    read = (one.argval for one in dis.get_instructions(code) if one.opname == "LOAD_GLOBAL")
    values = {name: _global(variables[name]) for name in read if name in variables}
    parameters = code.co_varnames, code.co_argcount, code.co_kwonlyargcount
    return code.co_code, code.co_exceptiontable, parameters, constants, code.co_names, values


def _global(value: object) -> str:
    if type(value) in (str, int):
        return repr(value)
    if isinstance(value, type | FunctionType) and value.__module__.startswith("clusterlab."):
        return f"{value.__module__}:{value.__qualname__}"
    raise _UnknownError
