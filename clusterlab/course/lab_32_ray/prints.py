"""Reads what tasks and actors print from their log files, as Ray's log monitor would."""

import re
from dataclasses import dataclass
from pathlib import Path

from clusterlab.course.lab_32_ray.ray_state import NODE_CLASS

LINES_MAX = 1_000
"""How many lines of one experiment are shown."""
LINE_BYTES_MAX = 10_000
READ_BYTES_MAX = 1 << 20
TOO_MUCH = f"Tasks and actors have printed {LINES_MAX:,} lines, so the rest isn't shown."
FILE_NAME = re.compile(r"worker-.*-(\d+)\.(out|err)")
MARKER = re.compile(r":(task_name|actor_name|job_id):(.*)$")
"""Ray ends a line with this when a worker begins something else."""
NATIVE_LOG = re.compile(r"\[\d{4}-\d\d-\d\d [\d:,]+ [A-Z] \d+ \d+\]")
"""The start of a log line from Ray's C++ code, which reports every crash that we cause."""


@dataclass
class _Log:
    """One stream of a worker."""

    pid: int
    position: int = 0
    unfinished: bytes = b""
    name: str = ""


class Prints:
    """Follows the log files in a folder, from their current ends."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._logs: dict[Path, _Log] = {}
        self._count = 0
        self.used_workers: set[int] = set()
        """The PIDs of the workers that have begun a task since."""
        self.read()
        for path, log in self._logs.items():
            log.position, log.unfinished = path.stat().st_size, b""
        self._count = 0
        self.used_workers.clear()

    def read(self, *, is_last: bool = False) -> list[str]:
        """Return the new lines, each with Ray's prefix. The last call includes unfinished lines."""
        lines = []
        for path in sorted(self._folder.glob("worker-*")):
            if name := FILE_NAME.fullmatch(path.name):
                log = self._logs.setdefault(path, _Log(int(name[1])))
                for line in _new_lines(path, log, is_last=is_last):
                    lines += self._shown(log, line.decode(errors="replace").rstrip("\r"))
        return lines

    def _shown(self, log: _Log, line: str) -> list[str]:
        name, marker = log.name, MARKER.search(line)
        if marker:
            line = line[: marker.start()]
            log.name = name if marker[1] == "job_id" else marker[2]
            if marker[1] == "task_name":
                self.used_workers.add(log.pid)
        if (marker and not line) or name == NODE_CLASS or NATIVE_LOG.match(line):
            return []
        self._count += 1
        if self._count > LINES_MAX:
            return [TOO_MUCH] if self._count == LINES_MAX + 1 else []
        return [f"({name}{' ' if name else ''}pid={log.pid}) {line}"]


def _new_lines(path: Path, log: _Log, *, is_last: bool) -> list[bytes]:
    data = b""
    if path.stat().st_size > log.position:
        with path.open("rb") as file:
            file.seek(log.position)
            data = file.read(READ_BYTES_MAX)
    log.position += len(data)
    *lines, log.unfinished = (log.unfinished + data).split(b"\n")
    if log.unfinished and (is_last or len(log.unfinished) > LINE_BYTES_MAX):
        lines.append(log.unfinished)
        log.unfinished = b""
    return lines
