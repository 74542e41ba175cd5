"""Observations for the prediction questions in lab 25.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.course.described_run import latest_crash, require_only
from clusterlab.course.lab_25_high_performance_clusters.race import Attempt, RaceGame
from clusterlab.experiments.question import Waiting


def dead_member(cluster: BaseCluster) -> str | None:
    """Report whether new rounds finished while a member was down."""
    crash = latest_crash(cluster.trace, "a member to crash")
    require_only(cluster.trace, crash, since_ms=0)
    back = next((event.seq for event in cluster.trace.of("restart") if event.seq > crash.seq), None)
    end = len(cluster.trace) if back is None else back
    if cluster.trace[end - 1].at_ms < crash.at_ms + 2_000:
        raise Waiting("a member to stay down for two seconds")
    ended = [event for event in cluster.trace.notes("task counts") if crash.seq < event.seq < end]
    rounds = {event.data["data"][0] for event in ended}
    return "all-wait" if len(rounds) < 2 else "slower"


def _effect_of_doubling(game: RaceGame, algorithm: str) -> str:
    """Compare the round on eight machines with the round on four."""
    four_ms, eight_ms = (game.times_ms.get(Attempt(algorithm, size)) for size in (4, 8))
    if four_ms is None or eight_ms is None:
        raise Waiting(f"you to run a {algorithm} of 4 machines and a {algorithm} of 8")
    return "slower" if eight_ms > four_ms else "faster" if eight_ms > 0.6 * four_ms else "half"


def more_machines(game: RaceGame) -> str | None:
    """Report what doubling the star's machines did to the round."""
    return _effect_of_doubling(game, "star")


def small_ring(game: RaceGame) -> str | None:
    """Report what doubling the ring's machines did to the round."""
    return _effect_of_doubling(game, "ring")
