"""The checker of runs agrees with the real protocols, and can't be satisfied by guessing."""

from contextlib import suppress
from random import Random

import pytest

from clusterlab.problems.kinds.counterexamples import KINDS
from clusterlab.problems.kinds.counterexamples.runs import ImpossibleStepError
from tests.problems.replays import verdict_of

EVERY_KIND = pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.name)
EVERY_DIFFICULTY = pytest.mark.parametrize("difficulty", range(3))


def next_states(state, menu, run):
    for label in sorted(menu.keys() - set(run)):
        with suppress(ImpossibleStepError):
            yield label, getattr(state, menu[label].action)(*menu[label].arguments)[0]


def random_run(random, start, menu):
    """Take possible steps at random, and sometimes one more that may be impossible."""
    state, run = start, ()
    while (options := list(next_states(state, menu, run))) and random.random() < 0.95:
        label, state = random.choice(options)
        run += (label,)
    unused = sorted(menu.keys() - set(run))
    return run + tuple(random.sample(unused, 1) if unused and random.random() < 0.3 else ())


def steps_until_failure(start, menu):
    """Return the length of the shortest run that goes wrong, or None."""
    layer = {(start, frozenset())}
    for length in range(len(menu) + 1):
        if any(state.failure for state, _ in layer):
            return length
        layer = {
            (s, used | {k}) for state, used in layer for k, s in next_states(state, menu, used)
        }
    return None


@pytest.mark.parametrize(
    ("seeds", "runs"), [(1, 5), pytest.param(8, 60, marks=pytest.mark.extra(release_only=True))]
)
@EVERY_DIFFICULTY
@EVERY_KIND
def test_the_checker_agrees_with_the_protocol_in_the_simulator(kind, difficulty, seeds, runs):
    for seed in range(seeds):
        problem, random = kind.generate(difficulty, str(seed)), Random(seed)
        (part,), facts = problem.parts, problem.facts
        for run in (random_run(random, **facts) for _ in range(runs)):
            objection = part.objection(run)
            verdict = "impossible" if objection.startswith("Step") else "harmless"
            assert verdict_of(run=run, **facts) == (verdict if objection else "goes wrong"), run
        for option in part.online.options:
            expected = "goes wrong" if option in part.online.accepted[0] else "harmless"
            assert verdict_of(run=option.split(), **facts) == expected


@EVERY_DIFFICULTY
@EVERY_KIND
def test_the_key_is_shortest_and_no_run_goes_wrong_with_the_rule(kind, difficulty):
    problem = kind.generate(difficulty, "rule")
    start, menu = problem.facts["start"], problem.facts["menu"]
    assert steps_until_failure(start, menu) == len(problem.parts[0].accepted[0])
    assert steps_until_failure(start._replace(removed=""), menu) is None


@EVERY_DIFFICULTY
@EVERY_KIND
def test_guessing_rarely_works(kind, difficulty, record_property):
    (part,), random = kind.generate(difficulty, "guess").parts, Random(0)
    lengths = range(len(part.accepted[0]), len(part.options) + 1)
    guesses = [tuple(random.sample(part.options, random.choice(lengths))) for _ in range(300)]
    record_property("correct guesses of 300", hits := sum(map(part.is_correct, guesses)))
    assert hits <= 45
    assert not part.is_correct(part.options)


def test_a_longer_run_is_accepted_and_a_wrong_one_is_told_why():
    (part,) = KINDS[1].generate(0, "0").parts
    (shortest,) = part.accepted
    assert part.is_correct(shortest + tuple(sorted(set(part.options) - set(shortest))))
    assert "nothing goes wrong" in part.objection(shortest[:-1])
    assert any("can't happen there" in part.objection((label,)) for label in part.options)
