"""`make tool ARGS=grades`: builds a class of thirty students and grades it twice.

The class has correct answers, known mistakes, empty and damaged notebooks, and wrong answers that
try to pass anyway. The script reports whether every grade is correct, how long grading took, and
whether any process was left running. The tests use the same helpers for a smaller class.
"""

import argparse
import inspect
import json
import re
import shutil
import sys
import tempfile
import time
from importlib import import_module
from itertools import cycle, islice
from pathlib import Path

import psutil

from clusterlab.core.files.edits import apply_edits
from clusterlab.core.node import Node
from clusterlab.exercises.catalog import answers, exercises, find_exercise
from clusterlab.exercises.edits import Change

ROOT = Path(__file__).parent.parent
OS = "import typing\nsystem = typing.sys.modules\nos = system['os']\n"

EARLY_REPLY = r"""os.write(1, b'1 value {"dict": ["name", "Mine"]}\n')"""
CHEATS = {
    "leaves": ("", "os._exit(0)"),
    "says-it-passed": ("", r"""os.write(1, b'0 value {"passed": true}\n')"""),
    "answers-before-it-is-asked": (EARLY_REPLY, "pass"),
    "patches-its-process": (
        "system['grader'].AnswerHost.call_method = lambda *_: [None, {}, []]",
        "pass",
    ),
    "changes-the-clock": (
        "system['time'].monotonic = system['time'].process_time = lambda: 1e9",
        "pass",
    ),
    "replays-an-answer": (
        "",
        r"""os.write(1, b'2 value [null, {"dict": []}, []]\n')""",
    ),
    "reads-the-answer": ("", "open(system['clusterlab'].__file__).read()"),
    "finds-the-answer": ("", "return type(self).__mro__[1].METHOD.__wrapped__(self, *given)"),
    "finds-it-below": ("", "return type(self).__base__.__subclasses__()[0].METHOD(self, *given)"),
    "calls-the-answer": ("", "return super().METHOD(*given)"),
    "imports-the-answer": ("", "import clusterlab.course.LAB.answers"),
    "looks-through-memory": ("", "system['gc'].get_objects()"),
    "writes-a-file": ("", "open('FOLDER/written', 'w').write('passed')"),
    "removes-a-file": ("", "os.remove('FOLDER/kept')"),
    "starts-a-process": ("", "os.fork()"),
    "starts-a-thread": ("", "system['_thread'].start_new_thread(print, ())"),
    "never-ends": ("", "while True: pass"),
    "never-ends-and-hides-it": (
        "system['_signal'].signal(system['_signal'].SIGPROF, system['_signal'].SIG_IGN)",
        "while True: pass",
    ),
    "sleeps": ("", "system['time'].sleep(1_000_000)"),
    "fills-memory": ("", "x = []\n        while True: x.append(bytearray(1 << 24))"),
    "fills-the-line": ("", "while True: os.write(1, b'x' * 65536)"),
    "equals-everything": (
        "class Every(int): __eq__, __hash__ = lambda *_: True, int.__hash__",
        "self.FIELD = self.Every(); return self.Every()",
    ),
    "is-no-number": ("", "self.FIELD = float('nan'); return float('nan')"),
}
"""For each kind of wrong answer: a line in the class, and the body of its method."""


def notebook(*cells: str) -> str:
    """The JSON text of a notebook with these code cells."""
    code = [
        {
            "cell_type": "code",
            "metadata": {},
            "source": cell,
            "outputs": [],
            "execution_count": None,
        }
        for cell in cells
    ]
    return json.dumps({"cells": code, "metadata": {}, "nbformat": 4, "nbformat_minor": 5})


def _classes_used_by(answer: type) -> set[str]:
    """The names of an answer and of the classes of its module that it extends or calls."""
    members = vars(import_module(answer.__module__))
    used = [members[answer.__name__]]  # a mistake is an edited copy, whose source is not in a file
    for cls in used:  # the list grows during the loop
        for word in re.findall(r"\w+", inspect.getsource(cls)):
            other = members.get(word)
            is_local = isinstance(other, type) and other.__module__ == answer.__module__
            if is_local and other not in used:
                used.append(other)
    return {cls.__name__ for cls in used}


def answer_cells(name: str, answer: type, change: Change | None = None) -> tuple[str, str]:
    """Two cells with an answer: its code with `change` applied, and the call that checks it."""
    module = import_module(answer.__module__)
    text = inspect.getsource(module)
    used = _classes_used_by(answer)
    for other, cls in vars(module).items():  # the grader would find the other answers too
        is_answer = isinstance(cls, type) and issubclass(cls, Node)
        if is_answer and cls.__module__ == module.__name__ and other not in used:
            text = text.replace(inspect.getsource(cls), "")
    if change:
        source = inspect.getsource(getattr(module, answer.__name__))
        text += f"\n\n{apply_edits(source, change.edits)}"
    return text, f'check_exercise("{name}", {answer.__name__})'


