"""Totals over all seeds, which show how much stress a passing fuzz run applied."""

from collections.abc import Sequence
from typing import NamedTuple

from clusterlab.fuzz.run import SeedResult

LEADER_CHANGES = (1, 2, 3, 4)


class SeedTotals(NamedTuple):
    """Totals over all seeds."""

    elections: int = 0
    leader_changes: tuple[int, ...] = ()
    """The number of seeds with at least 1, 2, 3 and 4 elections after their first one."""
    restarts: int = 0

    @classmethod
    def of(cls, results: Sequence[SeedResult]) -> SeedTotals:
        """Add up the results of the seeds."""
        return cls(
            elections=sum(result.elections for result in results),
            leader_changes=tuple(
                sum(result.elections > changes for result in results) for changes in LEADER_CHANGES
            ),
            restarts=sum(result.fault_counts.get("restart", 0) for result in results),
        )

    def lines(self) -> list[str]:
        """Return the lines for the report."""
        if not self.elections:
            return []
        seeds = zip(LEADER_CHANGES, self.leader_changes, strict=True)
        counts = ", ".join(f"{number:,} with {changes}+" for changes, number in seeds)
        totals = f"elections {self.elections:,}, restarts {self.restarts:,}"
        return [f"Stress: {totals}. Seeds by leader changes: {counts}."]
