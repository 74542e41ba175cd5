"""The learner's project folder: the starter files, the handouts and the saved results."""

import hashlib
import json
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path

from clusterlab.core.files.text import explain_write_errors, save_text
from clusterlab.project.results import ProjectResult
from clusterlab.project.stage import Stage
from clusterlab.project.stages import STAGES

STARTER = Path(__file__).parent / "starter"
PROGRESS_FILE = ".progress.json"
TESTS_MARKER = "<!-- tests -->"


def handout_text(stage: Stage) -> str:
    """Return a stage's handout. Its table of tests is generated, so that it can't be outdated."""
    rows = [f"| `{test.name}` | {test.points} | {test.description} |" for test in stage.tests]
    table = [
        f"Run them with `clusterlab project test {stage.number}`. All times are simulated.",
        "",
        "| Test | Points | What it checks |",
        "|---|---|---|",
        *rows,
    ]
    text = (STARTER / "handouts" / stage.handout).read_text(encoding="utf-8")
    return text.replace(TESTS_MARKER, "\n".join(table))


def starter_files() -> dict[str, str]:
    """Return the text of each file in a new project, by its path."""
    files = {
        path.name.removesuffix(".in").replace("dot.", "."): path.read_text(encoding="utf-8")
        for path in sorted(STARTER.glob("*.in"))
    }
    return files | {f"handouts/{stage.handout}": handout_text(stage) for stage in STAGES}


def start_project(folder: Path) -> list[str]:
    """Create the files of a project that don't exist yet, and return their names."""
    files = starter_files()
    with explain_write_errors("the project", folder, alternative="a folder"):
        (folder / "handouts").mkdir(parents=True, exist_ok=True)
    missing = [name for name in files if not (folder / name).exists()]
    for name in missing:
        save_text("the project", folder / name, [files[name]])
    return missing


def fingerprint(folder: Path) -> str:
    """Return a hash of the project's code, to tell whether a saved result is outdated."""
    digest = hashlib.sha256()
    packages = [path.parent for path in sorted(folder.glob("*/__init__.py"))]
    nested = [path for package in packages for path in sorted(package.rglob("*.py"))]
    for path in (*sorted(folder.glob("*.py")), *nested):
        with suppress(OSError):  # such as an editor's lock file
            digest.update(b"" if path.name.startswith("test_") else path.read_bytes())
    return digest.hexdigest()[:16]


def load_results(folder: Path) -> dict[str, tuple[ProjectResult, str]]:
    """Return the latest result of each test, with the fingerprint of the code that produced it."""
    try:
        saved = json.loads((folder / PROGRESS_FILE).read_bytes())
        return {
            row["result"]["test"]: (ProjectResult(**row["result"]), row["code"]) for row in saved
        }
    except (OSError, ValueError, TypeError, KeyError):
        return {}  # the tests can recreate everything in this file


def save_results(folder: Path, results: Iterable[ProjectResult], code: str) -> None:
    """Add results to the folder's progress file. `code` is the fingerprint of the tested code."""
    known = load_results(folder)
    known |= {
        result.test: (replace(result, explanation="", printed=[]), code) for result in results
    }
    rows = [{"result": asdict(result), "code": tested} for result, tested in known.values()]
    save_text("your progress", folder / PROGRESS_FILE, [json.dumps(rows, indent=1)])
