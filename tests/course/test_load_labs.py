"""The claims of labs 01, 04, 06, 07, 19 and 23 hold for many seeds."""

import pytest

from clusterlab import Cluster, Network, check_exercise, run_experiment
from clusterlab.core.errors import ScenarioError
from clusterlab.course.lab_19_watching_a_cluster.exercises import _firing_periods
from clusterlab.course.lab_19_watching_a_cluster.faults import LOGS, SCENARIOS
from clusterlab.exercises.catalog import answers, questions
from clusterlab.experiments.detection.detection_run import DetectionRun
from clusterlab.experiments.detection.membership import MessageCountRun
from clusterlab.experiments.detection.timeouts import BUSY
from clusterlab.experiments.operations.synthetic_metrics import generate_nights, score_alerts
from clusterlab.histories.load import ServiceStats
from clusterlab.protocols.computing import JobClient, computing_cluster
from clusterlab.protocols.load_balancing import (
    Admit,
    Drain,
    Server,
    Users,
    behind_balancer,
    scatter_gather,
)
from clusterlab.protocols.load_balancing.server import AdmissionControl
from clusterlab.protocols.membership import HeartbeatDetector
from clusterlab.protocols.monitoring.alerts import Alarm
from clusterlab.protocols.monitoring.collector import Collector
from tests.effort import scaled


def run_searches(victim, seed, **options):
    """A run of scatter-gather search with four workers, one of which may be dead."""
    cluster = Cluster(scatter_gather(4, (60, 120), **options), engine="sim", seed=seed)
    cluster.add_client(Users("users", to=("leader",), requests_per_s=10))
    if victim:
        cluster.kill(victim)
    cluster.run(1_500)
    return cluster


@pytest.mark.parametrize(
    ("victim", "options", "seen"),
    [("n2", {}, 2), ("n4", {"deadline_ms": 200}, 0), ("leader", {}, None), (None, {}, None)],
)
def test_a_worker_crash_is_observed_from_what_users_got(victim, options, seen):
    question = questions()["01/worker-dies"]
    seeds = range(scaled(20))
    assert {question.seen(run_searches(victim, seed, **options)) for seed in seeds} == {seen}


@pytest.mark.parametrize(("victims", "seen"), [((), None), (("n4",), 1), (("n1", "lb"), 2)])
def test_requests_fail_until_the_balancer_detects_a_crashed_server(victims, seen):
    question = questions()["06/server-crash"]
    for seed in range(scaled(10)):
        nodes = behind_balancer(servers=5, service_ms=(20, 60), balancer={"health_check_ms": 500})
        cluster = Cluster(nodes, engine="sim", seed=seed)
        cluster.add_client(Users("users", to=("lb",), requests_per_s=50))
        cluster.run(70 * seed)
        for victim in victims:
            cluster.kill(victim)
        cluster.run(3_500)
        assert question.seen(cluster) == seen


@pytest.mark.long
@pytest.mark.parametrize(
    ("requests_per_s", "budget"), [(20, None), (35, None), (40, None), (40, 0.1)]
)
def test_a_service_recovers_from_an_outage_with_spare_capacity_or_a_retry_budget(
    requests_per_s, budget
):
    question = questions()["23/after-restart"]
    for seed in range(scaled(10)):
        nodes = behind_balancer(
            "two choices", servers=2, service_ms=(20, 60), balancer={"health_check_ms": 500}
        )
        network = Network(delay_ms=(10, 20))
        cluster = Cluster(nodes, engine="sim", seed=seed, record=False, network=network)
        cluster.add_client(
            Users("users", to=("lb",), requests_per_s=requests_per_s, attempts=4, budget=budget)
        )
        cluster.run(2_000)
        cluster.kill("n1")
        assert question.seen(cluster) is None
        cluster.run(5_000)
        cluster.restart("n1")
        cluster.run(15_000)
        late = ServiceStats.of(
            cluster.history, since_ms=cluster.now_ms - 3_000, until_ms=cluster.now_ms - 1_000
        )
        recovers = budget is not None or requests_per_s == 20
        assert late.share > 0.9 if recovers else late.share < 0.1
        assert recovers or question.seen(cluster) == question.answer


