"""An answer that works in a notebook works in the grader, or the notebook shows a warning."""

from pathlib import Path

import pytest
from IPython.core.interactiveshell import InteractiveShell

from clusterlab.classroom.grading.remote.exercise_proxy import AnswerSandbox
from clusterlab.classroom.grading.submissions.cells import UnreadableError
from clusterlab.classroom.grading.submissions.notebooks import attempts_in
from clusterlab.core.node import Deliver, step
from clusterlab.exercises.source.answer_code import CODE_MAX
from clusterlab.exercises.source.grader_warning import warning_for
from clusterlab.protocols.raft import Raft, RequestVote
from clusterlab.workspace import progress
from tools.sample_class import notebook

CHECK = "check_exercise('12/histories', answer)"


def attempts(*cells):
    return attempts_in("x.ipynb", notebook(*cells))["12/histories"]


def value_in_sandbox(*cells):
    with AnswerSandbox(attempts(*cells)[0].source) as sandbox:
        return sandbox.loaded or {"error": sandbox.load_problem}


@pytest.mark.long
def test_imports_work_in_every_form():
    cells = (
        "from __future__ import annotations",
        "import numpy, clusterlab as cl, clusterlab.protocols.raft",
        "from clusterlab import *\nfrom math import *\nimport collections.abc, logging, sys",
        "from pprint import pprint\ntry:\n    import json\nexcept ImportError:\n    json = None",
        "logging.basicConfig(filename='log')\nlog = logging.getLogger('mine')",
        "log.addHandler(logging.FileHandler('log'))",
        """def local(size: numpy.int64) -> Undefined:
            from clusterlab import majority as most
            import heapq
            log.warning('%s', size); pprint(size); print(size, file=sys.stderr)
            return heapq.nlargest(1, [most(size)])[0]""",
        "answer = (cl.majority(3), majority(5), local(7), floor(1.5), json.dumps(1))",
        "answer += (cl.WORLD == WORLD, clusterlab.protocols.raft.VoteReply.__name__)",
        "answer += (collections.abc.Set.__name__,)",
        CHECK,
    )
    assert value_in_sandbox(*cells) == {"value": (2, 3, 4, 1, "1", True, "VoteReply", "Set")}
    assert attempts(*cells)[0].unavailable == ()


@pytest.mark.long
def test_cells_may_have_been_run_in_any_order():
    cells = (
        "limit = 1\ndef scaled(): return limit * helper()",
        "first = scaled(); cluster = Cluster(); limit = 2",
        "table = {}\nfor key in 'ab':\n    table[key] = BASE",
        f"answer = (first, scaled(), table['b'])\n{CHECK}",
        "def helper(): return floor(BASE)",
        "from math import floor\nBASE = 10",
    )
    assert value_in_sandbox(*cells) == {"value": (10, 20, 10)}


def test_an_answer_keeps_its_own_fields_and_classes():
    """Python 3.14 no longer stores annotations in a class's `__dict__`."""
    source = """
from dataclasses import dataclass
from enum import Enum
from typing import ClassVar
from clusterlab import Raft, durable

class Mood(Enum):
    CALM = 1

@dataclass
class Tally:
    requests: int = 0

class Mine(Raft):
    STEP: ClassVar[int] = 2
    tally: Tally = durable(Tally())
    mood: Mood = durable(Mood.CALM)

    def on_request_vote(self, src, m):
        self.tally.requests += Mine.STEP * self.mood.value
"""
    (attempt,) = attempts(source, "check_exercise('12/histories', Mine)")
    with AnswerSandbox(attempt.source, Raft) as sandbox:
        node, *_ = sandbox.class_proxy(Raft).group(3)
        for _ in range(2):
            node = step(node, Deliver("n2", RequestVote(0, 0, 0))).node
        assert node.tally.requests == 4
        assert "STEP" not in sandbox.loaded["fields"]


@pytest.mark.parametrize(
    "cell",
    [
        f"%time {CHECK}",
        f"%timeit -n 1 -r1 {CHECK}",
        f"result = %time {CHECK}",
        f"%%time\n!ls\n{CHECK}",
        f"# {CHECK}",
        f"assert clusterlab.{CHECK}",
        f"if True:\n    print({CHECK})",
        "check_exercise(answer=answer, name='12/histories')",
        "name = '12/histories'\ncheck_exercise(name, answer)",
        "from clusterlab import check_exercise as check\ncheck('12/histories', answer)",
    ],
)
def test_a_check_is_found_however_it_is_called(cell):
    assert attempts("answer = 1", cell) == attempts("answer = 1", CHECK)


