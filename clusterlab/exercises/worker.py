"""The process that checks an answer: `python -m clusterlab.exercises.worker EXERCISE`.

The examiner loads the exercise, and then reads the path of a folder from stdin. The folder contains
`request.json` and the pickled answer. The examiner writes its status to `progress` and its result
to `verdict.json` in the same folder, and creates `started` before it loads the answer. Those files
are its only output, and they never contain code.
"""

import json
import linecache
import logging
import os
import pickle
import signal
import sys
from pathlib import Path
from typing import Any

from clusterlab.exercises.catalog import exercises, find_exercise, mistakes
from clusterlab.exercises.courses import use_course
from clusterlab.exercises.evaluation import describe_error, evaluate, failed
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.stubs import replace_with_stubs
from clusterlab.runner.limits import (
    CPU_S,
    FILE_MIB,
    MEMORY_MIB,
    STARTED,
    forbid_side_effects,
    set_limits,
)
from clusterlab.runner.output import FirstLines
from clusterlab.runner.timeouts import start_watchdog

IDLE_S = 1200
"""How long an idle examiner waits for an answer before it exits, on systems with `SIGALRM`."""


def main() -> None:
    """Wait for an answer, check it, and write the verdict to the answer's folder."""
    set_limits(MEMORY_MIB, CPU_S, FSIZE=FILE_MIB << 20)
    mistakes(sys.argv[1])  # loads a built-in lab in advance
    exercises(sys.argv[1].partition("/")[0])
    if hasattr(signal, "alarm"):
        signal.alarm(IDLE_S)  # SIGALRM terminates this process
    folder = Path(os.fsdecode(sys.stdin.buffer.read()))
    if not folder.name:
        return  # the parent closed stdin without sending an answer
    if hasattr(signal, "alarm"):
        signal.alarm(0)
    os.chdir(folder / "here")
    request = json.loads((folder / "request.json").read_text(encoding="utf-8"))
    sys.path[:] = request["path"]
    for file, lines in request["sources"].items():
        linecache.cache[file] = (sum(map(len, lines)), None, lines, file)
    for location in request["courses"]:
        use_course(location)
    exercise = find_exercise(request["exercise"]) if request["exercise"] else None
    assert isinstance(exercise, Exercise | None)
    if exercise is not None:
        replace_with_stubs(exercise.base, (*exercise.writes, *exercise.hides))
    forbid_side_effects(folder)
    start_watchdog()
    leave(folder, STARTED, "")
    sys.stdout = sys.stderr = printed = FirstLines()
    logging.basicConfig(force=True)  # the records appear among the printed lines
    for name, level in request["log_levels"].items():
        logging.getLogger(name).setLevel(level)
    verdict = _judge(exercise, folder)
    verdict["printed"] = printed.shown()
    leave(folder, "verdict.json", json.dumps(verdict))
    os._exit(0)  # skips any threads and exit handlers that the answer left behind


def _judge(exercise: Exercise | None, folder: Path) -> dict[str, Any]:
    """Check the pickled answer. If `exercise` is None, the exercise was pickled with the answer."""
    try:
        answer, own = pickle.loads((folder / "answer").read_bytes())  # noqa: S301 - see `subprocess_check`
    except BaseException as error:  # noqa: BLE001 - every error becomes feedback
        return failed(describe_error(error, ""))
    if exercise is None:
        exercise = own
        replace_with_stubs(own.base, (*own.writes, *own.hides))
    return evaluate(exercise, answer, lambda text: leave(folder, "progress", text))


def leave(folder: Path, name: str, text: str) -> None:
    """Write a file atomically, because the parent process polls it."""
    part = folder / f"{name}.part"
    part.write_text(text, encoding="utf-8")
    part.replace(folder / name)


if __name__ == "__main__":
    main()
