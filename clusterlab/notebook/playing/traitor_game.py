"""Be the traitor: a simulation in which the learner chooses every message of a Byzantine node.

The node's honest code keeps running, but its messages become drafts that the learner can send,
edit or withhold. After each move, the honest nodes exchange messages until none are in flight.
By default, timers fire only when the learner waits. Nothing here depends on a protocol.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, NamedTuple, override

from clusterlab.core.display.sentences import sentence
from clusterlab.core.display.words import truncate
from clusterlab.core.errors import NodeError, ScenarioError, UnhandledMessage
from clusterlab.core.history import Invoke
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Deliver, Message, Node, NodeId, RawEffect, Timer, step
from clusterlab.core.values import equal
from clusterlab.core.values.frozen import frozen_hashable
from clusterlab.fuzz.monitor import PropertyMonitor, ViolationError
from clusterlab.notebook.playing import message_forms
from clusterlab.notebook.playing.fill_ins import FillIn, fill_ins
from clusterlab.notebook.playing.games import Game, Goal, as_property, describe_goal
from clusterlab.notebook.playing.hand_run import HandRun
from clusterlab.notebook.playing.narration import describe_reactions
from clusterlab.protocols.byzantine.faulty import Defect, Tell, Traitor, Waited
from clusterlab.protocols.byzantine.signatures import Signed, mark_forgeries, signatures_in
from clusterlab.sim import Simulation
from clusterlab.sim.event_queue import Scheduled
from clusterlab.sim.host import Host
from clusterlab.sim.observer import Observer
from clusterlab.sim.world import World

NETWORK = Network(delay_ms=(20, 20))
LAST_MOMENT_MS = 30
"""How long before a deadline a wait ends: enough for one message, but not for two in a row."""
ARROWS_MAX = 3
MOVES_MAX = 100
"""The maximum number of moves in one game. The limit keeps undo fast."""
EVENTS_MAX = 2_000
"""The maximum number of messages and timers that one move handles."""
LISTED_MAX = 12
"""How many drafts the view lists, and how many other messages."""
REACTIONS_MAX = 6
"""How many reactions to a move are described."""
TEXT_MAX = 240


class Lie(NamedTuple):
    """A move that sends a message in a traitor's name."""

    src: NodeId
    dst: NodeId
    message: Message


class Wait(NamedTuple):
    """A move that lets time pass."""


class _Changes(Observer):
    """Notes, for each node and field, the number of the event that last changed it."""

    def __init__(self, world: World) -> None:
        self._world = world
        self.changed_at: dict[tuple[NodeId, str], int] = {}

    @override
    def before_step(self, host: Host, src: NodeId | None, m: Message | None) -> None:
        self._old, self._seq = host.node.copy().state(), len(self._world.trace) - 1

    @override
    def after_step(
        self, host: Host, src: NodeId | None, m: Message | None, effects: Sequence[RawEffect]
    ) -> None:
        for field, value in host.node.state().items():
            if not equal(self._old.get(field), value):
                self.changed_at[host.id, field] = self._seq


class _TurnRun(HandRun):
    """A run in which every message arrives before the next timer fires."""

    def __init__(self, nodes: list[Node], seed: int) -> None:
        super().__init__(nodes, seed, NETWORK)
        self.start()
        changes = _Changes(self.world)
        self.world.observers += (changes,)
        self.changed_at = changes.changed_at

    def settle(self, timers_until_ms: float = -1) -> None:
        """Take steps until no message is in flight, and no timer is due by the given time."""
        world = self.world
        for _ in range(EVENTS_MAX):
            entry = self._next_entry(world.queue.compact(), timers_until_ms)
            if entry is None:
                break
            world.now_ms = max(world.now_ms, entry.due_ms)
            with self._surviving():
                world.take(entry)
        world.now_ms = max(world.now_ms, timers_until_ms)

    def _next_entry(self, pending: list[Scheduled], timers_until_ms: float) -> Scheduled | None:
        messages = (entry for entry in pending if entry.channel is not None)
        timers = (entry for entry in pending if entry.due_ms <= timers_until_ms)
        return next(messages, None) or next(timers, None)

    def command(self, traitor: NodeId, message: Message) -> None:
        """Tell a traitor what to do."""
        with self._surviving():
            self.world.force_deliver(WORLD, traitor, message)

    @contextmanager
    def _surviving(self) -> Iterator[None]:
        """Let the game go on after a violation, and after a lie has crashed a node."""
        try:
            with suppress(NodeError):
                yield
        except ViolationError as broken:
            self.end_monitoring(broken.violations[0])


