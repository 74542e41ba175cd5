"""Compare the simulator with formulas of queueing theory.

`make tool ARGS=queueing` prints each measured value, the formula's value, and how many standard
errors they are apart. The errors are those of the mean over seeds, so correlation within a run
doesn't matter.
"""

import argparse
import math
import statistics
from collections.abc import Callable
from itertools import product
from typing import NamedTuple

from clusterlab import Network, Node
from clusterlab.core.delays import Exponential
from clusterlab.histories.load import (
    ServiceStats,
)
from clusterlab.protocols.load_balancing import Server, Users, behind_balancer
from clusterlab.sim import Simulation
from tools.queueing_theory import power_of_choices_response_time, shared_queue_response_time

SERVICE_MS = 10.0
LOADS = (0.5, 0.7, 0.8, 0.9, 0.95)
ERRORS_MAX = 4.0
"""The greatest difference in standard errors; with 20 seeds, chance exceeds it once in 1,300."""


def memory(load: float) -> float:
    """The relaxation time of one queue, in service times (Cohen 1982)."""
    return 1 / (1 - math.sqrt(load)) ** 2


def two_choices_response_time(load: float, servers: int) -> float:
    """Mitzenmacher's formula for infinitely many servers, plus the term of order 1 / servers.

    The term comes from the variances of the shares of servers with at least i requests.
    Source: Gast and Van Houdt, "A Refined Mean Field Approximation", 2017.
    """
    lengths = range(1, 13)
    share = [load ** (2**i - 1) for i in range(lengths.stop + 1)]
    slope = [2 * load * value for value in share]
    covariance = [[0.0] * len(share) for _ in share]
    for _ in range(1000):  # solves the Lyapunov equation by Gauss-Seidel iteration
        for i, j in product(lengths, lengths):
            noise = 2 * (share[i] - share[i + 1]) if i == j else 0.0
            shorter = slope[i - 1] * covariance[i - 1][j] + slope[j - 1] * covariance[i][j - 1]
            longer = covariance[i + 1][j] + covariance[i][j + 1]
            covariance[i][j] = (noise + shorter + longer) / (2 + slope[i] + slope[j])
    excess = [0.0]
    for i in lengths:
        excess.append(slope[i] * excess[-1] + load * covariance[i][i])
    return power_of_choices_response_time(load, 2) + sum(excess) / servers / load


class System(NamedTuple):
    """A queueing system with a formula for the mean time that requests stay in it."""

    name: str
    servers: int
    nodes: Callable[[], list[Node]]
    formula: Callable[[float], float]
    memory: Callable[[float], float] = memory
    """How long the queue remembers its state, in service times."""


def behind(policy: str, servers: int) -> Callable[[], list[Node]]:
    """A function that makes servers with a queue each behind a balancer."""
    return lambda: behind_balancer(policy, servers=servers, service_ms=Exponential(SERVICE_MS))


SYSTEMS = (
    System(
        "one server (M/M/1)",
        1,
        lambda: [Server("lb", service_ms=Exponential(SERVICE_MS))],
        shared_queue_response_time,
    ),
    System(
        "five at one queue (M/M/5)",
        5,
        lambda: [Server("lb", slots=5, service_ms=Exponential(SERVICE_MS))],
        lambda load: shared_queue_response_time(load, 5),
        lambda load: memory(load) / 5,
    ),
    System("five servers, random", 5, behind("random", 5), shared_queue_response_time),
    System(
        "50 servers, two choices",
        50,
        behind("two choices", 50),
        lambda load: two_choices_response_time(load, 50),
        lambda load: 10 / (1 - load),
    ),
)


class Compared(NamedTuple):
    """The measured mean stay and that of the formula, in service times."""

    measured: float
    error: float
    """The standard error of the mean over seeds."""
    formula: float

    @property
    def errors(self) -> float:
        """The difference in standard errors."""
        return abs(self.measured - self.formula) / self.error


def response_time(system: System, load: float, requests: int, seed: int) -> float:
    """The mean response time in one run, in service times, without the warm-up."""
    requests_per_s = load * system.servers * 1000 / SERVICE_MS
    warm_ms = 3 * SERVICE_MS * system.memory(load)
    length_ms = warm_ms + requests / requests_per_s * 1000
    network = Network(delay_ms=(0.0, 0.0))
    with Simulation(system.nodes(), network=network, seed=seed, record=False) as simulation:
        simulation.add_client(
            Users("users", to=("lb",), requests_per_s=requests_per_s, timeout_ms=None)
        )
        simulation.run(length_ms + 10 * SERVICE_MS / (1 - load))
        history = simulation.history
    return ServiceStats.of(history, since_ms=warm_ms, until_ms=length_ms).mean_ms / SERVICE_MS


def compare(system: System, load: float, requests: int, seeds: range) -> Compared:
    """Compare the mean over all seeds with the formula."""
    stays = [response_time(system, load, requests, seed) for seed in seeds]
    error = statistics.stdev(stays) / math.sqrt(len(stays))
    return Compared(statistics.fmean(stays), error, system.formula(load))


def main() -> int:
    """Print the table; returns 1 if a difference is too large for chance."""
    parser = argparse.ArgumentParser(prog="queueing", description=__doc__)
    parser.add_argument("--seeds", type=int, default=20)
    parser.add_argument("--requests", type=int, default=20_000, help="in each run")
    parser.add_argument("--loads", type=float, nargs="+", default=LOADS, help="between 0 and 1")
    options = parser.parse_args()
    worst = 0.0
    print(f"{'':28} load  measured  formula  apart")
    for system in SYSTEMS:
        for load in options.loads:
            found = compare(system, load, options.requests, range(options.seeds))
            worst = max(worst, found.errors)
            print(
                f"{system.name:28} {load:4.0%} {found.measured:9.3f} {found.formula:8.3f} "
                f"{found.errors:5.1f} errors of {found.error:.3f}",
                flush=True,
            )
    return int(worst > ERRORS_MAX)


if __name__ == "__main__":
    raise SystemExit(main())