@pytest.mark.long
@pytest.mark.extra(except_for=["AdmissionControl-options1-0.6-0.72"])
@pytest.mark.parametrize(
    ("server", "options", "least", "most"),
    [
        (Server, {}, 0.0, 0.01),
        (AdmissionControl, {"deadline_ms": 100}, 0.6, 0.72),
        (AdmissionControl, {"deadline_ms": 800}, 0.57, 0.72),
        (AdmissionControl, {"deadline_ms": 1_100}, 0.0, 0.1),
    ],
)
def test_an_overloaded_server_misses_deadlines_unless_it_sheds_load(server, options, least, most):
    for seed in range(scaled(10)):
        network = Network(delay_ms=(0.5, 1.5))
        node = server("n1", service_ms=(5, 15), **options)
        cluster = Cluster([node], engine="sim", seed=seed, record=False, network=network)
        cluster.add_client(Users("users", to=("n1",), requests_per_s=150))
        cluster.run(20_000)
        assert least <= ServiceStats.of(cluster.history, since_ms=5_000).share <= most
        if server is Server:
            question = questions()["23/overload"]
            assert question.seen(cluster) == question.answer


@pytest.mark.parametrize(
    ("pieces", "copies", "least_s", "most_s"),
    [(5, False, 8, 12.5), (20, False, 2.1, 3.1), (20, True, 1.2, 1.6), (100, False, 1.2, 1.8)],
)
def test_small_pieces_and_backup_tasks_mitigate_a_straggler(
    pieces: int, copies: bool, least_s: float, most_s: float
) -> None:
    options = {"word_ms": (4, 6), "speeds": (0.1,), "pieces": pieces, "backup_tasks": copies}
    for seed in range(scaled(10)):
        nodes = computing_cluster(5, **options)
        network = Network(delay_ms=(0.5, 1.5))
        cluster = Cluster(nodes, engine="sim", seed=seed, network=network, record=False)
        cluster.add_client(JobClient("user", job="to be or not to be or so " * 125))
        cluster.run(13_000)
        (answer,) = cluster.history.ok()
        assert least_s < answer.latency_ms / 1000 < most_s


@pytest.mark.long
def test_an_adaptive_detector_has_most_of_its_false_positives_early():
    for seed in range(3):

        def mine():
            return HeartbeatDetector.group(6, timeout_ms=150, timeout_increment_ms=50)

        run = DetectionRun("mine", mine, ms=40_000, crashes=4, network=BUSY)
        run.run(seed=seed)
        early = sum(one.at_ms < 11_000 for one in run.wrong)
        assert early > 0.5 * len(run.wrong)
        assert 280 < run.detection_ms < 420, "a place in the middle of the curve"


def test_five_nodes_send_a_hundred_heartbeats_per_second():
    def five():
        return HeartbeatDetector.group(5, heartbeat_ms=200, timeout_ms=1_000)

    outcome = MessageCountRun("five", five, ms=500, record=True).run()
    assert outcome.figures["five"] == {"messages/s": 100, "messages/s per member": 20}


def test_an_unfinished_detector_has_no_detection_time():
    class Blind(HeartbeatDetector):
        def on_heartbeat_timeout(self, t):
            pass

    outcome = DetectionRun("mine", lambda: Blind.group(3), ms=100, crashes=1).run()
    assert outcome.figures["mine"]["detection time (ms)"] is None


RIGHT = {name: truth for name, (_, truth, _) in SCENARIOS.items()}


def start_shop(seed: int, requests_per_s: float) -> Cluster:
    nodes = behind_balancer(servers=3, service_ms=(20, 60), balancer={"health_check_ms": 500})
    cluster = Cluster(nodes, engine="sim", seed=seed, network=Network(delay_ms=(10, 20)))
    cluster.add_client(Users("users", to=("lb",), requests_per_s=requests_per_s))
    return cluster


