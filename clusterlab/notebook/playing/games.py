"""What all games share: a goal, a list of moves, and undo."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable
from typing import Any, TypeAlias

from clusterlab._runtime.locks import RLock
from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants import named
from clusterlab.check.properties import Property, sometimes
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import NodeId
from clusterlab.core.result import Violation
from clusterlab.core.trace import Trace
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of
from clusterlab.sim.world import World

Goal: TypeAlias = Callable[[GlobalState], object] | Property | str


class Game[M](ABC):
    """A simulation that advances only by moves. To undo one, it replays all the earlier moves."""

    layout = "ring"
    """How the view arranges the nodes. A ring has the longest links, with room for messages."""
    is_winnable = True
    """False if the lesson is that every attempt fails. A loss then opens the lab's explanation."""
    _sim: Simulation

    def __init__(self, description: str) -> None:
        self.description = description
        self.hide: str | Iterable[str] = ()  # the words that the view leaves out
        self.moves: list[M] = []
        self.violation: Violation | None = None
        self.reached, self.outcome = False, ""
        self.lock = RLock()  # clicks and cells run on different threads
        self.listeners: list[Callable[[], None]] = []
        self._replay([])

    @property
    def trace(self) -> Trace:
        """The run so far, which `show` can replay."""
        return self._sim.trace

    @property
    def _world(self) -> World:
        return world_of(self._sim)

    def state(self, node: NodeId) -> dict[str, Any]:
        """Return a node's fields. For a crashed node, return the contents of its disk."""
        return self._sim.state(node)

    def undo(self) -> None:
        """Undo the last move, if any."""
        with self.lock:
            self._replay(self.moves[:-1])
            self._notify()

    def reset(self) -> None:
        """Undo all moves."""
        with self.lock:
            self._replay([])
            self._notify()

    def __repr__(self) -> str:
        count = len(self.moves)
        goal = " The goal has been reached." if self.reached else ""
        return f"<{type(self).__name__}: {pluralize(count, 'move')} so far.{goal}>"

    def _ipython_display_(self) -> None:
        from clusterlab.views.lab_game_view import GameView  # noqa: PLC0415 - widgets load slowly

        GameView(self)._ipython_display_()

    @abstractmethod
    def position(self) -> dict[str, Any]:
        """Return the goal and the available moves as JSON."""

    @abstractmethod
    def request(self, action: str, target: int | NodeId, details: object = None) -> None:
        """Handle a click in the view."""

    @abstractmethod
    def _replay(self, moves: list[M]) -> None:
        """Start a new simulation, and make these moves."""

    def _notify(self) -> None:
        for listener in list(self.listeners):
            listener()


def as_property(goal: Goal) -> Property:
    """Convert a goal to the property that a game watches."""
    if isinstance(goal, str):
        return named(goal)
    if isinstance(goal, Property):
        return goal
    if not callable(goal):
        raise ScenarioError(
            f"{goal!r} is not a goal. Pass a function of the world, an invariant or its name."
        )
    name = getattr(goal, "__name__", "<lambda>").replace("<lambda>", "goal")
    return sometimes(name, lambda state: bool(goal(state)))


def describe_goal(goal: Property | None) -> str:
    """Return the default description of a goal."""
    if goal is None:
        return ""
    if goal.kind in ("always", "step"):
        return f"Violate {goal.name}."
    if goal.name == "goal":
        return "Make the goal's condition true."
    return f"Reach this state: {goal.name.replace('_', ' ')}."
