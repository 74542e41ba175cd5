"""Finds a short attack on a wrong answer to an exercise, for the puzzle in `own_puzzle.py`.

The moves come from the check's counterexample, or else from a brief search of the exercise's
models. Nothing is claimed unless it has been rehearsed in the simulation that the puzzle uses: the
moves must damage the answer, and must not damage a correct solution.
"""

import inspect
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from clusterlab._runtime.background import IN_BROWSER
from clusterlab.check.explore import explore
from clusterlab.check.invariants import named
from clusterlab.check.invariants.clients import linearizable
from clusterlab.check.invariants.replicas import with_replica_invariants
from clusterlab.check.model.bounds import network_model
from clusterlab.check.model.model import Model
from clusterlab.check.properties import Property
from clusterlab.check.vacuity import require_any_applicable
from clusterlab.core.errors import ClusterlabError
from clusterlab.core.node import NodeId
from clusterlab.core.result import Violation
from clusterlab.core.trace import Trace
from clusterlab.exercises.catalog import answers, damage, rules
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.running.loop_limit import own_functions, with_loop_limit
from clusterlab.exercises.searches import FuzzCheck
from clusterlab.exercises.source.stubs import is_empty
from clusterlab.notebook.playing.rehearsal import ALARM, Rehearsal, Scene, Step, steps_of

MOVES_MIN, MOVES_MAX = 3, 6
"""How many moves a puzzle leaves to the player, unless the whole run is shorter."""
STEPS_MAX = 60
"""A longer counterexample would take too long to turn into a puzzle."""
LOOK_BACK = 8
"""How many of the steps before the wrong decision may become moves of the puzzle."""
SPARE_MESSAGES = 2
"""How many messages from the opening are offered although the solution doesn't use them."""
MASHES, RANDOM_GAMES = 12, 8
"""How often to press the first button, and how many random games to play, to test a puzzle."""
SEARCH_S = 3.0 if IN_BROWSER else 1.5
"""The time limit for finding damage that the check itself didn't find."""


@dataclass(frozen=True)
class Attack:
    """A run that damages an answer: an opening, and the moves that are left to the player."""

    scene: Scene
    goal: str
    """The damage, in words that complete "Your code can ..."."""
    opening: tuple[Step, ...]
    moves: tuple[Step, ...]
    reference: Answer | None = None
    newest_first: bool = False
    """Whether to list the newest message first, because delivering them in order would win."""

    def rehearse(self, answer: Answer, moves: Iterable[Step] = ()) -> Rehearsal:
        """Play the opening and then these moves on a class, as far as they apply."""
        run = Rehearsal(self.scene, answer)
        run.follow(self.opening)
        run.begin_puzzle(self.moves, SPARE_MESSAGES)
        run.newest_first = self.newest_first
        run.follow(moves)
        return run


def find_attack(
    exercise: Exercise, answer: Answer, trace: Trace | None = None, search_s: float = SEARCH_S
) -> Attack | None:
    """Return a short attack on an answer, or None. `trace` is the check's counterexample.

    Raises:
        HandlerTimeout: The answer doesn't terminate.
    """
    limited, known = with_loop_limit(answer, exercise.base), _known_solution(exercise)
    for scene, steps in _candidates(exercise, limited, trace, search_s):
        run = Rehearsal(scene, limited)
        run.follow(steps)
        goals = (scene.goal.name, ALARM)
        if run.violation is None or run.violation.property not in goals or run.has_failed:
            continue
        reference = known or _base_as_solution(exercise)
        if reference is not None and not _withstands(scene, reference, run.steps):
            if known is not None:
                continue
            reference = None  # the base class is only a starting point
        attack = Attack(scene, "", (), (*run.steps,), reference)
        short = _shorten(attack, limited, exercise)
        if short and (end := short.rehearse(limited, short.moves).violation):
            return replace(short, goal=in_words(exercise, end))  # fewer moves may do other damage
    return None


