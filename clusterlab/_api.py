"""The modules that make up the public API.

The names in their `__all__` are supported in all future releases. Everything else is internal.
The labs and the manual import only from these modules, and the API reference lists them.
"""

from pathlib import Path
from pkgutil import iter_modules

_PROTOCOLS = iter_modules([str(Path(__file__).parent / "protocols")], "clusterlab.protocols.")

PUBLIC_MODULES = (
    "clusterlab",
    "clusterlab.check",
    "clusterlab.check.invariants",
    "clusterlab.fuzz",
    "clusterlab.histories",
    "clusterlab.views",
    "clusterlab.views.charts",
    "clusterlab.real",
    "clusterlab.maelstrom",
    "clusterlab.sim",
    "clusterlab.exports",
    "clusterlab.experiments",
    "clusterlab.experiments.cap.scenarios",
    "clusterlab.experiments.convergence.scenarios",
    "clusterlab.experiments.explorables",
    "clusterlab.experiments.quorums.scenarios",
    "clusterlab.experiments.raft.scenarios",
    "clusterlab.experiments.raft.worlds",
    "clusterlab.experiments.operating.explorables",
    "clusterlab.experiments.computing.explorables",
    "clusterlab.experiments.systems.explorables",
    "clusterlab.experiments.replication.scenarios",
    "clusterlab.experiments.split_brain.scenarios",
    "clusterlab.experiments.services",
    "clusterlab.course",
    "clusterlab.course.puzzles",
    "clusterlab.exercises",
    "clusterlab.project",
    "clusterlab.project.provided",
    "clusterlab.interviews.incidents",
    *(protocol.name for protocol in _PROTOCOLS),
)
