"""Be the network: a simulation in which the learner chooses every event.

Nothing happens between moves. A move delivers, drops or duplicates one message, fires one timer, or
crashes or restarts one node. These are the same choices that the model checker explores. To undo a
move, the game replays all earlier moves from the start. This works for any node class because the
simulator is deterministic.
"""

from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

from clusterlab.core.cluster import control_of
from clusterlab.core.detectors import Detector, DetectorEvent
from clusterlab.core.display.envelopes import unwrapped
from clusterlab.core.display.narration import Point
from clusterlab.core.display.reprs import brief, format_call
from clusterlab.core.display.sentences import declared_sentence, sentence
from clusterlab.core.display.words import truncate
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.faults import DropMessage, DuplicateMessage, Kill, Restart
from clusterlab.core.history import Invoke
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import WORLD, Message, Node, NodeId
from clusterlab.core.node_support.components import classes_in, names_of, qualified_name
from clusterlab.core.roster import check_detector
from clusterlab.core.spec import KeyValue, Put
from clusterlab.fuzz.monitor import PropertyMonitor, ViolationError
from clusterlab.notebook.playing.games import Game, Goal, as_property, describe_goal
from clusterlab.notebook.playing.hand_run import HandRun
from clusterlab.protocols.paxos import Propose, Proposer
from clusterlab.replay.drawings import OBSERVER, Drawings
from clusterlab.sim import Simulation, by_hand
from clusterlab.sim.event_queue import Scheduled

MOVE_MS = 5
"""The cluster time that each move takes.

Moves take time so that the space-time diagram can show their order.
"""
MOVES_MAX = 500
"""The maximum number of moves in one game. The limit keeps undo fast."""
MESSAGE_FAULTS = ("drop", "duplicate")
CUSTOMERS = ("Ada", "Bob", "Cy", "Dee")
"""The values that the view offers to propose, in turn."""


class Pending(NamedTuple):
    """A message in flight, or a timer that is set. A timer has no `src`."""

    number: int
    """The number by which moves refer to this message or timer.

    Messages and timers are numbered separately, starting at 1.
    """
    src: NodeId | None
    dst: NodeId
    payload: Message

    @property
    def text(self) -> str:
        """The message or timer with its fields."""
        payload = self.payload
        return format_call(payload.operation) if isinstance(payload, Invoke) else brief(payload)

    @property
    def says(self) -> str:
        """The message or timer as a sentence. A mere envelope is named by its content."""
        return truncate(declared_sentence(self.payload) or sentence(unwrapped(self.payload)))


class Move(NamedTuple):
    """An action and its target. The target is a message number, a timer number or a node name."""

    action: str
    target: int | NodeId


class ManualRun(HandRun):
    """A run that numbers its pending messages and timers, and carries out single moves."""

    do_moves_take_time = True

    def __init__(self, nodes: list[Node], seed: int, detector: Detector | None = None) -> None:
        super().__init__(nodes, seed, detector=detector)
        self._numbers: dict[bool, dict[int, int]] = {True: {}, False: {}}

    def offer_mistakes(self) -> None:
        """Let the player pick any mistake that the failure detector may make."""
        if self.world.detector is not None:
            self.world.detector.offers_mistakes = True
            self.world.update_detector()

    def choices(self, *, timers: bool) -> list[tuple[Pending, Scheduled]]:
        """Return the pending timers or messages, oldest first, with their entries in the queue."""
        numbers = self._numbers[timers]
        choices = []
        for entry in sorted(self.world.pending(), key=lambda entry: entry.number):
            if (entry.channel is None) == timers:
                number = numbers.setdefault(entry.number, len(numbers) + 1)
                src = None if entry.channel is None else entry.channel.src
                choices.append((Pending(number, src, entry.host.id, entry.payload), entry))
        return choices

    def make(self, move: Move) -> None:
        """Carry out a move that is known to be legal."""
        world, (action, target) = self.world, move
        if self.do_moves_take_time:
            world.now_ms += MOVE_MS
        if isinstance(target, str):
            world.apply(Kill(target) if action == "kill" else Restart(target))
            return
        choices = self.choices(timers=action == "fire")
        entry = next(entry for pending, entry in choices if pending.number == target)
        by_hand.check_not_paused(world, entry.host.id)
        if action in MESSAGE_FAULTS:
            assert entry.cause is not None
            world.apply((DropMessage if action == "drop" else DuplicateMessage)(entry.cause))
            return
        if action == "fire" and self.do_moves_take_time:  # a timer may be late, but never early
            world.now_ms = max(world.now_ms, entry.due_ms)
        world.take(entry)

    def receiver_of(self, node: NodeId, operation: Message) -> NodeId:
        """Return the node that gets an operation for `node`, which may be a new client."""
        return control_of(self.cluster).receiver_of(node, operation)

    def hand_over(self, node: NodeId, operation: Message) -> None:
        """Submit an operation, and let it reach the node, or the client on the node's machine."""
        self.world.now_ms += MOVE_MS
        receiver = self.receiver_of(node, operation)
        self.world.submit(receiver, operation)
        by_hand.deliver(self.world, WORLD, receiver)


