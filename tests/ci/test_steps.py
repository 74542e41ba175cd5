"""Every make target, command and kind of test is run by `.ci/run` or by `make release-check`."""

import argparse
import importlib.util
import re
import shlex
import subprocess
from collections.abc import Iterator

import pytest
import yaml

from clusterlab.cli import parser
from tests.ci.installed_wheel import SESSIONS
from tools.__main__ import TOOLS
from tools.ci.steps import BUDGET_MINUTES, CI, RELEASE, ROOT, SUITES

MAKEFILE = (ROOT / "Makefile").read_text(encoding="utf-8")
PREREQUISITES = {
    target: set(rest.split()) for target, rest in re.findall(r"(?m)^([a-z-]+):([^#\n]*)", MAKEFILE)
}
DOCUMENTED = set(re.findall(r"(?m)^([a-z-]+):.*## ", MAKEFILE))
RUN_INDIRECTLY = {
    "lab": ("tools/bench/install.py", '["make", "lab"]'),
    "extra-check": (".github/workflows/release-check.yml", "make extra-check"),
    "release-check": (".github/workflows/release-check.yml", "make release-check"),
}
"""Targets that no step names, with the file that runs each one and the text that does."""
ONLY_BEFORE_A_RELEASE = {"thorough"}
TOOLS_WITHOUT_A_STEP = {
    "walkthrough",
    "record-lab-20",
    "record-lab-31",
    "record-lab-32",
    "record-links",
}


def targets_of(steps) -> set[str]:
    named = {target for step in steps for target in re.findall(r"\bmake ([a-z-]+)", step.script)}
    return named.union(*(PREREQUISITES[target] for target in named))


def workflow(name: str) -> dict:
    return yaml.safe_load((ROOT / ".github/workflows" / name).read_text(encoding="utf-8"))


def test_ci_runs_every_make_target_that_a_release_check_does_not() -> None:
    assert DOCUMENTED - targets_of(CI) - RUN_INDIRECTLY.keys() == ONLY_BEFORE_A_RELEASE
    assert targets_of(RELEASE) >= ONLY_BEFORE_A_RELEASE
    for path, text in RUN_INDIRECTLY.values():
        assert text in (ROOT / path).read_text(encoding="utf-8")


def test_make_lists_every_target_and_at_most_twenty() -> None:
    assert PREREQUISITES.keys() == DOCUMENTED
    assert len(DOCUMENTED) <= 20


def test_every_tool_exists_and_a_step_runs_it() -> None:
    steps = [step for suite in SUITES.values() for step in suite]
    scripts = [step.script for step in steps]
    scripts += [needed.install or "" for step in steps for needed in step.requires]
    run = set(re.findall(r"make tool ARGS=['\"]?([\w-]+)", "\n".join(scripts)))
    assert run == TOOLS.keys() - TOOLS_WITHOUT_A_STEP
    for tool in TOOLS.values():
        assert all(importlib.util.find_spec(module.split()[0]) for module in tool.modules)


def commands(parent: argparse.ArgumentParser) -> Iterator[list[str]]:
    """The words that select each command or subcommand, without aliases."""
    groups = [one for one in parent._actions if isinstance(one, argparse._SubParsersAction)]
    if not groups:
        yield []
    for group in groups:
        for child, name in {child: name for name, child in reversed(group.choices.items())}.items():
            yield from ([name, *words] for words in commands(child))


def test_ci_runs_every_command_from_the_wheel() -> None:
    run = [shlex.split(command.arguments) for session in SESSIONS.values() for command in session]
    offered = list(commands(parser()))
    assert ["project", "test"] in offered
    assert [words for words in offered if words not in [one[: len(words)] for one in run]] == []


def test_the_tests_that_have_their_own_steps_are_where_those_steps_look() -> None:
    marker = re.compile(r"mark\.(cassandra|slurm)\b")
    files = [
        path for path in ROOT.glob("tests/**/test_*.py") if marker.search(path.read_text("utf-8"))
    ]
    assert files
    for path in files:
        assert any(str(path.relative_to(ROOT)) in step.script for step in CI), path


@pytest.mark.parametrize("suite", SUITES)
def test_steps_have_unique_names_and_valid_scripts(suite: str) -> None:
    steps = SUITES[suite]
    assert len({step.name for step in steps}) == len(steps)
    subprocess.run(["bash", "-n", "-c", "\n".join(step.script for step in steps)], check=True)


@pytest.mark.parametrize("suite", BUDGET_MINUTES)
def test_the_budgets_fit_the_suite(suite: str) -> None:
    foreground = background = 0.0
    for step in SUITES[suite]:
        if step.in_background:
            background = max(background, foreground) + step.budget_minutes
        else:
            foreground += step.budget_minutes
    assert max(foreground, background) <= BUDGET_MINUTES[suite]


def test_each_release_step_fits_in_a_github_job() -> None:
    job_minutes = workflow("release-check.yml")["jobs"]["check"]["timeout-minutes"]
    assert max(step.limit_minutes for step in RELEASE) + 30 <= job_minutes <= 360


def test_a_release_is_published_only_after_all_checks() -> None:
    jobs = workflow("release.yml")["jobs"]
    called = {jobs[name].get("uses", "").rpartition("/")[2] for name in jobs["upload"]["needs"]}
    assert called >= {"test.yml", "release-check.yml"}
    assert {"run": ".ci/run"} in workflow("test.yml")["jobs"]["test"]["steps"]
