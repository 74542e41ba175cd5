"""The versions of the trace file format, and the upgrades that keep old files readable.

To change the format, increase `FORMAT_VERSION`, and add an `Upgrade` from the previous version to
`UPGRADES`. Loading a file applies all upgrades from the file's version onward, so no other code
sees an old format. An upgrade works on JSON data, before any values are decoded.
"""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, TypeAlias

from clusterlab.core.errors import TraceError
from clusterlab.core.values.encoding import Origins

FORMAT_VERSION = 2
"""The version that `Trace.save` writes."""

FILE_START = b'{"clusterlab_trace"'
"""How every file that `Trace.save` writes begins. Such a file opens whatever its size."""

Record: TypeAlias = dict[str, Any]
"""One line of a file, as JSON data."""


def _unchanged(record: Record) -> Record:
    return record


class Upgrade(NamedTuple):
    """The functions that convert the lines of a file to the next version of the format."""

    header: Callable[[Record], Record] = _unchanged
    event: Callable[[Record], Record] = _unchanged


def _add_unknown_origins(header: Record) -> Record:
    """Version 0 doesn't say where each class was defined, so classes are looked up by name."""
    return {**header, "origins": None}


def _add_unknown_choices(header: Record) -> Record:
    """Version 1 doesn't say what `choose` returned. Inferring that takes the nodes' code.

    So it is left to `clusterlab.replay.old_choices`.
    """
    return {**header, "has_choices": False}


UPGRADES: dict[int, Upgrade] = {
    0: Upgrade(header=_add_unknown_origins),
    1: Upgrade(header=_add_unknown_choices),
}
"""For each old version, the upgrade to the next version."""


def upgrade_for(header: Record, name: str) -> Upgrade:
    """Return the upgrade that converts a file with this header to the current format.

    Args:
        header: The first line of the file.
        name: What to call the file in error messages.

    Raises:
        TraceError: The file's version is newer than `FORMAT_VERSION`, or is invalid.
    """
    version = header["clusterlab_trace"]
    if type(version) is not int or version < 1:
        raise TraceError(
            f"Cannot read {name}, because {version!r:.40} is not a version of the trace format. "
            "The file is damaged, so record the run again."
        )
    if version > FORMAT_VERSION:
        raise TraceError(
            f"Cannot read {name}, because it uses format {version}, and this version of clusterlab "
            f"reads formats up to {FORMAT_VERSION}. Upgrade clusterlab to open it."
        )
    if version == 1 and "origins" not in header:  # files of version 0 claim to be version 1
        version = 0
    steps = [UPGRADES[old] for old in range(version, FORMAT_VERSION)]
    return Upgrade(_chain([step.header for step in steps]), _chain([step.event for step in steps]))


def _chain(functions: list[Callable[[Record], Record]]) -> Callable[[Record], Record]:
    def convert(record: Record) -> Record:
        for function in functions:
            record = function(record)
        return record

    return convert


def new_header(
    meta: Mapping[str, Any],
    origins: Origins | None,
    drawings: Mapping[str, Any] | None,
    *,
    has_choices: bool,
) -> Record:
    """Return the first line of a file. `origins` is None if they are unknown."""
    header = {
        "clusterlab_trace": FORMAT_VERSION,
        "meta": meta,
        "origins": origins,
        "has_choices": has_choices,
    }
    return {**header, "drawings": drawings} if drawings else header
