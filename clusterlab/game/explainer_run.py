"""The run behind an explainer, in which a script decides what happens next.

The result is an ordinary trace with chapters, so the labs' cluster view draws it.
"""

from collections.abc import Callable, Iterable

from clusterlab.check.global_state import Envelope
from clusterlab.check.search.counterexample import MOVE_MS, ScriptedRun
from clusterlab.check.search.moves import Move
from clusterlab.check.search.node_steps import BoundedClock
from clusterlab.core.display.draw import Evidence
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import is_external
from clusterlab.game.frames import Recording
from clusterlab.views.chapters import Chapter
from clusterlab.views.hiding import Hidden
from clusterlab.views.page import replay_message
from clusterlab.views.records import records_json


class ExplainerRun:
    """A cluster in which every message and every timer waits for the script.

    Attributes:
        chapters: The captions so far, each with its evidence.
    """

    def __init__(self, nodes: Iterable[Node]) -> None:
        self._script = ScriptedRun(nodes, BoundedClock(ticks=0))
        self._world = self._script.world
        self._cut_off: tuple[NodeId, ...] = ()
        self._step_starts = [0]
        self.chapters: list[Chapter] = []
        for name in self._world.hosts:
            self._script.run_move(Move("start", name))

    def say(
        self,
        caption: str,
        *about: type[Message],
        claim: str,
        entry: int | None = None,
        steps: int = 1,
    ) -> None:
        """End a step with a caption.

        Args:
            caption: What has happened since the previous caption.
            about: The messages that the picture shows. Of those that have been in flight during the
                step, it shows the newest one of each of these classes on each link.
            claim: What the caption says about its frame (see `views/claims.py`).
            entry: The index of the log entry that the caption is about, which stays in sight.
            steps: Pass 2 to show the messages of the previous step as well.
        """
        events = self._world.trace.events
        ended = (
            e.cause for e in events[self._step_starts[-steps] :] if e.kind in ("deliver", "drop")
        )
        flying = (seq for seq, m in self._in_flight().items() if self._world.hosts[m.dst].alive)
        newest = {
            (sent.node, sent.data["dst"], type(sent.data["msg"])): sent.seq
            for sent in (events[seq] for seq in sorted({*filter(None, ended), *flying}))
            if sent.kind == "send"
            and isinstance(sent.data["msg"], about)
            and WORLD != sent.data["dst"] != sent.node
        }
        last = next(event for event in reversed(events) if not is_external(event))
        evidence = Evidence(sorted(newest.values()), entry)
        self.chapters.append(Chapter(last.seq, caption, claim, evidence))
        self._step_starts.append(len(events))

    # --- Nodes and faults ---

    def submit(self, client: NodeId, operation: Message) -> None:
        """Make a client start an operation."""
        self._run(Move("invoke", client, msg=operation))

    def fire(self, kind: type[Timer], *names: NodeId) -> None:
        """Fire a pending timer on each of these nodes, at the same moment."""
        timers = {n: next(t for t in self._world.hosts[n].timers if type(t) is kind) for n in names}
        self._run(*(Move("fire", name, msg=timer) for name, timer in timers.items()))

    def crash(self, name: NodeId) -> None:
        """Crash a node. Its disk survives."""
        self._run(Move("kill", name))

    def restart(self, name: NodeId) -> None:
        """Start a node from its disk."""
        self._run(Move("restart", name))

    def partition(self, *side: NodeId) -> None:
        """Cut these nodes off from all others."""
        self._cut_off = side
        others = tuple(name for name in self._world.hosts if name not in side)
        self._run(Move("partition", "", groups=(side, others)))

    def heal(self) -> None:
        """End the partition."""
        self._cut_off = ()
        self._run(Move("heal", ""))

    # --- Messages ---

    def deliver(self, *kinds: type[Message]) -> None:
        """Deliver the messages of some classes, or by default of all, until none are left."""
        self._deliver_all(lambda m: isinstance(m.msg, kinds or Message))

    def deliver_among(self, *names: NodeId) -> None:
        """Deliver the messages among some nodes, until none are left."""
        self._deliver_all(lambda m: m.src in names and m.dst in names)

    def lose(self, dst: NodeId) -> None:
        """Lose the messages that are on their way to a node."""
        lost = [m for m in self._in_flight().values() if m.dst == dst]
        self._run(*(Move("drop", dst, m.src, m.msg) for m in lost))

    def _deliver_all(self, condition: Callable[[Envelope], bool]) -> None:
        while wave := [m for m in self._in_flight().values() if condition(m)]:
            self._run(*map(self._arrival, wave))

    def _arrival(self, m: Envelope) -> Move:
        is_linked = (m.src in self._cut_off) == (m.dst in self._cut_off)
        arrives = is_linked and self._world.hosts[m.dst].alive
        return Move("deliver" if arrives else "drop", m.dst, m.src, m.msg)

    def _in_flight(self) -> dict[int, Envelope]:
        """Return the messages in flight by the events that sent them, oldest first."""
        return {m.seq or 0: Envelope(m.src, m.dst, m.msg) for m in self._world.in_flight()}

    def _run(self, *moves: Move) -> None:
        self._world.now_ms += MOVE_MS
        for move in moves:
            self._script.run_move(move)

    # --- The result ---

    @property
    def trace(self) -> Trace:
        """The run so far."""
        return self._script.finished_trace()

    def recording(self, hidden: Iterable[str] = ()) -> Recording:
        """Return the run as the page gets it, without the details that mention these words."""
        trace = self.trace
        past = replay_message(trace, chapters=self.chapters)
        # The script fires the timers, so their rings would mean nothing.
        past["records"] = records_json(e for e in trace if e.kind not in ("set_timer", "save"))
        people = {name: name for name in past["clients"]}
        return {"past": {**Hidden.of(hidden).message(past), "start": "end", "people": people}}
