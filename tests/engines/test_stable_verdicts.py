"""A verdict depends on what the code does, and not on how it is written."""

import ast
import linecache
from dataclasses import replace
from random import Random

import pytest

from clusterlab import Bounds, Faults, Model, always, explore, fuzz_model
from clusterlab._authoring.solutions import solution
from clusterlab.exercises.catalog import exercises, find_exercise
from clusterlab.exercises.exercise import Exercise
from clusterlab.exercises.running.in_place import check_in_place
from clusterlab.exercises.source.mutation import mutants
from clusterlab.hunts.catalog import PROTOCOLS, bugs, syntax_tree
from clusterlab.hunts.protocol import cluster
from tests.effort import THOROUGH
from tests.engines.refactorings import REFACTORINGS, refactored

SEEDS = range(4 if THOROUGH else 1)
QUICK_PROTOCOLS = ("lock", "stream")
QUICK_EXERCISES = ("15/step-down", "15/election-restriction")


def run(source, names=None):
    """Run a program whose source can be inspected, like a notebook cell. Return its variables."""
    file = f"<cell {len(linecache.cache)} {hash(source)}>"
    linecache.cache[file] = (len(source), None, source.splitlines(keepends=True), file)
    names = {**(names or {}), "__name__": "__main__"}
    exec(compile(source, file, "exec", dont_inherit=True), names)  # noqa: S102 - our own text
    return names


def marks(is_quick):
    return () if is_quick else pytest.mark.extra(release_only=True)


def hunt_verdicts(source, bounds):
    names = run(source)
    model = Model(
        cluster(names["Server"]),
        properties=always("Guarantee", names["guarantee"]),
        bounds=names["BOUNDS"][bounds],
    )
    checked = explore(model, progress=False)
    fuzzed = fuzz_model(replace(model, faults=Faults(fault_phase_ms=1_500)), range(3))
    return {
        "explore": (checked.verdict, checked.ok, len(checked.path or ())),
        "fuzz": (fuzzed.ok, fuzzed.seed),
    }


@pytest.mark.long
@pytest.mark.extra(except_for=["stream-True-0"])
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("has_bug", [False, True])
@pytest.mark.parametrize(
    "protocol", [pytest.param(name, marks=marks(name in QUICK_PROTOCOLS)) for name in PROTOCOLS]
)
def test_a_protocol_gets_the_same_verdicts_after_refactoring(protocol, has_bug, seed):
    candidates = [bug for bug in bugs() if bug.protocol == protocol]
    bug = Random(seed).choice(candidates) if has_bug else None
    source, bounds = ast.unparse(syntax_tree(protocol, bug)), bug.model if bug else 0
    expected = hunt_verdicts(source, bounds)
    assert expected["explore"][:2] == (("violated", False) if has_bug else ("holds", True))
    assert hunt_verdicts(refactored(source, "Server", seed), bounds) == expected


STEPPING_DOWN = """
from clusterlab import Raft

class Server(Raft):
    def handle_higher_term(self, term):
        self.current_term, self.voted_for = term, None
        {}

    def on_request_vote(self, src, m):
        if m.term > self.current_term:
            self.handle_higher_term(m.term)
        super().on_request_vote(src, m)
"""


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize(
    ("line", "verdict"), [("self.become_follower()", "holds"), ("", "violated")]
)
def test_a_subclass_of_raft_gets_the_same_verdict_after_refactoring(line, verdict, seed):
    server = run(refactored(STEPPING_DOWN.format(line), "Server", seed))["Server"]
    bounds = Bounds(
        timers={"ElectionTimeout": 3, "HeartbeatDue": 0},
        constraint=lambda node: node.current_term <= 2,
    )
    assert (
        explore(Model(server.group(2), properties="ElectionSafety", bounds=bounds)).verdict
        == verdict
    )


def class_exercises():
    names = (name for name, one in exercises().items() if isinstance(one, Exercise))
    return [pytest.param(name, marks=marks(name in QUICK_EXERCISES)) for name in names]


@pytest.mark.long
@pytest.mark.extra(except_for=["15/election-restriction"])
@pytest.mark.parametrize("name", class_exercises())
def test_an_answer_gets_the_same_verdict_after_refactoring(name):
    exercise, (source, names) = find_exercise(name), solution(name)
    class_name = ast.parse(source).body[0].name

    def passes(text):
        verdict = check_in_place(exercise, run(text, names)[class_name])
        return verdict.ok, verdict.sentence

    wrong = [mutant.source for mutant in mutants(source)]
    failing = next(text for text in Random(name).sample(wrong, len(wrong)) if not passes(text)[0])
    for seed in (0, len(name))[: len(SEEDS)]:
        passed, sentence = passes(refactored(source, class_name, seed))
        assert passed, sentence
        assert not passes(refactored(failing, class_name, seed))[0]


@pytest.mark.parametrize("refactoring", REFACTORINGS)
def test_every_refactoring_changes_the_source(refactoring):
    tree = syntax_tree("election")
    before = ast.unparse(tree)
    refactoring(
        tree, next(one for one in tree.body if getattr(one, "name", "") == "Server"), Random(0)
    )
    assert ast.unparse(ast.fix_missing_locations(tree)) != before