def decisive_step(
    scene: Scene, steps: Sequence[Step], answer: Answer, better: Answer, base: type
) -> int | None:
    """Return the index of the last step from which a better class would have averted the damage.

    An answer may differ from the better class in harmless ways, so the first difference won't do.
    """
    methods = methods_of(better, answer, base)
    own = Rehearsal(scene, answer).own_nodes
    for index in reversed(range(len(steps))):
        if steps[index].node in own:
            run = Rehearsal(scene, answer)
            run.follow(steps[:index])
            run.replace_methods(methods)
            run.follow(steps[index:])
            if run.violation is None and not run.has_failed:
                return index
    return None


def methods_of(better: Answer, answer: Answer, base: type) -> dict[str, Any]:
    """Return the methods that make an answer behave like another class."""
    names = (*own_functions(answer, base), *own_functions(better, base))
    return {n: inspect.getattr_static(better, n) for n in names if hasattr(better, n)}


def wrong_step(attack: Attack, moves: Sequence[Step], answer: Answer, base: type) -> int | None:
    """Return the step in which an answer provably goes wrong, counting from the opening.

    A correct solution takes over for as few steps as avert the damage, and then hands back, so the
    last of them matters. It is only blamed if its outcome differs from the answer's, here and in
    the solution's own run. A solution may keep other fields, so those prove nothing.
    """
    scene, steps, correct = attack.scene, (*attack.opening, *moves), attack.reference
    if correct is None or (first := decisive_step(scene, steps, answer, correct, base)) is None:
        return None
    mine, theirs = ([*map(Rehearsal(scene, cls).observe, steps)] for cls in (answer, correct))
    for last in range(first, len(steps)):
        run = Rehearsal(scene, answer)
        run.follow(steps[:first])
        run.replace_methods(methods_of(correct, answer, base))
        run.follow(steps[first:last])
        wrong, right = mine[last], run.observe(steps[last])
        has_same_input = right is not None and run.steps[-1] == steps[last]
        run.replace_methods(methods_of(answer, correct, base))
        run.follow(steps[last + 1 :])
        if run.violation is None and not run.has_failed:
            return last if has_same_input and wrong not in (None, right, theirs[last]) else None
    return None


def wins_by_mashing(attack: Attack, answer: Answer) -> bool:
    """Whether it is enough to keep pressing the first button, or the first Deliver button."""
    for order in (1, -1):
        run = attack.rehearse(answer)
        for _ in range(MASHES):
            first = [*run.offered(timers=True)[:1], *run.listed()[:1]][::order]
            if run.violation is None and first:
                run.take(run.step_for(first[0]))
        if run.violation is not None:
            return True
    return False


def random_wins(attack: Attack, answer: Answer, games: int) -> int:
    """Return how many games are won by six random deliveries and timeouts."""
    wins, random = 0, Random(0)
    for _ in range(games):
        run = attack.rehearse(answer)
        for _ in range(MOVES_MAX):
            if options := [*run.offered(timers=True), *run.offered(timers=False)]:
                run.follow([run.step_for(random.choice(options))])
        wins += run.violation is not None
    return wins


# --- finding a run -------------------------------------------------------------------------------


def _candidates(
    exercise: Exercise, answer: Answer, trace: Trace | None, search_s: float
) -> Iterator[tuple[Scene, list[Step]]]:
    """Yield runs that may do damage: the counterexample in each model, and then new ones."""
    checks: list[Any] = [check for check in exercise.checks if hasattr(check, "model_for")]
    if trace is not None:
        for check in checks:
            yield from _scenes(exercise, check.model_for, answer, trace)
    checks = [check for check in checks if not isinstance(check, FuzzCheck)]
    end_s = time.process_time() + search_s
    for number, check in enumerate(checks):
        model, share_s = check.model_for(answer), (end_s - time.process_time())
        goals = _goals(exercise, model)
        if share_s <= 0 or not goals:
            continue
        bounds = replace(model.bounds, seconds_max=share_s / min(2, len(checks) - number))
        model = replace(model, properties=goals, spec=None, bounds=bounds)
        try:
            report = explore(model, progress=False, check_determinism=False, allow_vacuous=True)
        except ClusterlabError:  # the answer can't follow the model's opening
            continue
        if report.interrupted:
            raise KeyboardInterrupt
        if report.verdict == "violated" and report.trace is not None:
            yield from _scenes(exercise, check.model_for, answer, report.trace)


