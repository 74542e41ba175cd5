"""Observations for the prediction questions in lab 07.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.course.described_run import latest_crash, require_only
from clusterlab.experiments.question import OtherRun, Waiting


def worker_dies(cluster: BaseCluster) -> str | None:
    """Report whether a crashed worker's completed tasks were run again."""
    require_only(cluster.trace, latest_crash(cluster.trace, "a worker to crash"))
    if cluster.trace.of("kill", node="leader"):
        raise OtherRun("the leader crashed")
    for crash in cluster.trace.of("kill"):
        notes = [event for event in cluster.trace.of("note") if event.data["name"] != "task counts"]
        before = [note for note in notes if note.node == crash.node and note.seq < crash.seq]
        finished = {note.data["data"] for note in before if note.data["name"] == "task ends"}
        later = [note for note in notes if note.node != crash.node and note.seq > crash.seq]
        again = {note.data["data"] for note in later if note.data["name"] == "task begins"}
        if again & finished:
            return "finished-tasks-too"
    raise Waiting("a crash of a worker whose results are still needed")
