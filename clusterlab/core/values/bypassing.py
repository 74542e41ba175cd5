"""Finds the node classes whose code can change a container without calling its methods.

A call such as `dict.get(self.data, key)` bypasses a tracked container's bookkeeping. The fields of
such a class aren't tracked, but compared in full after each step, which is slower but exact.
"""

import dis
from collections.abc import Iterator
from functools import lru_cache
from itertools import pairwise
from types import CodeType, FunctionType

_CONTAINERS = frozenset({"dict", "defaultdict", "list", "set"})


@lru_cache(maxsize=256)
def bypasses_tracking(node_class: type) -> bool:
    """Whether a class, or a function that it names, uses an unbound method such as `dict.get`."""
    waiting = [member for base in node_class.__mro__ for member in vars(base).values()]
    seen = set[FunctionType]()
    while waiting:
        member = waiting.pop()
        if isinstance(member, FunctionType | staticmethod | classmethod):
            waiting.append(getattr(member, "__wrapped__", None))
        function = member.fget if isinstance(member, property) else member
        if not isinstance(function, FunctionType) or function in seen:
            continue
        seen.add(function)
        if (function.__module__ or "").startswith("clusterlab.core."):
            continue
        for code in _code_objects(function.__code__):
            if _uses_unbound_method(code):
                return True
            waiting += map(function.__globals__.get, code.co_names)
    return False


def _code_objects(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _code_objects(constant)


def _uses_unbound_method(code: CodeType) -> bool:
    return not _CONTAINERS.isdisjoint(code.co_names) and any(
        name.opname == "LOAD_GLOBAL"
        and name.argval in _CONTAINERS
        and attribute.opname in ("LOAD_ATTR", "LOAD_METHOD")
        and attribute.argval != "fromkeys"
        for name, attribute in pairwise(dis.get_instructions(code))
    )
