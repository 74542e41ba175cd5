"""Reads the parameters of a function that a user may have written."""

import inspect
from annotationlib import Format
from collections.abc import Callable
from typing import Any


def signature_of(function: Callable[..., Any]) -> inspect.Signature:
    """Like `inspect.signature`, but accept annotations whose names are undefined."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF)
