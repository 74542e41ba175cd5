"""Fuzzing: run a protocol under random faults, and shrink each failure to a counterexample.

A `Model` describes the servers, the clients, the allowed faults and the properties. `fuzz_model`
runs the model with many seeds, and `shrink_run` shrinks a failing run. The result is a scenario, a
short script that `play_scenario` replays. `diagnose` also points to the suspect lines of code.
"""

from typing import TYPE_CHECKING

from clusterlab.core.naming.lazy import lazy_exports

if TYPE_CHECKING:
    from clusterlab.fuzz.combined_search import deep_search
    from clusterlab.fuzz.diagnosis import Diagnosis, diagnose
    from clusterlab.fuzz.fuzzer import fuzz, fuzz_model, run_seed
    from clusterlab.fuzz.report import FuzzReport
    from clusterlab.fuzz.run import SeedResult, SeedRun
    from clusterlab.fuzz.scenario import Scenario, play_scenario
    from clusterlab.fuzz.shrinker.pipeline import Counterexample, shrink_run
else:
    __getattr__ = lazy_exports(
        __name__,
        "run",
        "report",
        "fuzzer",
        "scenario",
        "shrinker.pipeline",
        "diagnosis",
        "combined_search",
    )

__all__ = [
    "Counterexample",
    "Diagnosis",
    "FuzzReport",
    "Scenario",
    "SeedResult",
    "SeedRun",
    "deep_search",
    "diagnose",
    "fuzz",
    "fuzz_model",
    "play_scenario",
    "run_seed",
    "shrink_run",
]
