"""Computes the par of every system, and the verdict on every fix.

Two independent searches look for an attack, and they must agree on whether there is one. The first
tries the player's moves, and gives the par. The second is the model checker, which also tries the
orders of events that a level hides, such as a delayed acknowledgment or a crash within a move.

A puzzle starts from a healthy cluster, which is too much for the model checker, so only the first
search runs. Its verdicts say so.
"""

from collections.abc import Iterator

from clusterlab.check.explore import explore_from
from clusterlab.check.global_state import Envelope, GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import Ghost, PredicateResult, always
from clusterlab.check.search.node_steps import LocalState
from clusterlab.check.search.prepared import PreparedState
from clusterlab.check.search.report import Report
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Message, Node, NodeId, Timer, message_classes
from clusterlab.game.answers import Answer
from clusterlab.game.level import Level
from clusterlab.game.match import Match
from clusterlab.game.position import History, Position, Turn
from clusterlab.game.verdicts import checked_crashes

NO_DAMAGE = "NoDamage"
STATES_MAX = 2_000_000
POSITIONS_MAX = 400_000


class _Traitor(Node):
    """Stands in for a traitor, all of whose lies are in flight from the start."""

    def on_message(self, src: NodeId, m: Message) -> None:
        """Ignore every message."""


def solve_level(level: Level) -> dict[str, Answer]:
    """Return the answers for a level's original system and for each of its fixes."""
    matches = (Match(level, fix) for fix in (None, *level.fixes))
    return {match.fix_id: solve(match) for match in matches}


def solve(match: Match) -> Answer:
    """Return the answer for one system. Raises ScenarioError if the two searches disagree."""
    if match.level.is_puzzle:
        return _solve_puzzle(match)
    attack = match.search(match.start).attack
    states, counterexample = 0, None
    for report in model_check(match):
        if report.verdict == "violated" and report.property == NO_DAMAGE:
            counterexample = "; ".join(map(str, report.path))
            break
        if report.verdict != "holds":
            raise ScenarioError(f"The model checker can't decide {_name(match)}:\n{report}")
        states += report.states
    if attack and counterexample is None:
        raise ScenarioError(
            f"The model checker misses this attack on {_name(match)}: {' '.join(attack)}. "
            "Raise the level's `checked_timers`."
        )
    if counterexample is not None and not attack:
        raise ScenarioError(
            f"The player's powers are too weak for this attack on {_name(match)}: {counterexample}."
        )
    if attack:
        return {"verdict": "broken", "attack": attack, "states": 0}
    return _safe(match, states)


def _solve_puzzle(match: Match) -> Answer:
    moves_max = match.level.checked_moves
    attack, positions, is_complete = match.search(match.start, POSITIONS_MAX, moves_max=moves_max)
    if attack:
        return {"verdict": "broken", "attack": attack, "states": 0}
    if positions > POSITIONS_MAX:
        raise ScenarioError(
            f"The search of {_name(match)} exceeds {POSITIONS_MAX:,} positions. Lower the level's "
            "`checked_moves` or its budgets."
        )
    answer = _safe(match, positions)
    return answer if is_complete else {**answer, "moves_max": moves_max}


def _safe(match: Match, states: int) -> Answer:
    does_its_job = match.does(match.level.job)
    return {"verdict": "correct" if does_its_job else "useless", "attack": None, "states": states}


def _name(match: Match) -> str:
    return f"level {match.level.id!r}" + (f" with the fix {match.fix_id!r}" if match.fix else "")


def model_check(match: Match) -> Iterator[Report]:
    """Check the starting position, once for each traitor that the player can choose."""
    for name in match.powers.bribable or (None,):
        turn = Turn(match.start)
        if name is not None:
            turn.bribe(name)
        yield _model_check_position(match, turn.position())


def _model_check_position(match: Match, position: Position) -> Report:
    level, powers = match.level, match.powers
    nodes = {
        name: LocalState(_Traitor(name), frozenset(), True, 0)
        if name in position.traitors
        else LocalState(state.node, state.timers, state.is_up, 0)
        for name, state in position.by_id.items()
    }
    lies = [
        Envelope(lie.src, lie.dst, lie.message)
        for lie in powers.lies
        if lie.src in position.traitors
    ]

    def no_damage(state: GlobalState) -> PredicateResult:
        damage = level.damage(state)
        return damage.sentence if damage else True

    timers = {kind.__name__: 0 for kind in message_classes() if issubclass(kind, Timer)}
    timers |= {kind.__name__: count for kind, count in level.checked_timers.items()}
    model = Model(
        [local.node for local in nodes.values()],
        properties=always(
            NO_DAMAGE, no_damage, ghost=Ghost((), _record) if level.needs_history else None
        ),
        faults=Faults(
            crashable=powers.crashable,
            failures="crash-recovery" if powers.can_restart else "crash-stop",
        ),
        bounds=Bounds(
            timers=timers,
            crashes=checked_crashes(match),
            network=level.checked_network,
            states_max=STATES_MAX,
        ),
    )
    start = PreparedState(nodes, [*position.messages, *lies], {NO_DAMAGE: ()})
    return explore_from(start, model, [(order.client, order.operation) for order in powers.orders])


def _record(history: History, node: NodeId, name: str, _: object) -> History:
    return (*history, (node, name)) if name in ("invoke", "return") else history
