"""Bounded models of a job with crashes and delays. The job must finish and count each task once."""

from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model, Nodes
from clusterlab.check.properties import Ghost, always, sometimes
from clusterlab.core.node import Node, NodeId
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.protocols.computing import JobClient, JobLeader, computing_cluster
from clusterlab.protocols.computing.word_count import Counts, count_words

TEXTS = ("to be", "or not to be")
COUNTED_ONCE = "EachPieceOnce"
JOB_MAKES_PROGRESS = "TheJobGoesOn"
TASK_MESSAGES = ("Work", "Done", "Fetch", "Fetched")


def _record_result(before: Any, node: NodeId, name: str, data: Any) -> Any:  # noqa: ARG001 - for Ghost
    """Record the result that the client received."""
    return data[1] if name == "return" else before


RESULT = Ghost(None, _record_result)
CORRECT_COUNTS = count_words(" ".join(TEXTS))


def _counts_once(state: GlobalState) -> bool | str:
    if state.ghost in (None, CORRECT_COUNTS):
        return True
    result = dict(state.ghost)
    wrong = next(
        word for word, _ in CORRECT_COUNTS if result.get(word) != dict(CORRECT_COUNTS)[word]
    )
    expected = f"“{wrong}” appears {dict(CORRECT_COUNTS)[wrong]} times in the text"
    return f"{expected}, but {result.get(wrong, 0)} times in the result"


def _makes_progress(state: GlobalState) -> bool | str:
    """Return an explanation if the job is stuck although every crash has been detected.

    Otherwise return True.
    """
    leader = state["leader"]
    workers = [node for node in leader.workers if node in state.up]
    if (
        not leader.jobs
        or not (set(workers) - leader.silent)
        or (set(leader.workers) - state.up) - leader.silent
        or any(state[node].working for node in workers)
        or any(type(sent.msg).__name__ in TASK_MESSAGES for sent in state.messages)
    ):
        return True
    idle = ", ".join(sorted(set(workers) - leader.silent))
    return f"the result is incomplete and {idle} is idle, but the leader isn't assigning any tasks"


PROPERTIES = (
    always(COUNTED_ONCE, _counts_once, ghost=RESULT),
    always(JOB_MAKES_PROGRESS, _makes_progress, messages=TASK_MESSAGES),
    sometimes(
        "a job finishes after a crash",
        lambda state: len(state.up) < len(state) and state.ghost is not None,
        ghost=RESULT,
    ),
)


class AddsWhatComes(JobLeader):
    """A buggy leader that counts a task's result twice if the result arrives twice."""

    def add_counts(self, piece: int, counts: Counts) -> None:
        self.missing.discard(piece)
        for word, count in counts:
            self.total[word] = self.total.get(word, 0) + count


class TrustsWhatWasDone(JobLeader):
    """A buggy leader that doesn't rerun completed tasks whose results were lost in a crash."""

    def reassign_work(self, worker: NodeId) -> None:
        self.doing.pop(worker, None)


def small_job(leader: type[JobLeader], **options: Any) -> list[Node]:
    return [*computing_cluster(2, leader=leader, **options), JobClient("user", job=TEXTS)]


def job_model(nodes: Nodes) -> Model:
    """Return a model in which one worker can crash for good, and one can be declared dead."""
    return Model(
        nodes,
        properties=PROPERTIES,
        faults=Faults(failures="crash-stop", crashable=("n1", "n2")),
        bounds=Bounds(network="multiset", crashes=1, timers={"Silence": 1, "HeartbeatDue": 0}),
    )


def job(leader: type[JobLeader], *, breaks: str | None = None) -> BoundedModel:
    return BoundedModel(
        "Two workers run two tasks; one worker can crash, and one can be declared dead",
        leader,
        lambda kind: job_model(small_job(kind)),
        breaks=breaks,
    )
