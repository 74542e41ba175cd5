"""Lab 20's task: make a store lose an acknowledged write, and then find the setting that stops it.

>>> defend("mongodb", 1).ok, defend("mongodb", "majority").ok
(False, True)
"""

from collections.abc import Mapping, Sequence

from clusterlab.core.display.markup import Markup, html
from clusterlab.core.display.sentences import sentence
from clusterlab.core.display.tables import Metrics, Table
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Message
from clusterlab.course.lab_20_real_systems.attack_game import DELAY_MS, AttackGame
from clusterlab.course.lab_20_real_systems.stores import STORES, Setting
from clusterlab.exercises.feedback import Feedback
from clusterlab.experiments.base import Outcome
from clusterlab.experiments.real.attacks import KEPT, LOST, UNACKNOWLEDGED
from clusterlab.notebook.playing.operator_game import OperatorGame

__all__ = ["attack", "compare_with_model", "defend"]


def attack(store: str, setting: Setting) -> OperatorGame:
    """Return a puzzle in which you have five moves to make a model lose an acknowledged write.

    Args:
        store: "redis", "mongodb" or "cassandra".
        setting: For Redis, the argument of WAIT: 0, 1 or 2. For MongoDB, the write concern: 1, 2, 3
            or "majority". For Cassandra, "ONE", "QUORUM", "ALL" or "LWT".
    """
    return AttackGame(store, setting)


def defend(store: str, setting: Setting, game: OperatorGame | None = None) -> Feedback:
    """Check that a setting stops the attacks with as much availability as possible.

    The feedback also says what the setting costs. If you have won `game` against the same store,
    your own attack is tried first. The other arguments are those of `attack`.
    """
    if store == "cassandra" and setting in ("LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM"):
        setting = str(setting).partition("_")[2]  # the same, in one data center
    attack(store, setting)  # checks the arguments
    model = STORES[store]
    name = f"{model.title} with {model.settings[setting]}"
    attacks = {f"Our attack ({title})": moves for title, moves in model.attacks.items()}
    if isinstance(game, AttackGame) and game.reached and game.store_name == store:
        attacks = {"Your attack": tuple(game.moves), **attacks}
    results = []
    for title, moves in attacks.items():
        played = _play(store, setting, moves)
        if played.reached and game is not None and not game.reached:
            return Feedback(name, False, "An attack still works. Find it, or try another setting.")
        if played.reached:
            steps = ". ".join(map(sentence, played.moves))
            problem = f"{title} still works: “{steps}.” {played.achievement()}"
            return Feedback(name, False, f"{problem} Try another setting.")
        results.append(f"{title}: the last write is {_fate(played)}.")
    costs = _costs(store, setting)
    if not _is_available(store, setting) and any(
        _is_available(store, other) and _is_safe(store, other) for other in model.settings
    ):
        problem = "Nothing is lost, but another setting is also safe and tolerates a failure."
        return Feedback(name, False, problem, costs)
    return Feedback(name, True, "", (*results, *costs))


class _Comparison(Table):
    """The results on the model and on real servers, folded behind a line that sums them up."""

    def __init__(self, rows: Mapping[str, Metrics], source: str) -> None:
        super().__init__(rows)
        self._source = source

    def as_html(self) -> Markup:
        agree = sum(len({*row.values()}) == 1 for row in self.rows.values())
        line = f"The model and the {self._source} agree on {agree} of {len(self.rows)} attacks."
        state = "" if agree == len(self.rows) else " open"
        return html(t"<details{state}><summary>{line}</summary>{super().as_html()}</details>")


def compare_with_model(outcome: Outcome) -> Table:
    """Repeat an experiment such as `redis-attacks` on the model, and tabulate both results."""
    check_name(outcome.experiment, [f"{store}-attacks" for store in STORES], "experiment")
    store = outcome.experiment.removesuffix("-attacks")
    when = "recorded" if outcome.engine == "recorded" else "just now"
    settings = {label: setting for setting, label in STORES[store].settings.items()}
    rows = {}
    for case, fate in outcome.figures.get(outcome.experiment, {}).items():
        title, _, label = case.rpartition(", ")
        played = _play(store, settings[label], STORES[store].attacks[title])
        rows[case] = {"model": _fate(played), f"real servers, {when}": fate}
    return _Comparison(rows, f"real servers ({when})")


def _play(store: str, setting: Setting, moves: Sequence[Message]) -> AttackGame:
    game = AttackGame(store, setting)
    for move in moves:
        if not game.reached:
            game.run(move)
    return game


def _fate(game: AttackGame) -> str:
    if game.reached:
        return LOST
    *_, acknowledged = game.writes[-1]
    return KEPT if acknowledged else UNACKNOWLEDGED


def _is_safe(store: str, setting: Setting) -> bool:
    return not any(_play(store, setting, moves).reached for moves in STORES[store].attacks.values())


def _is_available(store: str, setting: Setting) -> bool:
    one_replica_cut_off = next(iter(STORES[store].attacks.values()))
    return _fate(_play(store, setting, one_replica_cut_off)) == KEPT


def _round_trips(store: str, setting: Setting) -> int:
    game = AttackGame(store, setting)
    game.cluster.link("n1", "n1", delay_ms=(0, 0))  # Cassandra's coordinator is also a replica
    game.run(game.commands()[0])
    write = game.cluster.history.ok()[-1]
    return round(((write.returned_ms or 0) - write.invoked_ms) / (2 * DELAY_MS))


def _costs(store: str, setting: Setting) -> tuple[str, str]:
    weakest, label = next(iter(STORES[store].settings.items()))
    latency = (
        f"Latency: a write takes {_round_trips(store, setting)} round trips in the model, "
        f"including the client's, compared with {_round_trips(store, weakest)} for {label}."
    )
    result = "writes still succeed" if _is_available(store, setting) else "no write is acknowledged"
    return latency, f"Availability: while one replica is unreachable, {result}."