def _scenes(
    exercise: Exercise, model_for: Callable[[Answer], Any], answer: Answer, trace: Trace
) -> Iterator[tuple[Scene, list[Step]]]:
    """Yield the steps of a trace with each of a model's goals, if the model has its nodes."""
    model, seed = model_for(answer), trace.meta.get("seed") or 0
    if model.faults.delay_max_ms is not None:  # a player could fire any timer too early
        return
    names = (*trace.meta["servers"], *trace.meta["clients"])
    servers, clients = model.cluster(seed)
    nodes = [node for node in (*servers, *clients) if node.id in names]
    is_fifo = network_model(model.bounds, model.faults) == "fifo"
    steps = steps_of(trace, with_drops=is_fifo)
    if len(nodes) < len(names) or len(steps) > STEPS_MAX or any(n not in nodes for n in servers):
        return
    choices: dict[NodeId | None, list[int]] = defaultdict(list)
    for seq, picked in (trace.choices or {}).items():
        choices[trace[seq].node] += picked
    keys = (key.partition(", ") for key in damage(exercise.name))
    alarms = [words for name, _, words in keys if name == ALARM]
    for goal in _goals(exercise, model):
        yield Scene(model_for, goal, names, seed, choices, alarms), steps


def _goals(exercise: Exercise, model: Model) -> list[Property]:
    """Return the safety properties of a model, or those that the lab lists as damage."""
    spec = () if model.spec is None else (linearizable(model.spec),)
    properties = with_replica_invariants((*model.properties, *spec), model.servers())
    safety = {prop.name: prop for prop in properties if prop.kind in ("always", "step")}
    listed = dict.fromkeys(key.partition(", ")[0] for key in damage(exercise.name))
    goals = [safety[name] for name in listed or safety if name in safety]
    # A built-in property may stand in, if a solution can confirm that it should hold here.
    for name in listed if not goals and _known_solution(exercise) else ():
        with suppress(ClusterlabError):
            require_any_applicable([named(name)], model.servers())
            goals.append(named(name))
    return goals


def in_words(exercise: Exercise, violation: Violation) -> str:
    """Complete "Your code can ...". A key of `damage.toml` may list words that must occur."""
    for key, phrase in damage(exercise.name).items():
        name, *words = key.split(", ")
        if name == violation.property and all(word in violation.explanation for word in words):
            return phrase
    rule = rules(exercise.name).get(violation.property)
    return f"break the rule that {rule}" if rule else f"violate {violation.property}"


def _known_solution(exercise: Exercise) -> Answer | None:
    return next((cls for cls in answers(exercise.name)[0] if issubclass(cls, exercise.base)), None)


def _base_as_solution(exercise: Exercise) -> Answer | None:
    """Return the base class, unless its solution is missing, as in a course's student version."""
    base = exercise.base
    if any(is_empty(getattr(base, name)) for name in exercise.methods):
        return None
    with suppress(Exception):
        return None if any(test.problem(base) for test in exercise.tests) else base
    return None


def _withstands(scene: Scene, answer: Answer, steps: Sequence[Step]) -> bool:
    run = Rehearsal(scene, answer)
    run.follow(steps)
    return run.violation is None and not run.has_failed


# --- choosing the player's moves -----------------------------------------------------------------


