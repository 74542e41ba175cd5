"""The game of lab 30: a worker emails four customers, and the learner chooses when it fails.

The broker, the workers and the sink are those of `protocols.streams`. They are drawn in the words
of the story, and `w1` waits for the player before each email and each commit.
"""
# ruff: noqa: ARG002, D102 - handlers have fixed signatures, and `Node` documents the hooks

from collections import Counter
from typing import Any, Literal

from clusterlab.core.display import draw
from clusterlab.core.display.words import join_with_and
from clusterlab.core.errors import NodeError
from clusterlab.core.history import Invoke
from clusterlab.core.network import Network
from clusterlab.core.node import Message, NodeId, volatile
from clusterlab.notebook.playing.operator_game import OperatorGame
from clusterlab.protocols.streams import Broker, Sink, Worker
from clusterlab.protocols.streams.groups import SessionExpired
from clusterlab.protocols.streams.messages import ApplyRecord, CommitOffset, CommitRefused, Record
from clusterlab.sim import Simulation

CUSTOMERS = ("Ada", "Bob", "Cy", "Dee")
ROUND_TRIP_MS = 25
STEP_MS = 60
"""Long enough for a request, a fetch and their replies."""
TAKEOVER_MS = 1500
"""Long enough for the session to expire, and for `w2` to finish the log."""
NEVER_MS = 60_000
"""Longer than any game."""


class Proceed(Message, says="w1: {action}"):
    """The player's command: let `w1` take its next step."""

    action: str


class Crash(Message, says="Crash w1"):
    """The player's command: crash `w1`, so that `w2` takes over."""


class Stall(Message, says="Pause w1 until w2 has taken over"):
    """The player's command: pause `w1` for longer than its session lasts."""


class Wake(Message, says="Wake w1"):
    """The player's command: let the paused `w1` carry on where it stopped."""


def _action(request: Message) -> str:
    if isinstance(request, ApplyRecord):
        return f"email {request.record.label}"
    assert isinstance(request, CommitOffset)
    return f"commit offset {request.offset}"


class Mailer(Worker):
    """A worker whose label doesn't mention partitions."""

    def status(self) -> dict[str, Any]:
        label = f"generation {self.generation}" if self.positions else "standing by"
        return {"role": "worker", "epoch": 0, "label": label}

    def drawing(self) -> list[draw.Figure]:
        return [draw.Items("in memory", [draw.Item(r.label, group=r.key) for r in self.batch])]


class SteppedWorker(Mailer):
    """Holds back each email and each commit until the player lets it proceed."""

    held: tuple[NodeId, Message] | None = volatile(None)

    def call(self, dst: NodeId, m: Message) -> None:
        if isinstance(m, ApplyRecord | CommitOffset):
            self.end_call()
            self.held = (dst, m)
        else:
            super().call(dst, m)

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        if self.held is not None:
            request, self.held = self.held, None
            super().call(*request)


class Orders(Broker):
    """A log that starts with one record for each customer."""

    def on_start(self) -> None:
        super().on_start()
        for name in CUSTOMERS:
            self.append(Record(name, name))

    def on_invoke(self, src: NodeId, m: Invoke) -> None:
        """End the session of `w1`, in a game without heartbeats."""
        self.on_session_expired(SessionExpired("workers", "w1"))

    def status(self) -> dict[str, Any]:
        status = super().status()
        return {**status, "label": f"committed offset {self._offset} · {status['label']}"}

    def drawing(self) -> list[draw.Figure]:
        records = [
            draw.Item(name, "active" if at < self._offset else "pending", name, str(at))
            for at, name in enumerate(CUSTOMERS)
        ]
        return [draw.Items("log", records)]

    @property
    def _offset(self) -> int:
        return self.committed.get(("workers", 0), 0)


class MailService(Sink):
    """Shows the emails that it has sent. The game explains a duplicate, so the trace doesn't."""

    def apply(self, m: ApplyRecord) -> None:
        self.effects.append(m.record)

    def status(self) -> dict[str, Any]:
        return {"role": "mail", "epoch": 0, "label": ""}

    def drawing(self) -> list[draw.Figure]:
        emails = [
            draw.Item(name, "failing", name, f"{n} times") if n > 1 else draw.Item(name, group=name)
            for name, n in Counter(record.label for record in self.effects).items()
        ]
        offsets = [f"{key}: {value}" for key, value in getattr(self, "offsets", {}).items()]
        return [draw.Items("sent", emails), *([draw.Items("offsets", offsets)] if offsets else ())]


