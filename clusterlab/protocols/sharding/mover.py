"""The mover, which migrates slots one at a time and may crash at any point.

Every step is idempotent. After a crash, the restarted mover or its replacement simply starts the
current move again, so a mover only has to persist the number of completed moves.
"""

from typing import Any, Self

from clusterlab.core.display import draw
from clusterlab.core.node import Delay, Node, NodeId, Timer, durable, volatile
from clusterlab.protocols.sharding.messages import Freeze, Frozen, Install, Installed, Outdated
from clusterlab.protocols.sharding.slots import Move


class Copied(Timer, says="Finish the transfer"):
    """Fires when the slot's data has been transferred."""


class StepOverdue(Timer, says="Time out and restart the move"):
    """Fires when a server hasn't replied in time."""


class Mover(Node):
    """Executes a plan of slot moves.

    Each move freezes a slot on its old server and then installs the slot on its new server.

    Args:
        plan: The moves to make, as returned by `slots.moves`.
        copy_ms: How long it takes to transfer a slot's data.
        retry_ms: How long to wait for a reply before restarting the move.
    """

    plan: tuple[Move, ...]
    copy_ms: Delay = 0
    retry_ms: int = 500

    done: int = durable(0)
    carries: Frozen | None = volatile(None)
    replaced: bool = volatile(False)

    def on_start(self) -> None:
        """Start the plan, or restart the move that a crash interrupted."""
        self.start_move()

    def start_move(self) -> None:
        """Start the next move by asking the old owner to freeze the slot."""
        self.carries = None
        if self.done < len(self.plan):
            number, slot, src, dst = self.plan[self.done]
            self.send(src, Freeze(number, slot, dst))
            self.set_timer(StepOverdue(), self.retry_ms)
        else:
            self.cancel_timer(StepOverdue())

    def on_step_overdue(self, t: StepOverdue) -> None:
        """Restart the move, which is safe because every step is idempotent."""
        self.start_move()

    def is_current_move(self, number: int, slot: int) -> bool:
        """Whether a reply belongs to the move in progress."""
        current = self.plan[self.done : self.done + 1]
        return not self.replaced and (number, slot) in [move[:2] for move in current]

    def on_frozen(self, src: NodeId, m: Frozen) -> None:
        """Start transferring the frozen slot's data to its new owner."""
        if self.is_current_move(m.number, m.slot) and self.carries is None:
            self.carries = m
            if self.copy_ms:
                self.cancel_timer(StepOverdue())
                self.set_timer(Copied(), self.copy_ms)
            else:
                self.install()

    def on_copied(self, t: Copied) -> None:
        """Install the slot, now that its data has been transferred."""
        self.install()

    def install(self) -> None:
        """Send the slot's data to its new owner."""
        if self.carries is not None:
            number, slot = self.carries.number, self.carries.slot
            move = self.plan[self.done]
            self.send(move.dst, Install(number, slot, self.carries.values, self.carries.answers))
            self.set_timer(StepOverdue(), self.retry_ms)

    def on_installed(self, src: NodeId, m: Installed) -> None:
        """Record the move as complete, and start the next move."""
        if self.is_current_move(m.number, m.slot):
            self.done += 1
            self.start_move()

    def on_outdated(self, src: NodeId, m: Outdated) -> None:
        """Stop, because a mover with a newer configuration has taken over."""
        if self.is_current_move(m.number, m.slot):
            self.replaced = True
            self.cancel_timer(StepOverdue())

    def status(self) -> dict[str, Any]:
        if self.replaced:
            label = "replaced"
        elif self.done == len(self.plan):
            label = "done"
        else:
            label = f"moving slot {self.plan[self.done].slot}"
        return {"role": "mover", "epoch": 0, "label": label}

    def describe_change(self, name: str, before: Self) -> str | None:
        if name == "done" and self.done > before.done:
            number, slot, _, dst = self.plan[before.done]
            return f"has moved slot {slot} to {dst} (configuration {number})"
        return "" if name == "carries" else None

    def drawing(self) -> list[draw.Figure]:
        moves = [
            draw.Item(
                move.slot,
                "active" if self.carries and move.slot == self.carries.slot else "pending",
                note=f"{move.src}→{move.dst}",
            )
            for move in (() if self.replaced else self.plan[self.done :])
        ]
        return [draw.Items("slots to move", moves)]
