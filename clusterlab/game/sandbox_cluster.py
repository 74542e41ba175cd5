"""The sandbox's five Raft servers and two clients, and the moves that disrupt them.

The simulator runs them so slowly that the page can show one simulated second per second. The labs'
cluster view draws their trace.

Shared links depend on every setting here (see `sandbox_links.py`). What happens must also not
depend on how the page divides time into requests.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cache, partial
from typing import Any, NamedTuple

from clusterlab.core.display.words import join_with_and
from clusterlab.core.errors import NodeError
from clusterlab.core.history import Outcome
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Message, Node, NodeId, volatile
from clusterlab.core.snapshot import InFlight
from clusterlab.core.spec import Get, Put
from clusterlab.core.trace_events import AnyEvent
from clusterlab.game.frames import (
    LogEntry,
    MessageFrame,
    MoveFrame,
    MoveKind,
    RunningScene,
    Subject,
)
from clusterlab.game.sandbox_captions import voting_caption, waiting_caption
from clusterlab.game.sandbox_monitor import READER, WRITER, Monitor, MonitoredServer
from clusterlab.game.sandbox_picture import SandboxPicture
from clusterlab.game.scenes import node_frame, sides
from clusterlab.game.style import LOG_KEY, Style, drawn_log, name_of
from clusterlab.protocols.client import Client
from clusterlab.protocols.raft.messages import (
    LEADER,
    ElectionTimeout,
    RequestVote,
    VoteReply,
)
from clusterlab.protocols.raft.server import Raft
from clusterlab.sim.simulation import Simulation, world_of
from clusterlab.views.tags import tag_of

SERVERS = ("n1", "n2", "n3", "n4", "n5")
NODES = (*SERVERS, WRITER, READER)
PRIMER = (
    "Choose a server to crash it or cut it off, or Bob to make him read. The ring around a "
    "follower is its election timeout."
)
ELECTION_TIMEOUT_MS = (4_000, 8_000)
START_MS = 3_000
"""The time at which a run starts, so that the first election comes soon."""
SUSPENSION_MS = 8_000
"""How long a pause or a delay lasts. Without a limit, messages would pile up."""
MESSAGES_MAX = 100
"""With more messages in flight, none can be duplicated."""
NEWS_MS, VOTING_NEWS_MS = 1_500, 300
"""How long the caption reports an event. The page slows down while the servers vote."""


class _ReadFrom(Message):
    server: NodeId


class _Writer(Client):
    """Counts up x. A client's label is its speech bubble."""

    def status(self) -> dict[str, Any]:
        put = self.operation
        return {
            "role": "client",
            "label": f"Writing x={put.value}…" if isinstance(put, Put) else "",
        }


class _Reader(Client):
    """Reads x when the player says so, and asks the server that the player has chosen."""

    answer: str = volatile("")

    def begin(self, operation: Any) -> None:
        self.server = operation.server
        super().begin(Get("x"))

    def end(self, outcome: Outcome, value: Any) -> None:
        self.answer = f"I read x={value or 0}." if outcome == "ok" else "No answer."
        super().end(outcome, value)

    def status(self) -> dict[str, Any]:
        return {"role": "client", "label": "Reading x…" if self.operation else self.answer}


@cache
def _server_class(flaws: tuple[type[Node], ...]) -> Any:
    # As in any dataclass, the first base decides how a field is declared.
    forgetful = [flaw for flaw in flaws if flaw._durable != Raft._durable]
    others = [flaw for flaw in flaws if flaw not in forgetful]
    return type("Server", (*forgetful, MonitoredServer, *others), {})


class _RaftStyle(Style):
    def facts(self, node: Any) -> list[tuple[str, str]]:
        if self.is_client(node):
            return []
        return [("term", str(node.current_term)), ("committed", str(node.commit_index))]

    def log(self, node: Any) -> list[LogEntry] | None:
        return drawn_log(node)


def _wording(message: Message) -> str:
    verb, value, note, *_ = tag_of(message)
    words = f"{verb} {value}" if isinstance(value, str) and value else str(verb)
    return f"{words} ({note})" if note else words


