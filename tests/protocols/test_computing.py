"""Tests for word-count jobs, all-reduce and batch scheduling."""

from itertools import pairwise
from random import Random

import pytest

from clusterlab import Network, Node
from clusterlab.core.errors import ClusterlabError, ScenarioError
from clusterlab.experiments.computing.collectives import count_sequential_messages
from clusterlab.experiments.computing.scheduling import mixed_jobs
from clusterlab.fuzz.fuzzer import fuzz_model
from clusterlab.fuzz.targets import TARGETS
from clusterlab.protocols.computing import JobClient, JobLeader, computing_cluster
from clusterlab.protocols.computing.all_reduce import Member, Part, Ring, Star, Tree
from clusterlab.protocols.computing.batch import Job, Submitter
from clusterlab.protocols.computing.policies import Backfill, batch_cluster
from clusterlab.protocols.computing.word_count import count_words, split_text
from clusterlab.sim import Simulation
from tests.effort import scaled

# --- each word is counted once despite worker failures ---

TEXT = "Many machines do one job, and each of them does a piece of it. " * 20


def run_with_faults(seed: int) -> Simulation:
    """Run a job with random worker and network faults that eventually stop."""
    random = Random(seed)
    options = {"pieces": random.choice((3, 12, 30)), "backup_tasks": random.random() < 0.5}
    network = Network(delay_ms=(1, 30), duplicate=random.choice((0.0, 0.2)))
    nodes = computing_cluster(4, word_ms=(4, 16), **options)
    cluster = Simulation(nodes, seed=seed, network=network, record=False)
    cluster.add_client(JobClient("user", job=TEXT, repeat=True))
    workers = cluster.servers[1:]
    for _ in range(10):
        cluster.run(random.uniform(0, 700))
        worker = random.choice(workers)
        random.choice(
            (cluster.kill, cluster.restart, cluster.pause, cluster.resume, cluster.isolate)
        )(worker)
        if random.random() < 0.3:
            cluster.heal()
    cluster.heal()
    for worker in workers:
        cluster.resume(worker)
        cluster.restart(worker)
    return cluster


@pytest.mark.parametrize("seed", range(scaled(40)))
def test_jobs_finish_and_count_each_word_once_after_random_faults(seed: int) -> None:
    cluster = run_with_faults(seed)
    before = len(cluster.history.ok())
    cluster.run(10_000)
    answers = cluster.history.ok()
    assert len(answers) > before
    assert {answer.value for answer in answers} == {count_words(TEXT)}


def test_a_worker_that_restarts_undetected_gets_its_piece_again() -> None:
    cluster = Simulation(computing_cluster(2, pieces=2, word_ms=10, failure_timeout_ms=60_000))
    cluster.add_client(JobClient("user", job="to be or not to be " * 10))
    cluster.run(400)
    cluster.kill("n1")
    cluster.restart("n1")
    cluster.run(1_500)
    assert len(cluster.history.ok()) == 1


def test_a_client_retries_at_a_restarted_leader() -> None:
    cluster = Simulation(computing_cluster(2, pieces=2, word_ms=10))
    cluster.add_client(JobClient("user", job="to be or not to be", repeat=True, timeout_ms=2_000))
    cluster.run(40)
    cluster.kill("leader")
    cluster.restart("leader")
    cluster.run(1_900)
    assert not cluster.history.ok()
    cluster.run(1_000)
    assert cluster.history.ok()


def test_splitting_text_loses_no_words() -> None:
    for pieces in (1, 7, 20, 10_000):
        assert " ".join(split_text(TEXT, pieces)).split() == TEXT.split()
    assert split_text("", 5) == ("",)


def test_invalid_options_get_a_clear_error() -> None:
    with pytest.raises(ScenarioError, match="at least one worker"):
        computing_cluster(0)
    with pytest.raises(ClusterlabError, match="at least one worker and one piece"):
        JobLeader("leader", workers=("n1",), pieces=0)


@pytest.mark.long
@pytest.mark.parametrize("name", ["all-reduce", "batch"])
def test_progress_resumes_after_random_faults(name: str) -> None:
    report = fuzz_model(TARGETS[name].models(), range(scaled(6)))
    assert report.ok, str(report)


# --- all-reduce ----------------------------------------------------------------------------------


