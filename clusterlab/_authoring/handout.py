"""`clusterlab course build`: writes the student version of a course.

Only known kinds of files, and those that a notebook needs, are copied, so assignments and stray
backups stay private. Each lab is tried as a student would take it (`trial.py`), and the result is
searched for every marked solution, hidden test and secret.

The student version has no solution, so its puzzles show the last lines that the student's code ran,
but can't say which line is wrong.
"""

import ast
import inspect
import json
import posixpath
import re
import shutil
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from clusterlab._authoring import trial
from clusterlab._authoring.rehearsal import CellResult, rehearse
from clusterlab._authoring.release import as_text, cell_text, release
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import explain_write_errors, has_files, read_text
from clusterlab.exercises.catalog import exercises_in, home_of, labs, questions, rules
from clusterlab.exercises.courses import (
    BUILT_IN,
    CHECKSUMS,
    MANIFEST,
    Course,
    changed_files,
    checksum,
    is_course_module,
)
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.hints import hints
from clusterlab.exercises.parts import methods_of_other_parts
from clusterlab.exercises.recorded_calls import FILE as RECORDING
from clusterlab.exercises.source.markers import (
    PRIVATE,
    for_students,
    private_blocks,
    private_names,
    student_modules,
    without_hidden_tests,
)
from clusterlab.exercises.source.stubs import is_empty
from clusterlab.workspace.my_labs import labs_folder, labs_in

PUBLIC_FILES = ("questions.toml", "hints.toml", "rules.toml", "damage.toml")
"""The files of the package that students get besides the Python files."""
FIGURES = (".svg", ".png", ".jpg", ".jpeg", ".gif")
MATCH_MIN = 16
"""Shorter solutions, such as `return True`, aren't searched for, because they occur by chance."""
RECORDING_MAX_MB = 20
BUILT_IN_LABS = "built-in-labs"
"""The folder of a student version that has the built-in labs, if a notebook links to them."""
_LINK = re.compile(r"""(?:\]\(|\b(?:src|href)=["'])(?![a-z]+:|/)([^\s#"')]+)""")
_CODE = re.compile(r"(`+).+?\1", re.DOTALL)
_WITH_ANSWERS = re.compile(
    r"<details[^>]*><summary><b>Show the algorithm, which contains.*?</details>",
    re.DOTALL,
)
"""The folded sections of the built-in labs that solve an exercise."""
_FOR_STUDENTS = 'audience = "students"'
_DISPOSABLE = {CHECKSUMS, "__pycache__", ".ipynb_checkpoints", ".DS_Store", "Thumbs.db"}


def build(
    course: Course,
    target: Path,
    *,
    allow_matches: bool = False,
    say: Callable[[str], None] = lambda _: None,
) -> list[str]:
    """Write the student version of a course, and return warnings for the lecturer.

    Args:
        course: The course, which must be in use.
        target: The folder to write. An earlier student version in this folder is replaced, or
            renamed if it may contain someone's work.
        allow_matches: Only warn if the text of a solution also appears outside its markers.
        say: Receives messages about the progress, and about what students get.

    Raises:
        ScenarioError: Students would get a solution or a secret, couldn't solve an exercise, or
            wouldn't see what the teacher sees.
    """
    manifest = target / MANIFEST
    is_ours = manifest.is_file() and _FOR_STUDENTS in read_text(manifest)
    if target.exists() and not is_ours and (target.is_file() or has_files(target)):
        raise ScenarioError(f"{target} exists and isn't a student version. Choose another folder.")
    if target.resolve().is_relative_to(course.code):
        raise ScenarioError(f"{target} is inside the course's package. Choose another folder.")
    warnings = [*_check_exercises(course)]
    files = student_files(course)
    _leaked_code(course, files, allow_matches=allow_matches)  # before the labs run, which is slow
    warnings += _try_labs(course, files, say)
    warnings += _leaked_code(course, files, allow_matches=allow_matches)
    warnings += [*_left_out(course, files), *_add_linked_labs(course, files)]
    with explain_write_errors("the student version", target, alternative="a folder"):
        target = target.resolve()
        if is_ours:
            warnings += _clear(target)
        checksums = {name: checksum(content) for name, content in files.items()}
        _write(files | {CHECKSUMS: json.dumps(checksums, indent=1).encode()}, target)
    return warnings


