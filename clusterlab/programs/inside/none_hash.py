"""Gives `None` the constant hash that it has since Python 3.12.

In 3.11 the hash is an address, so a set of pairs such as `(name, None)` would have a different
order in every process. This module relies on the internals of 3.11, which no longer change.
"""

import ctypes
import gc
import sys
from collections.abc import Iterator
from types import CodeType, NoneType
from typing import Any

NONE_HASH = 0xFCA86420
_FLAGS_OFFSET = 21 * ctypes.sizeof(ctypes.c_void_p)
"""Of `tp_flags` in `PyTypeObject`."""
_IMMUTABLE_TYPE, _INIT_SLOT = 1 << 8, 60


def is_needed() -> bool:
    """Whether the hash can vary. In Debian's Python, for example, None has a fixed, low address."""
    return sys.version_info < (3, 12) and id(None) >= 2**32


def install() -> None:
    """Replace the hash, and rebuild the existing sets and dicts that depend on it."""
    flags = ctypes.c_ulong.from_address(id(NoneType) + _FLAGS_OFFSET)
    assert flags.value == NoneType.__flags__
    containers = [each for each in _all_objects() if isinstance(each, dict | set | frozenset)]
    flags.value &= ~_IMMUTABLE_TYPE
    type.__setattr__(NoneType, "__hash__", staticmethod(NONE_HASH.__index__))
    flags.value |= _IMMUTABLE_TYPE
    get_slot = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_int)
    init = ctypes.PYFUNCTYPE(ctypes.c_int, ctypes.py_object, ctypes.py_object, ctypes.c_void_p)
    # This is `set.__init__` without its type check, so that it also refills a frozenset.
    refill = init(get_slot(("PyType_GetSlot", ctypes.pythonapi))(set, _INIT_SLOT))
    for container in containers:
        if isinstance(container, dict):
            if not all(dict.__contains__(container, key) for key in dict.keys(container)):
                items = list(dict.items(container))
                container.clear()
                container.update(items)
        elif not all(item in container for item in container):
            refill(container, (list(container),), None)


def _all_objects() -> Iterator[Any]:
    """Yield every object, including the constants that the garbage collector doesn't track."""
    pending, seen = gc.get_objects(), set()
    while pending:
        value = pending.pop()
        if id(value) not in seen:
            seen.add(id(value))
            yield value
            parts = (value.co_consts,) if type(value) is CodeType else gc.get_referents(value)
            pending += [part for part in parts if type(part) is not str and not gc.is_tracked(part)]
