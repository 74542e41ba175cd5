"""How long the analysis board takes to answer, including the runs that prove its answers."""

from functools import partial
from random import Random

from clusterlab.problems.board.reading import read_position
from tests.problems.board_brute_force import random_logs
from tools.bench.machine import BenchPlan, timed
from tools.bench.results import Section


def measure(plan: BenchPlan) -> Section:
    """Analyze Figure 7, and random logs of five servers with up to eight entries."""
    section, random = Section("Analysis board (CPU time)"), Random(0)
    positions = [
        [log[:8] for log in random_logs(random, 5)] for _ in range(20 if plan.quick else 300)
    ]
    slowest = max(timed(partial(read_position, "raft", logs))[1] for logs in positions)
    section.add(
        f"slowest of {len(positions)} positions with five servers", "s", slowest, target="≤ 1"
    )
    _, seconds = timed(partial(read_position, "raft", ["Figure 7"]))
    section.add("Figure 7", "s", seconds, target="≤ 5")
    return section
