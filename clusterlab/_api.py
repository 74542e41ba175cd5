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
    "clusterlab.experiments.byzantine",
    "clusterlab.experiments.cap.scenarios",
    "clusterlab.experiments.clocks.two_writes",
    "clusterlab.experiments.computing.explorables",
    "clusterlab.experiments.convergence.scenarios",
    "clusterlab.experiments.delivery.payments",
    "clusterlab.experiments.detection.plots",
    "clusterlab.experiments.election.metrics",
    "clusterlab.experiments.explorables",
    "clusterlab.experiments.load_balancing.plots",
    "clusterlab.experiments.operations.explorables",
    "clusterlab.experiments.quorums.scenarios",
    "clusterlab.experiments.raft.scenarios",
    "clusterlab.experiments.raft.models",
    "clusterlab.experiments.replication.scenarios",
    "clusterlab.experiments.services",
    "clusterlab.experiments.split_brain.scenarios",
    "clusterlab.experiments.storage",
    "clusterlab.experiments.systems.explorables",
    "clusterlab.experiments.transactions",
    "clusterlab.course",
    "clusterlab.course.puzzles",
    "clusterlab.course.traitor_puzzles",
    "clusterlab.exercises",
    "clusterlab.project",
    "clusterlab.project.provided",
    "clusterlab.interviews.incidents",
    *(protocol.name for protocol in _PROTOCOLS),
)
