"""`Faults`, the failure assumptions of a model."""

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from typing import Any, get_args

from clusterlab.check.properties import call_user_code
from clusterlab.check.search.tables import Restarts
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Fault, Kill, Link, LinkFault, Restart, Skew
from clusterlab.core.node import Node, NodeId

FAULT_PHASE_MS = 3_000.0
RECOVERING = "recovering"
LOSSY_FAULTS = (Kill, Restart, *(kind for kind in LinkFault.__subclasses__() if kind is not Link))
"""Faults that lose messages. `Link` is excluded, because it can be limited to delays."""


@dataclass(frozen=True, kw_only=True)
class Faults:
    """What can go wrong in a `Model`. Neither the fuzzer nor the model checker goes beyond this.

    By default, any server can crash and restart with its disk, messages can be lost, duplicated,
    delayed and reordered, and clocks can jump and drift. Disks are never lost or corrupted.

    The model checker has no notion of duration: it lets any timer fire at any moment. It therefore
    ignores the limits on clocks and pauses, and it may find a counterexample that exceeds them.

    Args:
        crashable: The nodes that may crash, either by name or as a number of servers, which the
            fuzzer picks once per run. By default, all servers may crash.
        restarts: How a crashed node restarts: "keep" (with its disk), "lose" (with an empty disk),
            "either" or "never".
        lost_disks: With `restarts="either"`, the number of servers that may lose their disk. By
            default, all servers that may crash do.
        corrupted_disks: The number of servers whose disks the fuzzer may corrupt.
        down_max: The maximum number of servers that are down or still recovering at the same time.
            Use it for protocols that keep their state in memory.
        recovering: A function that takes a running server and returns whether it is still
            recovering. By default, a server is recovering while its role is "recovering".
        reliable: Whether every message is delivered exactly once, although possibly late. This also
            rules out crashes.
        without: Fault classes that never occur, such as `(Pause,)`.
        clock_ratio: The maximum ratio between the fastest and slowest clock rates, for protocols
            that assume bounded drift, such as leases. If it is set, clocks don't jump.
        clock_error_ms: The maximum error of any clock, for protocols that assume such a bound.
        fault_phase_ms: How long the fuzzer injects faults, in simulated milliseconds.
        tolerated_failures: The number of servers that may stay down after the fault phase, while
            the fuzzer waits for the liveness properties.

    Raises:
        ScenarioError: If a value is invalid, or has no effect in combination with the others.

    Example:
        >>> Faults(reliable=True).allows(Kill), Faults(crashable=1).allows(Kill)
        (False, True)
    """

    crashable: int | Collection[NodeId] | None = None
    restarts: Restarts = "keep"
    lost_disks: int | None = None
    corrupted_disks: int = 0
    down_max: int | None = None
    recovering: Callable[[Any], bool] | None = None
    reliable: bool = False
    without: tuple[type[Fault], ...] = ()
    clock_ratio: float | None = None
    clock_error_ms: int | None = None
    fault_phase_ms: float = FAULT_PHASE_MS
    tolerated_failures: int = 0

    def __post_init__(self) -> None:
        self._check_counts()
        self._check_crashes()
        if not _are_fault_classes(self.without):
            raise ScenarioError(
                f"without={self.without!r} is not a tuple of fault classes. Write it like "
                "`without=(Pause,)`."
            )
        if self.fault_phase_ms < 0:
            raise ScenarioError(f"fault_phase_ms={self.fault_phase_ms} is negative. Use 0 or more.")
        if self.clock_error_ms is not None and self.clock_error_ms < 0:
            raise ScenarioError(f"clock_error_ms={self.clock_error_ms} is negative. Use 0 or more.")
        if self.clock_ratio is not None and self.clock_ratio < 1:
            raise ScenarioError(
                f"clock_ratio={self.clock_ratio} must be at least 1, because it is the fastest "
                "clock's rate divided by the slowest clock's rate."
            )

    def _check_counts(self) -> None:
        names = ["lost_disks", "corrupted_disks", "down_max", "tolerated_failures"]
        if not isinstance(self.crashable, Collection):
            names.append("crashable")
        for name in names:
            count = getattr(self, name)
            if count is not None and not isinstance(count, int):
                raise ScenarioError(f"{name}={count!r} is not valid. Use a number of servers.")
            if count is not None and count < 0:
                raise ScenarioError(f"{name}={count} is negative. Use 0 or more servers.")

    def _check_crashes(self) -> None:
        if isinstance(self.crashable, str):
            raise ScenarioError(
                f"crashable={self.crashable!r} is a string. Use a list of names, such as "
                f"[{self.crashable!r}]."
            )
        if self.restarts not in get_args(Restarts):
            raise ScenarioError(
                f"restarts={self.restarts!r} is not valid. Use 'keep' (restart with the disk), "
                "'lose' (restart with an empty disk), 'either' or 'never'."
            )
        if self.lost_disks is not None and self.restarts != "either":
            raise ScenarioError(
                f"`lost_disks` has no effect with restarts={self.restarts!r}. Add "
                "restarts='either', so that a server can restart with or without its disk."
            )
        if self.recovering is not None and self.down_max is None:
            raise ScenarioError(
                "`recovering` has no effect without a limit. Add down_max=1, or the number of "
                "servers that may be down or recovering at once."
            )

    def allows(self, *kinds: type[Fault]) -> bool:
        """Whether faults of all these kinds may occur."""
        excluded = (
            *self.without,
            *(LOSSY_FAULTS if self.reliable else ()),
            *((Restart,) if self.restarts == "never" else ()),
        )
        return not any(issubclass(kind, excluded) for kind in kinds)

    def is_recovering(self, node: Node) -> bool:
        """Whether a running server counts against `down_max`."""
        if self.recovering is not None:
            return bool(call_user_code("`recovering`", self.recovering, node))
        return RECOVERING in (Node.status(node).get("role"), node.status().get("role"))


def allows_any_crash(faults: Faults) -> bool:
    """Whether these assumptions leave room for at least one crash."""
    has_candidates = faults.crashable is None or bool(faults.crashable)
    return faults.allows(Kill) and has_candidates and faults.down_max != 0


def allows_clock_jumps(faults: Faults) -> bool:
    """Whether a clock may be set to a wrong time."""
    is_unbounded = faults.clock_ratio is None and faults.clock_error_ms is None
    return faults.allows(Skew) and (is_unbounded or bool(faults.clock_error_ms))


def allows_clock_drift(faults: Faults) -> bool:
    """Whether a clock may run at a wrong rate."""
    is_unbounded = faults.clock_ratio is None and faults.clock_error_ms is None
    return faults.allows(Skew) and (is_unbounded or (faults.clock_ratio or 1) > 1)


def check_crashable_count(faults: Faults, servers: Sequence[NodeId]) -> None:
    """Raise ScenarioError if `crashable` is a number that exceeds the size of the cluster."""
    if isinstance(faults.crashable, int) and faults.crashable > len(servers):
        raise ScenarioError(
            f"crashable={faults.crashable}, but there are only {len(servers)} servers. Use a "
            "lower number."
        )


def _are_fault_classes(kinds: object) -> bool:
    return isinstance(kinds, Collection) and all(
        isinstance(kind, type) and issubclass(kind, Fault) for kind in kinds
    )
