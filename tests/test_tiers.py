"""Markers decide which command runs a test."""

import pytest

from tests.test_conftest import run_pytest

MARKED = """
import pytest

def test_plain(): ...

@pytest.mark.long
@pytest.mark.extra(except_for=["sim"])
@pytest.mark.parametrize("case", ["sim", "sim-3", "simple"])
def test_cases(case): ...

@pytest.mark.extra(release_only=True)
def test_hours(): ...
"""


@pytest.mark.long
def test_each_test_is_in_the_tier_of_its_markers(tmp_path):
    def listed(tier, thorough=""):
        options = ["--collect-only", "-q", "--tier", tier]
        output = run_pytest(tmp_path, MARKED, *options, CLUSTERLAB_THOROUGH=thorough)[1]
        return [line.partition("::test_")[2] for line in output.splitlines() if "::" in line]

    assert listed("long") == ["cases[sim]", "cases[sim-3]"]
    assert listed("extra") == ["cases[simple]"]
    assert listed("extra", thorough="1") == ["cases[simple]", "hours"]


@pytest.mark.extra
def test_an_exception_for_a_case_that_does_not_exist_is_refused(tmp_path):
    code, output = run_pytest(tmp_path, MARKED.replace('["sim"]', '["live"]'))
    assert code != 0
    assert "`except_for` names 'live', but the cases are test_cases[sim]" in output
