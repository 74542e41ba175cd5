"""Faults that follow a particular kind of step, whichever node takes it.

Each run attaches a random reflex to some step shapes, such as "restart every server that has just
answered a vote request" or "keep a copy of each acknowledgment, and deliver it after the receiver
has been elected again". Rare shapes trigger their reflex almost every time, and frequent ones only
occasionally, so the cluster still makes progress.
"""

from collections.abc import Callable
from random import Random
from typing import NamedTuple

from clusterlab.fuzz.guided.adversary import Adversary, Plan, Wait
from clusterlab.fuzz.guided.observer import Sent, Step

RARE_MS = 200
"""A step is rare if its node hasn't taken one of the same shape for this long."""
HELD_MAX = 16
HELD_MS = 1_500
"""The longest time for which a message is held."""


class _Reflex(NamedTuple):
    respond: Callable[[Step, float], Plan]
    strength: float
    style: float
    """A number between 0 and 1 that selects a variant of the response."""


class Reflexes:
    """A plan that responds to single steps."""

    def __init__(self, adversary: Adversary, random: Random) -> None:
        self._adversary = adversary
        self._random = random
        self._held = 0
        self.draw_preferences()

    def draw_preferences(self) -> None:
        """Forget the current reflexes, and choose what share of the shapes get a new one."""
        self._reflexes: dict[tuple[str, ...], _Reflex | None] = {}
        self._share = self._random.choice((0.0, 0.1, 0.25, 0.5))
        self._responses = {
            self._reboot: 1.0,
            self._crash_receiver: 0.3,
            self._delay: 2.0,
            self._replay: 3.0,
            self._repeat: 1.0,
            self._lose: 1.0,
        }
        for response in self._responses:
            self._responses[response] *= self._random.random() ** 2
        self._for_all_shapes = self._draw_reflex() if self._random.random() < 0.6 else None

    def plan(self) -> Plan:
        """Respond to steps until the fault phase ends."""
        while True:
            step = yield Wait(test=self._triggers)
            if step is not None and (reflex := self._reflexes.get(step.shape)):
                self._adversary.start(reflex.respond(step, reflex.style))

    def _triggers(self, step: Step) -> bool:
        if not (step.sent and self._share):
            return False
        if step.shape not in self._reflexes:
            self._reflexes[step.shape] = self._for_all_shapes or self._draw_reflex()
        reflex = self._reflexes[step.shape]
        if reflex is None:
            return False
        return self._random.random() < reflex.strength * min(1.0, step.quiet_ms / RARE_MS)

    def _draw_reflex(self) -> _Reflex | None:
        if self._random.random() >= self._share:
            return None
        (respond,) = self._random.choices([*self._responses], [*self._responses.values()])
        return _Reflex(respond, self._random.choice((0.3, 0.6, 1.0)), self._random.random())

    # --- responses ---

    def _reboot(self, step: Step, _: float) -> Plan:
        if step.kind != "start":
            self._adversary.reboot(step.node)
        yield Wait(0)

    def _crash_receiver(self, step: Step, style: float) -> Plan:
        """Crash a receiver partway through its next step, which is often handling this message."""
        receiver = self._random.choice(step.sent).dst
        if self._adversary.crash(receiver, effects=int(style * 4)):
            yield Wait(RARE_MS, lambda step: step.node == receiver)
            self._adversary.restart(receiver)

    def _lose(self, step: Step, _: float) -> Plan:
        for message in self._some_sent(step):
            self._adversary.drop(message)
        yield Wait(0)

    def _repeat(self, step: Step, _: float) -> Plan:
        for message in self._some_sent(step):
            self._adversary.duplicate(message)
        yield Wait(0)

    def _delay(self, step: Step, style: float) -> Plan:
        for message in self._some_sent(step):
            self._adversary.start(self._deliver_late(message, style))
        yield Wait(0)

    def _replay(self, step: Step, style: float) -> Plan:
        for message in self._some_sent(step):
            if self._held < HELD_MAX and (copy := self._adversary.duplicate(message)):
                self._adversary.start(self._deliver_late(copy, style))
        yield Wait(0)

    def _deliver_late(self, message: Sent, style: float) -> Plan:
        """Hold a message until its receiver is likely to mistake it for a current one."""
        if self._held >= HELD_MAX or not self._adversary.hold(message):
            return
        self._held += 1
        receiver = message.dst
        sim = self._adversary.sim
        if style < 0.15 or (message.src in sim.clients and style < 0.8):
            for _ in range(self._random.randint(1, 4)):  # until newer messages have superseded it
                yield Wait(RARE_MS, lambda step: step.node == message.src and bool(step.sent))
            yield Wait(self._random.uniform(0, 60))
        elif style < 0.35 or receiver not in sim.servers:
            yield Wait(self._random.uniform(0, self._random.choice((60, RARE_MS, HELD_MS))))
        elif style < 0.6:
            for _ in range(self._random.choice((1, 1, 2))):
                yield Wait(HELD_MS, lambda step: step.node == receiver and step.campaigns)
        else:
            anyone = style > 0.8
            yield Wait(HELD_MS, lambda step: step.is_elected and (anyone or step.node == receiver))
            for _ in range(int(self._random.expovariate(0.3))):
                yield Wait(RARE_MS, lambda step: step.node == receiver)
        self._held -= 1
        yield from self._adversary.release([message])

    def _some_sent(self, step: Step) -> list[Sent]:
        return self._random.sample(step.sent, self._random.randint(1, len(step.sent)))
