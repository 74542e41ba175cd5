"""Finds the changes to a project that break the rule of one stage.

A project has hundreds of possible changes. So the unchanged code runs first, with probes, and a
change is tried only in the runs that trigger it. Code that an earlier stage needs comes last.
"""

import ast
import copy
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from random import Random
from typing import Any, NotRequired, TypeAlias, TypedDict

from clusterlab.check.invariants.clients import LINEARIZABLE
from clusterlab.check.invariants.replicas import ONE_LEADER_PER_EPOCH
from clusterlab.classroom.grading.checkers.reproducible import SHRINK_STEPS_MAX
from clusterlab.classroom.grading.quizzes import host
from clusterlab.classroom.grading.quizzes.changes import Change
from clusterlab.classroom.grading.quizzes.findings import (
    Damage,
    Finding,
    steps_of,
    unless_it_raises,
)
from clusterlab.classroom.grading.quizzes.program import Block, Program, edits_in
from clusterlab.classroom.grading.remote.project_proxy import ProjectSandbox, SandboxedCode
from clusterlab.classroom.grading.remote.spot_check import SpotCheck
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.content import load
from clusterlab.core.trace import no_garbage_collection
from clusterlab.exercises.searches import EXPLAINED_EVENTS_MAX
from clusterlab.fuzz.monitor import ViolationError
from clusterlab.fuzz.shrinker.pipeline import shrink_trace
from clusterlab.histories.linearizability import check_linearizability
from clusterlab.project.run import STEPS_MAX, ExpectationError, Run
from clusterlab.project.stage import ScriptedTest
from clusterlab.project.stages import find_stage, find_tests

CHANGES_MAX, HELPER_LINES_MAX = 30, 6
"""The search is limited by counts, so that a sheet is the same on every machine."""
ABOUT_CRASHES = (2, 3, 5)
"""The stages in which to ask why a field is durable."""
FIRST_WITH_STORE = 6
"""Until this stage, even an election runs most of the code of the log."""


class Focus(TypedDict):
    """An entry of `stages.toml`."""

    tests: dict[str, int]
    earlier: NotRequired[list[str]]
    basic: NotRequired[str]


FOCUS = load(Path(__file__).with_name("stages.toml"), dict[str, Focus])
_Case: TypeAlias = tuple[str, int]
"""A test and a seed."""
_Seen: TypeAlias = set[tuple[ast.expr, bool | None]]
"""The expressions that a run evaluated, each with its truth values and with None."""


class _Sandbox(ProjectSandbox):
    host = host.__name__

    def __init__(self, sources: Iterable[tuple[str, str]], stage: int) -> None:
        super().__init__(dict(sources), allows_provided=find_stage(stage).builds_on_log)

    def play(self, name: str, seed: int, steps_max: int = STEPS_MAX) -> tuple[Run, Damage | None]:
        """Run one seed of a scripted test. A limit saves waiting for a cluster that is stuck."""
        (test,) = find_tests(name)
        assert isinstance(test, ScriptedTest)
        run = Run(test.system(SandboxedCode(self, SpotCheck(Random(0)))), seed, test.network)
        run.steps.hooks.append(lambda *_: run.expect(run.steps.count <= steps_max, "It is stuck."))
        unmet = None
        try:
            with no_garbage_collection():
                test.script(run)
        except ViolationError as error:
            return run, Damage(error.violations[0].explanation, error.violations[0].property)
        except ExpectationError as error:
            unmet = Damage(str(error))
        if run.system.spec is not None and len(run.sim.history):
            verdict = check_linearizability(run.sim.history, run.system.spec)
            if verdict.violation is not None:
                return run, Damage(verdict.message, LINEARIZABLE)
        return run, unmet

    def with_steps(self, run: Run, damage: Damage) -> Damage:
        """Add the steps of the shrunk run, or what the test did if that is shorter."""
        properties = [each for each in run.properties if each.name == damage.property]
        spec = run.system.spec if damage.property == LINEARIZABLE else None
        with suppress(ScenarioError):
            small = shrink_trace(
                run.sim.trace,
                run.nodes,
                properties,
                spec=spec,
                search_s=0,
                steps_max=SHRINK_STEPS_MAX,
            )
            story, nodes = small.story(), {node.id: node for node in run.nodes}
            pairs = zip(steps_of(story), story.sentences, strict=True)
            steps = [self._with_names(text, nodes[step.node]) for text, step in pairs]
            if len(steps) <= max(EXPLAINED_EVENTS_MAX, len(run.action_log)):
                return Damage(small.explanation, damage.property, steps)
        return damage._replace(steps=[f"At {ms:,.0f} ms, {text}." for ms, text in run.action_log])

    def _with_names(self, text: str, node: Any) -> str:
        if not hasattr(node, "_class_name"):  # one of the test's own nodes
            return text
        names = dict(enumerate(self.call("field_names", node._class_name)))
        return re.sub(r"\bfield[_ ](\d+)", lambda m: str(names.get(int(m[1]), m[0])), text)


