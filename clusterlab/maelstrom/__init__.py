"""Test programs in any language that speak the protocol of Jepsen's Maelstrom.

`ProgramCluster` runs a program as a cluster that you can watch and break. `run_test` runs one of
Maelstrom's workloads from start to finish, and `check_history` checks a recorded history.
"""

from typing import TYPE_CHECKING

from clusterlab.core.naming.lazy import lazy_exports

if TYPE_CHECKING:
    from clusterlab.maelstrom.cluster import ProgramCluster
    from clusterlab.maelstrom.options import Options
    from clusterlab.maelstrom.process import Limits, ProgramError
    from clusterlab.maelstrom.report import Report, check_history
    from clusterlab.maelstrom.runner import run_test
else:
    __getattr__ = lazy_exports(__name__, "options", "process", "report", "cluster", "runner")

__all__ = [
    "Limits",
    "Options",
    "ProgramCluster",
    "ProgramError",
    "Report",
    "check_history",
    "run_test",
]
