"""A game in which the learner chooses how to run one round of a job, to meet a deadline.

Each move simulates the round on a new cluster. Its members split the computation evenly, and then
sum their vectors.
"""

from collections import Counter
from collections.abc import Mapping
from typing import Any, NamedTuple

from clusterlab.core.display import draw
from clusterlab.core.errors import NodeError
from clusterlab.core.network import Network
from clusterlab.core.node import Message
from clusterlab.experiments.computing.collectives import count_sequential_messages
from clusterlab.notebook.playing.operator_game import OperatorGame
from clusterlab.protocols.computing.all_reduce import Member, Part, Ring, Star, Tree
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of

SIZES = (2, 4, 6, 8)
DELAY_MS = 10
MS_PER_VALUE = 0.1
LIMIT_MS = 10_000
"""When a round is given up. With a correct all-reduce, the slowest takes a third of this."""
TRIES = 3
"""After this many different attempts, a puzzle that can't be won says so."""
ALGORITHMS: Mapping[str, type[Member]] = {"star": Star, "tree": Tree, "ring": Ring}


class Workload(NamedTuple):
    """One round of a job. `compute_ms` is the time that a single machine would compute for."""

    values: int
    compute_ms: int
    deadline_ms: int


class Attempt(Message, says="A {algorithm} of {size} machines"):
    """The player's command: run the round with this all-reduce, on this many machines."""

    algorithm: str
    size: int


def _with_queue_label(kind: type[Member]) -> type[Member]:
    """Return a subclass whose picture shows its network card's queue instead of its vector."""

    def status(self: Member) -> dict[str, Any]:
        if self.line:
            return {"role": "worker", "label": f"busy: {len(self.line)} queued"}
        label = "done" if self.round > 1 else "waiting" if self.is_ready else "computing"
        return {"role": "worker", "label": label}

    def drawing(self: Member) -> list[draw.Figure]:
        if isinstance(self, Ring):
            return [draw.Arrow(self.right_neighbor)]
        return [draw.Arrow(self.parent)] if isinstance(self, Tree) and self.rank else []

    return type(kind.__name__, (kind,), {"status": status, "drawing": drawing})


class RaceGame(OperatorGame):
    """Each move runs the round once. The goal is that every member has the sum by the deadline.

    Args:
        workload: The round to run.
        algorithms: The members' class for each all-reduce that the player may choose.

    Attributes:
        times_ms: How long each attempt took, or None if some member didn't get the correct sum.
    """

    layout = "ring"

    def __init__(self, workload: Workload, algorithms: Mapping[str, type[Member]]) -> None:
        self._workload = workload
        self._algorithms = {name: _with_queue_label(kind) for name, kind in algorithms.items()}
        self.times_ms: dict[Attempt, float | None] = {}
        super().__init__(f"Finish the round within {workload.deadline_ms:,} ms.")

    def commands(self) -> list[Message]:
        """Return every combination of an algorithm and a number of machines."""
        return [Attempt(name, size) for name in self._algorithms for size in SIZES]

    def position(self) -> dict[str, Any]:
        """Add the times so far."""
        rows = [
            (attempt.algorithm, str(attempt.size), "no sum" if ms is None else f"{ms:,.0f} ms")
            for attempt, ms in self.times_ms.items()
        ]
        position = super().position()
        if not self.is_winnable and len(self.times_ms) >= TRIES:
            verdict = "This puzzle can't be won: every other choice is late too."
            position |= {"explanation": verdict, "ended": True}
        return {
            **position,
            "help": "Choose an all-reduce and a number of machines, and press Run.",
            "transcript": {"columns": [*self._algorithms], "rows": rows},
        }

    def _members(self, attempt: Attempt) -> list[Member]:
        return self._algorithms[attempt.algorithm].group(
            attempt.size,
            vector_size=self._workload.values,
            compute_ms=self._workload.compute_ms / attempt.size,
            ms_per_value=MS_PER_VALUE,
            timeout_ms=None,
        )

    def _start(self) -> Simulation:
        self.times_ms = {}
        sim = Simulation(self._members(Attempt("star", SIZES[0])))
        sim.run(1)
        return sim

    def _carry_out(self, command: Message) -> list[str]:
        assert isinstance(command, Attempt)
        members = self._members(command)
        expected = tuple(map(sum, zip(*(member.vector for member in members), strict=True)))
        sim = Simulation(members, network=Network(delay_ms=(DELAY_MS, DELAY_MS)))
        self._sim, self._since_ms = sim, 0.0
        self.times_ms[command] = None
        try:
            world_of(sim).advance_until(
                lambda: len(sim.trace.notes("task counts")) >= command.size, LIMIT_MS
            )
        except NodeError as error:  # the learner's ring is unfinished or has a bug
            return [str(error)]
        if wrong := [name for name in sim.servers if sim.state(name).get("sums") != expected]:
            return [f"{wrong[0]} never got the correct sum. Does your class pass the exercise?"]
        took_ms = self.times_ms[command] = sim.now_ms
        compute_ms = self._workload.compute_ms / command.size
        steps = count_sequential_messages(ALGORITHMS[command.algorithm], command.size)
        late_ms = took_ms - self._workload.deadline_ms
        return [
            f"Computing took {compute_ms:,.0f} ms, and the all-reduce {took_ms - compute_ms:,.0f} "
            f"ms." + (f" The round is {late_ms:,.0f} ms late." if late_ms > 0 else ""),
            self._describe_cards(),
            f"The longest chain had {steps} messages, whose delays add {steps * DELAY_MS} ms.",
        ]

    def _describe_cards(self) -> str:
        values: Counter[str | None] = Counter()
        for event in self.trace:
            if event.kind in ("send", "deliver") and isinstance(event.data["msg"], Part):
                values[event.node] += len(event.data["msg"].numbers)
        (busiest, most), *_, (_, least) = values.most_common()
        most_ms, least_ms = (f"{count * MS_PER_VALUE:,.0f} ms" for count in (most, least))
        if most_ms == least_ms:
            return f"Every network card was busy for {most_ms}."
        return f"{busiest}'s network card was busy for {most_ms}, and the idlest for {least_ms}."

    def _harm(self) -> str:
        return ""  # a slow attempt doesn't end the game, so that its time stays on the board

    def achievement(self) -> str:
        """Describe how the goal was reached, or return "" if it wasn't."""
        times_ms = (ms for ms in self.times_ms.values() if ms is not None)
        best_ms = min(times_ms, default=LIMIT_MS)
        is_in_time = best_ms <= self._workload.deadline_ms
        return f"Every member had the sum after {best_ms:,.0f} ms." if is_in_time else ""

    def _situation(self) -> str:
        values, compute_ms, _ = self._workload
        return f"{compute_ms:,} ms of computing to share, and {values:,} values in each vector"

    def _real_command(self, command: Message) -> str:
        assert isinstance(command, Attempt)
        return f"mpirun -n {command.size} ./job --all-reduce {command.algorithm}"