def findings_in_stage(
    program: Program, stage: int, random: Random, *, is_practice: bool
) -> Iterator[Finding]:
    """Yield the harmful changes to a stage that passes its tests."""
    focus, subject = FOCUS[str(stage)], f"stage {stage}"
    edits = edits_in(program.blocks, is_practice=is_practice)
    cases = [(f"{stage}/{name}", seed) for name, n in focus["tests"].items() for seed in range(n)]
    earlier = [(name, 0) for name in focus.get("earlier", ())]
    basic = [(focus["basic"], 0)] if "basic" in focus else []
    seen, passed = _survey(program, stage, edits, [*basic, *earlier, *cases])
    old, new = ({pair for case in group for pair in seen[case]} for group in (earlier, cases))
    classes = {(b.file, b.owner) for b, change in edits if (change.trigger, None) in new}
    if not passed.keys() >= {*cases}:
        return  # a harmless change could expose the student's own bug, and get the blame

    def cases_for(block: Block, change: Change) -> list[_Case]:
        trigger = change.trigger, change.value
        if not isinstance(block.tree, ast.FunctionDef):
            return cases if stage in ABOUT_CRASHES and (block.file, block.owner) in classes else []
        return [] if trigger in old else [case for case in cases if trigger in seen[case]]

    def rank(edit: tuple[Block, Change]) -> float:
        is_old = stage >= FIRST_WITH_STORE and (edit[1].trigger, None) in old
        return edit[1].rank + (2 if is_old else 0) + 1.5 * random.random()

    for edit in sorted((edit for edit in edits if cases_for(*edit)), key=rank)[:CHANGES_MAX]:
        lengths = {case: passed[case] for case in (*basic, *cases_for(*edit)) if case in passed}
        if damage := _find_damage(program.changed(*edit), stage, lengths):
            yield Finding(subject, program, _context(program, edit[0]), damage, edit)


def _context(program: Program, block: Block) -> list[Block]:
    """Return a function with its fields and short helpers, or a field with its shortest user."""
    if isinstance(block.tree, ast.FunctionDef):
        used = (other for other in program.used_by([block]) if other.owner == block.owner)
        return [block, *(b for b in used if len(program.listing(b)) <= HELPER_LINES_MAX)]
    others = (other for other in program.blocks if other.owner == block.owner and other != block)
    users = (other for other in others if block in program.used_by([other]))
    return [block, *sorted(users, key=lambda other: len(program.listing(other)))[:1]]


def _find_damage(
    sources: Iterable[tuple[str, str]], stage: int, lengths: Mapping[_Case, int]
) -> Damage | None:
    """Return a violation of safety, unless it is the subject of the stage on elections instead."""
    with unless_it_raises(), _Sandbox(sources, stage) as sandbox:
        for (name, seed), steps in lengths.items():
            run, damage = sandbox.play(name, seed, 2 * steps)
            if damage is not None:
                if name == FOCUS[str(stage)].get("basic"):
                    return None
                is_election = damage.property == ONE_LEADER_PER_EPOCH.name
                is_central = damage.property and is_election == (stage == 3)
                return sandbox.with_steps(run, damage) if is_central else None
    return None


def _survey(
    program: Program, stage: int, edits: Sequence[tuple[Block, Change]], cases: Sequence[_Case]
) -> tuple[dict[_Case, _Seen], dict[_Case, int]]:
    """Run the unchanged code. Return what each run evaluates, and the length of those that pass."""
    in_functions = (change for block, change in edits if isinstance(block.tree, ast.FunctionDef))
    triggers = [*dict.fromkeys(change.trigger for change in in_functions)]
    seen: dict[_Case, _Seen] = {case: set() for case in cases}
    passed: dict[_Case, int] = {}
    with unless_it_raises(), _Sandbox(_with_probes(program, triggers), stage) as sandbox:
        # This raises if the stage's classes don't exist yet.
        find_stage(stage).system(SandboxedCode(sandbox, SpotCheck(Random(0))))
        for case in cases:
            with unless_it_raises():
                run, damage = sandbox.play(*case)
                passed |= {} if damage else {case: run.steps.count}
            for number, value in sandbox.call("take_seen"):
                seen[case] |= {(triggers[number], bool(value)), (triggers[number], None)}
    return seen, passed


def _with_probes(program: Program, triggers: Sequence[ast.expr]) -> Iterator[tuple[str, str]]:
    trees, copies = copy.deepcopy((program.trees, triggers))
    numbers: dict[ast.AST, int] = {node: number for number, node in enumerate(copies)}

    class Wrapper(ast.NodeTransformer):
        def visit(self, node: Any) -> Any:
            self.generic_visit(node)
            if node not in numbers:
                return node
            return ast.Call(ast.Name(host.PROBE), [ast.Constant(numbers[node]), node], [])

    for file, (name, text) in enumerate(program.sources):
        yield name, ast.unparse(Wrapper().visit(trees[file])) if file in trees else text