def _ballots(in_flight: dict[int, InFlight]) -> Subject:
    """Return the votes that are in flight or, if there are none yet, the requests for them."""
    votes, requests = (
        [seq for seq, m in sorted(in_flight.items()) if isinstance(m.msg, kind)]
        for kind in (VoteReply, RequestVote)
    )
    return {"seq": max(votes or requests), "messages": votes or requests}


def _news_of(event: AnyEvent) -> str:
    if event.kind == "note" and event.data["name"] == "leader":
        return f"{event.node} counts 3 votes and is elected leader of term {event.data['data']}."
    if event.kind == "return" and event.node == READER and event.data["outcome"] != "ok":
        return "Bob gives up, because no leader with a majority has answered his read in time."
    if event.kind == "error":
        return f"{event.node} finds that a rule of Raft is broken, and crashes."
    return ""


class _Move(NamedTuple):
    frame: MoveFrame
    sentence: str
    make: Callable[[], object]
    name: str
    """The move in a link."""


def _move(
    kind: MoveKind, label: str, target: NodeId | int, sentence: str, make: Callable[[], object]
) -> _Move:
    """Create a move on a node, or on the message with this number."""
    frame: MoveFrame = {
        "id": f"{kind}-{target}",
        "kind": kind,
        "label": label,
        "node": target if isinstance(target, str) else None,
        "message": str(target) if isinstance(target, int) else None,
        "groups": [],
    }
    return _Move(frame, sentence, make, frame["id"])


