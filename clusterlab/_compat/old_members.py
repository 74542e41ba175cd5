"""Restores methods, arguments and tuple shapes that earlier releases had.

Each function here takes a module and adds the old behavior to it. The import hook calls the
function right after that module is loaded, so the module's own source stays free of legacy code.
This file is loaded with the package, so it imports other parts of clusterlab only on demand.
"""

import sys
from collections.abc import Callable, Iterable, Iterator
from functools import partial, wraps
from opcode import opmap
from typing import Any, TypeAlias

from clusterlab._compat.constants import OLD_CONSTANTS

Restorer: TypeAlias = Callable[[Any], None]
Arguments: TypeAlias = tuple[tuple[Any, ...], dict[str, Any]]

RESTORERS: list[tuple[str, Restorer]] = []


def restores(*modules: str) -> Callable[[Restorer], Restorer]:
    """Register a function that restores old behavior in the given modules.

    The module names have the same form as in the redirect table.
    """

    def register(restore: Restorer) -> Restorer:
        RESTORERS.extend((module, restore) for module in modules)
        return restore

    return register


def convert_arguments(owner: Any, name: str, convert: Callable[..., Arguments]) -> None:
    """Wrap `owner.name` so that `convert` is applied to the arguments of every call."""
    function = getattr(owner, name)

    @wraps(function)
    def call(*args: Any, **kwargs: Any) -> Any:
        args, kwargs = convert(*args, **kwargs)
        return function(*args, **kwargs)

    setattr(owner, name, call)


def allow_unpacking(named_tuple: Any, *lengths: int) -> None:
    """Let `a, b, c = value` keep working for a named tuple that has gained fields.

    The tuple's length differed between releases, and Python doesn't tell an object how many items
    an assignment expects. This function therefore reads that number from the bytecode instruction
    that the caller is running. Any other kind of iteration yields all fields.
    """

    def iterate(self: tuple[Any, ...]) -> Iterator[Any]:
        caller = sys._getframe(1)
        operation, count = caller.f_code.co_code[caller.f_lasti : caller.f_lasti + 2]
        is_old_shape = operation == opmap["UNPACK_SEQUENCE"] and count in lengths
        return iter(self[:count]) if is_old_shape else tuple.__iter__(self)

    named_tuple.__iter__ = iterate


# --- constants ------------------------------------------------------------------------------------


def _constants(constants: dict[str, str | float], module: Any) -> None:
    for name, value in constants.items():
        vars(module).setdefault(name, value)


RESTORERS += [(module, partial(_constants, values)) for module, values in OLD_CONSTANTS.items()]


# --- the simulator --------------------------------------------------------------------------------


@restores("core.snapshot")
def _pending_messages_and_timers(module: Any) -> None:
    allow_unpacking(module.InFlight, 4, 5)
    allow_unpacking(module.PendingTimer, 3)


@restores("sim.simulation")
def _lose(module: Any) -> None:
    def lose(self: Any, src: str, dst: str, msg: Any) -> None:
        """Drop the oldest message in flight that equals `msg`. This is now called `drop`."""
        self.drop(src, dst, msg)

    module.Simulation.lose = lose


@restores("replay.replay")
def _traces_of_older_protocols(module: Any) -> None:
    def convert(trace: Any, nodes: Iterable[Any], **options: Any) -> Arguments:
        from clusterlab._compat.traces import as_recorded  # noqa: PLC0415 - see the docstring

        return (trace, [as_recorded(node, trace) for node in nodes]), options

    convert_arguments(module, "replay", convert)


@restores("histories.durability")
def _lost_writes(module: Any) -> None:
    def convert(*args: Any, **kwargs: Any) -> Arguments:
        return (kwargs.pop("told"), *args) if "told" in kwargs else args, kwargs

    convert_arguments(module, "lost_writes", convert)


# --- fuzzing --------------------------------------------------------------------------------------


@restores("fuzz.trial")
def _trial(module: Any) -> None:
    def convert(self: Any, *args: Any, **kwargs: Any) -> Arguments:
        # All releases have the same first eight arguments. The types of the next two differ.
        common, rest = args[:8], args[8:]
        old_names: tuple[str, ...] = ()
        if rest and isinstance(rest[0], bool):
            old_names = ("true_clocks", "damaged", "meant")
        elif len(rest) > 1 and isinstance(rest[1], tuple | list):
            old_names = ("clock_ratio", "without", "damaged", "lost", "features", "meant")
        if old_names:
            args, kwargs = common, dict(zip(old_names, rest, strict=False), **kwargs)
        if kwargs.pop("true_clocks", False):
            kwargs["clock_ratio"] = 1.0
        return (self, *args), kwargs

    def names(self: Any, seed: int) -> tuple[tuple[str, ...], ...]:
        """Return the names of the servers and the names of the clients."""
        return tuple(tuple(node.id for node in nodes) for nodes in self.cluster(seed))

    convert_arguments(module.Trial, "__init__", convert)
    module.Trial.names = names
    module.Trial.true_clocks = property(lambda self: self.clock_ratio == 1)