class _DeadlineRun(_TurnRun):
    """A run in which a timer can fire while a message is in flight."""

    @override
    def _next_entry(self, pending: list[Scheduled], timers_until_ms: float) -> Scheduled | None:
        return pending[0] if super()._next_entry(pending, timers_until_ms) else None

    def next_deadline_ms(self) -> float | None:
        """Return the time at which the next timer fires, if one is set."""
        return min((entry.due_ms for entry in self.world.pending()), default=None)

    def skip_to_last_moment(self) -> str:
        """Wait until just before a deadline, or past it if it is that close. Describe the wait."""
        due_ms = self.next_deadline_ms()
        if due_ms is not None and due_ms <= self.world.now_ms + LAST_MOMENT_MS:
            self.settle(due_ms)
        if (due_ms := self.next_deadline_ms()) is None:
            return "You waited, and no deadline is left."
        self.settle(due_ms - LAST_MOMENT_MS)
        return f"You waited until {due_ms - self.world.now_ms:,g} ms before the next deadline."


class TraitorGame(Game[Lie | Wait]):
    """A cluster in which you control the traitors. Create one with `be_the_traitor`.

    In a notebook, the game is displayed as an interactive view. Its methods make the same moves as
    the view's buttons, and raise `ScenarioError` if a move isn't possible.

    Attributes:
        traitors: The nodes that you control.
        description: The goal in words, or "" if there is no goal.
        moves: The moves so far.
        reached: Whether the goal has been reached.
        outcome: A description of the last move, and of how the honest nodes reacted.
    """

    _run: _TurnRun

    def __init__(
        self,
        nodes: Iterable[Node],
        traitors: Sequence[NodeId],
        goals: Sequence[Goal],
        description: str | None,
        setup: Callable[[Simulation], object] | None,
        *,
        examples: Sequence[Message],
        wait_ms: float | None,
        seed: int,
    ) -> None:
        nodes = list(nodes)
        self.traitors = tuple(dict.fromkeys(traitors))
        for name in self.traitors:
            check_name(name, [node.id for node in nodes])
        if not 0 < len(self.traitors) < len(nodes):
            raise ScenarioError("Name at least one traitor, and leave at least one node honest.")
        self._nodes = [
            Traitor(node.id, copies=(node,), starts_loyal=setup is not None)
            if node.id in self.traitors
            else node
            for node in nodes
        ]
        self._goals = [as_property(goal) for goal in goals]
        self._setup, self._wait_ms, self._seed = setup, wait_ms, seed
        self._fill_ins = list(fill_ins(examples))
        self._since_ms = 0.0
        self._narration: list[str] = []  # the last move, and then the reactions to it
        self._numbered = list(examples)  # the view refers to a message by its place here
        super().__init__(description or " ".join(map(describe_goal, self._goals)))

    @property
    def drafts(self) -> list[Lie]:
        """The messages that the traitors' honest code has wanted to send, oldest first."""
        return [
            Lie(name, dst, message)
            for name in self.traitors
            for dst, message in self._sim.state(name).get("drafts", ())
        ]

    @property
    def received(self) -> list[Signed]:
        """The messages that have reached the traitors, each with its sender, oldest first."""
        arrived = (e.data for e in self.trace.of("deliver") if e.node in self.traitors)
        return [Signed(data["src"], data["msg"]) for data in arrived if data["src"] != WORLD]

    def send(self, dst: NodeId, message: Message, src: NodeId | None = None) -> None:
        """Send any message. A signature in it is forged unless a traitor has made or received it.

        Args:
            dst: The receiver.
            message: The message.
            src: The traitor who sends it. The default is the first traitor.
        """
        src = src or self.traitors[0]
        if src not in self.traitors:
            raise ScenarioError(f"You can only send as {' or '.join(self.traitors)}.")
        check_name(dst, self._sim.servers + self._sim.clients)
        if isinstance(message, Timer) or not issubclass(type(message), Message):
            raise ScenarioError(f"{message!r} is not a message. See `game.drafts` for examples.")
        message = frozen_hashable(message, f"You send {message!r}")
        with self.lock:
            if not _has_handler(self._world.node(dst), src, message):
                kind = type(message).__name__
                raise ScenarioError(f"{dst} doesn't understand {kind}. Choose another receiver.")
            self._play(Lie(src, dst, message))

    def wait(self) -> None:
        """Let time pass, so that timeouts can fire."""
        self._play(Wait())

    # --- the interface that GameView uses ---

    def position(self) -> dict[str, Any]:
        """Return the goal and the available moves as JSON."""
        drafts = list(self._listed_drafts())[-LISTED_MAX:]
        others = list(self._listed_others())[:LISTED_MAX]
        examples = (m for fill_in in self._fill_ins for m in fill_in.messages.values())
        suggestions = message_forms.suggestions_from([*(m for m, _ in drafts + others), *examples])
        verdict = f"{self.violation.explanation.rstrip('.')}." if self.violation else ""
        if self._goals and not self.reached and self._has_waited():
            verdict = "Your attack has failed so far."
        return {
            "kind": "traitor",
            "goal": self.description,
            "reached": self.reached,
            "explanation": verdict,
            "outcome": "".join(self._narration[:1]),
            "reactions": self._narration[1:],
            "moves": len(self.moves),
            "since_ms": self._since_ms,
            "evidence": {"messages": lies} if (lies := self._latest_lies()) else None,
            "traitors": self.traitors,
            "receivers": self._honest(),
            "fill_ins": [self._offer(fill_in, suggestions) for fill_in in self._fill_ins],
            "drafts": [{**self._describe(m, suggestions), **details} for m, details in drafts],
            "others": [{**self._describe(m, suggestions), **details} for m, details in others],
        }

    def request(self, action: str, target: int | NodeId, details: object = None) -> None:
        """Handle a click in the view. The arguments may come from anyone's browser."""
        with self.lock:
            match action, target, details:
                case "undo" | "reset" | "wait", _, _:
                    {"undo": self.undo, "reset": self.reset, "wait": self.wait}[action]()
                case "send", int(number), {"src": str(src), "dst": str(dst), **rest} if (
                    0 < number <= len(self._numbered)
                ):
                    message = self._numbered[number - 1]
                    if "values" in rest:
                        message = message_forms.with_field_values(message, rest["values"])
                    self.send(dst, message, src)
                case _:
                    raise ScenarioError("That move isn't available. Choose another one.")

    def _latest_lies(self) -> list[int]:
        """Return the events that sent the player's latest messages, which the picture shows."""
        sends = (
            e for e in self.trace.of("send") if e.node in self.traitors and e.cause is not None
        )
        lies = [e.seq for e in sends if isinstance(self.trace[e.cause or 0].data.get("msg"), Tell)]
        return lies[-ARROWS_MAX:]

    def _has_waited(self) -> bool:
        """Whether the honest nodes have had the time to react to the attack."""
        if isinstance(self._run, _DeadlineRun):
            return self._run.next_deadline_ms() is None
        return self.moves[-1:] == [Wait()]

    def _honest(self) -> list[NodeId]:
        return [name for name in self._sim.servers + self._sim.clients if name not in self.traitors]

    def _describe(self, message: Message, suggestions: dict[str, list[str]]) -> dict[str, Any]:
        if message not in self._numbered:
            self._numbered.append(message)
        return {
            "number": self._numbered.index(message) + 1,
            "type": type(message).__name__,
            "says": truncate(sentence(message), TEXT_MAX),
            "text": truncate(repr(message), TEXT_MAX),
            "fields": list(message_forms.form(message, suggestions)),
        }

    def _offer(self, fill_in: FillIn, suggestions: dict[str, list[str]]) -> dict[str, Any]:
        """Describe a sentence with blanks, its receivers, and which versions have been sent."""
        first = next(iter(fill_in.messages.values()))
        lies = [move for move in self.moves if isinstance(move, Lie)]
        genuine = self._genuine_signatures()
        versions = []
        for options, message in fill_in.messages.items():
            as_sent = mark_forgeries(message, self.traitors, genuine)
            sent = [[lie.src, lie.dst] for lie in lies if lie.message == as_sent]
            versions.append(
                {**self._describe(message, suggestions), "options": options, "sent": sent}
            )
        src, node = self.traitors[0], self._world.node
        receivers = [name for name in self._honest() if _has_handler(node(name), src, first)]
        return {"parts": fill_in.parts, "receivers": receivers, "versions": versions}

    def _listed_drafts(self) -> Iterator[tuple[Message, dict[str, Any]]]:
        """Yield each draft once, with all of its receivers. The oldest draft comes first."""
        receivers: dict[tuple[NodeId, Message], list[dict[str, Any]]] = {}
        for draft in self.drafts:
            to = {"dst": draft.dst, "sent": draft in self.moves}
            receivers.setdefault((draft.src, draft.message), []).append(to)
        for (src, message), to_all in receivers.items():
            yield message, {"src": src, "to": to_all}

    def _listed_others(self) -> Iterator[tuple[Message, dict[str, Any]]]:
        """Yield the earlier lies and the received messages, each newest first."""
        known = {draft.message for draft in self.drafts}
        sent = [(move.message, "your lie") for move in self.moves if isinstance(move, Lie)]
        received = [(signed.message, f"from {signed.signer}") for signed in self.received]
        for message, origin in (*reversed(sent), *reversed(received)):
            if message not in known and not isinstance(message, Invoke):
                known.add(message)
                yield message, {"src": self.traitors[0], "to": [], "origin": origin}

    # --- moves ---

    def _play(self, move: Lie | Wait) -> None:
        with self.lock:
            if len(self.moves) >= MOVES_MAX:
                raise ScenarioError(f"A game is limited to {MOVES_MAX} moves. Undo or start over.")
            try:
                self._make(move)
            except ScenarioError:  # for example, the goal's predicate raised an exception
                self._replay(self.moves)
                raise
            self._notify()

    def _replay(self, moves: list[Lie | Wait]) -> None:
        run_class = _DeadlineRun if self._wait_ms is None else _TurnRun
        self._run = run = run_class(self._nodes, self._seed)
        self._sim = run.cluster
        self.moves, self.outcome, self._narration = [], "", []
        if self._setup is not None:
            self._setup(run.cluster)
            for name in self.traitors:
                run.command(name, Defect())
        run.settle()
        try:
            run.monitor = PropertyMonitor(run.world, self._goals)
        except ViolationError as broken:
            run.end_monitoring(broken.violations[0])
        self._check_goal()
        for move in moves:
            self._make(move)

    def _make(self, move: Lie | Wait) -> None:
        run, start = self._run, len(self.trace)
        self._since_ms = run.world.now_ms
        run.changed_at.clear()
        before = {name: run.world.node(name).copy() for name in self._honest()}
        if isinstance(move, Lie):
            message = mark_forgeries(move.message, self.traitors, self._genuine_signatures())
            move = move._replace(message=message)
            run.command(move.src, Tell(move.dst, message))
            run.settle()
            you = f"As {move.src}, you" if len(self.traitors) > 1 else "You"
            action = f"{you} told {move.dst} “{truncate(sentence(message))}”."
        elif isinstance(run, _DeadlineRun):
            action = run.skip_to_last_moment()
            run.command(self.traitors[0], Waited())
        else:
            assert self._wait_ms is not None
            run.settle(run.world.now_ms + self._wait_ms)
            action = f"You waited for {self._wait_ms:,g} ms."
        after = {name: run.world.node(name) for name in before}
        reactions = describe_reactions(before, after, self.trace.events[start:], run.changed_at)
        reactions = reactions[:REACTIONS_MAX]
        self._narration = [action, *map(truncate, reactions or ["Nothing visible happens."])]
        self.outcome = " ".join(self._narration)
        self.moves = [*self.moves, move]
        self._check_goal()

    def _check_goal(self) -> None:
        self.violation, self.reached = self._run.violation, self._run.has_reached_goal

    def _genuine_signatures(self) -> set[Signed]:
        """Return the signed messages that the traitors have seen, and can therefore forward."""
        seen = (signed for received in self.received for signed in signatures_in(received))
        return {signed for signed in seen if not signed.forged}


