"""Identifies the installed code more reliably than the version number does, and notices edits.

One commit gets different version numbers from a full clone, a shallow clone and a zip file. Also,
an editable install keeps its old number after `git pull`.
"""

import hashlib
import os
import sys
import sysconfig
from contextlib import suppress
from functools import cache
from pathlib import Path

PACKAGE = Path(__file__).parents[1]
_LIBRARIES = tuple(sysconfig.get_paths()[name] for name in ("stdlib", "platstdlib", "purelib"))


@cache
def source_digest(package: Path = PACKAGE) -> str:
    """A SHA-256 digest of the package's code and data files, computed once per process.

    The same sources give the same digest in a clone and in a wheel, regardless of line endings.
    """
    digest = hashlib.sha256()
    for directory, subdirectories, files in os.walk(package):
        # Only a wheel has the notebooks inside the package.
        skipped = ("__pycache__", "labs") if Path(directory) == package else ("__pycache__",)
        subdirectories[:] = sorted(n for n in subdirectories if n not in skipped and _is_source(n))
        for name in sorted(filter(_is_source, files)):
            path = Path(directory, name)
            content = path.read_bytes().replace(b"\r\n", b"\n")
            digest.update(f"{path.relative_to(package).as_posix()}\0{len(content)}\0".encode())
            digest.update(content)
    return digest.hexdigest()


def _is_source(name: str) -> bool:
    """False for hidden files and for files left behind by Python, editors and merge tools."""
    return not name.startswith((".", "#")) and not name.endswith((".pyc", "~", ".orig", ".rej"))


def newest_change_s() -> float:
    """Return the latest modification time (Unix time) of any loaded non-library module."""
    changed = [0.0]
    for module in list(sys.modules.values()):
        file = getattr(module, "__dict__", {}).get("__file__")
        if isinstance(file, str) and not file.startswith(_LIBRARIES):
            with suppress(OSError):
                changed.append(Path(file).stat().st_mtime)
    return max(changed)
