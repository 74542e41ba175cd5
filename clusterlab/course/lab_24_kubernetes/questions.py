"""Observations for the prediction questions in lab 24.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

import math

from clusterlab.core.cluster import BaseCluster
from clusterlab.course.described_run import latest, require_only
from clusterlab.experiments.question import OtherRun, Waiting
from clusterlab.notebook.playing.operator_game import OperatorGame

SOON_MS, LONG_MS, OUTAGE_MS = 2_000, 18_000, 2_500
STARTED_MS = 1_400
"""By this time after a change of the desired state, the new pods are running."""


def replaced(cluster: BaseCluster) -> str | None:
    """Report how long it took to replace a crashed node's pods."""
    crash = latest(cluster.trace, "kill", "a worker node to crash", lambda e: e.node != "api")
    require_only(cluster.trace, crash)
    if any((op.returned_ms or math.inf) > crash.at_ms - STARTED_MS for op in cluster.history):
        raise OtherRun("the number of pods was still changing")
    runs: dict[str, int] = {}
    killed_ms, before = None, 0
    for event in cluster.trace.of("state", "kill", "restart"):
        name = event.node or ""
        if event.kind == "restart" and name == crash.node and event.seq > crash.seq:
            raise OtherRun(f"{name} was restarted before its pod had been replaced")
        if event.seq == crash.seq:
            if not runs.get(name):
                raise OtherRun(f"{name} had no pod")
            killed_ms = event.at_ms
            runs.pop(name)
            before = sum(runs.values())
        elif event.kind == "state" and event.data.get("role") == "machine":
            runs[name] = str(event.data.get("label")).count("web")
            if killed_ms is not None and sum(runs.values()) > before:
                return "after-a-delay" if event.at_ms - killed_ms > SOON_MS else "at-once"
    if cluster.now_ms - crash.at_ms <= LONG_MS:
        raise Waiting("a replacement for the pod")
    return "not-replaced"


def no_api(cluster: BaseCluster) -> str | None:
    """Report whether all pods kept running while the API server was down."""
    crash = latest(cluster.trace, "kill", "the API server to crash", lambda e: e.node == "api")
    # The node that crashed in the previous experiment may still be down.
    require_only(cluster.trace, crash, allow=lambda e: e.kind == "kill" and e.seq < crash.seq)
    runs: dict[str, int] = {}
    killed_ms, before = None, 0
    for event in cluster.trace.of("state", "kill", "restart"):
        name = event.node or ""
        if event.seq == crash.seq:
            if not any(runs.values()):
                raise OtherRun("no pod was running")
            killed_ms, before = event.at_ms, sum(runs.values())
        elif event.kind == "kill":
            runs.pop(name, None)
        elif event.kind == "state" and event.data.get("role") == "machine":
            runs[name] = str(event.data.get("label")).count("web")
        elif name == "api" and killed_ms is not None and event.at_ms - killed_ms > OUTAGE_MS:
            return "pods-keep-running" if sum(runs.values()) >= before else "pods-stop"
    raise Waiting("the API server to restart, after at least three seconds")


def _running(cluster: BaseCluster, prefix: str) -> int:
    """Count the containers with this prefix that are running, on reachable nodes or not."""
    hosts = [name for name in cluster.servers if name != "api" and cluster.health(name) != "dead"]
    names = [pod[0] for host in hosts for pod in cluster.state(host)["running"].values()]
    return sum(name.startswith(prefix) for name in names)


def force_delete(run: BaseCluster | OperatorGame) -> str | None:
    """Report whether two processes are running as db-0."""
    cluster = run.cluster if isinstance(run, OperatorGame) else run
    return "two-pods" if _running(cluster, "db-0") > 1 else None


def drain(game: OperatorGame) -> str | None:
    """Report what the learner needed in order to win."""
    if not game.reached:
        return None
    if any(getattr(move, "replicas", 0) > 3 for move in game.moves):
        return "spare-pod"
    return "budget" if game.state("api")["budget"] else "nothing"


def bad_rollout(game: OperatorGame) -> str | None:
    """Report which settings the learner won with."""
    if not game.reached:
        return None
    api = game.state("api")
    if not api["has_probe"]:
        return "rollback"
    return "probe" if api["unavailable_max"] else "probe-and-surge"
