"""What a level consists of. docs/extending.md explains how to add one."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal, NamedTuple

from clusterlab.check.global_state import GlobalState
from clusterlab.core.node import Node, Timer
from clusterlab.game.frames import Lab
from clusterlab.game.position import Goal, Turn
from clusterlab.game.powers import Powers
from clusterlab.game.style import Style

if TYPE_CHECKING:
    from clusterlab.game.explainer_run import ExplainerRun

ORIGINAL = ""
"""Takes the place of a fix's ID for the system that a level starts with."""


@dataclass(frozen=True)
class Fix:
    """A proposed fix. It doesn't say whether it works, because the solver finds that out.

    Args:
        id: The fix's name in links, which must never change.
        label: The proposal, as one sentence.
        nodes: Creates the nodes with the fix.
        explanation: Why the fix fails or, if it is correct, what it costs.
        hint: A nudge toward a new attack, if there is one.
        powers: Replaces the level's powers, for example because the fix adds nodes.
    """

    id: str
    label: str
    nodes: Callable[[], Sequence[Node]]
    explanation: str
    hint: str = ""
    powers: Powers | None = None


class Job(NamedTuple):
    """Something that the system must still be able to do, so that doing nothing isn't a fix."""

    description: str
    """A verb phrase, such as "sell the ticket after the primary has crashed".

    The player reads it before choosing a fix, so it names the conditions of the test.
    """
    script: Callable[[Turn], None]
    """Continues from the starting position. No message waits for the player."""
    is_done: Callable[[GlobalState], bool]


class Explainer(NamedTuple):
    """A captioned run, which the reader steps through."""

    id: str
    """The explainer's name in links, which must never change."""
    title: str
    level: str
    """The ID of the level in which the reader can break what they have seen."""
    nodes: Callable[[], Sequence[Node]]
    script: "Callable[[ExplainerRun], None]"
    hidden: tuple[str, ...] = ()
    """Words that the picture leaves out (see `views/hiding.py`)."""


class SecondJob(NamedTuple):
    """Another job for a level's fixes, which calls for a different choice."""

    job: Job
    question: str
    lesson: str


@dataclass(frozen=True, kw_only=True)
class Level:
    """A system with a flaw, a goal that exploits the flaw, and some proposed fixes.

    Args:
        id: The level's name in links and in saved progress, which must never change.
        title: The name in the menu.
        primer: How the system works. It explains each term that is new on the board.
        rules: All rules of the protocol, including the flawed one. A level with rules is a puzzle.
        controls: What a puzzle's player controls, and what happens automatically.
        opening: The ID of the explainer that precedes the level.
        situation: The sentence that is shown before the first move.
        goal: What the player must achieve, in one sentence.
        damage: Returns the damage once the goal has been reached.
        nodes: Creates the flawed system.
        setup: Prepares the starting position, for the flawed system and for each fix.
        powers: What the player can do.
        style: The words for the nodes and the messages.
        hints: Hints that don't depend on the position, starting with the gentlest.
        name: The standard term for the damage.
        explanation: What the term means, and why the attack worked.
        fixes: The proposals that the player chooses from, in the order shown.
        job: What a correct fix must still be able to do.
        useless_title: The name of the verdict on a fix that is safe but fails the job.
        second_job: The job that is posed once the player has found a correct fix.
        lab: The lab that covers the level's subject.
        checked_moves: The length of the longest attacks that the solver tries in a puzzle.
        checked_timers: How often the model checker fires the timers of each class.
        checked_network: The model checker's network model (see `Bounds`).
        needs_history: Whether `damage` reads the `History` in `state.ghost`.
    """

    id: str
    title: str
    primer: str = ""
    rules: tuple[str, ...] = ()
    controls: str = ""
    opening: str = ""
    situation: str
    goal: str
    damage: Goal
    nodes: Callable[[], Sequence[Node]]
    setup: Callable[[Turn], None] = lambda _: None
    powers: Powers
    style: Style
    hints: tuple[str, ...]
    name: str
    explanation: str
    fixes: tuple[Fix, ...]
    job: Job
    useless_title: str = "Safe, but useless"
    second_job: SecondJob | None = None
    lab: Lab
    checked_moves: int = 9
    checked_timers: Mapping[type[Timer], int] = field(default_factory=dict)
    checked_network: Literal["set", "multiset"] = "multiset"
    needs_history: bool = False

    @property
    def is_puzzle(self) -> bool:
        """Whether the player has to find the flaw, and gets no help without asking for it."""
        return bool(self.rules)


class Chapter(NamedTuple):
    """Levels on one subject, from the easiest to the hardest."""

    title: str
    levels: tuple[Level, ...]
    lessons: tuple[str, ...]
    """What the player has learned, for the chapter's last screen."""
    lab: Lab
    """The next step in the core course."""


class Flaw(NamedTuple):
    """A flaw that the player can give to the sandbox's Raft servers."""

    id: str
    """The flaw's name in links, which must never change."""
    label: str
    hint: str
    server: type[Node]
    """A subclass of `Raft`. The sandbox combines it with those of the other flaws."""
