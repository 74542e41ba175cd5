"""What the positions of both protocols share: answers, and the runs that prove them."""

import re
from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar, NamedTuple, override

from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import Node, NodeId
from clusterlab.core.quorum import majority
from clusterlab.problems.board.rows import Row
from clusterlab.sim import by_hand
from clusterlab.sim.world import World
from clusterlab.views.chapters import Chapter

STEP_MS = 5
DISAGREEMENT = "The run doesn't end as the board predicted."
POSSIBLE = "Could this happen?"
VERDICTS = {True: "Yes.", False: "No.", None: "Undecided."}
UNDECIDED = "The search found no history that leads here, but it couldn't rule out all of them."


class Run(World):
    """A world in which a script chooses every event, and writes captions."""

    def __init__(self, nodes: Iterable[Node]) -> None:
        super().__init__(nodes)
        self.trace.meta["by_hand"] = True
        self.chapters: list[Chapter] = []

    @override
    def node(self, name: NodeId) -> Any:
        return self.hosts[name].node

    def tick(self) -> None:
        """Let some time pass without any event, so that a replay can show the order of steps."""
        self.now_ms += STEP_MS

    def deliver(self, src: NodeId, dst: NodeId, message: str | None = None) -> None:
        """Deliver a link's oldest message, or its oldest of a class."""
        by_hand.deliver(self, src, dst, message)

    def fire(self, node: NodeId, timer: str) -> None:
        """Fire a node's next timer of a class."""
        by_hand.fire(self, node, timer)

    def pass_on(self, src: NodeId, dst: NodeId) -> bool:
        """Deliver the oldest message from `src` to `dst`, and return whether there was one."""
        if not any((m.src, m.dst) == (src, dst) for m in self.in_flight()):
            return False
        self.tick()
        self.deliver(src, dst)
        return True

    def drop_all(self) -> None:
        """Lose every message that is in flight."""
        for message in self.in_flight():
            by_hand.drop(self, message.src, message.dst)

    def say(self, caption: str) -> None:
        """Attach a caption to the latest event."""
        self.chapters.append(Chapter(len(self.trace) - 1, caption))


class Answer(NamedTuple):
    """A question about a position, and its answer."""

    question: str
    verdict: str
    """The answer in a few words."""
    reason: str
    runs: Mapping[str, Run] = {}
    """The evidence, by the label of its button."""
    details: tuple[str, ...] = ()
    """Lines that are folded at first."""


class Editor(NamedTuple):
    """The words with which the board asks for a position."""

    title: str
    noun: str
    """What a row stands for."""
    help: str
    columns: tuple[str, ...] = ()
    """The names of a row's cells. A row without any is a log, whose cells are numbered."""
    cell: str = ""
    """What a screen reader says before a cell's number."""


def _label(row: Row) -> str:
    role = "" if row.role in row.name.lower() else row.role
    notes = ", ".join(
        filter(None, (role, f"term {row.term}" if row.term else "", "down" if row.is_down else ""))
    )
    return f"{row.name} ({notes})" if notes else row.name


class Position(ABC):
    """What each server has on disk, and what follows from that."""

    protocol: ClassVar[str]
    editor: ClassVar[Editor]
    assumptions: str
    presets: ClassVar[Mapping[str, str]]
    """Well-known positions by name. The board opens with the first one."""

    names: tuple[NodeId, ...]
    labels: list[str]
    """The names, with the notes that the answers take into account."""
    down: tuple[int, ...]
    """The servers that are down, by their position."""
    reading: str
    """Says how many servers were read, and anything that the board has added or left out."""
    possible: bool | None
    """Whether some history leads here. It is None if that is undecided."""
    answers: list[Answer]
    caveat = ""
    """What a game from this position can't show."""

    def _take_names(self, rows: Sequence[Row], *remarks: str) -> None:
        self.names = tuple(row.name for row in rows)
        self.labels = [*map(_label, rows)]
        self.down = tuple(server for server, row in enumerate(rows) if row.is_down)
        down = join_with_and(self.names[server] for server in self.down)
        status = f"{down} {'are' if self.down[1:] else 'is'} down" if down else "all are up"
        count = f"Read {len(rows)} {self.editor.noun}s, so a majority is {majority(len(rows))}"
        self.reading = " ".join((f"{count}, and {status}.", *filter(None, remarks)))

    def _ids(self, letter: str) -> Sequence[str]:
        """Name the servers by position for `results`, unless their own numbers contradict that."""
        numbers = [str(n) for n in range(1, len(self.names) + 1)]
        pairs = zip(self.names, numbers, strict=True)
        if any(re.findall(r"\d+", name) not in ([], [number]) for name, number in pairs):
            return self.names
        return [letter + number for number in numbers]

    @abstractmethod
    def cells(self) -> list[list[str]]:
        """Return each server's state as words, which give the same position if they are typed."""

    @abstractmethod
    def nodes(self) -> list[Node]:
        """Return nodes that start from this position, or none if the protocol can't run on it."""

    @abstractmethod
    def results(self) -> dict[str, Any]:
        """Return the answers as JSON, for programs."""

    @property
    def text(self) -> str:
        """The position as one line for each server."""
        rows = zip(self.labels, self.cells(), strict=True)
        return "\n".join(f"{name}: {' '.join(cells)}".rstrip() for name, cells in rows)

    def __str__(self) -> str:
        answers = (
            "\n  ".join((f"{each.question} {each.verdict}", each.reason, *each.details))
            for each in self.answers
        )
        return "\n\n".join((f"{self.text}\n{self.reading}", *answers, self.assumptions))
