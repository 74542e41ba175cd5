"""Carries out the commands of a live view, each at the moment that the view showed."""

import math
from collections.abc import Callable
from functools import partial
from typing import Any, Protocol, runtime_checkable

from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.display.sentences import sentence
from clusterlab.core.errors import ClusterlabError, ScenarioError
from clusterlab.core.faults import Fault
from clusterlab.core.node import NodeId
from clusterlab.core.pacing import Pacing
from clusterlab.core.rewinding import rewind_to_event
from clusterlab.views.feeds.command_queues import CommandQueues
from clusterlab.views.feeds.commands import COMMANDS, Command, UndoStack
from clusterlab.views.feeds.example_request import next_request
from clusterlab.views.feeds.playback import playback_of
from clusterlab.views.page import run_id

CLOCK_COMMANDS = ("speed", "hold_clock", "release_clock", "step", "skip")
TOO_LATE = "Nothing changed, because the cluster had just moved on. Press Pause to catch a moment."

Send = Callable[[dict[str, Any]], None]


@runtime_checkable
class Playable(Protocol):
    """A simulation's control, for which time passes by itself only on request."""

    @property
    def is_idle(self) -> bool:
        """Whether it has stopped because nobody was using it."""

    def start_pacer(self, speed: float) -> None:
        """Let time pass in the background, with a new pacer."""

    def pause_when_idle(self) -> None:
        """Stop after many events that nobody has waited for or acted on."""


