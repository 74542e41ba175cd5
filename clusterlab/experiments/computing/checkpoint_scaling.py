"""Checkpointing at scale: the more machines a job uses, the more often one of them fails."""

from collections.abc import Sequence
from math import sqrt

from clusterlab.core.display.tables import Metrics
from clusterlab.core.errors import ScenarioError
from clusterlab.experiments.base import Check, Comparison
from clusterlab.experiments.computing.failures import CheckpointedJobRun

SAVE_S = 0.2
MTBF_S = 10_000
"""The mean time between failures (MTBF) of a single machine, in seconds."""
FACTORS = (0.2, 1, 5)
"""The checkpoint intervals to try, as multiples of the interval from Young's formula."""


def young_interval_s(fails_s: float) -> float:
    """Return the optimal checkpoint interval in seconds for an MTBF of `fails_s` (Young 1974)."""
    return sqrt(2 * SAVE_S * fails_s)


class CheckpointsAtScale(Comparison):
    """Run a job at several scales, with checkpoint intervals at, below and above the optimum.

    Args:
        machines: The cluster sizes to compare.
    """

    name = "checkpoints-at-scale"

    def __init__(self, machines: Sequence[int] = (10, 100, 1_000, 10_000)) -> None:
        if not machines or min(machines) < 1:
            raise ScenarioError(
                f"machines must list one or more cluster sizes of at least 1, but got {machines}."
            )
        self.machines = tuple(sorted({*machines}))

    def parts(self) -> Sequence[CheckpointedJobRun]:
        self.counts = (3_000,) if self.live else self.machines
        jobs = []
        for count in self.counts:
            fails_s = MTBF_S / count
            for factor in FACTORS:
                for_s = 8 if self.live else 50 * fails_s
                job = CheckpointedJobRun(
                    factor * young_interval_s(fails_s), live=self.live, for_s=for_s, fails_s=fails_s
                )
                job.name = f"{count:,} machines, {job.name}"
                jobs.append(job)
        return jobs

    def rows(self, figures: dict[str, Metrics]) -> dict[str, Metrics]:
        shares = [round(100 * job.share) for job in self.runs]
        order = (1, 0, 2)
        columns = (
            "useful work (%)",
            "useful work, interval / 5 (%)",
            "useful work, interval x 5 (%)",
        )
        return {
            f"{count:,} machines": {
                "MTBF (s)": MTBF_S / count,
                "optimal interval (s)": round(young_interval_s(MTBF_S / count), 2),
                **{
                    name: shares[3 * place + which]
                    for name, which in zip(columns, order, strict=True)
                },
            }
            for place, count in enumerate(self.counts)
        }

    def compare(self) -> list[Check]:
        shares = [job.share for job in self.runs]
        optimal_shares = shares[1::3]
        checks = []
        for place, count in enumerate(self.counts):
            often, optimal, rarely = shares[3 * place : 3 * place + 3]
            detail = (
                f"{optimal:.0%} of the time is spent on useful work, compared with {often:.0%} if "
                f"checkpoints are five times as frequent and {rarely:.0%} if they are five times "
                "as far apart"
            )
            name = f"with {count:,} machines, Young's interval beats a shorter and a longer one"
            checks.append(Check(name, optimal > max(often, rarely), detail))
        if len(optimal_shares) > 1:
            detail = "useful work: " + ", ".join(f"{share:.0%}" for share in optimal_shares)
            checks.append(
                Check(
                    "larger clusters lose more time to failures",
                    optimal_shares[0] > optimal_shares[-1],
                    detail,
                )
            )
        return checks
