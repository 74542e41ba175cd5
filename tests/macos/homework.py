"""A small homework with an exercise, a bug hunt and a project, and answers to it."""

from pathlib import Path

from clusterlab.cli.system_checks import ANSWER, EXERCISE
from clusterlab.project.stages import find_tests

RELEASE = Path(__file__).parents[1] / "releases" / "61f692c7"
SKIPPED = ", ".join(f'"{test.id}" = 0' for test in find_tests(1)[1:])
TASKS = {
    EXERCISE: 'kind = "exercise"',
    "hunt-1": 'kind = "bug-hunt"',
    "store": f'kind = "project"\nstages = [1]\ntest_points = {{ {SKIPPED} }}',
}


def assignment(*tasks):
    listed = (f'[[tasks]]\nname = "{name}"\npoints = 2\n{TASKS[name]}\n' for name in tasks)
    return 'title = "Homework"\nsecret = "only for the compatibility tests"\n' + "".join(listed)


def answer(first_line="pass"):
    """A program that checks a correct answer, whose method runs `first_line` first."""
    code = ANSWER.replace("        for ", f"        {first_line}\n        for ")
    return (
        f"import time\nfrom clusterlab import check_exercise\n{code}\n"
        f"print(check_exercise({EXERCISE!r}, Answer))\n"
    )


def project(folder, first_line="pass"):
    """The files of a correct stage 1, whose server runs `first_line` before each operation."""
    store, sessions = ((RELEASE / "project" / f).read_text() for f in ("store.py", "sessions.py"))
    store = store.replace("        old = ", f"        {first_line}\n        old = ")
    return {f"{folder}/store.py": store, f"{folder}/sessions.py": sessions}


def solved_hunt():
    """The file of the student Ann Lee."""
    return (RELEASE / "grading" / "submissions" / "Ann Lee" / "hunt_1.py").read_text("utf-8")