class Commander:
    """Runs the commands that one feed receives.

    Args:
        cluster: The target of the commands.
        speed: The speed at which a halted simulation continues.
        catch_up: Makes the feed notice any rewind.
        may_rewind: Whether commands may take the cluster back to an earlier time.
    """

    def __init__(
        self,
        cluster: BaseCluster,
        speed: float,
        catch_up: Callable[[], None],
        *,
        may_rewind: bool,
    ) -> None:
        self._cluster, self._catch_up = cluster, catch_up
        self._control = control = control_of(cluster)
        self._playback = playback_of(cluster)
        self.playable = control if isinstance(control, Playable) else None
        self.speed = speed
        self.may_rewind = may_rewind and control.can_rewind
        self.queues = CommandQueues(cluster)
        self.undo_stack = UndoStack(cluster)

    @property
    def can_pace(self) -> bool:
        """Whether the cluster can be paused and slowed down. Real servers can't."""
        return self._control.pacer is not None or self.playable is not None

    def starting(self) -> list[NodeId]:
        """Return the crashed nodes whose new processes are starting."""
        listed = sorted({*self._control.starting_nodes})
        return [node for node in listed if self._cluster.health(node) == "dead"]

    # --- the moment ---

    def run_as_shown(self, content: Command, run: str, seq: int, at_ms: float, reply: Send) -> bool:
        """Carry out a command from a view that showed the present, up to event `seq`.

        If the command has missed that moment, nothing changes. The view then offers to go back.
        """
        with self._playback.standing_still():
            if run != run_id(self._cluster.trace) or not self._has_missed(content, seq):
                return self.run(content, reply)
        offer = {"type": "missed", "run": run, "seq": seq, "at_ms": at_ms}
        reply(offer if self.may_rewind else {"type": "error", "text": TOO_LATE})
        return False

    def _has_missed(self, content: Command, seq: int) -> bool:
        """Whether a caption has come since event `seq`, or the command's message has arrived.

        A click that follows another fault has missed nothing, because it was meant to follow it.
        """
        has_stopped = self._playback.has_stopped_since(seq)
        later = self._cluster.trace.events[seq + 1 :]
        if self._control.pacer is None or any(event.fault is not None for event in later):
            return False
        ends = (event.cause for event in later if event.kind in ("deliver", "drop"))
        return has_stopped or content.get("message", -1) in ends

    def run_in_past(self, content: Command, run: str, seq: int, at_ms: float, reply: Send) -> bool:
        """Rewind the cluster to just after event `seq`, and carry out the command there."""
        with self._playback.standing_still(math.inf):  # no time may pass between the two
            try:
                if run == run_id(self._cluster.trace):  # else an earlier click has rewound it
                    self._rewind(max(0, min(seq + 1, len(self._cluster.trace))), at_ms)
            except ClusterlabError as error:
                reply({"type": "error", "text": str(error)})
                return False
            self._catch_up()
            return content.get("do") == "rewind" or self.run(content, reply)

    def _rewind(self, count: int, at_ms: float) -> None:
        if not self.may_rewind:
            raise ScenarioError("This cluster's past can only be viewed.")
        rewind_to_event(self._control, count, at_ms)

    # --- the command ---

    def run(self, content: Command, reply: Send) -> bool:
        """Carry out a command now, and return whether it changed anything.

        A slow command continues in the background, and counts as a change.
        """
        action = str(content.get("do"))
        about = f"{action} {content['node']}" if "node" in content else action

        def notify(text: str) -> bool:
            reply({"type": "notice", "text": text})
            return False

        def reporting(work: Callable[[], bool]) -> bool:
            try:
                return work()
            except ClusterlabError as error:
                text = str(error)
            except Exception as error:  # noqa: BLE001 - a click has no cell to show a traceback
                text = f"The command '{about}' failed: {describe_error(error)}."
            reply({"type": "error", "text": text})
            return False

        def in_turn(fault: Fault | None, work: Callable[[], bool]) -> bool:
            node = None if fault is None else fault.affected_node
            self._playback.expect_moments()
            changed = self.queues.run(node, lambda: reporting(work))
            if changed is None and node in self.starting():
                suffix = "" if action in ("restart", "undo") else f", and '{about}' will follow"
                notify(f"{node} is starting{suffix}")
            return changed is not False

        def begin() -> bool:
            if action in CLOCK_COMMANDS:
                remark = self._control_clock(action, content)
                return bool(remark) and notify(remark)
            if action == "request":
                return in_turn(None, partial(self._request, content.get("node"), notify))
            if action == "fire":
                return in_turn(None, partial(self._fire, content["node"], content.get("timer")))
            if action == "undo":
                fault, undo = self.undo_stack.plan_undo()
                return in_turn(fault, lambda: notify(undo()))
            if action not in COMMANDS:
                raise ValueError(f"there is no command {action!r}")
            if action == "restart" and content.get("node") in self.starting():
                return notify(f"{content['node']} is already starting")
            faults = COMMANDS[action](content)
            apply = self.undo_stack.plan(faults)
            if action != "restart":  # the others don't wait for a new process
                apply = self._playback.standing_still()(apply)
            return in_turn(faults[0], lambda: apply() or notify(f"{about}: nothing changed"))

        return reporting(begin)

    def _control_clock(self, action: str, content: Command) -> str:
        """Carry out one of the CLOCK_COMMANDS, and return a remark for the learner, if any."""
        if action == "speed":
            self.speed = _checked_speed(float(content["speed"]))
        if (pacer := _working_pacer(self._cluster, self.speed)) is None:
            raise ValueError("real servers can't be paused or slowed down")
        self._catch_up()
        if action == "step" and self.queues.is_busy(None):
            return "Your last command hasn't finished yet. Press Step again in a moment"
        if action == "step":
            return self._playback.step(pacer)
        if action == "speed":
            self._playback.set_speed(pacer, self.speed)
        elif action == "skip":
            self._playback.skip(pacer)
        elif action == "release_clock" and not content.get("is_back"):
            self._playback.resume(pacer)
        else:  # a view that is back from the past only ends its own pause
            self._playback.pause(pacer, is_paused=action == "hold_clock")
        return ""

    def _request(self, node: NodeId | None, notify: Callable[[str], object]) -> bool:
        node, operation = next_request(self._cluster, node)
        if node not in self._cluster.servers + self._cluster.clients:
            notify(f"Starting the client {node} …")
        receiver = self._control.receiver_of(node, operation)
        with self._playback.standing_still():
            self._playback.expect_moments(operation)
            self._cluster.submit(receiver, operation)
        notify(f"{node} has a new request: “{sentence(operation)}”")
        return True

    def _fire(self, node: NodeId, timer: str | None) -> bool:
        with self._playback.standing_still():
            self._cluster.fire(node, timer)
        return True


def start_background_run(cluster: BaseCluster, speed: float | None) -> float:
    """Set the cluster's speed and return it. A simulation starts running in the background."""
    pace = cluster.speed if speed is None else _checked_speed(speed)
    if (pacer := _working_pacer(cluster, pace)) is not None and pacer.speed != pace:
        playback_of(cluster).set_speed(pacer, pace)
    return pace


def _working_pacer(cluster: BaseCluster, speed: float) -> Pacing | None:
    """Return the cluster's pacer. A simulation that has stopped playing first starts again."""
    control = control_of(cluster)
    pacer = control.pacer
    if isinstance(control, Playable) and (pacer is None or pacer.error or control.is_idle):
        control.start_pacer(speed)
    return control.pacer


def _checked_speed(speed: float) -> float:
    if not 0 < speed < math.inf:
        raise ScenarioError(f"The speed must be greater than 0, but it is {speed}.")
    return speed


def describe_error(error: Exception) -> str:
    """Return an unexpected error as a phrase for the status line."""
    text = str(error).strip().rstrip(".")
    return text if isinstance(error, ValueError) and text else f"{type(error).__name__}: {text}"