def _leaked_code(course: Course, files: Mapping[str, bytes], *, allow_matches: bool) -> list[str]:
    """Raise ScenarioError if the files have anything private, and return the allowed matches."""
    if found := leaks(files, _secrets(course)):
        raise ScenarioError(f"Nothing was written. {' '.join(found)} Remove it from there.")
    matches = leaks(files, _private_code(course))
    if matches and not allow_matches:
        raise ScenarioError(
            f"Nothing was written. {' '.join(matches)} Mark or remove that text. If the match is "
            "harmless, add --allow-matches."
        )
    return matches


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
            texts[f"{folder}/{path.name}"] = _without_answers(release(_read_notebook(path)))
        except ScenarioError as error:
            raise ScenarioError(f"{path}: {error}") from error
        for figure in path.parent.glob("figures/*"):
            if figure.suffix.lower() in FIGURES:
                figures[f"{folder}/figures/{figure.name}"] = figure.read_bytes()
    return {name: text.encode() for name, text in texts.items()} | figures


def _without_answers(notebook: dict[str, Any]) -> str:
    """The text of a notebook without the sections that solve a built-in exercise."""
    note = "*This section is left out, because it contains an exercise's answer.*"
    cells = [
        cell | {"source": _WITH_ANSWERS.sub(note, cell_text(cell["source"]))}
        for cell in notebook["cells"]
    ]
    return as_text(notebook | {"cells": cells})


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
    # An adapted lab's own solutions are public, and its text may repeat them.
    originals = (
        BUILT_IN.solutions / p.stem / p.name for p in _notebooks(course) if BUILT_IN.solutions
    )
    cells = (cell for path in originals if path.exists() for cell in _read_notebook(path)["cells"])
    public = {block for cell in cells for block in private_blocks("".join(cell["source"]))}
    return {
        code: f"a solution or hidden test from {path.name} (`{code.splitlines()[0]}`)"
        for path, source in sources
        for block in private_blocks(source)
        if block not in public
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
    asked = {*exercise.methods, *exercise.hidden, *methods_of_other_parts(exercise)}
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
        for module in lab.modules("exercises") if lab.course != BUILT_IN else ():
            for node in ast.walk(ast.parse(inspect.getsource(module))):
                match node:
                    case ast.Attribute(attr=word) | ast.keyword(arg=word) | ast.Constant(str(word)):
                        used.add(word)
    for name in sorted(private & used):
        yield (
            f"The lab of {exercise.name} has a test that seems to use {base.__name__}.{name}, "
            "which students don't get. Move it out of the markers, or correct answers may fail."
        )


def _left_out(course: Course, files: Mapping[str, bytes]) -> Iterator[str]:
    drafts = set(course.location.glob("solutions/*/*.ipynb")) - set(_notebooks(course))
    for path in sorted(drafts):
        yield f"{path.name} was left out, because it isn't named after its folder."
    for path in course.files():
        if _name_in(course, path) not in files and PRIVATE not in path.name.lower():
            yield f"{path.name} was left out, because no notebook opens it."


def _write(files: Mapping[str, bytes], folder: Path) -> None:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content)


def _try_labs(course: Course, files: dict[str, bytes], say: Callable[[str], None]) -> Iterator[str]:
    """Run each lab, add what it needs to `files`, and yield warnings."""
    checked = set[str]()
    with tempfile.TemporaryDirectory(prefix="clusterlab-") as temporary:
        folder = Path(temporary).resolve()
        original = folder / "original"
        paths = [course.location / MANIFEST, *course.files()]
        paths += (file for path in _notebooks(course) for file in _files_beside(path))
        _write({_name_in(course, path): path.read_bytes() for path in paths}, original)
        for path in _notebooks(course):
            say(f"Running {path.name} as you, and twice as a student.")
            cells = trial.code_cells(path.name, _read_notebook(path))
            (lab := original / "solutions" / path.stem).mkdir(parents=True, exist_ok=True)
            wanted = rehearse(original, lab, [cell.source for cell in cells])
            yield from trial.check_original(cells, wanted)
            checked.update(name for result in wanted for name in result.verdicts)
            files[RECORDING] = _recording_in(original)

            spare = {
                name: content for name, content in _spare_files(course, path) if name not in files
            }
            starter = _as_student(
                files | spare, path, [for_students(c.source, c.name) for c in cells]
            )
            needed = {name for result in starter for name in result.files}
            needed |= {f"labs/{path.stem}/{link}" for link in _links(files[_handout_name(path)])}
            for name in sorted(needed & spare.keys()):
                say(f"Students also get {name}, because the notebook needs it.")
                files[name] = spare[name]
            solved = _as_student(files, path, [without_hidden_tests(c.source) for c in cells])
            trial.check_solved(cells, wanted, solved)
            yield from trial.check_starter(cells, wanted, starter)
            for cell, result in zip(cells, wanted, strict=True):
                if result.replays:
                    say(f"Students get a recorded run in {cell.name}.")
    if built_in := sorted(n for n in checked if (home := home_of(n)) and home.course == BUILT_IN):
        yield (
            f"Students can look up the solutions of the built-in exercises ({', '.join(built_in)}) "
            "in their installation."
        )
    for name, exercise in exercises_in(course).items():
        if isinstance(exercise, Exercise) and name not in checked:
            raise ScenarioError(
                f"Nothing was written, because no notebook calls check_exercise({name!r}, ...) "
                "with a class. Add that cell to the notebook that is named after the lab's folder."
            )


