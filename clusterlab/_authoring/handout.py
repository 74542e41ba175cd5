"""`clusterlab course build`: writes the student version of a course.

Only known kinds of files are copied, so assignments and stray backups stay private. The result is
searched for every marked solution, hidden test and secret. It is then tried in a subprocess, where
each solution must pass the public tests and each starter cell must fail them.

The student version has no solution, so its puzzles show the last lines that the student's code ran,
but can't say which line is wrong.
"""

import ast
import inspect
import json
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from itertools import count
from pathlib import Path
from typing import Any

from clusterlab._authoring.release import as_text, release
from clusterlab._authoring.solutions import load_answer
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import explain_write_errors, has_files, read_text
from clusterlab.exercises.catalog import exercises_in, labs, questions, rules
from clusterlab.exercises.check import unwritten
from clusterlab.exercises.courses import (
    CHECKSUMS,
    MANIFEST,
    Course,
    changed_files,
    checksum,
    is_course_module,
    use_course,
)
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.hints import hints
from clusterlab.exercises.running.subprocess_check import check_in_subprocess
from clusterlab.exercises.source.markers import private_blocks, private_names, student_modules
from clusterlab.exercises.source.stubs import is_empty

PUBLIC_FILES = ("questions.toml", "hints.toml", "rules.toml", "damage.toml")
"""The files of the package that students get besides the Python files."""
FIGURES = (".svg", ".png", ".jpg", ".jpeg", ".gif")
MATCH_MIN = 16
"""Shorter solutions, such as `return True`, aren't searched for, because they occur by chance."""
_FOR_STUDENTS = 'audience = "students"'
_DISPOSABLE = {CHECKSUMS, "__pycache__", ".ipynb_checkpoints", ".DS_Store", "Thumbs.db"}


def build(course: Course, target: Path, *, allow_matches: bool = False) -> list[str]:
    """Write the student version of a course, and return warnings for the lecturer.

    Args:
        course: The course, which must be in use.
        target: The folder to write. An earlier student version in this folder is replaced, or
            renamed if it may contain someone's work.
        allow_matches: Only warn if the text of a solution also appears outside its markers.

    Raises:
        ScenarioError: Students would get a solution or a secret, or couldn't solve an exercise.
    """
    manifest = target / MANIFEST
    is_ours = manifest.is_file() and _FOR_STUDENTS in read_text(manifest)
    if target.exists() and not is_ours and (target.is_file() or has_files(target)):
        raise ScenarioError(f"{target} exists and isn't a student version. Choose another folder.")
    if target.resolve().is_relative_to(course.code):
        raise ScenarioError(f"{target} is inside the course's package. Choose another folder.")
    warnings = [*_check_exercises(course), *_left_out(course)]
    files = student_files(course)
    if found := leaks(files, _secrets(course)):
        raise ScenarioError(f"Nothing was written. {' '.join(found)} Remove it from there.")
    matches = leaks(files, _private_code(course))
    if matches and not allow_matches:
        raise ScenarioError(
            f"Nothing was written. {' '.join(matches)} Mark or remove that text. If the match is "
            "harmless, add --allow-matches."
        )
    with tempfile.TemporaryDirectory(prefix="clusterlab-") as draft:
        _write(files, Path(draft))
        _try_as_student(Path(draft), course)
    with explain_write_errors("the student version", target, alternative="a folder"):
        target = target.resolve()
        if is_ours:
            warnings += _clear(target)
        checksums = {name: checksum(content) for name, content in files.items()}
        _write(files | {CHECKSUMS: json.dumps(checksums, indent=1).encode()}, target)
    return [*warnings, *matches]


