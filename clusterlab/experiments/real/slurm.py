"""Slurm: what happens to a job when one of its nodes, or the controller, crashes."""

from typing import Any

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.tables import Metrics
from clusterlab.experiments.base import Check, Results, RunContext
from clusterlab.experiments.real.base import RealServerExperiment
from clusterlab.real.slurm import CONTROLLER, SlurmCluster


class _Jobs(RealServerExperiment):
    """The base class for experiments that run a job on two of three nodes and inject a crash."""

    for_s = 8.0

    def servers(self, **options: Any) -> SlurmCluster:
        return SlurmCluster(3, **options)

    def begin(self, cluster: SlurmCluster, context: RunContext) -> None:
        """Submit the job, and wait until it runs."""
        self.job = f"job {cluster.submit(2, self.for_s)}"
        self.wait_for(cluster, "RUNNING")
        self.machines = str(self.row(cluster)["machines"]).split()
        context.say(f"{self.job} is running on {' and '.join(self.machines)}")

    def row(self, cluster: SlurmCluster) -> Metrics:
        return cluster.jobs().rows.get(self.job, {})

    def wait_for(self, cluster: SlurmCluster, state: str, times: int = 0) -> None:
        """Wait until the job is in `state` and has been requeued `times` times."""

        def is_there() -> bool:
            row = self.row(cluster)
            return (row.get("state"), row.get("requeues")) == (state, times)

        cluster.run_until(is_there, 120_000, f"{self.job} to be {state.lower()}")


class SlurmDeadMachine(_Jobs):
    """Kill one of a job's two nodes."""

    name = "slurm-dead-machine"

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        assert isinstance(cluster, SlurmCluster)
        self.begin(cluster, context)
        cluster.run(2_000)
        victim = self.machines[0]
        cluster.kill(victim)
        killed_ms = cluster.now_ms
        context.say(f"{victim} is killed")
        down = "the node to be marked DOWN"
        cluster.run_until(lambda: "down" in cluster.states().get(victim, ""), 120_000, down)
        noticed_s = (cluster.now_ms - killed_ms) / 1000
        context.say(f"Slurm marks {victim} as DOWN after {noticed_s:.0f} s")
        self.wait_for(cluster, "RUNNING", times=1)
        restarted_s = (cluster.now_ms - killed_ms) / 1000
        others = str(self.row(cluster)["machines"]).split()
        context.say(f"{self.job} restarts on {' and '.join(others)} after {restarted_s:.0f} s")
        self.wait_for(cluster, "COMPLETED", times=1)
        self.victim = victim
        yield {
            "time to DOWN (s)": round(noticed_s, 1),
            "time to job restart (s)": round(restarted_s, 1),
        }
        detail = f"crash detected after {noticed_s:.0f} s, job restarted after {restarted_s:.0f} s"
        yield Check(
            "the job restarts from the beginning on healthy nodes",
            self.victim not in others,
            detail,
        )


class SlurmDeadController(_Jobs):
    """Kill the controller while a job is running. Restart the controller after the job finishes."""

    name = "slurm-dead-controller"

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        assert isinstance(cluster, SlurmCluster)
        self.begin(cluster, context)
        cluster.run(6_000)  # the controller saves its state every few seconds
        cluster.kill(CONTROLLER)
        context.say("the controller is killed")
        cluster.run(1_000 * self.for_s)
        cluster.restart(CONTROLLER)
        back_ms = cluster.now_ms
        context.say("the controller is back")
        cluster.run_until(
            lambda: _is_known(cluster, self.job),
            limit_ms=60_000,
            what="the controller to report the job's status",
        )
        knows_s = (cluster.now_ms - back_ms) / 1000
        end = dict(self.row(cluster))
        context.say(f"after {knows_s:.1f} s, it reports that {self.job} is {end['state']}")
        yield {"time to job status (s)": round(knows_s, 1), "requeues": end["requeues"]}
        completed_once = (end["state"], end["requeues"]) == ("COMPLETED", 0)
        yield Check(
            "the job completes without the controller",
            completed_once,
            f"status known after {knows_s:.1f} s",
        )


def _is_known(cluster: SlurmCluster, job: str) -> bool:
    """Return whether the restarted controller knows that the job has finished."""
    try:
        return cluster.jobs().rows.get(job, {}).get("state") not in (None, "RUNNING", "COMPLETING")
    except RuntimeError:
        return False
