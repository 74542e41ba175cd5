"""Experiments are named runs that each answer one question about a distributed system.

Each folder covers one topic, and the experiments in `real/` run on real servers. To add an
experiment, define a subclass of `Experiment` with a `name` in any module of these folders. The
subclass is discovered automatically.

| Purpose | Module |
|---|---|
| Base classes for experiments and comparisons | `base` |
| Terminal output of `clusterlab run` | `printing` |
| Multiple-choice questions | `question` |
| Plots and measurements of a service, for notebooks | `services` |
| Bounded models for `--engine check` | `bounded_model`, and `models` in each folder |
| Helpers that send requests and check the history | `client_requests` |
| Finding and running an experiment by name | `catalogue` |
| Shared code for experiments on real servers | `real.base` |

Running an experiment imports only its module. `known` and `CATALOGUE` import all of them.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from clusterlab.experiments.base import Check, Experiment, Outcome, Prediction, RunContext
    from clusterlab.experiments.catalogue import compare, known, run_experiment

__all__ = [
    "CATALOGUE",
    "ON_REAL_SERVERS",
    "Check",
    "Experiment",
    "Outcome",
    "Prediction",
    "RunContext",
    "compare",
    "known",
    "run_experiment",
]

CATALOGUE: dict[str, type[Experiment]]
"""The experiments that run clusterlab's own protocol implementations, by name."""
ON_REAL_SERVERS: dict[str, type[Experiment]]
"""The experiments that run only on real servers, by name."""


def __getattr__(name: str) -> Any:
    """Import an exported name, or an experiment's class, when it is first used."""
    if name in __all__ or name[:1].isupper():
        catalogue = import_module(f"{__name__}.catalogue")
        found = vars(import_module(f"{__name__}.base")) | vars(catalogue)
        if name not in found:  # the remaining names need every experiment
            globals().update(
                CATALOGUE=catalogue.known("sim"), ON_REAL_SERVERS=catalogue.known("real")
            )
            found = {cls.__name__: cls for cls in catalogue.known().values()} | globals()
        if name in found:
            return found[name]
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
