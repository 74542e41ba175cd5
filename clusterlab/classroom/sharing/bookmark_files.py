"""Finds and reads the files in which a lecture's state is saved.

A built-in lecture and the lecturer's copy of it share the file `NAME.json`. Any other notebook has
`NAME-HASH.json`, with a hash of its path. Files without the field `lecture` are of an earlier
format, in which built-in lectures had such a hash too, of a path that an update can change.
"""

import json
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import Any, NamedTuple

from clusterlab.classroom.sharing.lecture_file import built_in, find_lecture
from clusterlab.core.files.text import file_name, read_text
from clusterlab.workspace.progress import progress_folders

FOLDER = ".lectures"
EARLIER_DIGESTS = {
    "cap": "46c34fad 49e9827b 9679c0fa 97cd4fb9 ab833a06 c18b3774",
    "failover": "4e9d0a81 4f97ec90 b1f80545 c72a6e17 e8aae76b",
    "paxos": "001e7a3e 1ec074d2 2994f6e2 61326409 6d589c9c 6e9efa04 9df9125d",
    "raft": "1ecc3c93 81da2b2a 99c6eaf7 9aeeade7 afa1e8f4 c6c53f3c d90cb838 db649dcd",
}
"""How the digests of the built-in notebooks begin in files of the earlier format. They tell these
files from those of a lecturer's own notebook with the same name. No more need to be added."""


class Saved(NamedTuple):
    """The content of a file, and when it was written."""

    state: dict[str, Any]
    at_s: float


def digest_of(notebook: Path) -> str:
    """Return a hash of a notebook's content."""
    return sha256(notebook.read_bytes()).hexdigest()


def path_for(notebook: Path) -> Path:
    """Return the file in which a notebook's lecture is saved."""
    name = f"{notebook.stem}.json" if _is_built_in(notebook) else _hashed_name(notebook)
    return progress_folders()[0].absolute() / FOLDER / name


def encode(state: dict[str, Any]) -> str:
    """Return the text of a file."""
    return json.dumps([state, _checksum(state)])


def read(path: Path) -> Saved:
    """Read a file.

    Raises:
        OSError: The file can't be read.
        ValueError: The file is damaged.
    """
    match json.loads(read_text(path)):
        case [dict(state), checksum] if checksum == _checksum(state):
            return Saved(state, path.stat().st_mtime)
    raise ValueError("it is damaged")


def saved_elsewhere(notebook: Path) -> list[Saved]:
    """Return what was saved before an update or before `my-labs` existed, newest first."""
    names, digests = {path_for(notebook).name, _hashed_name(notebook)}, set()
    if _is_built_in(notebook):
        digests = {*EARLIER_DIGESTS.get(notebook.stem, "").split(), digest_of(notebook)[:8]}
    found = []
    for folder in progress_folders():
        for path in (folder / FOLDER).glob("*.json"):
            with suppress(OSError, ValueError):  # the file stays where it is
                saved = read(path)
                is_earlier = "lecture" not in saved.state and path.stem[:-9] == notebook.stem
                if path.name in names or (is_earlier and saved.state["digest"][:8] in digests):
                    found.append(saved)
    return sorted(found, key=lambda saved: -saved.at_s)


def _is_built_in(notebook: Path) -> bool:
    """Whether this is the notebook that a built-in lecture's name stands for."""
    return notebook.stem in built_in() and find_lecture(notebook.stem).samefile(notebook)


def _hashed_name(notebook: Path) -> str:
    return f"{file_name(notebook.stem)}-{sha256(bytes(notebook)).hexdigest()[:8]}.json"


def _checksum(state: object) -> str:
    return sha256(json.dumps(state).encode()).hexdigest()