class SandboxCluster:
    """A running cluster, whose servers inherit from some flawed classes.

    Attributes:
        sentence: The latest event, which the caption reports for a moment.
    """

    def __init__(self, flaws: Sequence[type[Node]] = ()) -> None:
        servers = _server_class(tuple(flaws)).group(  # type: ignore[arg-type]  # hashable
            len(SERVERS),
            election_timeout_ms=ELECTION_TIMEOUT_MS,
            heartbeat_ms=1_500,
            snapshot_entries=50,
            entries_max=1,  # so that the player can stop between two entries, as Figure 8 does
        )
        self._sim = sim = Simulation(servers, network=Network(delay_ms=(400, 600)), seed=0)
        options: dict[str, Any] = {"servers": SERVERS, "retry_ms": 4_000, "backoff_ms": 500}
        write = partial(Put, "x")
        sim.add_client(
            _Writer(WRITER, **options, give_up_ms=60_000, workload=write, every_ms=2_500)
        )
        sim.add_client(_Reader(READER, **options, give_up_ms=8_000))
        self.monitor, self.picture = Monitor(), SandboxPicture(sim.trace)
        self.sentence = (
            "Five Raft servers have no leader. The first to time out starts an election."
        )
        self._news_until_ms: float = START_MS + ELECTION_TIMEOUT_MS[1]
        self._news_seq = 0
        """The event that `sentence` reports or, after a move, the first one that follows it."""
        self._move_seq = 0
        """The first event that follows the last move."""
        self._style = _RaftStyle()
        self._cut_off: list[NodeId] = []
        self._events_read = 0
        self._delayed: dict[int, InFlight] = {}
        self._paused_until_ms: dict[NodeId, float] = {}
        self.run_to(0)

    # --- Time ---

    def run_to(self, elapsed_ms: int) -> None:
        """Let time pass, until the run is this old."""
        sim, end_ms = self._sim, START_MS + elapsed_ms
        while True:
            next_ms = min([end_ms, *self._suspension_ends()])
            try:
                world_of(sim).advance_to(next_ms)
            except NodeError:  # a flaw has made a server fail an assertion, and it has crashed
                continue
            if next_ms not in self._suspension_ends():
                break
            self._end_suspensions()
        self._read_events()

    def _read_events(self) -> None:
        events = self._sim.trace.events[self._events_read :]
        self._events_read += len(events)
        for event in events:
            self.monitor.observe(event)
            if event.kind == "send" and isinstance(event.data["msg"], RequestVote):
                self._news_seq, self._news_until_ms = event.seq, 0
            elif sentence := _news_of(event):
                self.sentence, self._news_seq = sentence, event.seq
                self._news_until_ms = event.at_ms + NEWS_MS

    def _suspension_ends(self) -> list[float]:
        return [*(m.due_ms for m in self._delayed.values()), *self._paused_until_ms.values()]

    def _end_suspensions(self) -> None:
        now_ms = self._sim.now_ms
        for seq in [seq for seq, message in self._delayed.items() if message.due_ms <= now_ms]:
            del self._delayed[seq]
            self._sim.release_message(seq)
        for name in [name for name, ms in self._paused_until_ms.items() if ms <= now_ms]:
            del self._paused_until_ms[name]
            self._sim.resume(name)

    def _in_flight(self) -> dict[int, InFlight]:
        messages = (m for m in self._sim.pending()[0] if m.src != WORLD)
        return {m.seq: m for m in messages if m.seq is not None} | self._delayed

    # --- Moves ---

    def make(self, move_id: str) -> str | None:
        """Make a move, given by its ID or by its name in a link.

        Returns:
            The move's name in a link, or None if the move isn't possible.
        """
        self._news_until_ms = self._sim.now_ms + (VOTING_NEWS_MS if self._voting() else NEWS_MS)
        self._news_seq = self._move_seq = len(self._sim.trace)
        kind, *side = move_id.split("-")
        if kind == "split":
            is_split = set() < set(side) < set(NODES)
            move = self._split([name for name in NODES if name in side]) if is_split else None
        else:
            move = next((m for m in self._moves() if move_id in (m.frame["id"], m.name)), None)
        if move is None:
            self.sentence = "That move is no longer possible."
            return None
        self.sentence = move.sentence
        with suppress(NodeError):
            move.make()
        self.run_to(round(self._sim.now_ms) - START_MS)
        return move.name

    def _moves(self) -> Iterator[_Move]:
        for name in SERVERS:
            yield from self._node_moves(name)
        if self._cut_off:
            heal = _move("heal", "Heal", "", "The partition heals.", partial(self._partition, []))
            heal.frame.update({"id": "heal", "node": None, "groups": sides(NODES, self._cut_off)})
            yield heal._replace(name="heal")
        for name in SERVERS if self._node(READER).operation is None else ():
            ask = partial(self._sim.submit, READER, _ReadFrom(name))
            read = _move("request", f"Read from {name}", READER, f"Bob asks {name} for x.", ask)
            read.frame["id"] = f"read-{name}"
            yield read._replace(name=read.frame["id"])
        in_flight = self._in_flight()
        counts: Counter[str] = Counter()
        for seq, message in sorted(in_flight.items()):
            if seq not in self._delayed:
                counts[link := f"{message.src}-{message.dst}"] += 1
                for move in self._message_moves(seq, message, len(in_flight) < MESSAGES_MAX):
                    yield move._replace(name=f"{move.frame['kind']}-{link}-{counts[link]}")

    def _node_moves(self, name: NodeId) -> Iterator[_Move]:
        sim, health = self._sim, self._sim.health(name)
        if health == "dead":
            yield _move("restart", "Restart", name, f"{name} restarts.", partial(sim.restart, name))
        else:
            yield _move("crash", "Crash", name, f"{name} crashes.", partial(sim.kill, name))
        if health != "dead" and name not in self._paused_until_ms:
            sentence = f"{name} freezes for {SUSPENSION_MS // 1_000} seconds."
            yield _move("pause", "Pause", name, sentence, partial(self._pause, name))
            if self._node(name).role != LEADER:
                fire = partial(sim.fire, name, ElectionTimeout.__name__)
                yield _move("timeout", "Time out", name, f"{name} starts an election.", fire)
        side = [node for node in NODES if node in (*self._cut_off, name)]
        if name not in self._cut_off and not set(SERVERS) <= set(side):
            cut = self._split(side)
            cut.frame.update({"id": f"partition-{name}", "label": f"Cut off {name}", "node": name})
            yield cut

    def _split(self, side: list[NodeId]) -> _Move:
        sentence = f"A partition cuts off {join_with_and([name_of(name) for name in side])}."
        move = _move("partition", "", "", sentence, partial(self._partition, side))
        move.frame["groups"] = sides(NODES, side)
        return move._replace(name="-".join(["split", *side]))

    def _message_moves(self, seq: int, message: InFlight, has_room: bool) -> Iterator[_Move]:
        sim, text = self._sim, f"a message from {name_of(message.src)} to {name_of(message.dst)}."
        yield _move("drop", "Drop", seq, f"You drop {text}", partial(sim.drop_message, seq))
        yield _move("delay", "Delay", seq, f"You delay {text}", partial(self._delay, seq, message))
        if has_room:
            duplicate = partial(sim.duplicate_message, seq)
            yield _move("duplicate", "Duplicate", seq, f"You duplicate {text}", duplicate)

    def _pause(self, name: NodeId) -> None:
        self._sim.pause(name)
        self._paused_until_ms[name] = self._sim.now_ms + SUSPENSION_MS

    def _delay(self, seq: int, message: InFlight) -> None:
        if self._sim.hold_message(seq):
            self._delayed[seq] = message._replace(due_ms=message.due_ms + SUSPENSION_MS)

    def _partition(self, side: list[NodeId]) -> None:
        self._cut_off = side
        self._sim.heal()
        if side:
            self._sim.partition(*sides(NODES, side))
        for seq in self._delayed:  # healing has released them
            self._sim.hold_message(seq)

    # --- Frames ---

    def _node(self, name: NodeId) -> Any:
        return world_of(self._sim).node(name)

    def _running(self) -> list[Any]:
        return [self._node(name) for name in SERVERS if self._sim.health(name) == "up"]

    def _voting(self) -> str:
        flying = [m for seq, m in self._in_flight().items() if seq not in self._delayed]
        return voting_caption(self._running(), [m for m in flying if m.due_ms > self._sim.now_ms])

    def _news(self) -> tuple[str, Subject | None]:
        """Return the caption of a recent event, and its evidence. Damage comes first."""
        sim, seq = self._sim, self._news_seq
        damage, moment = self.monitor.caption, self.picture.latest_moment()
        for news, since in ((damage, self._move_seq), (moment, seq)):
            if news and news.seq >= since and sim.now_ms < sim.trace[news.seq].at_ms + NEWS_MS:
                return news.text, self.picture.subject_of(news)
        return (self.sentence, {"seq": seq}) if sim.now_ms < self._news_until_ms else ("", None)

    def scene(self) -> RunningScene:
        """Describe the cluster and the legal moves."""
        sim, in_flight = self._sim, self._in_flight()
        states = {name: self._node(name) for name in NODES}
        nodes = []
        for name, node in states.items():
            is_down = sim.health(name) == "dead"
            nodes.append(node_frame(node, self._style, down=is_down))
            if sim.health(name) == "paused":
                nodes[-1]["title"] = "paused"
        messages: list[MessageFrame] = [
            {
                "id": str(seq),
                "src": m.src,
                "dst": m.dst,
                "type": type(m.msg).__name__,
                "text": _wording(m.msg),
                "blocked": sim.health(m.dst) == "dead"
                or (m.src in self._cut_off) != (m.dst in self._cut_off),
            }
            for seq, m in in_flight.items()
        ]
        voting, (news, about) = self._voting(), self._news()
        return {
            "sentence": news or voting or waiting_caption(self._running(), self._cut_off),
            "about": about or (_ballots(in_flight) if voting else None),
            "is_voting": bool(voting),
            "primer": PRIMER,
            "log_key": LOG_KEY,
            "nodes": nodes,
            "messages": messages,
            "partition": sides(NODES, self._cut_off),
            "legal": [move.frame for move in self._moves()],
            "now_ms": sim.now_ms,
        }
