"""Lab 14's last game: deliver every message, crash nobody, and keep both values possible.

The player is the scheduler in the proof of Fischer, Lynch and Paterson (1985, section 3), which
delivers every message and yet stays in *bivalent* configurations. Two restrictions shorten the game
and take power away from the player. An acceptor's reply arrives at once, and a proposer retries
only after a rejection. Otherwise, firing a timer again and again would win.
"""

from collections.abc import Iterable
from typing import Any

from clusterlab.check.outcomes import situation_of
from clusterlab.core.delays import bounds_ms
from clusterlab.core.display.narration import Point
from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.errors import BadValue
from clusterlab.core.node import Delay, NodeId
from clusterlab.course.puzzle_setup import deliver_within
from clusterlab.notebook.playing.network_game import MOVE_MS, MOVES_MAX, Move, NetworkGame, Pending
from clusterlab.protocols.paxos import Accept, Accepted, Ballot, Proposal, Propose, paxos_cluster
from clusterlab.protocols.paxos_outcomes import Vote, choosable, chosen_values
from clusterlab.sim import Simulation
from clusterlab.sim.event_queue import Scheduled
from clusterlab.sim.world import World

CUSTOMERS = {"p1": "Ada", "p2": "Bob"}
ACCEPTORS = ("a1", "a2", "a3")
BALLOTS = 3
"""How many ballots the player must outlast. One in a hundred random games outlasts two."""


def _setup(sim: Simulation) -> None:
    """Let p1 finish phase 1, and p2 start it."""
    sim.submit("p1", Propose(CUSTOMERS["p1"]))
    deliver_within(sim, "p1")
    for acceptor in ACCEPTORS:
        sim.deliver("p1", acceptor, "Prepare")
        sim.deliver(acceptor, "p1", "Promise")
    sim.submit("p2", Propose(CUSTOMERS["p2"]))
    deliver_within(sim, "p2")


def _in_flight(world: World) -> list[Scheduled]:
    """Return the messages in flight, oldest first."""
    return sorted((entry for entry in world.pending() if entry.src), key=lambda entry: entry.number)


def _sent_ms(world: World, message: Scheduled) -> float:
    assert message.cause is not None
    return world.trace[message.cause].at_ms


def _round_trip(world: World, request: Scheduled) -> None:
    world.take(request)
    for reply in _in_flight(world):
        if reply.src in ACCEPTORS:
            world.take(reply)


def _votes_since(world: World, start: int) -> frozenset[Vote]:
    events = (world.trace[seq] for seq in range(start, len(world.trace)))
    sent = ((event.node, event.data["msg"]) for event in events if event.kind == "send")
    return frozenset(
        Vote(by, m.ballot, m.value) for by, m in sent if by and isinstance(m, Accepted)
    )


def _why_settled(world: World, votes: frozenset[Vote]) -> str:
    """Say which value has become impossible, or return "" if both can still be chosen."""
    now = situation_of(world, votes)
    for value, other in (("Ada", "Bob"), ("Bob", "Ada")):
        if choosable(now, other):
            continue
        if chosen_values(now):
            return f"{value} is chosen, so {other} is no longer possible."
        return f"No value is chosen yet, but every majority would now lead a proposer to {value}."
    return ""


