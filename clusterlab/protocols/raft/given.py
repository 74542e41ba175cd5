"""Read the state with which a user starts a server, as in `Raft.group(3, log=[1, 2])`."""

import re
from collections.abc import Iterable
from itertools import pairwise
from typing import Any

from clusterlab.core.arguments import declared_type
from clusterlab.core.errors import BadValue
from clusterlab.core.node import Message
from clusterlab.core.spec import Buy, CompareAndSet, Get, Put
from clusterlab.protocols.raft.messages import Command, Entry, GivenEntry

CLIENT = "earlier client"
FORM = "Write a list of terms, as in [1, 1, 2], or of terms with commands, as in [(1, 'x=1')]."


def read_state(server: Any, given: dict[str, Any]) -> dict[str, Any]:
    """Return the fields with a log of entries. The term defaults to that of the last entry.

    :meta private:
    """
    if given.get("voted_for") not in (None, *server.members):
        raise BadValue(f"voted_for must be None or one of {', '.join(server.members)}.")
    log = given.get("log", ())
    if isinstance(log, str) or not isinstance(log, Iterable):
        raise BadValue(f"{server} can't start with log={log!r}. {FORM}")
    entries = tuple(_entry(server, index, item) for index, item in enumerate(log, 1))
    terms = [1, *(entry.term for entry in entries)]
    if any(later < term for term, later in pairwise(terms)):
        raise BadValue(f"The terms in {server}'s log must start at 1 or more, and never decrease.")
    last = terms[-1] if entries else 0
    term = given.get("current_term", last)
    if type(term) is not int or term < last:
        raise BadValue(
            f"{server} can't start with current_term={term!r}. Use a whole number of at least "
            f"{last}, the term of its last entry."
        )
    return {**given, "log": entries, "current_term": term}


def unread_state(server: Any) -> dict[str, Any]:
    """Return a log that was assigned to a server as terms, with the term if that was assigned.

    :meta private:
    """
    is_ours = declared_type(type(server), "log") is not Any  # a subclass may have its own entries
    if not is_ours or not any(map(_is_shorthand, server.log)):
        return {}
    return {"log": server.log} | (
        {"current_term": server.current_term} if server.current_term else {}
    )


def _is_shorthand(item: object) -> bool:
    if isinstance(item, Entry):
        return isinstance(item.command, str | Put | Get | CompareAndSet | Buy)
    return type(item) in (int, str, tuple, list)


def _entry(server: Any, index: int, item: object) -> Entry:
    match item:
        case Entry() if not _is_shorthand(item):
            return item
        case int(term) | (int(term), None):
            return GivenEntry(term)
        case (int(term), Message() as operation):
            return Entry(term, Command(CLIENT, index, operation))
        case (int(term), str(text)) if write := re.fullmatch(r"(\w+) *(?:=|<-|←) *(.+)", text):
            value = int(write[2]) if write[2].isdecimal() else write[2]
            return Entry(term, Command(CLIENT, index, Put(write[1], value)))
    raise BadValue(f"Entry {index} of {server}'s log is {item!r}. {FORM}")


def group_with_logs(cls: Any, members: tuple[str, ...], logs: Any, **options: Any) -> list[Any]:
    """Create a server for each log. All start in the newest term, which has had its leader."""
    if not isinstance(logs, list | tuple) or len(logs) != len(members):
        raise BadValue(
            f"A group of {len(members)} needs a list of {len(members)} logs, as in "
            "Raft.group(3, logs=[[1, 1, 2], [1, 1], []])."
        )
    pairs = zip(members, logs, strict=True)
    servers = [cls(name, members=members, **options, log=log) for name, log in pairs]
    newest = max(server.current_term for server in servers)
    for server in servers:
        server.current_term = newest
    return servers
