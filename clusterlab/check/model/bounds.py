"""`Bounds`, the limits that make a model small enough for the model checker."""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Literal, TypeAlias

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.model.faults import (
    LOSING_FAULTS,
    Faults,
    describe_detector,
    describe_failures,
    describe_timing,
)
from clusterlab.check.search.budgets import Timers
from clusterlab.check.search.inboxes import NETWORK_MODELS
from clusterlab.check.search.moves import Move
from clusterlab.check.search.symmetry import SymmetryGroups
from clusterlab.core.detectors import can_be_wrong
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import DropMessage, DuplicateMessage, Link, Partition, Restart

NetworkName: TypeAlias = Literal["set", "multiset", "fifo"]
COUNTED_DUPLICATES = 2
"""The duplicates per run, if a property makes the search count messages on fair-loss links."""


@dataclass(frozen=True, kw_only=True)
class Bounds:
    """How much of a `Model` the model checker explores. The fuzzer doesn't use these limits.

    Args:
        timers: The maximum number of timers that fire in a run, or a dict that maps timer class
            names to limits. Timers without a limit can fire any number of times. A client's
            timers count too, including the one that starts its workload.
        crashes: The maximum number of crashes in a run.
        losses: The maximum number of lost messages in a run, or None for no limit.
        duplicates: The maximum number of duplicated messages in a run, or None for no limit.
        partitions: The maximum number of network partitions in a run. Each partition can split the
            nodes into any two groups, and lasts until the network heals.
        detector_mistakes: The maximum number of wrong events from an eventually perfect failure
            detector or an eventual leader in a run.
        network: The network model. With "set", a message can arrive any number of times or never.
            With "multiset", it arrives once, in any order, apart from `losses` and `duplicates`.
            With "fifo", each link also delivers its messages in order. The default follows the
            model's links. On fair-loss links it is "set", unless you count message faults or the
            `Faults` restrict them or their delay, and then it is "multiset". On reliable links it
            is "multiset", and choosing "fifo" declares FIFO links for the fuzzer too. On fair-loss
            links, "fifo" is only for `explore`: the other searches ask for links="lossy-fifo".
            Only "set" keeps a delivered message in `state.messages`. So if your own property or
            goal reads the messages, "multiset" with `losses=None` and `duplicates=2` takes the
            place of a "set" that you didn't ask for.
        ticks: The maximum number of times that the clock behind `now_ms` advances. With 0, the
            clock is frozen. With None, there is no clock and reading `now_ms` is an error.
        tick_ms: The length of one tick, in milliseconds.
        clients: How many of the model's clients take part. By default, all do.
        operations: How many of the model's `invoke` operations may be submitted. By default, all.
        constraint: A function that takes a node. If the function returns False for the node after a
            step, the search skips that step. It also receives the clients. Use it to keep terms and
            ballots finite: `lambda node: getattr(node, "current_term", 0) <= 2`.
        prune: A function that takes a `GlobalState`. If it returns True, the search checks that
            state but doesn't explore its successors.
        goal: A function that takes a `GlobalState`. If it returns True, the search stops and
            reports the path to that state.
        after: Moves to run before the search starts. They don't count against any limit. Pass the
            `path` of an earlier report, or a list of moves in their printed forms.
        symmetry: A group of interchangeable nodes, such as ("a1", "a2", "a3"), or several groups.
            States that differ only by a permutation of these nodes count as one. The search
            verifies the symmetry as it goes, and raises an error if the nodes aren't
            interchangeable.
        partial_order: Whether to use partial-order reduction, which tries independent steps in only
            one order. This lowers the state count without changing the verdict or the length of the
            counterexample. It helps most when the properties declare `reads`.
        states_max: Stop after this many states. A search that stops at a limit reports "not
            finished", never "holds". The default is 5,000,000, and 300,000 in an exercise.
        depth_max: Stop at a depth of this many moves.
        seconds_max: Stop after this many seconds.

    Raises:
        ScenarioError: If a value is invalid, or contradicts another.

    Example:
        >>> Bounds(timers=2, crashes=1, constraint=lambda node: node.current_term <= 1).crashes
        1
    """

    timers: Timers = None
    crashes: int = 0
    losses: int | None = 0
    duplicates: int | None = 0
    partitions: int = 0
    detector_mistakes: int = 0
    network: NetworkName | None = None
    ticks: int | None = None
    tick_ms: int = 50
    clients: int | None = None
    operations: int | None = None
    constraint: Callable[[NodeView], bool] | None = None
    prune: Callable[[GlobalState], bool] | None = None
    goal: Callable[[GlobalState], bool] | None = None
    after: Sequence[Move | str] = ()
    symmetry: SymmetryGroups = ()
    partial_order: bool = False
    states_max: int | None = None
    depth_max: int | None = None
    seconds_max: float | None = None

    def __post_init__(self) -> None:
        self._check_budgets()
        self._check_network()
        for name in ("states_max", "depth_max", "seconds_max"):
            limit = getattr(self, name)
            if limit is not None and not isinstance(limit, int | float):
                raise ScenarioError(f"{name}={limit!r} is not valid. Use a number, or None.")
        for name, argument in (("constraint", "node"), ("prune", "state"), ("goal", "state")):
            function = getattr(self, name)
            if function is not None and not callable(function):
                raise ScenarioError(
                    f"{name}={function!r} is not a function. Write `{name}=lambda {argument}: ...`."
                )
        if isinstance(self.after, str | Move) or not isinstance(self.after, Iterable):
            raise ScenarioError(
                "`after` must be a list of moves. Put a single move in a list, and pass "
                "`report.path` to continue from an earlier report."
            )
        object.__setattr__(self, "after", tuple(self.after))

    def _check_budgets(self) -> None:
        budgets = {
            name: getattr(self, name) for name in ("crashes", "partitions", "detector_mistakes")
        }
        for name in ("losses", "duplicates", "ticks", "clients", "operations"):
            if getattr(self, name) is not None:
                budgets[name] = getattr(self, name)
        if isinstance(self.timers, Mapping):
            budgets |= {f"timers[{name}]": limit for name, limit in self.timers.items()}
        elif self.timers is not None:
            budgets["timers"] = self.timers
        for name, limit in budgets.items():
            if type(limit) is not int or limit < 0:
                raise ScenarioError(
                    f"{name}={limit!r} is not a valid budget. Use an integer of at least 0. The "
                    "`losses`, `duplicates` and `timers` budgets also accept None for no limit."
                )

    def _check_network(self) -> None:
        if self.network is not None and self.network not in NETWORK_MODELS:
            raise ScenarioError(
                f"network={self.network!r} is not a network model. Use one of "
                f"{', '.join(map(repr, NETWORK_MODELS))}."
            )
        if self.network == "set" and _counts_message_faults(self):
            raise ScenarioError(
                "A set network already allows unlimited message loss and duplication, which also "
                "covers partitions. Remove `losses`, `duplicates` and `partitions`, or use "
                "network='multiset'."
            )