def _shorten(whole: Attack, answer: Answer, exercise: Exercise) -> Attack | None:
    """Leave the player only a few moves that are all needed, among them the wrong decision."""
    scene, steps, reference = whole.scene, list(whole.moves), whole.reference

    def wins(*parts: Sequence[Step]) -> bool:
        """Whether all of these steps can be taken, and the last one does the damage."""
        run, planned = Rehearsal(scene, answer), [step for part in parts for step in part]
        run.follow(planned)
        return run.violation is not None and run.steps == planned and not run.has_failed

    found = decisive_step(scene, steps, answer, reference, exercise.base) if reference else None
    index = _last_own_step(scene, steps, answer, exercise) if found is None else found
    if index is None:
        return None
    opening, decision, later = steps[:index], steps[index], steps[index + 1 :]
    for at in reversed(range(len(later) - 1)):
        if wins(opening, [decision], later[:at], later[at + 1 :]):
            del later[at]
    moves = [decision]
    for at, step in enumerate(later):  # a step that doesn't depend on the decision can precede it
        is_long = len(moves) + len(later) - at > MOVES_MAX
        if is_long and step.node != decision.node and wins(opening, [step], moves, later[at + 1 :]):
            opening.append(step)
        else:
            moves.append(step)
    if len(moves) > MOVES_MAX:
        return None
    options = [(opening, moves)]
    for at in range(len(opening))[::-1][:LOOK_BACK]:
        step, rest = opening[at], opening[:at] + opening[at + 1 :]
        if len(moves) < MOVES_MAX and wins(rest, [step], moves) and not wins(rest, moves):
            opening, moves = rest, [step, *moves]
            options.append((opening, moves))
    attacks = (replace(whole, opening=(*o,), moves=(*m,)) for o, m in options)
    playable = [one for one in attacks if _is_fair(one, answer)]
    long_enough = [one for one in playable if len(one.moves) >= MOVES_MIN] or playable[-1:]
    unspoiled = [one for one in long_enough if not _errs_in_opening(one, answer)] or long_enough
    return _hardest_to_guess(sorted(unspoiled, key=lambda a: len(a.moves) == MOVES_MIN), answer)


def _errs_in_opening(attack: Attack, answer: Answer) -> bool:
    """Whether an answer already differs from a correct one before the player's first move."""
    mine, correct = (Rehearsal(attack.scene, cls) for cls in (answer, attack.reference or answer))
    return any(mine.observe(step) != correct.observe(step) for step in attack.opening)


def _hardest_to_guess(attacks: Sequence[Attack], answer: Answer) -> Attack | None:
    """Return the first puzzle that takes some thought, or else the one that luck wins least."""
    scored: list[tuple[tuple[bool, int], Attack]] = []
    for attack in attacks:
        orders = (attack, replace(attack, newest_first=True))
        earned = next((one for one in orders if not wins_by_mashing(one, answer)), None)
        lucky = random_wins(attack, answer, RANDOM_GAMES)
        if earned is not None and lucky <= 1:
            return earned
        scored.append(((earned is None, lucky), earned or attack))
    return min(scored, key=lambda pair: pair[0])[1] if scored else None


def _is_fair(attack: Attack, answer: Answer) -> bool:
    """Whether the puzzle offers the moves that win it, and a correct solution withstands them."""
    steps, reference = (*attack.opening, *attack.moves), attack.reference
    is_won = attack.rehearse(answer, attack.moves).violation is not None
    return is_won and (reference is None or _withstands(attack.scene, reference, steps))


def _last_own_step(
    scene: Scene, steps: Sequence[Step], answer: Answer, exercise: Exercise
) -> int | None:
    """Return the index of the last step in which one of the exercise's methods runs."""
    run, calls = Rehearsal(scene, answer), list[int]()

    def noting(name: str) -> Callable[..., Any]:
        def call(*args: Any, **kwargs: Any) -> Any:
            calls.append(len(run.steps) - 1)
            return getattr(answer, name)(*args, **kwargs)

        return call

    run.replace_methods({name: noting(name) for name in exercise.methods})
    run.follow(steps)
    return max(calls, default=None)
