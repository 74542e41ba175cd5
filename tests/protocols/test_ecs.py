"""The deployment circuit breaker, whose rules and sources are in the model's docstring."""

from dataclasses import replace

import pytest

from clusterlab.course.lab_34_autoscaling.shop import CrashTask, ecs_nodes
from clusterlab.protocols.systems.ecs import UpdateService, failure_threshold
from clusterlab.sim import Simulation

GOOD, BAD, FIXED = 1, 2, 3
INSTANCES = ("i1", "i2", "i3")


def start(nodes=None):
    cluster = Simulation(nodes or ecs_nodes())
    cluster.run(100)
    return cluster


def update(cluster, desired, version, then_ms=4_000):
    cluster.invoke("ecs", UpdateService("shop", desired, version))
    cluster.run(then_ms)


def versions(cluster):
    return sorted(task.version for task in cluster.state("ecs")["units"])


def trips(cluster):
    return len(cluster.trace.notes("deployment failed"))


def test_a_failed_first_deployment_launches_nothing_until_another_version_is_deployed():
    cluster = start()
    update(cluster, 3, BAD)
    assert (versions(cluster), trips(cluster)) == ([], 1)
    launched = cluster.state("ecs")["made"]
    cluster.kill("ecs")
    cluster.restart("ecs")
    for desired in (3, 20, 1):
        update(cluster, desired, BAD, 1_000)
    assert (cluster.state("ecs")["made"], trips(cluster)) == (launched, 1)
    update(cluster, 3, FIXED)
    assert versions(cluster) == [FIXED] * 3


def test_crashes_after_a_deployment_has_completed_do_not_trip_the_breaker():
    cluster = start()
    update(cluster, 3, GOOD, 1_500)
    for name in INSTANCES:
        cluster.invoke(name, CrashTask())
    cluster.run(1_500)
    assert (versions(cluster), trips(cluster)) == ([GOOD] * 3, 0)


def test_a_rollback_keeps_the_desired_count_and_can_be_repeated_once_it_has_completed():
    cluster = start()
    update(cluster, 3, GOOD, 1_500)
    for attempt in (1, 2):
        update(cluster, 5, BAD)
        assert (versions(cluster), trips(cluster)) == ([GOOD] * 5, attempt)


def test_a_rollback_restores_the_percentages_of_the_completed_deployment():
    cluster = start()
    update(cluster, 3, GOOD, 1_500)
    cluster.invoke("ecs", UpdateService("shop", 3, BAD, 50, 100))
    cluster.run(8_000)
    assert cluster.state("ecs")["services"]["shop"].wish == UpdateService("shop", 3, GOOD)


def test_going_back_by_hand_keeps_the_version_to_roll_back_to():
    cluster = start()
    update(cluster, 3, GOOD, 1_500)
    cluster.invoke("ecs", UpdateService("shop", 3, FIXED, 50, 100))
    cluster.run(200)
    update(cluster, 3, GOOD, 200)
    update(cluster, 3, BAD, 8_000)
    assert versions(cluster) == [GOOD] * 3


def test_a_deployment_during_a_rollback_has_nothing_to_roll_back_to():
    cluster = start()
    update(cluster, 3, GOOD, 1_500)
    update(cluster, 6, BAD, 1_500)
    assert trips(cluster) == 1
    update(cluster, 6, BAD)
    assert cluster.state("ecs")["services"]["shop"].wish.version == BAD
    assert (BAD in versions(cluster), trips(cluster)) == (False, 2)


def test_a_rollback_that_fails_is_stalled():
    scheduler, *instances = ecs_nodes()
    cluster = start([scheduler, instances[0], replace(instances[1], broken=(GOOD, BAD))])
    cluster.kill("i2")
    cluster.run(2_000)
    update(cluster, 3, GOOD, 1_500)
    cluster.kill("i1")
    cluster.restart("i2")
    update(cluster, 3, BAD, 8_000)
    assert cluster.state("ecs")["services"]["shop"].wish.version == GOOD
    assert (versions(cluster), trips(cluster)) == ([], 2)


def test_a_task_that_stays_healthy_does_not_keep_resetting_the_count():
    scheduler, healthy, *others = ecs_nodes()
    cluster = start([scheduler, replace(healthy, broken=()), *others])
    update(cluster, 3, BAD, 6_000)
    assert (versions(cluster), trips(cluster)) == ([BAD], 1)


def test_scaling_during_a_deployment_keeps_its_failures_and_changes_its_threshold():
    cluster = start()
    update(cluster, 2, BAD, 1_500)
    update(cluster, 1, BAD, 0)
    assert (cluster.state("ecs")["services"]["shop"].failures, trips(cluster)) == (2, 0)
    update(cluster, 8, BAD, 2_500)
    assert trips(cluster) == 1


@pytest.mark.parametrize(("desired", "threshold"), [(1, 3), (25, 13), (400, 200), (800, 200)])
def test_the_threshold_is_that_of_the_guides_examples(desired, threshold):
    assert failure_threshold(desired) == threshold