@restores("fuzz.builtin_models")
def _subject(module: Any) -> None:
    """`FuzzTarget` used to be `Subject(name, base, make, maker="group")`."""

    def from_subject(self: Any, name: str, base: Any, make: Any, maker: str = "group") -> Arguments:
        vars(self)["maker"] = maker
        sizes = (None,) if maker == "group" else ()  # only `group` takes a number of servers
        return (self, name, base, (), sizes, make), {}

    def convert(self: Any, *args: Any, **kwargs: Any) -> Arguments:
        is_old_call = callable(args[2]) if len(args) > 2 else "family" not in kwargs
        return from_subject(self, *args, **kwargs) if is_old_call else ((self, *args), kwargs)

    def maker(self: Any) -> str:
        usual = (name for name in ("group", "trio", "with_disk") if hasattr(self.base, name))
        return str(vars(self).get("maker") or next(usual, "group"))

    convert_arguments(module.FuzzTarget, "__init__", convert)
    module.FuzzTarget.maker = property(maker)


@restores("fuzz.report")
def _progress(module: Any) -> None:
    allow_unpacking(module.Progress, 4)


@restores(
    *(
        f"lessons.planted_bugs.{name}"
        for name in (
            *("multi_paxos", "paxos", "primary_backup", "raft_election", "raft_membership"),
            *("raft_reads", "raft_replication", "raft_snapshots", "services"),
        )
    )
)
def _mutants(module: Any) -> None:
    from clusterlab.course.planted_bugs.hunts import PLANTED  # noqa: PLC0415 - see the docstring

    module.MUTANTS = tuple(bug for bug in PLANTED if bug.broken.__module__ == module.__name__)


# --- exercises and questions ----------------------------------------------------------------------


@restores("lessons.exercises.exercise")
def _exercise(module: Any) -> None:
    def without_returns_none(cls: Any, *args: Any, **kwargs: Any) -> Arguments:
        # The methods' annotations now determine which methods may return None.
        kwargs.pop("returns_none", None)
        is_old_call = len(args) == 8 and isinstance(args[7], tuple)
        return (cls, *(args[:7] if is_old_call else args)), kwargs

    convert_arguments(module.Exercise, "__new__", without_returns_none)
    module.Exercise.returns_none = property(
        lambda self: tuple(name for name in self.writes if "None" in self.returns(name))
    )
    module.Mistake.__new__.__defaults__ = ("",)
    allow_unpacking(module.Mistake, 2)
    allow_unpacking(module.Exercise, 9)


@restores("lessons.labs")
def _find(module: Any) -> None:
    module.find.__defaults__ = ("exercise",)


@restores("lessons.exercises.steps")
def _ask(module: Any) -> None:
    def convert(self: Any, *args: Any, **kwargs: Any) -> Arguments:
        # The fifth argument used to be `expected`. Today it is `because`, which is a string.
        if len(args) > 4 and (not isinstance(args[4], str) or "because" in kwargs):
            old_names = ("expected", "because", "begins")
            args, kwargs = args[:4], dict(zip(old_names, args[4:], strict=False), **kwargs)
        return (self, *args), kwargs

    convert_arguments(module.Ask, "__init__", convert)


@restores("experiments.question")
def _question(module: Any) -> None:
    allow_unpacking(module.Question, 4, 5)


# --- views ----------------------------------------------------------------------------------------


@restores("views.cluster_view")
def _cluster_view(module: Any) -> None:
    def watch(cls: Any, cluster: Any, speed: float = 1.0, layout: Any = "ring") -> Any:
        """Create a view of a running cluster. This is now `clusterlab.watch`."""
        return cls(cluster.trace, cluster, speed, layout=layout)

    def show(cls: Any, trace: Any, finding: Any = None, layout: Any = "ring") -> Any:
        """Create a view of a recorded run. This is now `clusterlab.show`."""
        return cls(trace, finding=finding, layout=layout)

    module.ClusterView.watch = classmethod(watch)
    module.ClusterView.show = classmethod(show)