class NetworkGame(Game[Move]):
    """A cluster in which you choose every event. Create one with `be_the_network`.

    In a notebook, the game is displayed as an interactive view. Its methods make the same moves as
    the view's buttons, and raise `ScenarioError` if a move isn't possible.

    Attributes:
        description: The goal in words, or "" if there is no goal.
        crashes: Whether nodes may be crashed and restarted.
        moves: The moves so far.
        reached: Whether the goal has been reached.
        outcome: A description of the last move.
    """

    _run: ManualRun
    obstacle: Callable[[Simulation], str] | None = None
    """Says what stands between a position and the goal, if anything."""
    dead_end: Callable[[Simulation], str] | None = None
    """Says why the goal can no longer be reached, if that is certain."""
    cause: Callable[[Simulation], Point | None] | None = None
    """Says what decided the puzzle, once something has. A win and "Why?" both show it."""
    spare_timers: tuple[str, ...] = ()
    """The classes of timers that the view leaves out, because they only distract."""
    _offers_requests = False
    _loss = ""

    def __init__(
        self,
        nodes: Iterable[Node],
        goal: Goal | None,
        description: str | None,
        setup: Callable[[Simulation], object] | None,
        *,
        crashes: bool,
        seed: int,
        allow: Iterable[str] = MESSAGE_FAULTS,
        detector: Detector | None = None,
    ) -> None:
        self._detector = detector
        self._faults = [allow] if isinstance(allow, str) else [*allow]
        for fault in self._faults:
            check_name(fault, MESSAGE_FAULTS, "message fault")
        self._nodes, self._setup, self._seed = list(nodes), setup, seed
        self._goal = None if goal is None else as_property(goal)
        self._requests: list[tuple[NodeId, Message]] = []
        """What has been submitted or offered so far. A `submit` move's target is an index."""
        self.crashes = crashes
        self._has_layers = any(
            hasattr(cls, "on_broadcast") for node in self._nodes for cls in classes_in(type(node))
        )
        """Whether "deliver" is the word for what a layer does, so that no move may be called so."""
        super().__init__(description or describe_goal(self._goal))
        if OBSERVER in Drawings(self.trace).latest():
            self.layout = "auto"  # voters form a column, in the order of their table

    @property
    def messages(self) -> list[Pending]:
        """The messages in flight, oldest first."""
        return [message for message, _ in self._run.choices(timers=False)]

    @property
    def timers(self) -> list[Pending]:
        """The timers that are set, oldest first."""
        return [timer for timer, _ in self._run.choices(timers=True)]

    def deliver(self, src: NodeId, dst: NodeId, message: str | None = None) -> None:
        """Deliver the oldest message from `src` to `dst`, optionally filtered by class name."""
        self.play(Move("deliver", self._oldest(src, dst, message)))

    def drop(self, src: NodeId, dst: NodeId, message: str | None = None) -> None:
        """Drop the oldest message from `src` to `dst`, optionally filtered by class name."""
        self.play(Move("drop", self._oldest(src, dst, message)))

    def duplicate(self, src: NodeId, dst: NodeId, message: str | None = None) -> None:
        """Duplicate the oldest message from `src` to `dst`, optionally filtered by class name."""
        self.play(Move("duplicate", self._oldest(src, dst, message)))

    def fire(self, node: NodeId, timer: str | None = None) -> None:
        """Fire the node's oldest timer, optionally filtered by class name."""
        self.play(Move("fire", self._oldest(None, node, timer)))

    def detect(self, node: NodeId, peer: NodeId) -> None:
        """Let the node's failure detector suspect, restore or trust a peer, whichever it can."""
        for pending in self.messages:
            event = pending.payload
            if isinstance(event, DetectorEvent) and (pending.dst, event.peer) == (node, peer):
                self.play(Move("deliver", pending.number))
                return
        raise ScenarioError(
            f"No failure detector can tell {node} anything new about {peer}. Crash {peer} first, "
            "or choose another node."
        )

    def submit(self, node: NodeId, operation: Message) -> None:
        """Give a node a user's operation, such as `Propose("Ada")` or `Put("x", 1)`."""
        self.play(Move("submit", self._number_of(node, operation)))

    def kill(self, node: NodeId) -> None:
        """Crash a node. Its disk survives."""
        self.play(Move("kill", node))

    def restart(self, node: NodeId) -> None:
        """Restart a crashed node from its disk."""
        self.play(Move("restart", node))

    def play(self, move: Move) -> None:
        """Make a move. If the move raises an error, the game is left unchanged."""
        with self.lock:
            if len(self.moves) >= MOVES_MAX:
                raise ScenarioError(f"A game is limited to {MOVES_MAX} moves. Undo or start over.")
            self._describe_move(move)
            earlier = self.moves
            try:
                if move.action == "submit":  # it may need a client, which must exist from the start
                    self._replay([*earlier, move])
                else:
                    self._make(move)
            except ScenarioError:  # for example, the goal's predicate raised an exception
                self._replay(earlier)
                raise
            self._notify()

    # --- the interface that GameView uses ---

    def position(self) -> dict[str, Any]:
        """Return the goal and the available moves as JSON."""
        sim = self._sim

        sent_at = {one.number: entry.cause for one, entry in self._run.choices(timers=False)}

        def listed(pending: Pending) -> dict[str, Any]:
            src = None if pending.src == WORLD else pending.src
            payload = pending.payload
            return {
                "number": pending.number,
                "seq": None if src is None else sent_at[pending.number],
                "src": src,
                **({"source": "detector"} if isinstance(payload, DetectorEvent) else {}),
                "dst": pending.dst,
                "type": type(
                    payload.operation if isinstance(payload, Invoke) else payload
                ).__name__,
                "says": pending.says,
                "text": pending.text,
            }

        timers = self._offered_timers()
        order = {name: place for place, name in enumerate(sim.servers + sim.clients)}
        point = self.trace.point[1] if self.trace.point else None
        violated = self.violation.explanation if self.violation else ""
        return {
            "kind": "network",
            "goal": self.description,
            "reached": self.reached,
            "failed": bool(self._loss),
            "ended": bool(self._loss) and not self.is_winnable,
            "explanation": point.text if point and self.reached else violated,
            "outcome": self.outcome,
            "moves": len(self.moves),
            "crashes": self.crashes,
            "actions": ["deliver", *self._faults],
            "has_layers": self._has_layers,
            "messages": [listed(message) for message in self.messages],
            "timers": [listed(t) for t in sorted(timers, key=lambda t: order.get(t.dst, 0))],
            "requests": [
                {"number": self._number_of(name, op), "dst": name, "says": format_call(op)}
                for name, op in self._offers()
            ],
        }

    def _offered_timers(self) -> list[Pending]:
        return [t for t in self.timers if type(t.payload).__name__ not in self.spare_timers]

    def _offers(self) -> Iterator[tuple[NodeId, Message]]:
        """Yield a request for each server that takes one, unless a puzzle has set the scene."""
        if not self._offers_requests:
            return
        count = sum(move.action == "submit" for move in self.moves)
        for node in self._nodes:
            if self._sim.health(node.id) == "dead" or node.refuses_client_requests:
                continue
            if isinstance(node, Proposer):
                yield node.id, Propose(CUSTOMERS[count % len(CUSTOMERS)])
            elif hasattr(node, "on_request") and isinstance(getattr(node, "spec", None), KeyValue):
                yield node.id, Put("x", count + 1)

    def _number_of(self, node: NodeId, operation: Message) -> int:
        if (node, operation) not in self._requests:
            self._requests.append((node, operation))
        return self._requests.index((node, operation))

    def request(self, action: str, target: int | NodeId, details: object = None) -> None:  # noqa: ARG002
        """Handle a click in the view. The moves of this game have no details."""
        if action in ("undo", "reset"):
            (self.undo if action == "undo" else self.reset)()
        else:
            self.play(Move(action, target))

    # --- moves ---

    def _replay(self, moves: list[Move]) -> None:
        self._run = run = ManualRun(self._nodes, self._seed, self._detector)
        check_detector(self._detector, self._nodes, within="be_the_network")
        self._sim = run.cluster
        run.start()
        self.moves = []
        self.reached, self.outcome, self._loss = False, "", ""
        if self._setup is not None:
            self._setup(run.cluster)
        for action, target in moves:
            if action == "submit":
                run.receiver_of(*self._requests[int(target)])
        self.trace.setup_end = len(self.trace)
        self._offers_requests = self._setup is None and not (self._goal and run.world.pending())
        run.offer_mistakes()
        if self._goal is not None:
            try:
                run.monitor = PropertyMonitor(run.world, [self._goal])
                run.monitor.start_liveness_checks()
            except ViolationError as broken:
                run.end_monitoring(broken.violations[0])
        self._check_goal()
        for move in moves:
            self._make(move)

    def _make(self, move: Move) -> None:
        outcome, start = self._describe_move(move), len(self.trace)
        try:
            if move.action == "submit":
                self._run.hand_over(*self._requests[int(move.target)])
            else:
                self._run.make(move)
        except ViolationError as broken:
            self._run.end_monitoring(broken.violations[0])
        except NodeError as error:  # the node has crashed, and the learner can undo that
            outcome = str(error)
        if self.obstacle is not None and not self.reached:
            outcome = f"{outcome} {self.obstacle(self._sim)}".strip()
        if self.cause is not None and not self.reached:
            point = self.cause(self._sim)
            self.trace.point = (start, point) if point else None
        self.moves, self.outcome = [*self.moves, move], outcome
        self._check_goal()
        self._loss = "" if self.reached else self._why_lost()
        if self._loss:
            self.outcome += f" {self._loss} Undo, or start over."

    def _why_lost(self) -> str:
        """Say why the goal can no longer be reached, or return "" if that isn't known."""
        if self.dead_end is not None and (reason := self.dead_end(self._sim)):
            return reason
        can_move = self.crashes or self.messages or self._offered_timers() or any(self._offers())
        return "" if can_move or self._goal is None else "No move is left."

    def _check_goal(self) -> None:
        self.violation, self.reached = self._run.violation, self._run.has_reached_goal
        # Number new events now, so that a replay assigns the same numbers.
        for timers in (True, False):
            self._run.choices(timers=timers)

    def _describe_move(self, move: Move) -> str:
        """Return a sentence about a move, or raise ScenarioError if the move isn't possible."""
        action, target = move
        if action in ("kill", "restart") and isinstance(target, str):
            if not self.crashes:
                raise ScenarioError("Nodes can't crash in this game. Use messages and timers.")
            if (self._sim.health(target) == "dead") == (action == "kill"):
                state = "has already crashed" if action == "kill" else "is already running"
                raise ScenarioError(f"{target} {state}. Choose another node.")
            return f"{target} {'crashed' if action == 'kill' else 'restarted'}."
        if action == "submit" and target in range(len(self._requests)):
            node, operation = self._requests[int(target)]
            return f"You submitted {format_call(operation)} to {node}."
        options = self.timers if action == "fire" else self.messages
        chosen = next((pending for pending in options if pending.number == target), None)
        if chosen is None or action not in ("fire", "deliver", "drop", "duplicate"):
            raise ScenarioError("That move is no longer available. Choose another one.")
        if action == "fire":
            return f"You fired {chosen.dst}'s timer “{chosen.says}”."
        if action not in ("deliver", *self._faults):
            raise ScenarioError(f"The network can't {action} a message in this game.")
        if isinstance(chosen.payload, DetectorEvent):
            if action != "deliver":
                raise ScenarioError(
                    "A failure detector's event doesn't cross the network. You can only deliver it."
                )
            return f"{chosen.payload.sentence(chosen.dst)}."
        if chosen.src == WORLD and action != "deliver":
            raise ScenarioError(
                "A user's request doesn't cross the network. You can only deliver it."
            )
        description = f"“{chosen.says}” from {'a user' if chosen.src == WORLD else chosen.src}"
        if action != "deliver":
            return (
                f"You {'dropped' if action == 'drop' else 'duplicated'} {description} to "
                f"{chosen.dst}."
            )
        if self._sim.health(chosen.dst) == "dead":
            return f"{description} was lost, because {chosen.dst} has crashed."
        if self._has_layers:
            return f"{chosen.dst} received {description}."
        return f"You delivered {description} to {chosen.dst}."

    def _oldest(self, src: NodeId | None, dst: NodeId, kind: str | None) -> int:
        options = self.timers if src is None else self.messages
        for pending in options:
            matches = kind in (None, *names_of(pending.payload))
            if matches and (pending.src, pending.dst) == (src, dst):
                return pending.number
        wanted = f"timer at {dst}" if src is None else f"message from {src} to {dst}"
        available = ", ".join(
            f"{qualified_name(p.payload)} {f'from {p.src} to' if p.src else 'at'} {p.dst}"
            for p in options[:10]
        )
        raise ScenarioError(
            f"There is no pending {f'{kind} ' if kind else ''}{wanted}. "
            + (f"Choose one of these: {available}." if available else "Make another move first.")
        )


