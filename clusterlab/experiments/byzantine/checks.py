"""Bounded models in which the model checker tries every strategy of a traitor."""

from collections.abc import Iterable
from typing import Any

from clusterlab.check.explore import explore
from clusterlab.check.global_state import NodeView
from clusterlab.check.invariants.byzantine import GENERALS_SAFETY, ONE_REQUEST_PER_NUMBER
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model, Nodes
from clusterlab.check.properties import sometimes
from clusterlab.check.search.report import Report
from clusterlab.core.display.tables import Metrics, Table
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import NodeId
from clusterlab.core.spec import Put
from clusterlab.protocols.byzantine import PBFT, OralGeneral, PBFTClient
from clusterlab.protocols.byzantine.attacks import with_lying_general, with_lying_primary
from clusterlab.sim import Simulation

ALL_DECIDE = sometimes(
    "all loyal generals decide",
    lambda state: all(general.decision for general in state.having("decision")),
    reads=("decision",),
)
A_REQUEST_IS_PREPARED = sometimes(
    "a replica prepares a request",
    lambda state: any(replica.prepared for replica in state.having("prepared")),
    reads=("prepared",),
)


def check_generals(size: int, traitor: NodeId, **options: Any) -> Report:
    """Model-check the oral-message algorithm against everything that one traitor can say.

    The model has no timeouts, because a missing message counts as "retreat", which the traitor can
    also say outright.

    Args:
        size: The number of generals, 3 or 4.
        traitor: The general who lies: "commander", "ada" or "bob".
        **options: Settings for `OralGeneral`, such as `plan` or `on_tie`.
    """
    _check_size(size)
    nodes = with_lying_general(OralGeneral.group(size, **options), traitor)
    return explore(Model(nodes, properties=(*GENERALS_SAFETY, ALL_DECIDE), bounds=Bounds(timers=0)))


def is_before_commit_phase(node: NodeView) -> bool:
    """Whether a replica has received no Commit from another one. This bounds a model."""
    votes = getattr(node, "commits", {}).values()
    return all(vote.signer == node.id for group in votes for vote in group)


def prepare_phase_model(nodes: Nodes) -> Model:
    """Return a model of PBFT's first two phases."""
    return Model(
        nodes,
        properties=(ONE_REQUEST_PER_NUMBER, A_REQUEST_IS_PREPARED),
        bounds=Bounds(timers=0, constraint=is_before_commit_phase),
    )


def check_pbft(replicas: int = 4, quorum: int = 3) -> Report:
    """Model-check PBFT's first two phases against a primary that has two requests to offer.

    The primary can offer either request to each backup, or both, or neither, and any message can be
    delayed, duplicated or lost. A replica executes only a request that it has prepared, so the
    check is that no two honest replicas prepare different requests.

    Args:
        replicas: The number of replicas, 3 or 4.
        quorum: The quorum size.
    """
    _check_size(replicas)
    group = PBFT.group(replicas, fixed_quorum=quorum, status_ms=None)
    return explore(prepare_phase_model(with_lying_primary(group)))


def compare_quorums(sizes: Iterable[tuple[int, int]]) -> Table:
    """Test whether PBFT is safe with a lying primary, and live with a silent backup.

    Args:
        sizes: Pairs of a number of replicas (3 or 4) and a quorum size.
    """
    rows: dict[str, Metrics] = {}
    for replicas, quorum in sizes:
        report = check_pbft(replicas, quorum)
        rows[f"{replicas} replicas, quorum of {quorum}"] = {
            "the primary lies": "safe" if report.verdict == "holds" else "replicas disagree",
            "states checked": report.states,
            "a backup is silent": "answers" if _is_live(replicas, quorum) else "stuck",
        }
    return Table(rows)


def _is_live(replicas: int, quorum: int) -> bool:
    cluster = Simulation(PBFT.group(replicas, fixed_quorum=quorum), client=PBFTClient.for_servers)
    cluster.kill(cluster.servers[-1])
    cluster.add_client(PBFTClient("alice", servers=cluster.servers, workload=(Put("x", 1),)))
    cluster.run(2_000)
    return bool(cluster.history.ok())


def _check_size(size: int) -> None:
    if size not in (3, 4):
        raise ScenarioError(f"This check supports 3 or 4 nodes, not {size!r}.")
