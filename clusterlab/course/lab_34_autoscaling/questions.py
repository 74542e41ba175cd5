"""Observations for the prediction questions in lab 34.

A function that watches an animation returns None until the morning in its question has ended.
"""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from clusterlab.course.lab_34_autoscaling.runs import ScalingRun
    from clusterlab.course.lab_34_autoscaling.service import Minute


def _morning(run: "ScalingRun", load: str) -> "list[Minute]":
    with run.lock:
        return run.service.minutes if run.service.is_over and run.values["load"] == load else []


def thresholds(run: "ScalingRun") -> str | None:
    """Report how the desired count moves in the second half of the morning."""
    if not (counts := [minute.desired for minute in _morning(run, "steady")[20:]]):
        return None
    if max(counts) - min(counts) <= 1:
        return "settles"
    return "grows" if counts == sorted(counts) else "oscillates"


def latency(run: "ScalingRun") -> str | None:
    """Report what scaling did for the users while the payments were slow."""
    if not (minutes := _morning(run, "slow payments")):
        return None
    if any(minute.failed for minute in minutes):
        return "outage"
    return "recovers" if minutes[run.service.load.slow_payments[-1]].latency_ms < 200 else "costly"


def sale(run: "ScalingRun") -> str | None:
    """Report for how long requests failed."""
    if not (minutes := _morning(run, "sale")):
        return None
    failing = sum(minute.failed > 0 for minute in minutes)
    return "whole-sale" if failing > 7 else "few-minutes" if failing else "never"


def bad_deployment(healthy: list[int]) -> str:
    """Report how far the number of healthy tasks fell."""
    return "all" if min(healthy) >= healthy[0] else "some" if min(healthy) else "none"