def _as_student(files: Mapping[str, bytes], path: Path, cells: list[str]) -> list[CellResult]:
    with tempfile.TemporaryDirectory(prefix="clusterlab-") as temporary:
        _write(files, draft := Path(temporary).resolve())
        return rehearse(draft, draft / "labs" / path.stem, cells)


def _recording_in(course: Path) -> bytes:
    content = (course / RECORDING).read_bytes()
    if len(content) > RECORDING_MAX_MB * 10**6:
        raise ScenarioError(
            f"Nothing was written, because the runs of your private code take more than "
            f"{RECORDING_MAX_MB} MB to record. Shorten them, and leave searches to the exercises."
        )
    return content


def _name_in(course: Course, path: Path) -> str:
    return path.relative_to(course.location).as_posix()


def _handout_name(notebook: Path) -> str:
    return f"labs/{notebook.stem}/{notebook.name}"


def _files_beside(notebook: Path) -> Iterator[Path]:
    """The files in a lab's folder, apart from notebooks, hidden files and caches."""
    for path in sorted(notebook.parent.rglob("*")):
        parts = path.relative_to(notebook.parent).parts
        is_hidden = any(part.startswith((".", "__pycache__")) for part in parts)
        if path.is_file() and path.suffix != ".ipynb" and not is_hidden:
            yield path


def _spare_files(course: Course, notebook: Path) -> Iterator[tuple[str, bytes]]:
    """The files that students get if their notebook needs them, each with its name for students."""
    for path in (*course.files(), *_files_beside(notebook)):
        name = re.sub("^solutions/", "labs/", _name_in(course, path))
        if PRIVATE not in path.name.lower():
            content = path.read_bytes()
            with suppress(UnicodeDecodeError):
                if path.suffix == ".py" or private_blocks(content.decode()):
                    content = for_students(read_text(path), str(path)).encode()
            yield name, content


def _links(notebook: bytes) -> set[str]:
    """The local files that a notebook's text links to or shows, relative to its folder."""
    cells = json.loads(notebook)["cells"]
    text = "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "markdown")
    return {posixpath.normpath(unquote(link)) for link in _LINK.findall(_CODE.sub("", text))}


def _add_linked_labs(course: Course, files: dict[str, bytes]) -> Iterator[str]:
    """Point links to built-in labs at a copy of them, and yield a warning for each dead link."""
    folder, is_linked = labs_folder(), False
    for path in _notebooks(course):
        name = _handout_name(path)
        for link in sorted(_links(files[name])):
            target = posixpath.normpath(f"labs/{path.stem}/{link}")
            if target in files:
                continue
            if link.startswith("../") and (folder / link.removeprefix("../")).is_file():
                moved = link.replace("../", f"../../{BUILT_IN_LABS}/", 1)
                files[name] = files[name].replace(f"({link}".encode(), f"({moved}".encode())
                is_linked = True
            else:
                yield f"{path.name} links to {link}, which students don't get."
    if is_linked:  # these labs link to each other, so they all come along
        for path in (*labs_in(folder), *folder.glob("*.md"), *folder.glob("*.svg")):
            is_lab = path.suffix == ".ipynb"
            content = (
                _without_answers(_read_notebook(path)).encode() if is_lab else path.read_bytes()
            )
            files[f"{BUILT_IN_LABS}/{path.relative_to(folder).as_posix()}"] = content