def network_model(bounds: Bounds, faults: Faults) -> NetworkName:
    """Return the network model that the bounds name, or else the most general one that fits."""
    if bounds.network is not None:
        return bounds.network
    if faults.keeps_order:
        return "fifo"
    is_unlimited = allows_losses(faults) and allows_duplicates(faults)
    is_unlimited = is_unlimited and faults.delay_max_ms is None
    return "set" if is_unlimited and not _counts_message_faults(bounds) else "multiset"


def with_messages_counted(bounds: Bounds) -> Bounds:
    """Replace the "set" network with one in which delivery or loss removes a message."""
    duplicates = None if bounds.duplicates is None else COUNTED_DUPLICATES
    return replace(bounds, network="multiset", losses=None, duplicates=duplicates)


def explored_assumptions(bounds: Bounds, faults: Faults) -> str:
    """State the system model that the model checker explores, which the bounds may narrow."""
    network = network_model(bounds, faults)
    counted = [
        name for name in ("losses", "duplicates", "partitions") if getattr(bounds, name) != 0
    ]
    if network == "set":
        links = "fair-loss links"
    elif counted:
        links = f"{'FIFO' if network == 'fifo' else 'unordered'} links with {' and '.join(counted)}"
    else:
        links = "FIFO links" if network == "fifo" else "reliable links"
    if not bounds.crashes:
        failures = "no crashes"
    elif "crashes" in exhaustive_budgets(bounds, faults):
        failures = describe_failures(faults)
    else:
        failures = describe_failures(
            faults, f"up to {pluralize(bounds.crashes, 'crash', 'crashes')}"
        )
    detector = describe_detector(faults)
    if can_be_wrong(faults.detector):
        count = bounds.detector_mistakes
        detector += f" (up to {pluralize(count, 'mistake')})" if count else " (no mistakes)"
    assumptions = ", ".join(filter(None, (links, failures, describe_timing(faults), detector)))
    return f"{assumptions}, from the end of the moves in `after`" if bounds.after else assumptions


