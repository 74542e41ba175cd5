"""Faults that follow a particular kind of step, whichever node takes it.

Each run attaches a random trigger to some step signatures, such as "restart every server that has
just answered a vote request" or "keep a copy of each acknowledgment, and deliver it after the
receiver has been elected again". Rare signatures fire their trigger almost every time, and frequent
ones only occasionally, so the cluster still makes progress.
"""

from collections.abc import Callable
from random import Random
from typing import NamedTuple

from clusterlab.fuzz.guided.adversary import Adversary, Plan, Wait
from clusterlab.fuzz.guided.observer import ObservedStep, SentMessage

RARE_INTERVAL_MS = 200
"""A step is rare if its node hasn't taken one of the same signature for this long."""
HELD_MAX = 16
HOLD_MS_MAX = 1_500
"""The longest time for which a message is held."""


class _Trigger(NamedTuple):
    respond: Callable[[ObservedStep, float], Plan]
    probability: float
    variant: float
    """A number between 0 and 1 that selects a variant of the response."""


class StepTriggers:
    """A plan that responds to single steps."""

    def __init__(self, adversary: Adversary, random: Random) -> None:
        self._adversary = adversary
        self._random = random
        self._held_count = 0
        self.draw_weights()

    def draw_weights(self) -> None:
        """Forget the current triggers, and choose what share of the signatures get a new one."""
        self._triggers: dict[tuple[str, ...], _Trigger | None] = {}
        self._trigger_chance = self._random.choice((0.0, 0.1, 0.25, 0.5))
        self._responses = {
            self._reboot: 1.0,
            self._crash_receiver: 0.3,
            self._delay: 2.0,
            self._replay: 3.0,
            self._duplicate: 1.0,
            self._drop: 1.0,
        }
        for response in self._responses:
            self._responses[response] *= self._random.random() ** 2
        self._shared_trigger = self._draw_trigger() if self._random.random() < 0.6 else None

    def plan(self) -> Plan:
        """Respond to steps until the fault phase ends."""
        while True:
            step = yield Wait(test=self._should_fire)
            if step is not None and (trigger := self._triggers.get(step.signature)):
                self._adversary.start(trigger.respond(step, trigger.variant))

    def _should_fire(self, step: ObservedStep) -> bool:
        if not (step.sent and self._trigger_chance):
            return False
        if step.signature not in self._triggers:
            self._triggers[step.signature] = self._shared_trigger or self._draw_trigger()
        trigger = self._triggers[step.signature]
        if trigger is None:
            return False
        return self._random.random() < trigger.probability * min(
            1.0, step.since_last_ms / RARE_INTERVAL_MS
        )

    def _draw_trigger(self) -> _Trigger | None:
        if self._random.random() >= self._trigger_chance:
            return None
        (respond,) = self._random.choices([*self._responses], [*self._responses.values()])
        return _Trigger(respond, self._random.choice((0.3, 0.6, 1.0)), self._random.random())

    # --- responses ---

    def _reboot(self, step: ObservedStep, _: float) -> Plan:
        if step.kind != "start":
            self._adversary.reboot(step.node)
        yield Wait(0)

    def _crash_receiver(self, step: ObservedStep, variant: float) -> Plan:
        """Crash a receiver partway through its next step, which is often handling this message."""
        receiver = self._random.choice(step.sent).dst
        if self._adversary.crash(receiver, effects=int(variant * 4)):
            yield Wait(RARE_INTERVAL_MS, lambda step: step.node == receiver)
            self._adversary.restart(receiver)

    def _drop(self, step: ObservedStep, _: float) -> Plan:
        for message in self._sample_sent(step):
            self._adversary.drop(message)
        yield Wait(0)

    def _duplicate(self, step: ObservedStep, _: float) -> Plan:
        for message in self._sample_sent(step):
            self._adversary.duplicate(message)
        yield Wait(0)

    def _delay(self, step: ObservedStep, variant: float) -> Plan:
        for message in self._sample_sent(step):
            self._adversary.start(self._deliver_late(message, variant))
        yield Wait(0)

    def _replay(self, step: ObservedStep, variant: float) -> Plan:
        for message in self._sample_sent(step):
            if self._held_count < HELD_MAX and (copy := self._adversary.duplicate(message)):
                self._adversary.start(self._deliver_late(copy, variant))
        yield Wait(0)

    def _deliver_late(self, message: SentMessage, variant: float) -> Plan:
        """Hold a message until its receiver is likely to mistake it for a current one."""
        if self._held_count >= HELD_MAX or not self._adversary.hold(message):
            return
        self._held_count += 1
        receiver = message.dst
        sim = self._adversary.sim
        if variant < 0.15 or (message.src in sim.clients and variant < 0.8):
            for _ in range(self._random.randint(1, 4)):  # until newer messages have superseded it
                yield Wait(
                    RARE_INTERVAL_MS, lambda step: step.node == message.src and bool(step.sent)
                )
            yield Wait(self._random.uniform(0, 60))
        elif variant < 0.35 or receiver not in sim.servers:
            yield Wait(
                self._random.uniform(0, self._random.choice((60, RARE_INTERVAL_MS, HOLD_MS_MAX)))
            )
        elif variant < 0.6:
            for _ in range(self._random.choice((1, 1, 2))):
                yield Wait(HOLD_MS_MAX, lambda step: step.node == receiver and step.starts_election)
        else:
            is_any_node = variant > 0.8
            yield Wait(
                HOLD_MS_MAX,
                lambda step: step.wins_election and (is_any_node or step.node == receiver),
            )
            for _ in range(int(self._random.expovariate(0.3))):
                yield Wait(RARE_INTERVAL_MS, lambda step: step.node == receiver)
        self._held_count -= 1
        yield from self._adversary.release([message])

    def _sample_sent(self, step: ObservedStep) -> list[SentMessage]:
        return self._random.sample(step.sent, self._random.randint(1, len(step.sent)))
