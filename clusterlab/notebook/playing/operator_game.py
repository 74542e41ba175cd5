"""A game in which the learner operates a system, one command at a time.

After each command, the simulation runs until the system has settled, which takes no real time. The
run then decides whether the goal has been reached, or whether the command has done harm.
"""

from abc import abstractmethod
from collections.abc import Iterable
from typing import Any

from clusterlab.core.display.narration import Point
from clusterlab.core.display.sentences import sentence
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import Message, NodeId
from clusterlab.notebook.playing.fill_ins import FillIn, fill_ins
from clusterlab.notebook.playing.games import Game
from clusterlab.sim import Simulation

MOVES_MAX = 20
"""The maximum number of commands in one game. The limit keeps undo fast."""


class OperatorGame(Game[Message]):
    """The rules that such games share. A subclass provides the system, the commands and the goal.

    Attributes:
        moves: The commands so far.
        reached: Whether the goal has been reached.
        failure: The harm that the last command has done, or "". Harm ends the game.
        outcome: A description of the last command and its effects.
    """

    layout = "auto"
    _points_at_deciding_move = False
    """Whether the move that ends the game becomes the trace's `point`."""

    def __init__(self, description: str) -> None:
        self.failure = ""
        self._effects: list[str] = []
        self._since_ms = 0.0
        self._numbered: list[Message] = []  # the view refers to a command by its place here
        super().__init__(description)

    @property
    def cluster(self) -> Simulation:
        """The simulation, which an undo replaces."""
        return self._sim

    @abstractmethod
    def commands(self) -> list[Message]:
        """Return the commands that are available now."""

    def run(self, command: Message) -> None:
        """Give a command, or raise ScenarioError if it isn't available."""
        with self.lock:
            if self.failure or self.reached or len(self.moves) >= MOVES_MAX:
                raise ScenarioError("This game is over. Undo a move, or start over.")
            if command not in self.commands():
                raise ScenarioError("That command isn't available. Choose another one.")
            self._make(command)
            self._notify()

    # --- what a subclass defines ---

    @abstractmethod
    def _start(self) -> Simulation:
        """Return a new simulation in the starting position."""

    @abstractmethod
    def _carry_out(self, command: Message) -> list[str]:
        """Run a command until the system has settled or is harmed, and describe the effects."""

    @abstractmethod
    def _harm(self) -> str:
        """Describe the harm that the run has done, or return "" if there is none."""

    @abstractmethod
    def achievement(self) -> str:
        """Describe how the run has reached the goal, or return "" if it hasn't."""

    @abstractmethod
    def _situation(self) -> str:
        """Describe the settings and facts that the picture doesn't show."""

    @abstractmethod
    def _real_command(self, command: Message) -> str:
        """Return what an operator of the real system would type."""

    def _fill_ins(self) -> Iterable[FillIn]:
        """Arrange the available commands in rows."""
        return fill_ins(self.commands())

    # --- the interface that GameView uses ---

    def position(self) -> dict[str, Any]:
        """Return the goal and the available commands as JSON."""
        commands = self.commands()
        self._numbered += [command for command in commands if command not in self._numbered]

        def version(options: tuple[str, ...], command: Message) -> dict[str, Any]:
            return {
                "number": self._numbered.index(command) + 1,
                "type": type(command).__name__,
                "says": sentence(command),
                "text": self._real_command(command),
                "options": options,
            }

        return {
            "kind": "operator",
            "goal": self.description,
            "reached": self.reached,
            "failed": bool(self.failure),
            "ended": bool(self.failure) and not self.is_winnable,
            "explanation": self.failure or self.achievement(),
            "outcome": self._last_command(),
            "reactions": self._effects,
            "situation": self._situation(),
            "moves": len(self.moves),
            "since_ms": self._since_ms,
            "fill_ins": [
                {"parts": one.parts, "versions": [version(*item) for item in one.messages.items()]}
                for one in self._fill_ins()
            ],
        }

    def request(self, action: str, target: int | NodeId, details: object = None) -> None:  # noqa: ARG002
        """Handle a click in the view. The arguments may come from anyone's browser."""
        if action in ("undo", "reset"):
            (self.undo if action == "undo" else self.reset)()
        elif action == "run" and isinstance(target, int) and 0 < target <= len(self._numbered):
            self.run(self._numbered[target - 1])
        else:
            raise ScenarioError("That command isn't available. Choose another one.")

    # --- moves ---

    def _replay(self, moves: list[Message]) -> None:
        self._sim = self._start()
        self.moves, self._effects = [], []
        self.reached, self.failure, self.outcome = False, "", ""
        for command in moves:
            self._make(command)

    def _make(self, command: Message) -> None:
        self._since_ms, start = self._sim.now_ms, len(self.trace)
        self.moves = [*self.moves, command]
        self._effects = self._carry_out(command)
        self.failure = self._harm()
        self.reached = not self.failure and bool(self.achievement())
        self.outcome = " ".join([self._last_command(), *self._effects, self.failure]).strip()
        if self._points_at_deciding_move and (verdict := self.failure or self.achievement()):
            self.trace.point = start, Point("What decided the puzzle?", verdict)

    def _last_command(self) -> str:
        return f"You ran “{sentence(self.moves[-1])}”." if self.moves else ""
