"""Reads the notebooks and pages that are stored for a release."""

import tarfile
from functools import cache
from pathlib import Path

HERE = Path(__file__).parent


@cache
def files_of(release: str, archive: str) -> dict[str, str]:
    """The name and text of each file in an archive, such as "solutions" or "manual"."""
    with tarfile.open(HERE / release / f"{archive}.tar.xz") as files:
        opened = ((entry.name, files.extractfile(entry)) for entry in files)
        return {name: file.read().decode() for name, file in opened if file}