def test_a_ring_takes_two_steps_per_other_member() -> None:
    """Patarasuk and Yuan 2009, section 4: 2 (n - 1) steps, each with an n-th of the numbers."""
    cluster = Simulation(Ring.group(5, vector_size=10))
    cluster.run(1_000)
    parts = [event.data["msg"] for event in cluster.trace.of("send") if event.node == "n3"]
    assert [part.step for part in parts if isinstance(part, Part)] == [*range(8)]
    assert {len(part.numbers) for part in parts} == {2}


@pytest.mark.parametrize(("kind", "steps"), [(Star, 2), (Tree, 6), (Ring, 14)])
def test_the_sequential_message_count_of_each_algorithm(kind: type[Member], steps: int) -> None:
    assert count_sequential_messages(kind, 8) == steps


@pytest.mark.parametrize("kind", [Star, Tree, Ring])
def test_all_members_wait_for_a_crashed_member_and_resume_when_it_restarts(
    kind: type[Member],
) -> None:
    cluster = Simulation(kind.group(5, rounds=None, compute_ms=50, timeout_ms=200))
    cluster.run(500)
    cluster.kill("n4")
    cluster.run(200)
    stuck = cluster.state("n1")["round"]
    cluster.run(2_000)
    assert cluster.state("n1")["round"] == stuck
    cluster.restart("n4")
    cluster.run(2_000)
    assert cluster.state("n1")["round"] > stuck + 5


def test_a_member_must_be_among_the_members() -> None:
    with pytest.raises(ClusterlabError, match=r"with Ring.group"):
        Ring("n9", members=("n1", "n2"), rank=0, vector=(1,))


# --- the line ------------------------------------------------------------------------------------


class Promises(Backfill):
    """A scheduler that notes the promised and the real start of the first job in the queue."""

    def pick(self) -> Job | None:
        if self.waiting and self.waiting[0].machines > len(self.free_machines()):
            self.note(
                "promised", (self.waiting[0].number, self.reservation_for(self.waiting[0])[0])
            )
        return super().pick()

    def start_run(self, job: Job, *machines: str) -> int:
        self.note("begins", (job.number, self.now_ms))
        return super().start_run(job, *machines)


@pytest.mark.parametrize("seed", range(scaled(4)))
def test_backfill_never_delays_the_first_queued_job(seed: int) -> None:
    """Lifka 1995: a job is moved forward if it does not delay the first job in the queue."""
    cluster = Simulation(batch_cluster(16, Promises), network=Network(delay_ms=(0.5, 1.5)))
    cluster.add_client(Submitter("users", jobs=mixed_jobs(Random(seed))))
    cluster.run(40_000)
    assert len(cluster.history.ok()) == 80
    begun = dict(event.data["data"] for event in cluster.trace.notes("begins"))
    promised = [event.data["data"] for event in cluster.trace.notes("promised")]
    assert len(promised) > 20
    for number, at_ms in promised:
        assert begun[number] <= at_ms + 10, number  # a report takes some time to arrive
    for (one, before), (other, after) in pairwise(promised):
        assert one != other or after <= before + 10, "and what was promised is kept"


def finished(cluster: Simulation) -> list[int]:
    return [job.call.number for job in cluster.history.ok()]


def cluster_with(*jobs: Job, machines: int = 3) -> Simulation:
    nodes: list[Node] = batch_cluster(machines, failure_timeout_ms=500)
    cluster = Simulation(nodes)
    cluster.add_client(Submitter("users", jobs=tuple((0, job) for job in jobs)))
    return cluster


def test_running_jobs_survive_a_scheduler_crash() -> None:
    cluster = cluster_with(Job(1, 2, 1_000), Job(2, 2, 500))
    cluster.run(300)
    cluster.kill("scheduler")
    cluster.run(1_500)
    cluster.restart("scheduler")
    cluster.run(2_000)
    assert finished(cluster) == [1, 2]
    assert cluster.state("scheduler")["numbered"] == 2, "each has run once"


def test_an_oversized_job_is_rejected_and_an_overrunning_job_is_killed() -> None:
    cluster = cluster_with(Job(1, 9), Job(2, 1, 1_000, limit_ms=200))
    cluster.run(600)
    assert {one.call.number: one.value for one in cluster.history} == {
        1: "it needs 9 machines, and there are 3",
        2: "it was not done by its limit",
    }
