"""The courses whose questions and exercises this process knows.

A course is a Python package with a subpackage for each lab (`lab_NN_name`), and a folder of
solution notebooks. The built-in labs are one course. `use_course` adds a lecturer's course, whose
folder is marked by a `course.toml`. A single Python file that defines `EXERCISES` is a course too.
"""

import hashlib
import json
import sys
from collections.abc import Iterable
from contextlib import suppress
from importlib import import_module, invalidate_caches
from importlib.util import find_spec, module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType
from typing import Literal, NamedTuple, NotRequired, TypedDict

from clusterlab.core.errors import ScenarioError, error_location
from clusterlab.core.files.content import content_error, load
from clusterlab.exercises.recorded_calls import FILE as RECORDING
from clusterlab.exercises.recorded_calls import Recording

MANIFEST = "course.toml"
CHECKSUMS = "checksums.json"
"""The file in which a student version lists the checksum of each of its other files."""
_KIT = Path(__file__).parents[1]


class _Manifest(TypedDict):
    package: str
    audience: NotRequired[Literal["staff", "students"]]


class Course(NamedTuple):
    """The location of a course's files."""

    package: str
    """The name under which the course's code is imported."""
    code: Path
    """The folder of the package, or the file of a single-file course."""
    solutions: Path | None = None
    """The folder of the solution notebooks."""
    is_for_students: bool = False
    """Whether the solutions and the hidden tests have been removed."""

    @property
    def is_single_file(self) -> bool:
        """Whether the course is one Python file."""
        return self.code.suffix == ".py"

    @property
    def location(self) -> Path:
        """The path that `use_course` needs to find this course."""
        return self.code if self.is_single_file else self.code.parent

    def load(self, module: str) -> ModuleType:
        """Import a module of the course's package. Raises ScenarioError if its code fails."""
        try:
            return import_module(f"{self.package}.{module}")
        except Exception as error:
            if self == BUILT_IN:
                raise
            cause = f"{type(error).__name__} ({error}){error_location(error)}"
            problem = f"Importing {self.package}.{module} raised {cause}."
            if isinstance(error, ImportError) and str(error.name).startswith("clusterlab"):
                problem += (
                    " If the course was written for an earlier release of clusterlab, update its "
                    "code as the manual's page Upgrading describes."
                )
            raise ScenarioError(problem) from error

    def files(self) -> list[Path]:
        """The files of the course's package, without hidden files and caches."""
        if self.is_single_file:
            return [self.code]
        return [
            path
            for path in sorted(self.code.rglob("*"))
            if path.is_file()
            and not any(
                p.startswith((".", "__pycache__")) for p in path.relative_to(self.code).parts
            )
        ]

    def digest(self) -> str:
        """A hash that changes whenever one of the course's files does."""
        contents = [(path.name, path.read_bytes()) for path in self.files()]
        return hashlib.sha256(repr(contents).encode()).hexdigest()

    def __repr__(self) -> str:
        return f"Course {self.package} in {self.location}"


def checksum(content: bytes) -> str:
    """A hash of a file's content that ignores the kind of line endings, which Git may change."""
    return hashlib.sha256(content.replace(b"\r\n", b"\n")).hexdigest()


def changed_files(handout: Path, paths: Iterable[Path]) -> list[str] | None:
    """Which of these files were edited or added since a student version was built.

    Returns None if that is unknown, because the folder has no valid checksums.
    """
    with suppress(OSError, ValueError, TypeError):
        built = dict(json.loads((handout / CHECKSUMS).read_bytes()))
        names = {path.relative_to(handout).as_posix(): path for path in paths}
        return [
            name for name, path in names.items() if built.get(name) != checksum(path.read_bytes())
        ]
    return None


BUILT_IN = Course(
    "clusterlab.course",
    _KIT / "course",
    # A wheel has the solutions inside the package, and a clone has them next to it.
    _KIT / "solutions" if (_KIT / "solutions").is_dir() else _KIT.parent / "solutions",
)
_added: dict[str, Course] = {}
PACKAGES: set[str] = set()
"""The names of the packages of the added courses."""


def added() -> tuple[Course, ...]:
    """The courses that `use_course` has added, oldest first."""
    return tuple(_added.values())


def is_in_handout() -> bool:
    """Whether this process uses the student version of a course, or runs in the folder of one."""
    here = None
    with suppress(ScenarioError, OSError):  # another program may have its own course.toml
        here = find_course(".")
    return any(course is not None and course.is_for_students for course in (here, *added()))


def is_course_module(name: str) -> bool:
    """Whether a module belongs to an added course."""
    return name.partition(".")[0] in PACKAGES


def is_protocol_module(name: str) -> bool:
    """Whether a module may define the base class of an exercise."""
    return name.startswith("clusterlab.protocols") or is_course_module(name)


def use_course(path: str | Path = ".") -> Course:
    """Make a lecturer's course available in this notebook or program.

    Afterward, you can import the course's package, and `check_exercise`, `predict` and
    a shared room's `ask` accept the names of its exercises and questions. A lab whose package is
    named like a built-in lab's adds to that lab. One that only has the same number replaces it.

    Args:
        path: The course's folder, any folder inside it, or a Python file that defines `EXERCISES`.

    Raises:
        ScenarioError: There is no course at this path, or its package name is already in use.
    """
    course = find_course(path)
    if course is None:
        raise ScenarioError(
            f"There is no {MANIFEST} in {Path(path).resolve()} or a folder above it. Keep the "
            "notebook inside the course's folder, or pass that folder to use_course."
        )
    if _added.get(course.package) != course:
        _import(course)
        _added[course.package] = course
        PACKAGES.add(course.package)
        if course.is_for_students:
            Recording(course.location / RECORDING).play_back()
    return course


def find_course(path: str | Path) -> Course | None:
    """Return the course that contains a path, or None. No code of the course is run."""
    start = Path(path).resolve()
    if not start.exists():
        raise ScenarioError(f"{path} doesn't exist. Check the path of the course.")
    if start.suffix == ".py" and start.is_file():
        return Course(start.stem, start)
    for folder in (start, *start.parents):
        if (manifest := folder / MANIFEST).is_file():
            content = load(manifest, _Manifest)
            package = content["package"]
            if not package.isidentifier() or not (folder / package / "__init__.py").is_file():
                problem = f"{package!r} must be a folder next to this file, with an __init__.py."
                raise content_error(manifest, "package", problem)
            is_for_students = content.get("audience") == "students"
            return Course(package, folder / package, folder / "solutions", is_for_students)
    return None


def _import(course: Course) -> None:
    file = course.code if course.is_single_file else course.code / "__init__.py"
    invalidate_caches()
    other = find_spec(course.package) if course.package.isidentifier() else None
    if other is not None and other.origin and Path(other.origin).resolve() != file:
        raise ScenarioError(
            f"The name {course.package} is already used by {other.origin}. Rename the course's "
            "package, or restart Python if you have loaded another copy of this course."
        )
    if course.is_single_file:
        if course.package not in sys.modules:
            spec = spec_from_file_location(course.package, file)
            assert spec is not None
            assert spec.loader is not None
            sys.modules[course.package] = module = module_from_spec(spec)
            spec.loader.exec_module(module)
        return
    # Subprocesses and Ray actors get this process's search path.
    sys.path.append(str(course.location))
    import_module(course.package)
