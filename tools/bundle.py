"""Bundle the views' JavaScript with esbuild: `make bundle`.

The bundles are committed, so that users need neither Node.js nor a build step.
"""

import argparse
import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

VIEWS = Path(__file__).parents[1] / "clusterlab" / "views"
SOURCES = VIEWS / "js"
BUNDLES = VIEWS / "bundles"
LOCK = Path(__file__).with_name("npm") / "package-lock.json"
"""Pins the libraries that the design editor and the site's search import."""
LIBRARIES = VIEWS.parents[1] / ".site" / "bundle" / "node_modules"
CHECKSUM = "sources.sha256"
"""The file that records what the bundles were built from, for a test that needs no Node.js."""
ENTRY_POINTS = (
    "cluster_view", "explorable", "guest", "key_guard", "labeling", "page", "play", "question",
    "scorecard", "stopwatch", "line", "traffic_view", "practice", "whiteboard", "board",
    "board_page", "search",
)  # fmt: skip
ESBUILD = ("esbuild@0.28.2", "--bundle", "--format=esm", "--target=es2022", "--log-level=warning")
STALE = "The JavaScript bundles are out of date. Run 'make bundle', and commit the result."


def checksum(*, minify: bool = True) -> str:
    """Return a hash of the JavaScript sources and of the bundler's settings."""
    digest = hashlib.sha256(repr((ESBUILD, ENTRY_POINTS, minify, LOCK.read_text("utf-8"))).encode())
    for path in sorted(SOURCES.rglob("*.js")):
        digest.update(
            f"{path.relative_to(SOURCES).as_posix()}\0{path.read_text('utf-8')}\0".encode()
        )
    return f"{digest.hexdigest()}\n"


def install_libraries() -> None:
    """Install the libraries, unless the lock file is the same as last time."""
    mark = LIBRARIES / "installed.lock"
    if not mark.exists() or mark.read_bytes() != LOCK.read_bytes():
        shutil.copytree(LOCK.parent, LIBRARIES.parent, dirs_exist_ok=True)
        command = ["npm", "ci", "--ignore-scripts", "--silent"]
        subprocess.run(command, cwd=LIBRARIES.parent, check=True)
        shutil.copyfile(LOCK, mark)


def licenses() -> str:
    """Return the libraries' licenses as a comment."""
    texts = sorted(
        {path.read_text("utf-8") for path in LIBRARIES.rglob("[Ll][Ii][Cc][Ee][Nn][Ss][Ee]*")}
    )
    title = "CodeMirror, Lezer, their dependencies, html-to-image, MiniSearch and stemmer"
    return "\n".join([f"/*! {title}\n", *texts, "*/\n"])


def build(folder: Path, *, minify: bool = True) -> dict[str, bytes]:
    """Write a bundle for each entry point to a folder, and return the folder's contents."""
    command = ["npx", "--yes", *ESBUILD, f"--outdir={folder}", *(["--minify"] if minify else [])]
    command += [f"{name}.js" for name in ENTRY_POINTS]
    install_libraries()
    environment = {**os.environ, "NODE_PATH": str(LIBRARIES)}
    if subprocess.run(command, cwd=SOURCES, env=environment, check=False).returncode:
        sys.exit("esbuild failed. Fix the error above, and try again.")
    for name in ("whiteboard.js", "search.js"):
        with (folder / name).open("a", encoding="utf-8") as bundle:
            bundle.write(licenses())
    (folder / CHECKSUM).write_text(checksum(minify=minify), encoding="utf-8")
    return contents(folder)


def contents(folder: Path) -> dict[str, bytes]:
    """Return the files in a folder, by name."""
    return {path.name: path.read_bytes() for path in folder.glob("[!.]*")}


def main() -> None:
    """Rebuild the bundles, or compare them with a fresh build."""
    parser = argparse.ArgumentParser(prog="make bundle", description=__doc__)
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="fail if the bundles are out of date")
    mode.add_argument("--debug", action="store_true", help="don't minify (not for committing)")
    options = parser.parse_args()
    if shutil.which("npx") is None:
        sys.exit("esbuild needs Node.js 26, with npm. Install it from nodejs.org.")
    with tempfile.TemporaryDirectory() as folder:
        if build(Path(folder), minify=not options.debug) == contents(BUNDLES):
            return
        if options.check:
            sys.exit(STALE)
        shutil.rmtree(BUNDLES, ignore_errors=True)
        shutil.copytree(folder, BUNDLES)
        BUNDLES.chmod(SOURCES.stat().st_mode)  # temporary folders are private


if __name__ == "__main__":
    main()
