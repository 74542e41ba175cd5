"""The fuzzer on the term project's solution, compared with a simulation without checks."""

from functools import partial

from clusterlab.check.model.faults import FAULT_PHASE_MS
from clusterlab.check.model.model import Model
from clusterlab.core.cluster import control_of
from clusterlab.fuzz.run import runner_for
from clusterlab.project.code import Code
from clusterlab.project.seeds import _fuzz_model
from clusterlab.project.stages import find_stage
from clusterlab.sim import Simulation
from tools.bench.machine import BenchPlan, timed
from tools.bench.results import Section
from tools.bugs.project import REFERENCE

STAGES = (5, 7, 10)


def _fuzz(model: Model, seeds: range) -> tuple[float, float]:
    """Return the seeds per second and the microseconds per event."""
    events, cpu_s = timed(lambda: sum(runner_for(model).run(seed).events for seed in seeds))
    return len(seeds) / cpu_s, cpu_s / events * 1e6


def _simulate(model: Model, seeds: range) -> tuple[float, float]:
    """Like `_fuzz`, without faults and without checks."""

    def run(seed: int) -> int:
        servers, clients = runner_for(model).cluster(seed)
        simulation = Simulation(servers, seed=abs(seed))
        for client in clients:
            simulation.add_client(client)
        control_of(simulation).advance_to(FAULT_PHASE_MS)
        return len(simulation.trace)

    events, cpu_s = timed(lambda: sum(map(run, seeds)))
    return len(seeds) / cpu_s, cpu_s / events * 1e6


def measure(plan: BenchPlan) -> Section:
    """Measure both in turns, for several stages."""
    section = Section("Fuzzing the term project's solution (CPU time)")
    rounds, seeds = (1, range(-1, 1)) if plan.quick else (3, range(-15, 5))
    for stage in STAGES:
        model = _fuzz_model(find_stage(stage).system(Code(REFERENCE)))
        runs = {"fuzzer": partial(_fuzz, model, seeds), "peer": partial(_simulate, model, seeds)}
        found = plan.interleave(f"fuzzing stage {stage}", rounds, runs)
        ours, peer = ([event_us for _, event_us in found[name]] for name in runs)
        section.add(f"stage {stage}, per event", "µs", ours, "no faults or checks", peer)
        section.add(f"stage {stage}", "seeds/s", [rate for rate, _ in found["fuzzer"]])
    section.notes.append(
        "Negative seeds are guided. The project's tests use three in four of those."
    )
    return section
