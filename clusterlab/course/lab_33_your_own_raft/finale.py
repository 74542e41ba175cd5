"""What the finale needs: the learner's Raft, a page that sells tickets, and the fuzzer's models."""

from functools import partial

from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.core.node import Node, NodeId
from clusterlab.core.spec import KeyValue
from clusterlab.course.lab_33_your_own_raft.assembly import my_raft
from clusterlab.course.lab_33_your_own_raft.page import open_shop
from clusterlab.fuzz import Counterexample, FuzzReport, shrink_run
from clusterlab.fuzz.builtin_models.raft import PROPERTIES
from clusterlab.fuzz.builtin_models.workloads import client
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.ticket_shop import ORDERS
from clusterlab.views import show

__all__ = ["my_raft", "open_shop", "replay_failure", "shop_models"]


def _offices(servers: tuple[NodeId, ...], _seed: int) -> list[Node]:
    return [client(servers, number, orders) for number, orders in enumerate(ORDERS.values(), 1)]


def shop_models(server: type[Raft]) -> tuple[Model, ...]:
    """Describe the shop to the fuzzer: three or five servers, two offices and Raft's properties."""

    def model(size: int, entries_max: int) -> Model:
        return Model(
            partial(server.group, size, entries_max=entries_max),
            clients=_offices,
            properties=PROPERTIES,
            spec=KeyValue(),
            faults=Faults(tolerated_failures=size // 2),
        )

    # With one entry per message, old and new entries arrive separately, as in Figure 8.
    return model(3, entries_max=1), model(5, entries_max=256)


def replay_failure(report: FuzzReport) -> object:
    """Shrink the fuzzer's first failing run, and return its replay. Without one, return None."""
    if report.run is None:
        return None
    model = report.fuzzed[report.run.seed % len(report.fuzzed)]
    shrunk = shrink_run(model, report.run, search_s=0)
    return show(shrunk if isinstance(shrunk, Counterexample) else report, hide="index")
