"""What a run of a design measured, before anything is concluded from it."""

from collections import Counter
from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field

from clusterlab.core.faults import Fault
from clusterlab.core.result import Result
from clusterlab.design.scoring.meters import PartLoad, busiest
from clusterlab.design.scoring.outcomes import Score, Step
from clusterlab.design.scoring.own_rules import CheckedRule
from clusterlab.design.scoring.pressure import LongestQueue, Peak
from clusterlab.design.scoring.rows import (
    Requirements,
)
from clusterlab.design.scoring.simulation import Script
from clusterlab.design.scoring.wrong_results import Kind, Request, WrongResult


@dataclass(frozen=True, kw_only=True, repr=False)
class Measurements(Result):
    """The fields of a `Scorecard`."""

    seconds: float
    faults: tuple[tuple[float, Fault], ...]
    requirements: Requirements | None
    requests: int
    """The number of requests after the warm-up."""
    p50_ms: float | None
    """The median latency of the requests that succeeded, including their retries."""
    p99_ms: float | None
    availability: float | None
    """The fraction of the requests that succeeded."""
    machines: int
    hit_rate: float | None
    lag: int | None
    """The most records by which the consumers were behind the log."""
    stale_reads: int | None
    staleness_ms: float
    """The longest time for which a value had been overwritten when it was read."""
    lost_writes: int | None
    """The acknowledged writes that are gone at the end, including lost updates and lost jobs."""
    duplicated_effects: int | None
    invalid_results: int | None
    """In a challenge, the results that break one of its rules, such as a seat sold twice."""
    wrong_results: tuple[WrongResult, ...]
    """The stale reads, then the lost writes, and then the duplicated effects."""
    groups: Mapping[str, Score] = field(default_factory=dict, hash=False)
    """For each `Users` part, its own `requests`, `availability`, `p50_ms` and `p99_ms`."""
    script: Script = field(compare=False)
    """:meta private:"""
    errors: Counter[str] = field(hash=False)
    """:meta private:"""
    loads: Mapping[str, PartLoad] = field(hash=False)
    """:meta private:"""
    gaps: Mapping[Kind, str] = field(hash=False)
    """:meta private:"""
    warm_up_seconds: float = 0
    """:meta private:"""
    peaks: Mapping[str, Peak] = field(default_factory=dict, hash=False)
    """:meta private:"""
    hot_keys: Mapping[str, Hashable] = field(default_factory=dict, hash=False)
    """:meta private:"""
    longest_queue: LongestQueue = LongestQueue(0, "", 0.0)
    """:meta private:"""
    growing: Mapping[str, float] = field(default_factory=dict, hash=False)
    """:meta private:"""
    timeline: tuple[Step, ...] = ()
    """:meta private:"""
    worst_requests: Mapping[bool, Request] = field(default_factory=dict, compare=False)
    """:meta private:"""
    ignored_users: tuple[str, ...] = ()
    """:meta private:"""
    writes: int = 0
    """:meta private:"""
    refused: int = 0
    """:meta private:"""
    rules: tuple[CheckedRule, ...] = ()
    """:meta private:"""
    stalled_jobs: int = 0
    """The jobs that were waiting at the end of the load, if the workers had stopped.

    :meta private:
    """
    unfinished_jobs: int = 0
    """:meta private:"""
    abandoned_jobs: int = 0
    """:meta private:"""
    event_count: int = 0
    """How many events were simulated, which measures the work on any computer.

    :meta private:
    """

    @property
    def utilization(self) -> dict[str, float]:
        """For each part with a limited capacity, the utilization of its busiest machine."""
        return {part: load.utilization for part, load in self.loads.items()}

    @property
    def bottleneck(self) -> str | None:
        """The busiest part, which is saturated or would be first if the load grew."""
        return busiest(self.loads)
