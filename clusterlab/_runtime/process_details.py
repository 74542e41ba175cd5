"""Describe a process on this machine and its files, for the details of a node in a live view."""

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from clusterlab._runtime import process_table
from clusterlab._runtime.process_table import attempt

FILES_MAX = 6


def describe_process(pid: int | None, folder: Path, files: Iterable[Path]) -> dict[str, str]:
    """Return the memory of a process and the sizes of its files. `pid` is None after a crash."""
    details, sizes = {}, []
    process = None if pid is None else process_table.find(pid)
    if process and (memory := attempt(process.memory_info)):
        details["Memory"] = _format_size(memory.rss)
    with suppress(OSError):  # the process may delete a file at any time
        for path in sorted(files):
            size = "/" if path.is_dir() else f" ({_format_size(path.stat().st_size)})"
            sizes.append(path.name + size)
    if len(sizes) > FILES_MAX:
        sizes[FILES_MAX:] = [f"and {len(sizes) - FILES_MAX} more"]
    return details | {"Folder": str(folder), "Files": ", ".join(sizes) or "none"}


def _format_size(size: int) -> str:
    """Format a number of bytes.

    >>> _format_size(4_096), _format_size(61_500_000)
    ('4 kB', '62 MB')
    """
    return f"{size / 1e6:,.0f} MB" if size >= 1e6 else f"{size / 1e3:,.0f} kB"
