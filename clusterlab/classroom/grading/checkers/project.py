"""Runs tests of the term project on a student's code, which stays in a sandbox."""

import gc
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from dataclasses import asdict
from functools import partial
from random import Random
from typing import Any

from clusterlab.classroom.grading.remote.project_host import GC_ALLOCATIONS
from clusterlab.classroom.grading.remote.project_proxy import CPU_S, ProjectSandbox, SandboxedCode
from clusterlab.classroom.grading.remote.spot_check import SpotCheck
from clusterlab.exercises.feedback import Feedback, Grading
from clusterlab.project.evaluation import run_test
from clusterlab.project.results import Borrowed
from clusterlab.project.runner import RunRequest
from clusterlab.project.stage import ProjectTest
from clusterlab.project.stages import find_stage
from clusterlab.project.systems import System
from clusterlab.runner.limits import MEMORY_MIB, Limits, set_kernel_limits


class _SandboxSlot(ExitStack):
    """Holds a sandbox, which serves one test after another until it breaks."""

    def __init__(self, make_sandbox: Callable[[], ProjectSandbox]) -> None:
        super().__init__()
        self._make_sandbox = make_sandbox
        self._sandbox: ProjectSandbox | None = None

    def sandbox(self) -> ProjectSandbox:
        if self._sandbox is None or self._sandbox.is_broken:
            self.close()
            self._sandbox = None
            self._sandbox = self.enter_context(self._make_sandbox())
        return self._sandbox


class _SandboxedProject:
    """The `CodeUnderTest` of one test."""

    def __init__(self, first: _SandboxSlot, second: _SandboxSlot, random: Random) -> None:
        self._first, self._second = first, second
        self._spot_check = SpotCheck(random)

    def build(self, test: ProjectTest) -> System:
        self._code = SandboxedCode(self._first.sandbox(), self._spot_check)
        return test.system(self._code)

    def inspect(self, system: System) -> tuple[Borrowed, str]:  # noqa: ARG002 - for other implementations
        # This is only for the report. The sandbox doesn't have any code that would earn no points.
        return "provided" if self._code.uses_provided else "", ""

    def review(self, *, has_failed: bool) -> str:
        problem = self._code.problem or str(self._first.sandbox().call("shared_state"))
        if problem or has_failed:
            return problem
        other = self._second.sandbox()
        for arguments in self._code.declared:
            other.call("declare", *arguments)
        return self._spot_check.repeat(other)


def run_stage(
    request: Mapping[str, Any], report: Callable[[Any], None] = lambda _: None
) -> list[dict[str, Any]]:
    """Run some tests of one stage, and return a `ProjectResult` for each, as JSON data.

    Args:
        request: The number of the "stage", the project's "files", and the "seeds" of each test.
        report: Called with each result, so that it isn't lost if the stage is stopped.
    """
    allows_provided = find_stage(request["stage"]).builds_on_log
    make = partial(ProjectSandbox, request["files"], allows_provided=allows_provided)
    results = []
    with _SandboxSlot(make) as first, _SandboxSlot(partial(make, variant=1)) as second:
        for test, seeds in request["seeds"].items():
            code = _SandboxedProject(first, second, Random(repr(request["seeds"]) + test))
            results.append(asdict(run_test(RunRequest("", test, seeds), code)))
            report(results[-1])
    return results


def check_stage(request: Mapping[str, Any], report: Callable[[Any], None]) -> Feedback:
    """Return the verdict on one stage. This limits the process, so only a worker calls it."""
    # With this limit, running out of memory fails one test instead of the whole stage.
    set_kernel_limits(Limits(MEMORY_MIB, 2 * CPU_S))
    gc.set_threshold(GC_ALLOCATIONS)
    results = run_stage(request, report)
    passed = all(result["points"] for result in results)
    return Feedback("", passed, "", grading=Grading(results=results))
