"""The simulator compared with SimPy under load: 50 servers behind a two-choices balancer."""

from collections.abc import Generator
from typing import Any

from clusterlab.core.delays import Exponential
from clusterlab.core.network import Network
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.sim import Simulation
from tools.bench.heartbeats import RunStats, compare_with_simpy, simpy_network
from tools.bench.machine import BenchPlan, timed
from tools.bench.results import Section

SERVERS = 50
SERVICE_MS = 10.0
LATENCY_MS = (0.5, 1.5)
PER_MS = 0.9 * SERVERS / SERVICE_MS
SETTLE_MS = 2_000
"""Extra time after the last request, for its answer."""
MANY = 100_000
LIMIT_S = 5.0
"""The target for the CPU time of MANY requests."""


def ours(requests: int, *, record: bool, in_history: bool = True) -> RunStats:
    """Run the requests on the simulator of clusterlab."""
    nodes = behind_balancer("two choices", servers=SERVERS, service_ms=Exponential(SERVICE_MS))
    simulation = Simulation(nodes, network=Network(delay_ms=LATENCY_MS), record=record)
    arriving = {"requests_per_s": 1000 * PER_MS, "timeout_ms": None, "requests_max": requests}
    simulation.add_client(Users("users", to=("lb",), **arriving, in_history=in_history))
    _, cpu_s = timed(lambda: simulation.run(requests / PER_MS * 1.1 + SETTLE_MS))
    return RunStats(simulation.state("users")["counts"]["ok"], cpu_s)


def simpy(requests: int) -> RunStats:
    """Run the same in SimPy, with a Store for each node and a process for each message."""
    import simpy as sp

    env, draw, fly = simpy_network(LATENCY_MS)
    balancer, users = sp.Store(env), sp.Store(env)
    servers = [sp.Store(env) for _ in range(SERVERS)]
    in_flight = [0] * SERVERS
    answered: list[tuple[float, float]] = []

    def arrive() -> Generator[Any, Any]:
        for number in range(requests):
            yield env.timeout(draw.expovariate(PER_MS))
            env.process(fly(balancer, ("work", number, env.now, -1)))

    def balance() -> Generator[Any, Any]:
        while True:
            kind, number, since, server = yield balancer.get()
            if kind == "work":
                first, other = int(draw.random() * SERVERS), int(draw.random() * SERVERS)
                server = first if in_flight[first] <= in_flight[other] else other
                in_flight[server] += 1
                env.process(fly(servers[server], ("work", number, since, server)))
            else:
                in_flight[server] -= 1
                env.process(fly(users, (kind, number, since, server)))

    def serve(me: int) -> Generator[Any, Any]:
        while True:
            _, number, since, _ = yield servers[me].get()
            yield env.timeout(draw.expovariate(1 / SERVICE_MS))
            env.process(fly(balancer, ("done", number, since, me)))

    def listen() -> Generator[Any, Any]:
        while True:
            _, _, since, _ = yield users.get()
            answered.append((since, env.now))

    for process in (arrive(), balance(), listen(), *map(serve, range(SERVERS))):
        env.process(process)
    _, cpu_s = timed(lambda: env.run(requests / PER_MS * 1.1 + SETTLE_MS))
    return RunStats(len(answered), cpu_s)


def measure(plan: BenchPlan) -> Section:
    """Measure in turns: with a trace, SimPy, with the history only, and without either."""
    section = Section(f"Load: {SERVERS} servers behind a balancer, requests per CPU second")
    requests = 5_000 if plan.quick else 20_000
    runs = {
        "full trace": lambda: ours(requests, record=True),
        "SimPy": lambda: simpy(requests),
        "only the history": lambda: ours(requests, record=False),
        "no trace, only counters": lambda: ours(requests, record=False, in_history=False),
    }
    compare_with_simpy(section, plan, "requests/s", requests, runs)
    if not plan.quick:
        plan.on_progress(f"load, {MANY:,} requests")
        took_s = ours(MANY, record=False, in_history=False).cpu_s
        section.add(f"{MANY:,} requests, only counters", "s", took_s, target=f"≤ {LIMIT_S:g}")
    section.notes.append(
        "Every request goes to the balancer, to a server and back. The policy is power of "
        "two choices, at 90% load with exponential service times. SimPy records their times."
    )
    return section
