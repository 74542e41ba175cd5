"""The functions that returned a `Trial` for each built-in protocol, up to release 61f692c7.

Today's functions in `fuzz/builtin_models/` return a `Model`. Each of them is available here under
its current name, in a version that takes and returns trials.
"""

import inspect
from collections.abc import Callable
from dataclasses import replace
from functools import wraps
from importlib import import_module
from pkgutil import iter_modules
from typing import Any

from clusterlab.fuzz import builtin_models
from clusterlab.fuzz.targets import find_models
from clusterlab.fuzz.trial import Trial, as_trial, plain_model


def find(what: str, like: str | None = None, size: int | None = None) -> tuple[Trial, ...]:
    """Return the trials for a fuzz target. See `find_models`."""
    return tuple(map(as_trial, find_models(what, like, size)))


def __getattr__(name: str) -> Any:
    for module in iter_modules(builtin_models.__path__, f"{builtin_models.__name__}."):
        function = vars(import_module(module.name)).get(name)
        if inspect.isfunction(function):
            return _with_trials(function)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def _with_trials(function: Callable[..., Any]) -> Callable[..., Any]:
    @wraps(function)
    def call(*args: Any, **kwargs: Any) -> Any:
        if "trial" in kwargs:
            args = (kwargs.pop("trial"), *args)
        if args and isinstance(args[0], Trial):  # the function derives a variant of this trial
            variant = as_trial(function(plain_model(args[0]), *args[1:], **kwargs))
            return replace(args[0], **vars(variant))
        made = function(*args, **kwargs)
        return tuple(map(as_trial, made)) if isinstance(made, tuple) else as_trial(made)

    return call
