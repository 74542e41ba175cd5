"""The process that checks one request: `python -m clusterlab.classroom.grading.checkers.worker`.

The request names a **checker**, which is a function that returns the verdict. It is called with the
request, and with a function to which it can report the finished parts of the verdict. No student's
code runs in this process, so the verdict travels over a pipe that such code can't reach.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from pkgutil import resolve_name
from tempfile import TemporaryDirectory

from clusterlab.core.errors import ClusterlabError, NodeError, SandboxFailed, ScenarioError
from clusterlab.core.files.text import read_text
from clusterlab.exercises.courses import MANIFEST, find_course, use_course
from clusterlab.exercises.feedback import Feedback, failed
from clusterlab.exercises.source.markers import student_modules, without_hidden_tests
from clusterlab.runner.connection import Connection

DEFAULT_CHECKER = "clusterlab.classroom.grading.checkers.exercise:check_answer"


def main() -> None:
    """Send the verdict. If the grader itself fails, exit with the reason instead."""
    connection = Connection()
    request = connection.request
    with ExitStack() as stack:
        try:
            for location, _ in request.get("courses", ()):
                if request.get("is_public"):
                    use_course(stack.enter_context(_public_version(location)))
                else:
                    use_course(location)
        except ClusterlabError as error:
            sys.exit(str(error))
        verdict = _check(connection)
    connection.finish(verdict.to_json())


@contextmanager
def _public_version(location: str) -> Iterator[Path]:
    """Write a course's code without its hidden tests to a temporary folder, and yield its location.

    The solutions stay, so that only a test can make the public verdict differ from the full one.
    The sandbox never gets them.
    """
    course = find_course(location)
    assert course is not None
    names = student_modules(course)
    files = {name: without_hidden_tests(read_text(course.code.parent / name)) for name in names}
    for path in course.files():
        if path.name == "rules.toml":
            files[path.relative_to(course.code.parent).as_posix()] = read_text(path)
    files[MANIFEST] = f'package = "{course.package}"\n'
    with TemporaryDirectory(prefix="clusterlab-course-") as folder:
        for name, text in files.items():
            Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
            Path(folder, name).write_text(text, encoding="utf-8")
        yield Path(folder, course.code.name if course.is_single_file else "")


def _check(connection: Connection) -> Feedback:
    request = connection.request
    checker: Callable[..., Feedback] = resolve_name(request.get("checker", DEFAULT_CHECKER))
    connection.announce_ready()
    try:
        return checker(request, connection.report)
    except SandboxFailed as error:
        sys.exit(error.reason)
    except (NodeError, ScenarioError) as error:
        return failed(str(error))


if __name__ == "__main__":
    main()
