"""Choosing a failure detector's timeout: detection time versus false positives."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial

from clusterlab.core.delays import Exponential
from clusterlab.core.display.tables import Metrics
from clusterlab.core.network import Network
from clusterlab.core.node import Node
from clusterlab.experiments.base import Check, Comparison
from clusterlab.experiments.detection.detection_run import DetectionRun
from clusterlab.experiments.load_balancing.service import check_with_values
from clusterlab.protocols.membership import HeartbeatDetector, PhiDetector

SIZE = 6
BUSY, QUIET = Network(delay_ms=Exponential(50)), Network(delay_ms=Exponential(5))
"""Networks with a mean delay of 50 ms and 5 ms. Some messages take several times the mean."""
Detectors = Mapping[str, Callable[[int], Sequence[Node]]]
"""Maps a detector's name to a function that creates N nodes, such as `MyDetector.group`."""


def fixed_timeout(timeout_ms: int) -> Callable[[int], Sequence[Node]]:
    """Return a function that creates a group of detectors with a fixed timeout."""
    return partial(HeartbeatDetector.group, timeout_ms=timeout_ms, timeout_increment_ms=0)


class TimeoutTradeoff(Comparison):
    """Compare several fixed timeouts on the same network."""

    name = "timeout-tradeoff"

    def __init__(self, custom: Detectors | None = None) -> None:
        """`custom` contains extra detectors to compare, such as `{"mine": MyDetector.group}`."""
        self.custom = dict(custom or {})

    def parts(self) -> Sequence[DetectionRun]:
        self.timeout_ms = (250, 500) if self.live else (200, 250, 300, 500)
        detectors: Detectors = {f"{ms} ms": fixed_timeout(ms) for ms in self.timeout_ms}
        ms, crashes = (10_000, 1) if self.live else (40_000, 4)
        return [
            DetectionRun(
                name,
                partial(make, SIZE),
                ms=ms,
                crashes=crashes,
                network=BUSY,
                columns={"timeout": "custom" if name in self.custom else "fixed"}
                if self.custom
                else {},
            )
            for name, make in {**detectors, **self.custom}.items()
        ]

    def compare(self) -> Iterable[Check]:
        by_ms = dict(zip(self.timeout_ms, self.runs, strict=False))
        short, long = by_ms[250], by_ms[500]
        ratio = len(short.wrong) / max(1, len(long.wrong))
        yield Check(
            "halving the timeout detects crashes sooner",
            short.detection_ms < 0.75 * long.detection_ms,
            f"after {short.detection_ms:.0f} ms with a 250 ms timeout, and after "
            f"{long.detection_ms:.0f} ms with a 500 ms timeout",
        )
        yield Check(
            "halving the timeout causes over ten times as many false positives",
            ratio > 10,
            f"{len(short.wrong)} with a 250 ms timeout, {len(long.wrong)} with a 500 ms timeout",
        )


class AdaptiveTimeout(Comparison):
    """Compare two fixed timeouts with a φ accrual detector, on a quiet network and a busy one."""

    name = "adaptive-timeout"

    def parts(self) -> Sequence[DetectionRun]:
        detectors: Detectors = {
            "150 ms": fixed_timeout(150),
            "600 ms": fixed_timeout(600),
            "phi 8": partial(PhiDetector.group, threshold=8.0),
        }
        ms, crashes = (10_000, 1) if self.live else (20_000, 4)
        return [
            DetectionRun(
                f"{name} {when}", partial(make, SIZE), ms=ms, crashes=crashes, network=network
            )
            for name, make in detectors.items()
            for when, network in (("at night", QUIET), ("by day", BUSY))
        ]

    def rows(self, figures: dict[str, Metrics]) -> dict[str, Metrics]:
        """Return one row per detector, combining its daytime and nighttime results."""
        return {
            name: {
                "night: detection (ms)": night.detection_ms,
                "day: detection (ms)": day.detection_ms,
                "night: false positives/min": night.false_positives_per_minute,
                "day: false positives/min": day.false_positives_per_minute,
            }
            for name, night, day in zip(
                ("150 ms", "600 ms", "phi 8"), self.runs[::2], self.runs[1::2], strict=True
            )
        }

    def compare(self) -> Iterable[Check]:
        _, short, long_night, _, phi_night, phi_day = self.runs
        ok = short.false_positives_per_minute > 20 * phi_day.false_positives_per_minute
        yield check_with_values(
            "150 ms is too short during the day",
            ok,
            false_positives_per_minute=short.false_positives_per_minute,
        )
        ok = long_night.detection_ms > 500
        yield check_with_values(
            "600 ms is needlessly long at night", ok, ms_to_detect_a_crash=long_night.detection_ms
        )
        yield Check(
            "the phi detector waits longer during the day",
            phi_day.detection_ms > 2 * phi_night.detection_ms,
            f"{phi_night.detection_ms:.0f} ms at night, "
            f"{phi_day.detection_ms:.0f} ms during the day",
        )
        yield Check(
            "the phi detector has few false positives, both at night and during the day",
            phi_night.false_positives_per_minute + phi_day.false_positives_per_minute < 100,
            f"{phi_night.false_positives_per_minute:.0f} per minute at night, "
            f"{phi_day.false_positives_per_minute:.0f} during the day",
        )