@pytest.mark.long
@pytest.mark.parametrize("drains", [False, True])
def test_three_restarts_cost_requests_unless_each_server_is_drained(drains: bool) -> None:
    question = questions()["19/restarts"]
    for seed in range(5):
        shop = start_shop(seed, requests_per_s=30)
        shop.run(1_000)
        assert question.seen(shop) is None
        for server in ("n1", "n2", "n3"):
            if drains:
                shop.invoke("lb", Drain(server))
                shop.run(300)
            shop.kill(server)
            shop.run(1_000)
            shop.restart(server)
            if drains:
                shop.invoke("lb", Admit(server))
            shop.run(1_000)
        assert question.seen(shop) == (0 if drains else question.answer)


@pytest.mark.long
@pytest.mark.extra(except_for=["plan1-True"])
@pytest.mark.parametrize(
    ("plan", "is_noticed"),
    [
        ([(2, 2), (1, 1)], True),
        ([(2, 1), (2, 2), (1, 1)], True),
        ([(2, 1), (2, 2), (2, 1), (1, 1)], False),
    ],
)
def test_a_rollback_can_avoid_all_errors(plan: list[tuple[int, int]], is_noticed: bool) -> None:
    outcome = run_experiment("version-skew", engine="sim", plan=plan, seed=2, quiet=True)
    assert outcome.ok is not is_noticed


@pytest.mark.extra
def test_correct_alert_rules_pass_on_every_seed() -> None:
    for seed in range(100, 106):
        measured = generate_nights(seed)
        for alarm in (Alarm, *answers("19/alarm")[0]):
            rung = score_alerts(_firing_periods(alarm, measured.samples), measured.outages)
            assert all(one is not None and one <= 5 for one in rung.noticed), (seed, alarm)
            assert not rung.false, (seed, alarm)


def test_the_faults_are_diagnosed_and_a_wrong_label_is_refuted_from_the_logs() -> None:
    assert check_exercise("19/faults") is LOGS
    assert check_exercise("19/faults", RIGHT).ok
    well = check_exercise("19/faults", {**RIGHT, "C": "n1 is slow"})
    assert "C does not show that n1 is slow" in well.sentence
    near = check_exercise("19/faults", {"C": "n5 is slow"})
    assert "some of which did not arrive (3" in near.sentence
    for name, truth in RIGHT.items():
        assert truth not in str(check_exercise("19/faults", {name: "n1 returns errors"}))


def test_the_fault_labels_of_earlier_releases_are_still_accepted() -> None:
    assert check_exercise(
        "19/faults", {**RIGHT, "C": "n5 is not heard", "D": "N3 hears nothing"}
    ).ok
    assert not check_exercise("19/faults", {**RIGHT, "C": "n5 answers errors"}).ok


def test_fault_labels_ignore_case_and_spacing_and_a_typo_gets_a_suggestion() -> None:
    assert check_exercise("19/faults", {**RIGHT, "A": " N4  crashes "}).ok
    with pytest.raises(ScenarioError, match="Did you mean n4 crashes") as raised:
        check_exercise("19/faults", {"A": "n4 crashed"})
    assert len(str(raised.value)) < 200


@pytest.mark.long
def test_returning_none_counts_as_false_and_a_missing_self_is_reported() -> None:
    class Finds(Collector):
        def is_ready(self, line):
            own = [one for one in self.merged if one.node == line.node]
            sent = [one for one in self.merged if one.sent == line.received]
            return len(own) == line.number - 1 and (line.received is None or sent)

    class ForgetsSelf(Collector):
        def is_ready(line):  # noqa: N805 - that is the mistake
            return True

    assert check_exercise("19/merge", Finds).ok
    assert "Write `def is_ready(self, line):`" in check_exercise("19/merge", ForgetsSelf).sentence