def _has_handler(node: Node, src: NodeId, message: Message) -> bool:
    """Whether a node accepts this class of message. A real server would discard any other."""
    try:
        step(node, Deliver(src, message))
    except NodeError as error:
        return not isinstance(error, UnhandledMessage)
    return True


def be_the_traitor(
    nodes: Iterable[Node],
    traitors: NodeId | Sequence[NodeId],
    goal: Goal | Sequence[Goal] = (),
    description: str | None = None,
    *,
    setup: Callable[[Simulation], object] | None = None,
    examples: Sequence[Message] = (),
    wait_ms: float | None = 1_000,
    seed: int = 0,
) -> TraitorGame:
    """Take control of a node, and decide what it tells each of the others.

    In a notebook, the view lists the messages that the node would send if it were honest. You can
    send them, withhold them, or edit their fields first. You can't pose as another node or forge
    its signature. Every move can be undone, and a game can have up to 100 moves. To let a student
    play in front of a class, pass the game to `share`.

    You can also edit a message that you have received, and send it as your own. After each move,
    the honest nodes exchange messages, which you don't control, until none are in flight. Timeouts
    fire only when you click Wait.

    Args:
        nodes: Nodes of any class, such as `Raft.group(3)`, and any clients.
        traitors: The node that you control, or several nodes.
        goal: An invariant to violate, its name, or a function that takes the cluster's state (a
            `GlobalState`) and returns true when the goal is reached. If you pass several goals, any
            one of them will do. The traitors have none of the protocol's fields, so use
            `state.having`.
        description: A description of the goal, which is shown above the cluster.
        setup: A function that takes the simulation and prepares the starting position. The traitors
            follow the protocol until it returns. The function runs again on every undo.
        examples: The lies to offer first. Messages whose sentences differ only in a few words are
            merged into one sentence with blanks.
        wait_ms: How much time passes when you wait. With None, a wait ends 30 ms before the next
            timeout, and timeouts also fire while messages, which take 20 ms, are in flight.
        seed: The seed for random timeouts and choices.

    Returns:
        The game. Its `reached` attribute tells you whether the goal has been reached.

    Raises:
        ScenarioError: The nodes, the traitors or the goal are invalid.

    Example:
        >>> from clusterlab.protocols.byzantine import OralGeneral, Report
        >>> game = be_the_traitor(OralGeneral.group(3), "bob", "LoyalCommanderIsObeyed")
        >>> game.drafts
        [Lie(src='bob', dst='ada', message=Report(plan='attack', via=('commander',)))]
        >>> game.send("ada", Report("retreat"))
        >>> game.reached
        True
    """
    names = [traitors] if isinstance(traitors, str) else traitors
    goals = [goal] if isinstance(goal, str) or not isinstance(goal, Sequence) else goal
    return TraitorGame(
        nodes, names, goals, description, setup, examples=examples, wait_ms=wait_ms, seed=seed
    )
