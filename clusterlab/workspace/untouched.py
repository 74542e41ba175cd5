"""Decide whether a file in `my-labs` can be replaced without losing any of the learner's work.

When in doubt, the answer is no: an old lab still works, but lost work can't be restored.
"""

import json
import os
from contextlib import suppress
from functools import cache
from hashlib import sha256
from pathlib import Path

DIGEST_FILE = ".released"
"""The file that stores the digest of the original lab. Each copy has such a file next to it."""
LINKED_DIGESTS_FILE = ".released-files"
"""The file in `my-labs` that lists the digests of the figures and pages that were copied there."""
OLD_DIGESTS = Path(__file__).with_name("old_digests.txt")
"""The same list for the files that earlier releases copied without storing a digest."""

_RELEASED_METADATA = {
    "kernelspec": {"display_name": "Python 3 (ipykernel)", "language": "python", "name": "python3"},
    "language_info": {"name": "python"},
}
"""What every lab says about its kernel. An editor overwrites this when it opens the notebook."""


def digest_of(content: bytes) -> str:
    """Return the digest that identifies a version of a file."""
    return sha256(content).hexdigest()


def _entry(name: Path, content: bytes) -> str:
    return f"{digest_of(content)[:16]} {name.as_posix()}"


def _lines(path: Path) -> frozenset[str]:
    try:
        return frozenset(path.read_text("utf-8", errors="replace").splitlines())
    except OSError:
        return frozenset()


@cache
def _old_entries() -> frozenset[str]:
    return _lines(OLD_DIGESTS)


def record_linked_file(workspace: Path, name: Path, content: bytes) -> None:
    """Record that a release has a figure or page with this content, at `name` within `labs/`."""
    if (entry := _entry(name, content)) not in _lines(workspace / LINKED_DIGESTS_FILE):
        with (workspace / LINKED_DIGESTS_FILE).open("ab") as file:
            file.write(f"{entry}\n".encode())


def is_untouched_file(workspace: Path, name: Path) -> bool:
    """Whether the learner's copy of a figure or page is exactly as some release had it."""
    entry = _entry(name, (workspace / name).read_bytes())
    return entry in _old_entries() or entry in _lines(workspace / LINKED_DIGESTS_FILE)


def is_untouched_lab(copy: Path) -> bool:
    """Whether a copy of a lab was at most opened and saved, but neither edited nor run."""
    versions = [content := copy.read_bytes()]
    with suppress(ValueError, LookupError, TypeError, AttributeError, RecursionError):
        notebook = json.loads(content)
        # The digest alone can't tell: the learner may have worked in `labs/` before it was copied.
        if any(cell.get("outputs") or cell.get("execution_count") for cell in notebook["cells"]):
            return False
        notebook["metadata"] |= _RELEASED_METADATA
        text = json.dumps(notebook, indent=1, ensure_ascii=False, sort_keys=True)
        versions.append(f"{text}\n".encode())
    stored, name = _lines(copy.parent / DIGEST_FILE), copy.relative_to(copy.parents[1])
    return any(digest_of(one) in stored or _entry(name, one) in _old_entries() for one in versions)


def possibly_open(copies: list[Path]) -> set[Path]:
    """Return the notebooks that an editor may have open, with changes that aren't saved yet.

    Editors start a notebook's kernel in the notebook's folder. A tab can also outlive its kernel,
    but Jupyter creates a checkpoint of every notebook that it opens.
    """
    if not copies:
        return set()
    kernels, served = _kernel_folders(), _served_folders()

    def may_be_open(copy: Path) -> bool:
        checkpoint = copy.parent / ".ipynb_checkpoints" / f"{copy.stem}-checkpoint.ipynb"
        is_served = not served.isdisjoint(copy.resolve().parents)
        has_kernel = None in kernels or copy.parent.resolve() in kernels
        return has_kernel or (is_served and checkpoint.exists())

    return set(filter(may_be_open, copies))


def _kernel_folders() -> set[Path | None]:
    """Return the current folder of each process that may be a kernel.

    None stands for one of this user's kernels that could be in any folder.
    """
    from clusterlab._runtime.process_table import attempt, find, scan  # noqa: PLC0415 - needs psutil

    me = find(os.getpid())
    user = attempt(me.username) if me else None
    folders: set[Path | None] = set()
    for process in scan():
        command = attempt(process.cmdline)
        if command is not None and not any("ipykernel" in argument for argument in command):
            continue
        if folder := attempt(process.cwd):
            folders.add(Path(os.path.realpath(folder)))
        elif folder is None and attempt(process.username) == user:
            is_python = "python" in (attempt(process.name) or "").lower()
            if (command or is_python) and attempt(process.status) not in (None, "zombie"):
                folders.add(None)
    return folders


def _served_folders() -> set[Path]:
    """Return the root folder of each running Jupyter server."""
    from jupyter_core.paths import jupyter_runtime_dir  # noqa: PLC0415 - not available in a browser

    from clusterlab._runtime import process_table  # noqa: PLC0415 - needs psutil

    folders = set()
    for path in Path(jupyter_runtime_dir()).glob("jpserver-*.json"):
        with suppress(OSError, ValueError, LookupError, TypeError):
            server = json.loads(path.read_bytes())
            if process_table.exists(int(server["pid"])):
                folders.add(Path(server["root_dir"]).resolve())
    return folders
