"""cloudpickle, for code whose annotations name something that isn't defined, or wasn't yet."""

import io
from annotationlib import Format, ForwardRef, get_annotations
from functools import update_wrapper
from types import FunctionType
from typing import Any

import cloudpickle


class Pickler(cloudpickle.Pickler):  # type: ignore[misc]
    """Keeps only the text of an annotation that has no value."""

    def reducer_override(self, obj: Any) -> Any:
        """Return how to pickle an object."""
        if type(obj) is ForwardRef:  # it holds all the variables of its module or notebook
            return ForwardRef, (obj.__forward_arg__,)
        try:
            return super().reducer_override(obj)
        except Exception:
            if type(obj) is not FunctionType:
                raise
            # cloudpickle evaluates a function's annotations, which can raise anything.
            return super().reducer_override(_with_forward_references(obj))


def dumps(value: Any) -> bytes:
    """Pickle a value, with the classes and functions that another process can't import."""
    buffer = io.BytesIO()
    Pickler(buffer).dump(value)
    return buffer.getvalue()


def _with_forward_references(function: FunctionType) -> FunctionType:
    """Return a copy of a function whose annotations can be read without an error."""
    copy = FunctionType(
        function.__code__,
        function.__globals__,
        argdefs=function.__defaults__,
        closure=function.__closure__,
        kwdefaults=function.__kwdefaults__,
    )
    update_wrapper(copy, function)
    copy.__dict__ = vars(function)  # without the `__wrapped__` that was just added
    copy.__annotations__ = get_annotations(function, format=Format.FORWARDREF)
    return copy
