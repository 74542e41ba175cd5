"""Runs the project's tests from pytest or from your editor. Add your own tests below.

For example, `pytest -x -k 1/` runs stage 1 and stops at the first failure.
"""

from pathlib import Path

import pytest

from clusterlab.project import project_tests, require_pass


@pytest.mark.parametrize("test", project_tests())
def test_project(test):
    require_pass(Path(__file__).parent, test)
