"""The methods that handlers call to send messages, set timers, read the clock and make choices."""

from collections.abc import Iterable, Sequence
from typing import Any, ClassVar, TypeVar, cast

from clusterlab.core.delays import Delay, can_take
from clusterlab.core.effects import Asked, CancelTimer, Env, Note, Send, SetTimer
from clusterlab.core.errors import BadValue
from clusterlab.core.message import Message, NodeId, Timer
from clusterlab.core.node_support.fields import Declared, instead
from clusterlab.core.node_support.held_timers import timer_for_engine
from clusterlab.core.values import copy_value
from clusterlab.core.values.frozen import sealed
from clusterlab.core.values.shapes import has_immutable_parts

T = TypeVar("T")


class Outputs(Declared):
    """The base class of `Node`. During a step, the engine attaches an outbox and an Env."""

    _env: ClassVar[Env | None] = None
    _outbox: ClassVar[list[Asked] | None] = None
    _held_timers: ClassVar[dict[Message, Message] | None] = None

    def send(self, dst: NodeId, m: Message) -> None:
        """Send a message. The network may lose, delay or duplicate it.

        For example, `self.send(src, Pong())` replies to the sender of the current message.

        Args:
            dst: The ID of the receiving node, or WORLD.
            m: The message.

        Raises:
            BadValue: `m` is not a Message, or contains something that can't be copied.
        """
        if not isinstance(m, Message):
            if isinstance(dst, Message):
                raise BadValue(
                    f"{self} sends {m!r} to {dst!r}, so the arguments are swapped. The receiver "
                    "comes first, as in `self.send(src, message)`."
                )
            raise BadValue(f"{self} sends {m!r} to {dst}, {instead(m, Message)}")
        if not has_immutable_parts(m):
            m = self._sealed(m)
        outbox = self._outbox
        if outbox is None:
            self._out((Send, dst, m))
        else:
            outbox.append((Send, dst, m))

    def broadcast(self, m: Message, to: Iterable[NodeId]) -> None:
        """Send the same message to several nodes.

        Args:
            m: The message.
            to: The IDs of the receivers, in the order of sending. A set is sorted first.
        """
        for dst in sorted(to) if isinstance(to, (set, frozenset)) else to:
            self.send(dst, m)

    def set_timer(self, t: Timer, after_ms: Delay) -> None:
        """Set a timer. If an equal timer is already pending, that timer is reset.

        For example, `self.set_timer(ElectionTimeout(), (150, 300))` calls `on_election_timeout`
        after a random delay of 150 to 300 ms.

        Args:
            t: The timer.
            after_ms: The delay in ms on the node's own clock. It can be a number, a range (low,
                high) or a distribution such as `Exponential(10)`.

        Raises:
            BadValue: `t` is not a Timer, or the delay is invalid.
        """
        if not isinstance(t, Timer):
            raise BadValue(f"{self} sets a timer with {t!r}, {instead(t, Timer)}")
        delay: Any = after_ms
        if not (delay >= 0 if type(delay) is int else can_take(delay)):
            raise BadValue(
                f"{self} sets {t!r} with an invalid delay of {after_ms} ms. Use a number of at "
                "least 0, a range (low, high) or a distribution."
            )
        self._out((SetTimer, t, after_ms))

    def cancel_timer(self, t: Timer) -> None:
        """Cancel a timer. This does nothing if the timer isn't pending."""
        self._out((CancelTimer, t))

    def note(self, name: str, data: Any = None) -> None:
        """Record a note in the trace, for views and checkers to read.

        Args:
            name: The kind of note, such as "leader" or "applied".
            data: A value to record with the note.
        """
        try:
            data = copy_value(data)
        except BadValue as error:
            raise BadValue(f"{self} can't record the note {name!r}. {error}") from None
        self._out((Note, name, data))

    def choose(self, options: Sequence[T]) -> T:
        """Pick one of several options. Handlers must use this instead of the `random` module.

        The simulator picks at random based on its seed, and the model checker tries every option.

        Args:
            options: A nonempty list or tuple.

        Raises:
            BadValue: `options` is empty, or is a set or dict.
        """
        if not options or isinstance(options, (set, frozenset, dict)):
            raise BadValue(
                f"{self} can't choose from {options!r}. Pass a list or tuple with at least one "
                "option. If you have a set, sort it first."
            )
        return (self._env or self._now()).choose(options)

    @property
    def now_ms(self) -> int:
        """The time in ms on this node's clock, which may be skewed. Available only in handlers."""
        return self._now().now_ms

    def _sealed(self, m: T) -> T:
        try:
            return cast(T, sealed(m))
        except BadValue as error:
            raise BadValue(f"{self} can't use this {type(m).__name__}. {error}") from None

    def _out(self, effect: Asked) -> None:
        outbox = self._outbox
        if outbox is None:
            raise BadValue(
                f"{self} tried to send a message, use a timer or add a note outside a handler. Add "
                "the node to a cluster and run the cluster, which calls the handlers for you. To "
                "run it inside another node, declare it there with `component(...)`."
            )
        # Most timers have no fields. The second item of any other effect is a string.
        if getattr(effect[1], "_field_names", None) and not has_immutable_parts(effect[1]):
            timer = timer_for_engine(self, effect[1], is_set=effect[0] is SetTimer)
            effect = (effect[0], timer, *effect[2:])
        outbox.append(effect)

    def _now(self) -> Env:
        if self._env is None:
            raise BadValue(
                f"{self} can use now_ms and choose only inside a handler. Move the call into one."
            )
        return self._env
