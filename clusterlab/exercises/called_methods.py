"""Finds out which methods of a class run, without wrapping them."""

import inspect
from collections.abc import Iterator
from contextlib import contextmanager
from sys import monitoring
from types import CodeType

MONITORING_TOOL_ID = monitoring.OPTIMIZER_ID
"""Python's own optimizer doesn't use it. Line coverage and the watchdog have the two free IDs."""


def methods_by_code(cls: type) -> dict[CodeType, str]:
    """The names of a class's methods and properties, by their code without any decorators."""
    names = {}
    for name, member in inspect.getmembers_static(cls):
        function = getattr(member, "__func__", getattr(member, "fget", member))
        if inspect.isfunction(function) and inspect.isfunction(body := inspect.unwrap(function)):
            names[body.__code__] = name
    return names


@contextmanager
def noting_calls(methods: dict[CodeType, str], called: set[str]) -> Iterator[None]:
    """Add to `called` the name of each of these methods that runs in the block."""

    def on_start(code: CodeType, _offset: int) -> None:
        called.add(methods[code])
        monitoring.set_local_events(MONITORING_TOOL_ID, code, 0)

    monitoring.use_tool_id(MONITORING_TOOL_ID, "clusterlab calls")
    try:
        monitoring.register_callback(MONITORING_TOOL_ID, monitoring.events.PY_START, on_start)
        for code in methods:
            monitoring.set_local_events(MONITORING_TOOL_ID, code, monitoring.events.PY_START)
        yield
    finally:
        monitoring.free_tool_id(MONITORING_TOOL_ID)
