"""A fixed sample of `make tool ARGS="cell-order --stray 50 --seeds 1 2 3"`."""

import os
import re
import subprocess
import sys

import pytest

from tools.labs.notebooks import NAMES, ROOT, path_of

CORE = ["00", "01", "05", "09", "12", "14", "15", "16", "33"]
WITH_VIEW = [
    name[:2] for name in NAMES if "watch(" in path_of("solutions", name).read_text(encoding="utf-8")
]
ELECTIVES = [lab for lab in WITH_VIEW if lab not in CORE]


@pytest.mark.extra
@pytest.mark.skipif(not hasattr(os, "fork"), reason="each run is a forked process")
@pytest.mark.parametrize(
    ("labs", "runs"),
    [
        pytest.param(CORE, 3, id="core"),
        pytest.param(ELECTIVES, 1, id="electives"),
    ],
)
def test_a_learner_who_presses_extra_buttons_is_told_nothing_false(labs, runs):
    command = [sys.executable, "-m", "tools.labs.cell_order", *labs, "--stray", str(runs)]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    assert re.findall(r"(?m)^(\d\d): .*\b[1-9]\d* runs", done.stdout) == labs