def _clear(handout: Path) -> list[str]:
    """Delete an earlier student version. If it may have changed, rename it and return a warning."""
    paths = (
        path
        for path in sorted(handout.rglob("*"))
        if path.is_file() and _DISPOSABLE.isdisjoint(path.relative_to(handout).parts)
    )
    changed = changed_files(handout, paths)
    if changed == []:
        shutil.rmtree(handout)
        return []
    names = (handout.with_name(f"{handout.name}-old-{number}") for number in count(1))
    kept = handout.rename(next(path for path in names if not path.exists()))
    reason = f"it has changes, such as {changed[0]}" if changed else "it may have changes"
    return [f"The earlier student version was moved to {kept}, because {reason}."]


def student_files(course: Course) -> dict[str, bytes]:
    """The content of each file in the student version, keyed by its relative path."""
    texts = {MANIFEST: f'package = "{course.package}"\n{_FOR_STUDENTS}\n'} | student_modules(course)
    for path in course.files():
        if path.name in PUBLIC_FILES:
            texts[path.relative_to(course.location).as_posix()] = read_text(path)
    figures = {}
    for path in _notebooks(course):
        folder = f"labs/{path.parent.name}"
        try:
            texts[f"{folder}/{path.name}"] = as_text(release(_read_notebook(path)))
        except ScenarioError as error:
            raise ScenarioError(f"{path}: {error}") from error
        for figure in path.parent.glob("figures/*"):
            if figure.suffix.lower() in FIGURES:
                figures[f"{folder}/figures/{figure.name}"] = figure.read_bytes()
    return {name: text.encode() for name, text in texts.items()} | figures


def leaks(files: Mapping[str, bytes], private: Mapping[str, str]) -> list[str]:
    """Search files for private text, ignoring whitespace, and describe each match.

    Args:
        files: The content of each file, keyed by its name.
        private: For each text to search for, a description such as "the secret in hw.toml".
    """
    found = []
    for name, content in files.items():
        text = content.decode(errors="replace")
        if name.endswith(".ipynb"):
            text += "".join("".join(cell["source"]) for cell in json.loads(text)["cells"])
        versions = (_squeezed(text), _squeezed(_without_comments(text)))
        for wanted, what in private.items():
            if any(_squeezed(wanted) in version for version in versions):
                found.append(f"{name} contains {what}.")
    return found


def _squeezed(text: str) -> str:
    return "".join(text.split())


def _without_comments(code: str) -> str:
    return re.sub(r"(?m)(^|\s)# .*", "", code)


def _notebooks(course: Course) -> list[Path]:
    """The notebooks that are named after their folder. Other notebooks may be private drafts."""
    paths = sorted(course.location.glob("solutions/*/*.ipynb"))
    return [path for path in paths if path.stem == path.parent.name]


def _read_notebook(path: Path) -> dict[str, Any]:
    try:
        notebook: dict[str, Any] = json.loads(read_text(path))
        notebook["cells"]
    except (ValueError, KeyError, TypeError) as error:
        raise ScenarioError(f"This isn't a valid notebook ({error}). Save it again.") from error
    return notebook


def _private_code(course: Course) -> dict[str, str]:
    sources = [(path, read_text(path)) for path in course.files() if path.suffix == ".py"]
    for path in _notebooks(course):
        sources += [(path, "".join(cell["source"])) for cell in _read_notebook(path)["cells"]]
    return {
        code: f"a solution or hidden test from {path.name} (`{code.splitlines()[0]}`)"
        for path, source in sources
        for block in private_blocks(source)
        if len(_squeezed(code := _without_comments(block).strip())) >= MATCH_MIN
    }


def _secrets(course: Course) -> dict[str, str]:
    return {
        secret: f"the secret of {path.name}"
        for path in course.location.rglob("*.toml")
        for secret in re.findall(
            r"""(?m)^\s*secret\s*=\s*["']+([^"'\n]+)""", path.read_text("utf-8", "replace")
        )
    }


