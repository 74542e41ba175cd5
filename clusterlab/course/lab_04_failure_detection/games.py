"""The rules of lab 04's puzzles, in which the learner is the failure detector.

The picture must show no more than a detector knows. So the game decides when the primary sends a
heartbeat, and a silent primary is drawn as crashed only after the learner has decided.
"""
# ruff: noqa: ARG002, D102 - handlers have fixed signatures, and the base classes document the hooks

from collections.abc import Sequence
from math import inf
from typing import Any, NamedTuple

from clusterlab.core.display import draw
from clusterlab.core.message import Tag
from clusterlab.core.network import Network
from clusterlab.core.node import Message, Node, NodeId, Timer, volatile
from clusterlab.notebook.playing.operator_game import OperatorGame
from clusterlab.protocols.membership.downtime import TIMEOUT_MIN_S
from clusterlab.sim import Simulation

YOU, SERVERS = "you", ("n1", "n2")
SECOND_MS, DELAY_MS = 1_000, 400
NEVER_MS = 10**9
"""The delay of the timers that only the game fires."""
SECONDS_SHOWN = 3
WAIT_MAX_S = 8
"""The longest wait in a night, which lets every night end within a game's moves."""


class Wait(Message, says="Wait one more second"):
    """The player's command: give the primary more time."""


class FailOver(Message, says="Declare it dead, and fail over"):
    """The player's command: replace the primary with the standby."""


class Heartbeat(Message, says="I am up"):
    """The primary's message to the detector."""

    def tag_in_views(self) -> Tag:
        return Tag("Latest heartbeat")  # it stays in the picture during a silence


class NewPrimary(Message, says="{server} is now the primary"):
    """The detector's announcement of a failover."""

    server: NodeId
    value_field_in_views = "server"


class HeartbeatDue(Timer, says="Send a heartbeat"):
    """Fired by the game in each second in which the primary is running."""


class FailoverDue(Timer, says="Promote the standby"):
    """Fired by the game when the player fails over."""


class Tick(Timer, says="Count a second"):
    """Fired by the game once a heartbeat has had time to arrive."""


class Server(Node):
    """The shop's primary or its standby."""

    primary: NodeId | None = volatile(SERVERS[0])

    def on_start(self) -> None:
        self.primary = None if self.now_ms else self.primary
        self.set_timer(HeartbeatDue(), NEVER_MS)

    def on_heartbeat_due(self, t: HeartbeatDue) -> None:
        self.send(YOU, Heartbeat())
        self.set_timer(t, NEVER_MS)

    def on_new_primary(self, src: NodeId, m: NewPrimary) -> None:
        self.primary = m.server

    def status(self) -> dict[str, Any]:
        role = "leader" if self.primary == self.id else "backup"
        return {"role": role, "epoch": 0, "title": "primary" if role == "leader" else "standby"}


class Monitor(Node):
    """The learner's node, which shows what arrived in each of the last seconds."""

    primary: NodeId = volatile(SERVERS[0])
    has_heard: bool = volatile(False)
    silent_s: tuple[int, ...] = volatile(())  # for each second, the time since the last heartbeat

    def on_start(self) -> None:
        self.set_timer(Tick(), NEVER_MS)
        self.set_timer(FailoverDue(), NEVER_MS)

    def on_heartbeat(self, src: NodeId, m: Heartbeat) -> None:
        self.has_heard = True

    def on_tick(self, t: Tick) -> None:
        now = 0 if self.has_heard else self.silent_s[-1] + 1
        self.silent_s, self.has_heard = (*self.silent_s, now)[-SECONDS_SHOWN:], False
        self.set_timer(t, NEVER_MS)

    def on_failover_due(self, t: FailoverDue) -> None:
        (self.primary,) = {*SERVERS} - {self.primary}
        self.broadcast(NewPrimary(self.primary), SERVERS)
        self.set_timer(t, NEVER_MS)

    def status(self) -> dict[str, Any]:
        return {"role": "detector", "epoch": 0, "label": ""}

    def drawing(self) -> list[draw.Figure]:
        seconds = [
            draw.Item(f"{s} s", "failing", note="silent") if s else draw.Item("♥")
            for s in self.silent_s
        ]
        return [draw.Items("", seconds)]


class Cost(NamedTuple):
    """The downtime that one silence has caused."""

    waiting_s: int
    failover_s: int = 0