def test_every_attempt_is_kept_and_the_latest_comes_first():
    found = attempts(*(f"answer = {number}\n{CHECK}" for number in range(5)), "answer = 5")
    assert [attempt.source.sources[0][1][-1] for attempt in found] == list("432105")


def test_a_class_that_was_never_checked_is_recognized_by_its_methods():
    text = "import load\nclass Mine(load.Coordinator):\n    def on_hedge_due(self, t): ..."
    shapes = {"01/a": ("Coordinator", ("on_hedge_due",)), "01/b": ("Coordinator", ("on_reply",))}
    assert list(attempts_in("mine.py", text, shapes)) == ["01/a"]


def test_too_much_code_is_refused():
    with pytest.raises(UnreadableError, match="characters of code"):
        attempts("#" * (CODE_MAX + 1))


@pytest.mark.parametrize(
    ("cell", "named"),
    [
        ("import numpy as np\nanswer = np.e", "import numpy"),
        ("from helpers import *\nanswer = helper", "from helpers import *"),
        ("%run helpers.py\nanswer = helper", "`helper`"),
        ("with open('answers') as file:\n    answer = file.read()", "`open`"),
        ("from time import sleep as nap\ndef answer(): nap(1)", "`time.sleep`"),
        ("import os\nanswer = os.listdir()", "`os.listdir`"),
        ("def answer():\n    import socket", "import socket"),
        ("import clusterlab as cl\nanswer = cl.Cluster", "cl.Cluster"),
        ("from clusterlab.course.lab_12_x import answers as answer", "clusterlab.course"),
    ],
)
def test_the_warning_names_what_the_grader_lacks(cell, named):
    assert named in warning_for("12/histories", [cell, CHECK], {"helper"})


def test_the_warning_disappears_once_the_answer_is_fixed():
    history = ["import numpy\nanswer = numpy.e", CHECK, "answer = 2.7", CHECK]
    assert warning_for("12/histories", history, {"numpy"}) == ""


def test_a_check_that_the_grader_cannot_find_gets_a_warning():
    history = ["for name in names:\n    check_exercise(name, answer)"]
    assert "may not find this answer" in warning_for("12/histories", history, ())


def test_check_exercise_shows_the_warning_in_a_notebook(tmp_path, monkeypatch):
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    (path,) = Path("solutions").glob("12_*/*.ipynb")
    solution = attempts_in(path.name, path.read_text(encoding="utf-8"))["12/histories"][0]
    shell = InteractiveShell.instance()
    try:
        shell.run_cell(f"{solution.source.sources[0][1]}\nanswer = answers", store_history=True)
        for extra, is_warned in (("", False), ("import socket\nanswer = socket and answer", True)):
            cell = f"from clusterlab import check_exercise\n{extra}\nresult = {CHECK}"
            assert shell.run_cell(cell, store_history=True).success
            assert shell.user_ns["result"].ok
            assert ("`import socket`" in str(shell.user_ns["result"])) is is_warned
    finally:
        InteractiveShell.clear_instance()


@pytest.mark.long
def test_the_grader_has_everything_that_the_solutions_need():
    found = [
        attempt
        for path in Path("solutions").glob("*/*.ipynb")
        for versions in attempts_in(path.name, path.read_text(encoding="utf-8")).values()
        for attempt in versions
    ]
    assert found
    assert [(a.exercise, a[2:]) for a in found if a.unavailable or a.undefined or a.error] == []


@pytest.mark.long
def test_logging_warnings_and_breakpoints_do_nothing_however_they_are_configured():
    cells = (
        "import logging, warnings\nfrom logging.handlers import RotatingFileHandler",
        """def make_logger():
            logger = logging.getLogger('mine')
            logger.addHandler(RotatingFileHandler('/log', maxBytes=10))
            logger.setLevel(logging.DEBUG)
            return logger""",
        """log = make_logger()\ndef answer():
            logging.disable(logging.NOTSET); warnings.simplefilter('error')
            log.debug('here', stack_info=True); warnings.warn('careful'); breakpoint()
            return 7""",
        f"answer = answer()\n{CHECK}",
    )
    assert value_in_sandbox(*cells) == {"value": 7}
    assert attempts(*cells)[0].unavailable == ()