class AdversaryGame(NetworkGame):
    """A duel in which the player, or the game itself, keeps Paxos from deciding."""

    def __init__(self, retry_ms: Delay, round_trip_max_ms: float | None) -> None:
        is_time = isinstance(round_trip_max_ms, int | float) and round_trip_max_ms > 0
        if not is_time and round_trip_max_ms is not None:
            raise BadValue(
                f"round_trip_max_ms can't be {round_trip_max_ms!r}. Use a number above 0, or None "
                "for no bound."
            )
        self._retry_ms, self._bound_ms = retry_ms, round_trip_max_ms
        self.is_winnable = round_trip_max_ms is None
        goal = "Keep both Ada and Bob possible for as long as you can."
        if self.is_winnable:
            goal = f"Deliver every message of the first {BALLOTS} ballots, and keep both Ada and "
            goal += "Bob possible."
        nodes = paxos_cluster(learners=0, retry_ms=retry_ms)
        super().__init__(nodes, None, goal, _setup, crashes=False, seed=0, allow=())
        self.hide = "heard"

    @property
    def timers(self) -> list[Pending]:
        """The timers of the proposers that have been rejected."""
        return [timer for timer in super().timers if self.state(timer.dst)["ballot"] is None]

    def reset(self) -> None:
        """Undo all moves. The proposers will draw new random delays."""
        with self.lock:
            self._seed += 1
            super().reset()

    def autoplay(self, moves: int = 1) -> None:
        """Let the game make the next moves. It stops early if only one value is possible."""
        with self.lock:
            for _ in range(moves):
                if not self._loss:
                    self.play(self._best_move())

    def position(self) -> dict[str, Any]:
        """Return the goal and the moves as JSON, and whether the game offers to take over."""
        position = super().position()
        position["explanation"] = self._loop or position["explanation"]
        can_go_on = not self._loss and len(self.moves) < MOVES_MAX
        return {**position, "can_autoplay": self._may_autoplay and can_go_on}

    def request(self, action: str, target: int | NodeId, details: object = None) -> None:
        """Handle a click. `show` makes the game's own next move."""
        if action == "show":
            self.autoplay()
        else:
            super().request(action, target, details)

    @property
    def _may_autoplay(self) -> bool:
        """Whether the game's own moves would spoil nothing."""
        return self.reached or not self.is_winnable

    # --- moves ---

    def _replay(self, moves: list[Move]) -> None:
        self._loop = ""
        self._votes: frozenset[Vote] = frozenset()
        self._ballots = [Ballot(1, proposer) for proposer in CUSTOMERS]
        self._seen: dict[str, list[tuple[int, int]]] = {}
        """For each position, the moves that led to it, with the newest message at that time."""
        super()._replay(moves)

    def _make(self, move: Move) -> None:
        self._describe_move(move)
        world, start, entry = self._world, len(self.trace), self._entry_of(move)
        was_reached = self.reached
        self.outcome = self._carry_out(world, entry)
        self.moves = [*self.moves, move]
        self._check_goal()  # which numbers the new messages
        current = (self.state(proposer)["ballot"] for proposer in CUSTOMERS)
        self._ballots += [ballot for ballot in current if ballot and ballot not in self._ballots]
        self._votes |= _votes_since(world, start)
        self._loss = _why_settled(world, self._votes)
        if self._loss:
            self.outcome += f" {self._loss} Undo, or start over."
            self.reached, self._loop, self.trace.point = False, "", None
            return
        in_flight = {message.payload.ballot for message in _in_flight(world)}
        over = [ballot for ballot in self._ballots if ballot not in in_flight]
        self.reached = self.is_winnable and over[:BALLOTS] == self._ballots[:BALLOTS]
        self.outcome += f" Both values are still possible. {self._progress(over)}"
        if self.reached and not was_reached:
            self.trace.point = start, self._why_undecided()
        if not self._loop:
            loop = self._find_loop()
            self._loop = loop if was_reached or not self.is_winnable else ""

    def _entry_of(self, move: Move) -> Scheduled:
        choices = self._run.choices(timers=move.action == "fire")
        return next(entry for pending, entry in choices if pending.number == move.target)

    def _carry_out(self, world: World, entry: Scheduled) -> str:
        """Deliver a request or fire a timer, in any copy of the world, and say what happened."""
        if self._bound_ms is None:  # with a bound, only waiting takes time
            world.now_ms += MOVE_MS
        if entry.src is None:
            return self._retry(world, entry)
        acceptor, request = entry.host.id, entry.payload
        _round_trip(world, entry)
        is_obeyed = world.state(acceptor)["promised"] == request.ballot
        if isinstance(request, Accept):
            verb = "accepted" if is_obeyed else "rejected"
            return f"{acceptor} {verb} {request.value} in ballot {request.ballot}."
        return f"{acceptor} {'promised' if is_obeyed else 'rejected'} ballot {request.ballot}."

    def _retry(self, world: World, timer: Scheduled) -> str:
        """Wait for a timer. With a bound, the messages that can't wait that long arrive first."""
        proposer, wait_ms, overdue = timer.host.id, timer.due_ms - world.now_ms, 0
        while self._bound_ms is not None and (messages := _in_flight(world)):
            deadline_ms = _sent_ms(world, messages[0]) + self._bound_ms
            if deadline_ms >= timer.due_ms:
                break
            world.now_ms = max(world.now_ms, deadline_ms)
            _round_trip(world, messages[0])
            overdue += 1
        text = ""
        if overdue:
            text = (
                f"During {proposer}'s wait of {wait_ms:.0f} ms, {pluralize(overdue, 'message')} "
                f"reached the limit of {self._bound_ms:g} ms and had to be delivered. "
            )
        if timer not in world.pending():  # the proposer has learned the chosen value
            return text.strip()
        world.now_ms = max(world.now_ms, timer.due_ms)
        world.take(timer)
        return f"{text}{proposer} retried with ballot {world.state(proposer)['ballot']}."

    def _progress(self, over: list[Ballot]) -> str:
        if self._bound_ms is not None and self.timers:
            timer = self._entry_of(Move("fire", self.timers[0].number))
            return f"{timer.host.id} will retry in {timer.due_ms - self._world.now_ms:.0f} ms."
        if self._may_autoplay:
            return f"Failed ballots: {len(over)}."
        return f"Failed ballots: {len({*over} & {*self._ballots[:BALLOTS]})} of {BALLOTS}."

    def _why_undecided(self) -> Point:
        ballots = join_with_and(map(str, self._ballots[:BALLOTS]))
        return Point(
            "Why has no value been chosen?",
            f"Every message of ballots {ballots} arrived, but a higher ballot overtook each of "
            "them before it had two votes.",
        )

    # --- the game's own play ---

    def _best_move(self) -> Move:
        """Prefer the oldest message that casts no vote, then a retry, and only then a vote."""

        def is_vote(message: Pending) -> bool:
            request, promised = message.payload, self.state(message.dst)["promised"]
            return isinstance(request, Accept) and request.ballot >= promised

        moves = [
            *(Move("deliver", one.number) for one in self.messages if not is_vote(one)),
            *(Move("fire", one.number) for one in self.timers),
            *(Move("deliver", one.number) for one in self.messages if is_vote(one)),
        ]
        return next(filter(self._is_safe, moves), moves[0])

    def _is_safe(self, move: Move) -> bool:
        world, number = self._world.copy(), self._entry_of(move).number
        self._carry_out(world, next(entry for entry in world.pending() if entry.number == number))
        return not _why_settled(world, self._votes | _votes_since(world, len(self.trace)))

    def _find_loop(self) -> str:
        """Say which moves can be repeated forever, if there are any.

        Paxos only compares rounds and counts them up, so moves that lead back to a position with
        higher rounds can be made again. They must leave no message of that position in flight.
        """
        if self._bound_ms is not None and len({*bounds_ms(self._retry_ms)}) > 1:
            return ""  # the next random delay may be a longer one
        numbers, count = [message.number for message in self.messages], len(self.moves)
        visits = self._seen.setdefault(self._shape(), [])
        earlier = [move for move, newest in visits if newest < min(numbers)]
        visits.append((count, max(numbers)))
        if not earlier:
            return ""
        return (
            f"Moves {earlier[-1] + 1} to {count} led back to the same position, with higher "
            "ballots. Repeat them forever, and every message arrives but no value is chosen."
        )

    def _shape(self) -> str:
        """Describe the position, with rounds counted from the lowest one that is still in use."""
        world, messages = self._world, _in_flight(self._world)
        acceptors = [self.state(name) for name in ACCEPTORS]
        proposers = [self.state(name) for name in CUSTOMERS]
        lowest = min(
            *(acceptor["promised"].round for acceptor in acceptors),
            *(proposer["round"] for proposer in proposers),
            *(message.payload.ballot.round for message in messages),
        )

        def shifted(value: object) -> object:
            match value:
                case Ballot(number, proposer) if number >= lowest:
                    return number - lowest, proposer
                case Proposal(ballot, customer):
                    return shifted(ballot), customer
                case dict():
                    return [(shifted(key), shifted(value[key])) for key in sorted(value)]
                case set():
                    return sorted(value)
            return value

        def fields(state: dict[str, Any], names: Iterable[str]) -> list[object]:
            return [shifted(state[name]) for name in names]

        shape: list[object] = [fields(one, ("promised", "accepted")) for one in acceptors]
        shape += [fields(one, ("ballot", "promises", "proposed", "votes")) for one in proposers]
        shape += [proposer["round"] - lowest for proposer in proposers]
        for message in messages:
            request = message.payload
            shape.append((message.host.id, shifted(request.ballot), getattr(request, "value", "")))
        if self._bound_ms is not None:
            timers = (self._entry_of(Move("fire", timer.number)) for timer in self.timers)
            shape += [world.now_ms - _sent_ms(world, message) for message in messages]
            shape += [timer.due_ms - world.now_ms for timer in timers]
        return repr(shape)
