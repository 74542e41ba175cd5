"""How a checker or a game follows a world's run, without being part of the world."""

from collections.abc import Sequence

from clusterlab.core.faults import Fault
from clusterlab.core.node import Message, NodeId, RawEffect
from clusterlab.sim.host import Entry, Host


class Observer:
    """Override the methods that you need, and add the object to `World.observers`.

    An exception from a method ends the call that drives the world.
    """

    def before_step(self, host: Host, src: NodeId | None, m: Message | None) -> None:
        """A node is about to take a step. A timer has no `src`, and a start has no `m` either."""

    def after_send(self, entry: Entry) -> None:
        """A node has put a message in flight, unless it is a duplicate or may overtake others."""

    def after_crash(self, host: Host) -> None:
        """A node has crashed, through a fault or an error, possibly in the middle of a step."""

    def after_step(
        self, host: Host, src: NodeId | None, m: Message | None, effects: Sequence[RawEffect]
    ) -> None:
        """A step has ended without an error. `effects` are those that were performed."""

    def after_fault(self, fault: Fault) -> None:
        """A fault has taken effect between two steps."""

    def after_change(self) -> None:
        """The world has changed between two steps, through a loss, a duplicate or any fault.

        This method and `after_step` together see every state that the world passes through.
        """