class Mailing(OperatorGame):
    """The goal is that a customer gets the wrong number of emails.

    Args:
        goal: The goal in words.
        victim: The only customer who may be affected, or None if anyone will do.
        faults: The commands that make `w1` fail, of which the player may use one. If a pause is the
            only one, the duplicate has to come from `w1`.
    """

    _points_at_deciding_move = True

    def __init__(
        self,
        goal: str,
        victim: str | None,
        faults: tuple[Message, ...],
        *,
        commit: Literal["before", "after"] = "after",
        batch_size: int = 1,
        sink: type[Sink] = Sink,
    ) -> None:
        self._victim, self._faults, self._sink = victim, faults, sink
        self._commit, self._batch_size = commit, batch_size
        super().__init__(goal)
        hidden = ("messages", "disk", "partition", "heartbeat")
        self.hide = hidden if Stall() in faults else (*hidden, "generation")

    @property
    def emails(self) -> Counter[str]:
        """How many emails each customer has got."""
        return Counter(record.label for record in self.state("mail")["effects"])

    @property
    def fault(self) -> Message | None:
        """The command that made `w1` fail, if there was one."""
        return next((move for move in self.moves if move in self._faults), None)

    def commands(self) -> list[Message]:
        """Return the next step of `w1`, and the ways to make it fail."""
        if self._sim.health("w1") == "paused":
            return [Wake()]
        if self.fault == Crash() or self._has_stale_commit:
            return []
        held = self.state("w1")["held"]
        return [Proceed(_action(held[1])), *(() if self.fault else self._faults)] if held else []

    def position(self) -> dict[str, Any]:
        """Add what the workers have done so far, and the requests that did the harm."""
        return {
            **super().position(),
            "evidence": {"messages": self._harmful_requests()} if self.reached else None,
            "help": "You decide when w1 proceeds, and when it fails. You can undo any move.",
            "transcript": {"columns": ["w1", "w2"], "rows": [*self._transcript]},
        }

    def _harmful_requests(self) -> list[int]:
        """Return both requests for a repeated email, or else the commit that skipped one."""
        sends = self.trace.of("send")
        emails = ((e.seq, e.data["msg"]) for e in sends)
        repeated = [
            seq
            for seq, m in emails
            if isinstance(m, ApplyRecord) and self.emails[m.record.label] > 1
        ]
        commits = [
            e.seq for e in sends if e.node == "w1" and isinstance(e.data["msg"], CommitOffset)
        ]
        return repeated or commits[-1:]

    def _start(self) -> Simulation:
        self._transcript: list[tuple[NodeId, str, str]] = []
        self._error = ""
        self._has_stale_commit = False
        self._offset_at_fault = 0
        self._request_at_fault: Message | None = None
        settings: dict[str, Any] = {"commit": self._commit, "batch_size": self._batch_size}
        settings |= {"sink": "mail", "service_ms": 1, "retry_ms": NEVER_MS}
        # The lab introduces heartbeats together with pauses, so the earlier games have none.
        has_heartbeats = Stall() in self._faults
        settings |= {} if has_heartbeats else {"heartbeat_ms": NEVER_MS}
        bases = (MailService,) if self._sink is Sink else (self._sink, MailService)
        nodes = [
            Orders("broker", partitions=1, session_timeout_ms=700 if has_heartbeats else NEVER_MS),
            SteppedWorker("w1", **settings),
            Mailer("w2", **settings),
            type(self._sink.__name__, bases, {})("mail"),
        ]
        sim = Simulation(nodes, network=Network(delay_ms=(10, 10)))
        sim.run(3 * STEP_MS)
        sim.trace.setup_end = len(sim.trace)
        return sim

    def _carry_out(self, command: Message) -> list[str]:
        try:
            if isinstance(command, Proceed):
                self._proceed()
            elif isinstance(command, Wake):
                self._sim.resume("w1")
                self._sim.run(STEP_MS)
                self._transcript.append(("w1", "wake up", "carries on"))
            else:
                self._fail(command)
        except NodeError as error:
            cause = error.__cause__ or error
            self._error = f"Your code failed with {type(cause).__name__}: {cause}."
        return []

    @property
    def _offset(self) -> int:
        """The committed offset."""
        return int(self.state("broker")["committed"].get(("workers", 0), 0))

    def _proceed(self) -> None:
        _, request = self.state("w1")["held"]
        before, start = self.emails, len(self.trace)
        self._sim.submit("w1", Proceed(_action(request)))
        # A zombie's commit ends the game, so stop at the reply, before the group rebalances again.
        self._has_stale_commit = self.fault is not None and isinstance(request, CommitOffset)
        self._sim.run(ROUND_TRIP_MS if self._has_stale_commit else STEP_MS)
        if isinstance(request, ApplyRecord):
            result = self._result(request.record.label, before)
        else:
            replies = (e.data["msg"] for e in self.trace.of("deliver") if e.seq >= start)
            is_refused = CommitRefused(request) in replies
            result = f"refused: generation {request.generation} is over" if is_refused else "stored"
        self._transcript.append(("w1", _action(request), result))

    def _result(self, name: str, before: Counter[str]) -> str:
        if self.emails[name] == before[name]:
            return "skipped"
        return "sent again" if before[name] else "sent"

    def _fail(self, command: Message) -> None:
        before, start = self.emails, len(self.trace)
        self._offset_at_fault, self._request_at_fault = self._offset, self.state("w1")["held"][1]
        is_crash = isinstance(command, Crash)
        (self._sim.kill if is_crash else self._sim.pause)("w1")
        self._transcript.append(("w1", "crash" if is_crash else "pause", "falls silent"))
        if Stall() in self._faults:
            self._sim.run(TAKEOVER_MS)
        else:
            self._sim.submit("broker", command)
            self._sim.run(len(CUSTOMERS) * 2 * STEP_MS)
        place = f"offset {self._offset_at_fault}"
        place = (
            f"at {place}" if is_crash else f"{place}, generation {self.state('w2')['generation']}"
        )
        self._transcript.append(("w2", "take over", place))
        for event in self.trace.of("deliver", node="mail"):
            if event.seq >= start:
                name = event.data["msg"].record.label
                self._transcript.append(("w2", f"email {name}", self._result(name, before)))

    @property
    def _wrong(self) -> dict[str, int]:
        """The customers who didn't get exactly one email, with the number that they got."""
        return {name: self.emails[name] for name in CUSTOMERS if self.emails[name] != 1}

    @property
    def _is_zombies_email(self) -> bool:
        return self.fault == Stall() and isinstance(self._request_at_fault, ApplyRecord)

    def achievement(self) -> str:
        """Describe how the goal was reached, or return "" if it wasn't."""
        if self._error or not self.fault or self.commands() or not self._wrong:
            return ""
        if self._victim is not None and [*self._wrong] != [self._victim]:
            return ""
        if self._faults == (Stall(),) and not self._is_zombies_email:
            return ""
        return self._cause() if self._sink is Sink else self._flaw_of_sink()

    def _cause(self) -> str:
        """Explain why the workers have skipped or repeated an email."""
        names, offset = join_with_and(self._wrong), self._offset_at_fault
        if 0 in self._wrong.values():
            return (
                f"w1 had committed offset {offset} but not emailed {names}, so w2 skipped {names}."
            )
        if self._is_zombies_email:
            return (
                f"w1 woke up still holding {names}'s order, which w2 had already done. The broker "
                "refused w1's old generation, but mail never checks the generation."
            )
        return f"w1 had emailed {names} but not committed, so w2 started at {names} again."

    def _flaw_of_sink(self) -> str:
        """Explain what the learner's sink did wrong."""
        if self._offset < len(CUSTOMERS):
            cause = "Your sink hasn't replied to a request, so w2 can't move on."
        elif 0 in self._wrong.values():
            cause = "Your sink replied to a new record without applying it."
        elif {"w1", "w2"} <= {*self.state("mail").get("offsets", ())}:
            cause = (
                "Your sink keeps a separate offset for each worker, so the same record looked new "
                "when the other worker sent it."
            )
        else:
            cause = "Both workers sent the same record, and your sink applied it both times."
        return f"{self._tally()} {cause}"

    def _tally(self) -> str:
        counts = (
            f"{name} got {f'{n} emails' if n else 'no email'}" for name, n in self._wrong.items()
        )
        return f"{join_with_and(counts) or 'Everyone got exactly one email'}."

    def _harm(self) -> str:
        if self._error or self.achievement():
            return self._error
        if self.fault:
            return "" if self.commands() else self._why_missed()
        name = self._victim or CUSTOMERS[-1]
        if self.emails[name] and self._offset > CUSTOMERS.index(name):
            whose = f"{name}'s" if self._victim else "Every"
            return f"{whose} email is both sent and committed, so it's too late."
        return "" if self.commands() else "w1 is still waiting for the sink's reply."

    def _why_missed(self) -> str:
        if self._wrong and self.fault == Stall():
            return f"{self._cause()} That is what a crash does. Can you make w1 send the duplicate?"
        if self._wrong:
            return f"{self._cause()} Can you make it happen to {self._victim} alone?"
        if any(result == "skipped" for *_, result in self._transcript):
            return f"Your sink held: it recognized the duplicate and skipped it. {self._tally()}"
        offset = self._offset_at_fault
        return f"w2 took over at offset {offset}, just where w1 had stopped. {self._tally()}"

    def _situation(self) -> str:
        return f"The workers commit {self._commit} the work."

    def _real_command(self, command: Message) -> str:
        return ""
