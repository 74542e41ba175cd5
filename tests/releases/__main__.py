"""Record the public interface of a release: `make record-release RELEASE=its-tag-or-commit`.

From then on, `test_promise.py` fails if any part of that interface is removed.
"""

import os
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path

HERE = Path(__file__).parent
NOTEBOOKS = "solutions.tar.xz"


@contextmanager
def checkout(release: str) -> Iterator[Path]:
    """Extract a release, named by its tag or commit, into a temporary directory."""
    git = ["git", "archive", release]
    packed = subprocess.run(git, stdout=subprocess.PIPE, check=False, cwd=HERE.parents[1]).stdout
    if not packed:
        sys.exit("Name a tag or commit of this repository, for example RELEASE=b263d25.")
    with tempfile.TemporaryDirectory() as folder:
        with tarfile.open(fileobj=BytesIO(packed)) as files:
            files.extractall(folder, filter="data")
        yield Path(folder)


@contextmanager
def solutions_of(release: str) -> Iterator[list[Path]]:
    """Extract a release's solution notebooks. A recorded release needs no git history."""
    archive = HERE / release / NOTEBOOKS
    if not archive.is_file():
        with checkout(release) as folder:
            yield sorted(folder.glob("solutions/*/*.ipynb"))
        return
    with tempfile.TemporaryDirectory() as temporary, tarfile.open(archive) as files:
        files.extractall(temporary, filter="data")
        yield sorted(Path(temporary).glob("*.ipynb"))


def record_notebooks(folder: Path, release: str) -> None:
    """Store the solution notebooks of the release that is checked out in `folder`."""
    with tarfile.open(HERE / release / NOTEBOOKS, "w:xz") as archive:
        for path in sorted(folder.glob("solutions/*/*.ipynb")):
            entry = tarfile.TarInfo(path.name)
            entry.size = path.stat().st_size
            archive.addfile(entry, BytesIO(path.read_bytes()))


def main(release: str) -> None:
    """Write the file `offer.json` for a release, and store its solution notebooks."""
    with checkout(release) as folder:
        there = {**os.environ, "PYTHONPATH": str(folder)}
        command = [sys.executable, HERE / "offer.py", folder]
        record = subprocess.run(command, env=there, stdout=subprocess.PIPE, check=True).stdout
        (HERE / release).mkdir(exist_ok=True)
        record_notebooks(folder, release)
    (HERE / release / "offer.json").write_bytes(record)
    print(f"Wrote {(HERE / release).relative_to(Path.cwd())}. Commit it.")


if __name__ == "__main__":
    main(" ".join(sys.argv[1:]))