def be_the_network(
    nodes: Iterable[Node],
    goal: Goal | None = None,
    description: str | None = None,
    *,
    setup: Callable[[Simulation], object] | None = None,
    crashes: bool = True,
    seed: int = 0,
    hide: str | Iterable[str] = (),
    allow: Iterable[str] = MESSAGE_FAULTS,
    detector: Detector | None = None,
) -> NetworkGame:
    """Stop the clock, and choose which message arrives or which timer fires next.

    In a notebook, click a message to deliver, drop or duplicate it, or click a node to fire its
    timers or crash it. Every move can be undone. Each move advances the clock by 5 ms, and firing a
    timer advances the clock to the timer's deadline. A game can have up to 500 moves. To give
    a node some work, call the game's `submit`, as in `game.submit("p1", Propose("Ada"))`.

    Args:
        nodes: Nodes of any class, such as `Raft.group(3)`. They may have given state, as in
            `Raft.group(3, logs=[[1, 1, 2], [1, 1], []])`.
        goal: A function that takes the cluster's state (a `GlobalState`) and returns true when the
            goal is reached. You can also pass an invariant or the name of a built-in invariant. The
            goal is then to violate that invariant.
        description: A description of the goal, which is shown above the cluster.
        setup: A function that takes the simulation and prepares the starting position, for example
            by electing a leader or submitting a request. The function runs again on every undo.
        crashes: Whether nodes may be crashed and restarted.
        seed: The seed for random timeouts and choices.
        hide: Words to leave out of the view, as in `watch`.
        allow: What the network may do to a message besides delivering it: "drop" and "duplicate".
        detector: The failure detector, as in `Faults`. Its events, and any mistakes that it may
            make, wait for you to deliver them, as in `game.detect("p2", "p1")`.

    Returns:
        The game. Its `reached` attribute tells you whether the goal has been reached, and
        `show(game.trace)` replays your moves.

    Raises:
        ScenarioError: The nodes or the goal are invalid.

    Example:
        >>> from clusterlab import Raft
        >>> def has_leader(state):
        ...     return any(node.role == "leader" for node in state.nodes)
        >>> game = be_the_network(Raft.group(3), has_leader, "Elect a leader.")
        >>> game.fire("n1")
        >>> game.deliver("n1", "n2")
        >>> game.deliver("n2", "n1")
        >>> game.reached
        True
    """
    game = NetworkGame(
        nodes, goal, description, setup, crashes=crashes, seed=seed, allow=allow, detector=detector
    )
    game.hide = hide
    return game
