"""The record of an experiment in lab 32. Both Ray's workers and a browser can import this."""

from typing import Any, NamedTuple


class Entry(NamedTuple):
    """A line of the journal."""

    at_s: float
    machine: str
    process: str
    """Its kind (driver, worker or actor) and an ID. A restarted actor keeps its ID."""
    pid: int
    event: list[Any]
    """The kind of event, followed by its details."""
