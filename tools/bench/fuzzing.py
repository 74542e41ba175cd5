"""The fuzzer, compared with a simulation without checks and with the latest release."""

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
from tools.bench.raft_searches import own_raft_cpu_s
from tools.bench.release import OURS, RELEASE, side_by_side, versions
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


def _add_raft_search(plan: BenchPlan, section: Section) -> None:
    """Time the same deep search with this checkout and with the release."""
    runs = 1 if plan.quick else 16
    plan.on_progress("searching a Raft from an empty file")
    with versions(section) as paths:
        cpu_s = side_by_side(paths, own_raft_cpu_s, runs)
    label = f"deep search of a Raft from an empty file, runs={runs}"
    released = [cpu_s[RELEASE]] if RELEASE in cpu_s else []
    section.add(label, "s", cpu_s[OURS], RELEASE, released, "" if plan.quick else "≤ 0.33x")


def measure(plan: BenchPlan) -> Section:
    """Measure several stages of the term project's solution, and then a Raft."""
    section = Section("Fuzzing the term project's solution, and a Raft (CPU time)")
    rounds, seeds = (1, range(-1, 1)) if plan.quick else (3, range(-15, 5))
    for stage in STAGES:
        model = _fuzz_model(find_stage(stage).system(Code(REFERENCE)))
        runs = {"fuzzer": partial(_fuzz, model, seeds), "peer": partial(_simulate, model, seeds)}
        found = plan.interleave(f"fuzzing stage {stage}", rounds, runs)
        ours, peer = ([event_us for _, event_us in found[name]] for name in runs)
        section.add(f"stage {stage}, per event", "µs", ours, "no faults or checks", peer)
        section.add(f"stage {stage}", "seeds/s", [rate for rate, _ in found["fuzzer"]])
    _add_raft_search(plan, section)
    section.notes.append(
        "Negative seeds are guided. The project's tests use three in four of those."
    )
    return section
