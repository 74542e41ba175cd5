"""Totals over all seeds, which show how much stress a passing fuzz run applied."""

from collections.abc import Sequence
from typing import NamedTuple

from clusterlab.core.display.words import pluralize
from clusterlab.fuzz.guided.seeds import branches_of
from clusterlab.fuzz.run import SeedResult

LEADER_CHANGES = (1, 2, 3, 4)


class SeedTotals(NamedTuple):
    """Totals over all seeds."""

    elections: int = 0
    leader_changes: tuple[int, ...] = ()
    """The number of seeds with at least 1, 2, 3 and 4 elections after their first one."""
    restarts: int = 0
    guided: int = 0
    """The number of seeds whose faults were triggered by protocol events."""
    branched: int = 0
    """How many of those seeds continued an earlier run from a rare state."""
    states: int = 0
    """The number of distinct abstract states and handler paths that those seeds reached."""

    @classmethod
    def of(cls, results: Sequence[SeedResult]) -> SeedTotals:
        """Add up the results of the seeds."""
        return cls(
            elections=sum(result.elections for result in results),
            leader_changes=tuple(
                sum(result.elections > changes for result in results) for changes in LEADER_CHANGES
            ),
            restarts=sum(result.fault_counts.get("restart", 0) for result in results),
            guided=sum(result.seed < 0 for result in results),
            branched=sum(bool(branches_of(result.seed)) for result in results),
            states=len({state for result in results for state in result.abstract_states}),
        )

    def lines(self) -> list[str]:
        """Return the lines for the report."""
        lines = []
        if self.elections:
            seeds = zip(LEADER_CHANGES, self.leader_changes, strict=True)
            counts = ", ".join(f"{number:,} with {changes}+" for changes, number in seeds)
            lines.append(
                f"Stress: elections {self.elections:,}, restarts {self.restarts:,}. Seeds by "
                f"leader changes: {counts}."
            )
        if self.guided:
            lines.append(
                f"Guided search: {pluralize(self.guided, 'seed')} had event-triggered faults, and "
                f"{self.branched:,} of them continued an earlier run. They reached {self.states:,} "
                "distinct abstract states and handler paths."
            )
        return lines