def exhaustive_budgets(bounds: Bounds, faults: Faults) -> list[str]:
    """Name the budgets that exclude only runs that the faults rule out anyway."""
    count = len(faults.crashable) if isinstance(faults.crashable, Collection) else faults.crashable
    limits = [limit for limit in (count, faults.down_max) if limit is not None]
    budgets = {
        "losses": not faults.allows(DropMessage),
        "duplicates": not faults.allows(DuplicateMessage),
        "crashes": not faults.allows(Restart) and any(bounds.crashes >= n for n in limits),
    }
    return [name for name, is_exhaustive in budgets.items() if is_exhaustive]


def check_bounds_against_faults(bounds: Bounds, faults: Faults) -> None:
    """Raise ScenarioError if the bounds let the model checker inject a fault that is ruled out."""
    loses, duplicates = allows_losses(faults), allows_duplicates(faults)
    conflicts = {
        "crashes": bounds.crashes > 0 and faults.failures == "none",
        "losses": bounds.losses != 0 and not loses,
        "duplicates": bounds.duplicates != 0 and not duplicates,
        "partitions": bounds.partitions > 0 and not faults.allows(Partition),
        "network": (bounds.network == "set" and not (loses and duplicates))
        or (bounds.network in ("set", "multiset") and faults.keeps_order),
    }
    for name, is_conflict in conflicts.items():
        if is_conflict:
            raise ScenarioError(
                f"Bounds({name}={getattr(bounds, name)!r}) asks for faults that the model's "
                f"`Faults` rule out ({faults.assumptions()}). Remove `{name}` from the bounds, or "
                f"allow those faults with `{'failures' if name == 'crashes' else 'links'}` and "
                "`without`."
            )
    _check_bounds_against_detector(bounds, faults)
    untimed = {
        "network": bounds.network == "set",
        "ticks": bounds.ticks is not None,
        "symmetry": bool(bounds.symmetry),
        "partial_order": bounds.partial_order,
    }
    for name, is_set in untimed.items():
        if is_set and faults.delay_max_ms is not None:
            raise ScenarioError(
                f"With Bounds({name}={getattr(bounds, name)!r}), the model checker can't keep "
                f"Faults(delay_max_ms={faults.delay_max_ms!r}). Remove one of them."
            )
    # The model checker counts crashes, but not the servers that have crashed.
    for name, count in (("crashable", faults.crashable), ("lost_disks", faults.lost_disks)):
        if isinstance(count, int) and 0 < count < bounds.crashes:
            raise ScenarioError(
                f"Bounds(crashes={bounds.crashes}) could affect more servers than "
                f"Faults({name}={count}) allows. Use crashes={count}, or replace `{name}={count}` "
                "with the names of the servers that may crash, as in crashable=['n1']."
            )


def _check_bounds_against_detector(bounds: Bounds, faults: Faults) -> None:
    if bounds.detector_mistakes and not can_be_wrong(faults.detector):
        raise ScenarioError(
            f"Bounds(detector_mistakes={bounds.detector_mistakes}) contradicts "
            f"Faults(detector={faults.detector!r}), because only an 'eventually-perfect' detector "
            "or an 'eventual-leader' makes mistakes. Remove or change one of them."
        )
    for name in ("symmetry", "partial_order") if faults.detector else ():
        if getattr(bounds, name):
            raise ScenarioError(
                f"The model checker can't use `{name}` with a failure detector. Remove `{name}` "
                "from the bounds."
            )


def _counts_message_faults(bounds: Bounds) -> bool:
    return bool(bounds.losses or bounds.duplicates or bounds.partitions)


def allows_losses(faults: Faults) -> bool:
    """Whether any single message may be lost, which no fault that drops messages may rule out."""
    return faults.allows(Link, *LOSING_FAULTS)


def allows_duplicates(faults: Faults) -> bool:
    """Whether any single message may be duplicated."""
    return faults.allows(Link, DuplicateMessage)
