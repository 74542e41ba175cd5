"""Record what a release offers and does: `make record-release RELEASE=its-tag-or-commit`.

This runs the release itself, and writes these files into the release's directory:

- `offer.json`: its public interface, for `test_promise.py`.
- `results.json`: the results of its experiments, for `test_output.py`.
- `programs/NAME.out`: what each `programs/NAME.py` prints. Write those programs first.
- `solutions.tar.xz`: its solution notebooks, which include the answers to its exercises.

A file that exists already is left alone.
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


def _extract(files: tarfile.TarFile, folder: str) -> None:
    files.extraction_filter = getattr(tarfile, "data_filter", None)  # new in Python 3.11.4
    files.extractall(folder)


@contextmanager
def checkout(release: str, *only: str) -> Iterator[Path]:
    """Extract a release (a tag or commit), or `only` some folders, into a temporary directory."""
    git = ["git", "archive", release, *only]
    packed = subprocess.run(git, stdout=subprocess.PIPE, check=False, cwd=HERE.parents[1]).stdout
    if not packed:
        sys.exit("Name a tag or commit of this repository, for example RELEASE=b263d25.")
    with tempfile.TemporaryDirectory() as folder:
        with tarfile.open(fileobj=BytesIO(packed)) as files:
            _extract(files, folder)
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
        _extract(files, temporary)
        yield sorted(Path(temporary).glob("*.ipynb"))


def record_notebooks(folder: Path, release: str) -> None:
    """Store the solution notebooks of the release that is checked out in `folder`."""
    with tarfile.open(HERE / release / NOTEBOOKS, "w:xz") as archive:
        for path in sorted(folder.glob("solutions/*/*.ipynb")):
            entry = tarfile.TarInfo(path.name)
            entry.size = path.stat().st_size
            archive.addfile(entry, BytesIO(path.read_bytes()))


def output_of(root: Path, script: Path, *arguments: Path) -> str:
    """Run a script against the release in `root`, in an empty directory. Return what it prints."""
    with tempfile.TemporaryDirectory() as folder:
        variables = {
            "PYTHONPATH": str(root),
            "PYTHONUTF8": "1",
            "CLUSTERLAB_ENGINE": "sim",
            "CLUSTERLAB_PROGRESS": str(Path(folder, "progress.jsonl")),
        }
        command = [sys.executable, script, *arguments]
        return subprocess.check_output(
            command, cwd=folder, env=os.environ | variables, encoding="utf-8"
        )


def main(release: str) -> None:
    """Write the missing records of a release."""
    home = HERE / release
    programs = sorted(home.glob("programs/*.py"))
    with checkout(release) as root:
        home.mkdir(exist_ok=True)
        if not (home / NOTEBOOKS).exists():
            record_notebooks(root, release)
        commands = {
            home / "offer.json": (HERE / "offer.py", root),
            **{program.with_suffix(".out"): (program,) for program in programs},
            home / "results.json": (HERE / "results.py",),
        }
        for path, command in commands.items():
            if not path.exists():
                path.write_text(output_of(root, *command), "utf-8")
                print(f"Wrote {path.relative_to(Path.cwd())}")
    if not programs:
        sys.exit(f"Now add programs for the release to {home / 'programs'}, and run this again.")
    print("Add the release to tests/releases/versions.py, run `make golden`, and commit the files.")


if __name__ == "__main__":
    main(" ".join(sys.argv[1:]))