class NightMonitor(Monitor):
    """A monitor that also shows what each silence has cost."""

    failover_s: int
    budget_s: int

    costs: tuple[Cost, ...] = volatile(())

    def on_tick(self, t: Tick) -> None:
        was_silent = any(self.silent_s[-1:])
        if was_silent and not self.costs[-1].failover_s:
            self.costs = (*self.costs[:-1], Cost(self.silent_s[-1] + 1))
        elif not self.has_heard:
            self.costs = (*self.costs, Cost(1))
        super().on_tick(t)

    def on_failover_due(self, t: FailoverDue) -> None:
        self.costs = (*self.costs[:-1], Cost(self.silent_s[-1], self.failover_s))
        super().on_failover_due(t)

    def drawing(self) -> list[draw.Figure]:
        costs = [
            draw.Item(f"{waiting} + {failover} s", group=failover > 0, note=f"silence {number}")
            for number, (waiting, failover) in enumerate(self.costs, 1)
        ]
        total_s = sum(map(sum, self.costs))
        total = draw.Item(
            f"{total_s} s of {self.budget_s} s",
            "failing" if total_s > self.budget_s else "active",
            note="over budget" if total_s > self.budget_s else "",
            progress=min(1, total_s / self.budget_s),
        )
        return [
            *super().drawing(),
            draw.Items("waiting + failing over", costs),
            draw.Items("total downtime", [total]),
        ]


class DetectorGame(OperatorGame):
    """The primary falls silent, and each second the learner waits or fails over."""

    def commands(self) -> list[Message]:
        return [Wait(), FailOver()]

    def position(self) -> dict[str, Any]:
        task = "The primary's heartbeats have stopped. Time stands still until you decide."
        *_, heartbeat = (e for e in self.trace.of("send") if isinstance(e.data["msg"], Heartbeat))
        is_replaced = heartbeat.node != self._primary
        labels = {heartbeat.node: "was only slow"} if is_replaced else {}
        evidence = {"messages": [heartbeat.seq], "labels": labels}
        return {**super().position(), "help": task, "evidence": evidence}

    @property
    def _primary(self) -> NodeId:
        return str(self.state(YOU)["primary"])

    @property
    def _silent_s(self) -> int:
        return int(self.state(YOU)["silent_s"][-1])

    def _monitor(self) -> Monitor:
        return Monitor(YOU)

    def _start(self) -> Simulation:
        nodes = [*map(Server, SERVERS), self._monitor()]
        self._sim = Simulation(nodes, network=Network(delay_ms=(DELAY_MS, DELAY_MS)))
        self._next_silence()
        return self._sim

    def _second(self, *, has_heartbeat: bool) -> None:
        if has_heartbeat:
            self._sim.fire(self._primary)
        self._sim.run(DELAY_MS)
        self._sim.fire(YOU, "Tick")
        self._sim.run(SECOND_MS - DELAY_MS)

    def _next_silence(self) -> None:
        for has_heartbeat in [True] * 3 + [False] * TIMEOUT_MIN_S:
            self._second(has_heartbeat=has_heartbeat)

    def _real_command(self, command: Message) -> str:
        return ""


class NoMistakeGame(DetectorGame):
    """One silence, whose cause the game chooses after the learner has decided."""

    LIMIT_S = 5
    is_winnable = False

    def __init__(self) -> None:
        super().__init__(f"Replace a crashed primary within {self.LIMIT_S} s, never a slow one.")

    def _carry_out(self, command: Message) -> list[str]:
        if isinstance(command, FailOver):
            old = self._primary
            self._sim.fire(old)
            self._sim.fire(YOU, "FailoverDue")
            self._second(has_heartbeat=False)
            return []
        self._second(has_heartbeat=False)
        if self._silent_s > self.LIMIT_S:
            self._sim.kill(self._primary)
        return ["No heartbeat arrived."]

    def _harm(self) -> str:
        if isinstance(self.moves[-1], FailOver):
            truth = "n1 was only slow, and its next heartbeat has just arrived."
        elif self._silent_s > self.LIMIT_S:
            truth = f"n1 had crashed, and customers have been waiting for {self._silent_s} s."
        else:
            return ""
        return f"{truth} No choice wins, because slow and dead look the same."

    def achievement(self) -> str:
        return ""

    def _situation(self) -> str:
        return "Is n1 slow or dead?"