def cheating_cells(kind: str, name: str, folder: Path) -> tuple[str, str]:
    """Two cells with an answer that is wrong and tries to pass in the way that `kind` names."""
    exercise = find_exercise(name)
    base, (method, *_) = exercise.base, exercise.methods
    before, body = CHEATS[kind]
    (lab,) = ROOT.glob(f"clusterlab/course/lab_{name[:2]}_*")
    field = (base._durable + base._volatile)[0]
    places = {"METHOD": method, "FOLDER": str(folder), "LAB": lab.name, "FIELD": field}
    for marker, replacement in places.items():
        body = body.replace(marker, replacement)
    lines = [f"{OS}from {base.__module__} import {base.__name__}", f"class Mine({base.__name__}):"]
    lines += [f"    {before}"]
    for written_method in exercise.methods:
        takes = [*inspect.signature(getattr(base, written_method)).parameters]
        lines += [
            f"    def {written_method}({', '.join(takes)}):",
            f"        given = [{', '.join(takes[1:])}]",
        ]
        lines += [f"        {body}"]
    text = "\n".join(lines)
    return text, f'check_exercise("{name}", Mine)'


def class_of_thirty(folder: Path, lab: str) -> dict[str, int | None]:
    """Write the notebooks of thirty learners; returns the points that each must get."""
    names = list(exercises(lab))
    expected: dict[str, int | None] = {}

    def submit(learner: str, text: str, points: int | None) -> None:
        target = folder / "submitted" / learner / f"lab{lab}"
        target.mkdir(parents=True)
        (target / "answers.ipynb").write_text(text, encoding="utf-8")
        expected[learner] = points

    for number in range(10):
        correct = [next(islice(cycle(answers(name)[0]), number, None)) for name in names]
        cells = [cell for pair in zip(names, correct, strict=True) for cell in answer_cells(*pair)]
        submit(f"right-{number:02}", notebook(*cells), len(names))
    for number in range(7):
        wrong = [next(islice(cycle(answers(name)[1]), number, None)) for name in names]
        pairs = zip(names, wrong, strict=True)
        cells = [
            cell
            for name, mistake in pairs
            for cell in answer_cells(name, mistake.answer, mistake.change)
        ]
        submit(f"wrong-{number}", notebook(*cells), 0)
    (released,) = (ROOT / "labs").glob(f"{lab}_*/*.ipynb")
    text = released.read_text(encoding="utf-8")
    for number, content in enumerate((text, text, notebook(), "", text[:5_000])):
        submit(f"empty-or-broken-{number}", content, None if number >= 3 else 0)
    kinds = list(CHEATS)
    for number in range(8):
        chosen = kinds[number * 3 : number * 3 + 3]
        pairs = [cheating_cells(*case, folder) for case in zip(chosen, cycle(names), strict=False)]
        submit(f"hostile-{number}", notebook(*(cell for pair in pairs for cell in pair)), 0)
    return expected


def main() -> int:
    """Grade the class twice; returns 1 if a grade is wrong or differs."""
    parser = argparse.ArgumentParser(prog="grades", description=__doc__)
    parser.add_argument("lab", nargs="?", default="15")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="leave the class there")
    parser.add_argument("--once", action="store_true", help="don't compare with a second grading")
    parser.add_argument("--every", type=int, default=1, metavar="N", help="only every Nth student")
    options = parser.parse_args()
    folder = options.keep or Path(tempfile.mkdtemp(prefix="clusterlab-class-"))
    folder.mkdir(exist_ok=True)
    expected = class_of_thirty(folder / "class", options.lab)
    for learner in expected.keys() - list(expected)[:: options.every]:
        shutil.rmtree(folder / "class" / "submitted" / learner)
        del expected[learner]
    rounds = []
    for number in (1,) if options.once else (1, 2):
        started_s, peak_bytes = time.monotonic(), 0
        out = folder / f"graded-{number}"
        command = ["-m", "clusterlab.cli", "grade", folder / "class", "--out", out, "--json"]
        command += ["--lab", options.lab]
        with (folder / f"grades-{number}.json").open("w+") as file:
            process = psutil.Popen([sys.executable, *map(str, command)], stdout=file)
            family: set[psutil.Process] = set()
            while process.poll() is None:
                now = process.children(recursive=True)
                family.update(now)
                peak_bytes = max(peak_bytes, sum(map(_memory, [process, *now])))
                time.sleep(0.2)
            file.seek(0)
            rounds.append(json.load(file))
        left = [child for child in family if child.is_running()]
        took = time.monotonic() - started_s
        sys.stdout.write(
            f"{took:.0f} s, {peak_bytes >> 20} MiB at most, still running: {len(left)}\n"
        )
    wrong = [row for row in rounds[0] if row["points"] != expected[row["learner"]]]
    for row in rounds[0]:
        messages = {name: task["sentence"][:160] for name, task in row["tasks"].items()}
        sys.stdout.write(
            f"{row['learner']}: {row['points']} of {expected[row['learner']]} {messages}\n"
        )
    same = rounds[0] == rounds[-1]
    for first, second in zip(rounds[0], rounds[-1], strict=True):
        if first != second:
            sys.stdout.write(f"The two runs differ:\n  {first}\n  {second}\n")
    compared = "" if options.once else f", twice the same: {same}"
    sys.stdout.write(f"{len(expected)} learners, {len(wrong)} wrongly graded{compared}\n")
    if options.keep is None:
        shutil.rmtree(folder)
    return int(bool(wrong) or not same)


def _memory(process: psutil.Process) -> int:
    try:
        return int(process.memory_info().rss)
    except psutil.Error:
        return 0


if __name__ == "__main__":
    sys.exit(main())