def _check_exercises(course: Course) -> Iterator[str]:
    """Raise ScenarioError for an unmarked solution, and warn about answers that are public."""
    for lab in labs():
        if lab.course == course:
            questions(lab.number)  # reports mistakes in the file now, instead of in class
    for name, exercise in exercises_in(course).items():
        hints(name)
        rules(name)
        if not isinstance(exercise, Exercise):
            yield f"{name} is a quiz, so students can read the function that checks their answer."
            continue
        yield from _differences(exercise)
        for part in (*exercise.methods, *exercise.hidden):
            function = getattr(exercise.base, part) if isinstance(part, str) else part
            function = getattr(function, "fget", function)
            if is_empty(function):
                continue
            where = f"{function.__module__}.{function.__qualname__}"
            if not is_course_module(function.__module__):
                yield f"{name} asks for {where}, which students can read in their installation."
            elif not re.search("BEGIN SOLUTION|NotImplementedError", inspect.getsource(function)):
                raise ScenarioError(
                    f"Nothing was written, because {where} is the solution of {name}. Put its body "
                    "between `# BEGIN SOLUTION` and `# END SOLUTION`."
                )


def _differences(exercise: Exercise) -> Iterator[str]:
    """Warn about private code that could make an answer pass at home but fail in the grader."""
    base, private = exercise.base, private_names(exercise.base)
    asked = {*exercise.methods, *exercise.hidden}
    for name, method in inspect.getmembers(base, inspect.isfunction):
        if name in asked or name.startswith("__") or not is_course_module(method.__module__):
            continue
        source, blocks = (
            inspect.getsource(method),
            private_blocks(read_text(inspect.getfile(inspect.unwrap(method)))),
        )
        is_marked = any(source in block for block in blocks)
        is_helper = name in private and not name.startswith("on_")
        if (is_marked or "BEGIN SOLUTION" in source) and not is_helper:
            yield (
                f"{exercise.name} doesn't ask for {base.__name__}.{name}, which is private. The "
                "grader runs your version of it, so its results may differ from the students'."
            )
    used = set[object]()
    for lab in labs(exercise.name.partition("/")[0]):
        for module in lab.modules("exercises"):
            for node in ast.walk(ast.parse(inspect.getsource(module))):
                match node:
                    case ast.Attribute(attr=word) | ast.keyword(arg=word) | ast.Constant(str(word)):
                        used.add(word)
    for name in sorted(private & used):
        yield (
            f"The lab of {exercise.name} has a test that seems to use {base.__name__}.{name}, "
            "which students don't get. Move it out of the markers, or correct answers may fail."
        )


def _left_out(course: Course) -> Iterator[str]:
    drafts = set(course.location.glob("solutions/*/*.ipynb")) - set(_notebooks(course))
    for path in sorted(drafts):
        yield f"{path.name} was left out, because it isn't named after its folder."
    for path in course.files():
        if path.suffix != ".py" and path.name not in (*PUBLIC_FILES, "answers.toml"):
            yield f"{path.name} was left out, because it isn't Python, hints, rules or questions."


def _write(files: Mapping[str, bytes], folder: Path) -> None:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)


def _try_as_student(draft: Path, course: Course) -> None:
    """Try the student version in a subprocess, because its package has the same name."""
    command = [sys.executable, "-P", "-m", __name__, str(draft), str(course.solutions)]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode:
        reason = (result.stderr.strip().splitlines() or ["no output"])[-1]
        raise ScenarioError(f"Nothing was written, because the student version fails. {reason}")


def _main(draft: Path, solutions: Path) -> None:
    for name, exercise in exercises_in(use_course(draft)).items():
        if isinstance(exercise, Exercise):
            verdict = check_in_subprocess(exercise, load_answer(name, solutions))
            if not verdict.ok:
                sys.exit(f"The solution of {name} doesn't pass there: {verdict.sentence}")
            starter = load_answer(name, draft / "labs")
            if not unwritten(exercise, starter) and check_in_subprocess(exercise, starter).ok:
                sys.exit(
                    f"The starter code of {name} already passes. Put the solution in the notebook "
                    "between `# BEGIN SOLUTION` and `# END SOLUTION`, or add a public test."
                )


if __name__ == "__main__":
    _main(*map(Path, sys.argv[1:]))
