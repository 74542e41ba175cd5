"""Ends the processes of a cluster that a cell has replaced by running again.

A cell owns the clusters that it shows. When it has run again, each of its earlier clusters is
stopped, unless the user can still get at it through a variable or another view.
"""

import gc
from collections import deque
from collections.abc import Iterable
from types import FunctionType, ModuleType

from traitlets.config import Configurable

from clusterlab._runtime.waiting import after_this_cell, ipython_shell
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.trace import Trace

_NOT_SEARCHED = (ModuleType, type, Configurable, BaseCluster, Trace)
"""Modules, classes and IPython's own objects lead to the whole process. The others are large, and
contain no cluster."""


def stop_if_replaced(cluster: BaseCluster, open_views: Iterable[object]) -> None:
    """When the running cell ends, stop a cluster unless a variable or an open view has it."""

    def stop_unless_held() -> None:
        if not _is_held(cluster, [*_variables(), *open_views]):
            cluster.stop()

    after_this_cell(stop_unless_held)


def _variables() -> list[object]:
    """Return the values of the user's variables, without IPython's own, such as `_` and `Out`."""
    shell = ipython_shell()
    hidden = shell.user_ns_hidden
    return [value for name, value in shell.user_ns.items() if value is not hidden.get(name)]


def _is_held(cluster: BaseCluster, holders: Iterable[object]) -> bool:
    """Whether one of the holders is the cluster, or contains it, as a list or an object may."""
    pending = deque(holders)
    searched: dict[int, object] = {}  # keeps each value alive, so that its ID isn't reused
    while pending:
        value = pending.popleft()
        if value is cluster:
            return True
        if gc.is_tracked(value) and id(value) not in searched:
            searched[id(value)] = value
            pending.extend(_contents(value))
    return False


def _contents(value: object) -> list[object]:
    if issubclass(type(value), _NOT_SEARCHED):  # `isinstance` would run the code of a lazy proxy
        return []
    if type(value) is FunctionType:  # without its globals, which are a module's
        return [value.__closure__, value.__defaults__, value.__kwdefaults__]
    return gc.get_referents(value)
