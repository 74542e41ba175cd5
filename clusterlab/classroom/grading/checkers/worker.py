"""The process that checks one request: `python -m clusterlab.classroom.grading.checkers.worker`.

The request names a **checker**, which is a function that returns the verdict. It is called with the
request, and with a function to which it can report the finished parts of the verdict. No student's
code runs in this process, so the verdict travels over a pipe that such code can't reach.
"""

import sys
from pkgutil import resolve_name

from clusterlab.core.errors import ClusterlabError, NodeError, SandboxFailed, ScenarioError
from clusterlab.exercises.courses import use_course
from clusterlab.exercises.evaluation import failed
from clusterlab.runner.connection import Connection

DEFAULT_CHECKER = "clusterlab.classroom.grading.checkers.exercise:check_answer"


def main() -> None:
    """Send the verdict. If the grader itself fails, exit with the reason instead."""
    connection = Connection()
    request = connection.request
    try:
        for location, _ in request.get("courses", ()):
            use_course(location)
    except ClusterlabError as error:
        sys.exit(str(error))
    checker = resolve_name(request.get("checker", DEFAULT_CHECKER))
    connection.announce_ready()
    try:
        verdict = checker(request, connection.report)
    except SandboxFailed as error:
        sys.exit(error.reason)
    except (NodeError, ScenarioError) as error:
        verdict = failed(str(error))
    connection.finish(verdict)


if __name__ == "__main__":
    main()