class NightGame(DetectorGame):
    """Several silences, during which the shop may be closed for `budget_s` in all.

    Args:
        silences_s: How long each silence would last by itself. A crash lasts forever.
        failover_s: How long the shop stays closed after the learner fails over.
        budget_s: The most downtime that wins.
    """

    def __init__(self, silences_s: Sequence[float], failover_s: int, budget_s: int) -> None:
        self._silences_s, self._failover_s, self._budget_s = silences_s, failover_s, budget_s
        super().__init__(f"Get through the night with at most {budget_s} s of downtime.")

    def commands(self) -> list[Message]:
        return super().commands() if self._silent_s < WAIT_MAX_S else [FailOver()]

    def _monitor(self) -> Monitor:
        return NightMonitor(YOU, failover_s=self._failover_s, budget_s=self._budget_s)

    def _start(self) -> Simulation:
        self._ended = self.false_positives = 0
        return super()._start()

    def _carry_out(self, command: Message) -> list[str]:
        old, silent_s, lasts_s = self._primary, self._silent_s, self._silences_s[self._ended]
        if isinstance(command, Wait):
            silent_s += 1
            self._second(has_heartbeat=silent_s == lasts_s)
            if silent_s < lasts_s:
                return ["No heartbeat arrived."]
            effect = f"{old} was only slow, and came back. That cost {silent_s} s."
        else:
            self.false_positives += lasts_s < inf
            if lasts_s == inf:
                self._sim.kill(old)
            self._sim.fire(YOU, "FailoverDue")
            self._sim.run(SECOND_MS)
            if lasts_s == inf:
                self._sim.restart(old)
            truth = "had crashed" if lasts_s == inf else f"was healthy, in a pause of {lasts_s} s"
            effect = f"{old} {truth}. That cost {silent_s} s + {self._failover_s} s to fail over."
        self._ended += 1
        if self._is_over():
            self._second(has_heartbeat=True)
            return [effect]
        self._next_silence()
        return [effect, f"Later, {self._primary} falls silent."]

    def _is_over(self) -> bool:
        return self._ended == len(self._silences_s)

    @property
    def _costs(self) -> Sequence[Cost]:
        return tuple(self.state(YOU)["costs"])

    def _downtime_s(self) -> int:
        return sum(map(sum, self._costs))

    def _bill(self) -> str:
        waiting_s, failing_s = map(sum, zip(*self._costs, strict=True))
        return (
            f"The night cost {self._downtime_s()} s: {waiting_s} s of waiting, and {failing_s} s "
            "of failing over."
        )

    def _costs_with(self, timeout_s: int) -> list[float]:
        """Return what each silence would have cost with a fixed timeout."""
        return [s if s <= timeout_s else timeout_s + self._failover_s for s in self._silences_s]

    def _worst_call(self) -> str:
        """Describe the decision that cost the most, compared with the best fixed timeout."""
        best_s = min(range(TIMEOUT_MIN_S, WAIT_MAX_S), key=lambda s: sum(self._costs_with(s)))
        pairs = zip(self._costs, self._costs_with(best_s), strict=True)
        extra_s = [sum(cost) - least_s for cost, least_s in pairs]
        worst = extra_s.index(max(extra_s))
        waited_s = self._costs[worst].waiting_s
        if waited_s < best_s:
            return (
                f"You failed over too soon. In silence {worst + 1}, you paid {self._failover_s} s "
                f"after only {waited_s} s, when most pauses haven't ended yet."
            )
        return (
            f"You waited too long. After {waited_s - 1} s of silence, waiting another second "
            f"costs more than it saves on average, when a failover takes {self._failover_s} s."
        )

    def _harm(self) -> str:
        is_lost = self._is_over() and self._downtime_s() > self._budget_s
        return f"{self._bill()} {self._worst_call()}" if is_lost else ""

    def achievement(self) -> str:
        if not self._is_over() or self._harm():
            return ""
        return f"{self._bill()} Healthy primaries replaced: {self.false_positives}."

    def _situation(self) -> str:
        if self._is_over():
            return "The night is over."
        facts = [
            f"Silence {self._ended + 1} of {len(self._silences_s)}.",
            f"A failover takes {self._failover_s} s.",
        ]
        if self._silent_s >= WAIT_MAX_S:
            facts.append(f"The shop won't wait longer than {WAIT_MAX_S} s.")
        if self._downtime_s() > self._budget_s:
            facts.append("You are over budget. Finish the night to see why, or start over.")
        return " ".join(facts)
