"""The term project: build a replicated, sharded key-value store in ten stages.

`clusterlab project start` creates a folder with the handouts. This package has the names that a
learner's code imports, and the functions that test and run that code.
"""

from typing import TYPE_CHECKING

from clusterlab.core.naming.lazy import lazy_exports

if TYPE_CHECKING:
    from clusterlab.project.client import ProjectClient
    from clusterlab.project.live import project_cluster
    from clusterlab.project.operations import (
        SHARDS,
        AddServer,
        Append,
        MoveShard,
        RemoveServer,
        Submit,
        Transaction,
        first_owner,
        shard_of,
    )
    from clusterlab.project.reports import require_pass
    from clusterlab.project.results import ProjectResult
    from clusterlab.project.runner import score_project
    from clusterlab.project.stages import project_tests
else:
    __getattr__ = lazy_exports(
        __name__, "operations", "client", "results", "stages", "runner", "reports", "live"
    )

__all__ = [
    "SHARDS",
    "AddServer",
    "Append",
    "MoveShard",
    "ProjectClient",
    "ProjectResult",
    "RemoveServer",
    "Submit",
    "Transaction",
    "first_owner",
    "project_cluster",
    "project_tests",
    "require_pass",
    "score_project",
    "shard_of",
]
