"""The puzzle of chapter 1: a backup that tidies up its log after a restart.

Source: Apache Kafka, KIP-101, "Alter Replication Protocol to use Leader Epoch rather than High
Watermark for Truncation", first scenario. `final` is Kafka's high watermark.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any

from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import Message, Node, NodeId, durable
from clusterlab.course.game_levels.failover import ServerStyle, west_leads
from clusterlab.course.game_levels.shop import (
    TICKET,
    Buy,
    buy,
    customers,
    has_ticket,
    lab,
    sold_twice,
    try_again,
)
from clusterlab.game.frames import NodeFrame
from clusterlab.game.level import Fix, Job, Level
from clusterlab.game.position import Turn
from clusterlab.game.powers import Powers, faults
from clusterlab.game.style import mark_if_replaced, name_of
from clusterlab.protocols.log_shipping import LogGap, Replicate, ReplicateDue
from clusterlab.protocols.primary_backup import PartnerSilent, Vouch, Witness, Witnessed
from clusterlab.protocols.records import PRIMARY, Record

PAIRS = (("west", "east"), ("east", "west"))


class Final(Message):
    """Primary to backup: these records are committed."""

    records: tuple[Record, ...]


class MarksSalesFinal(Witnessed):
    """Remembers how much of its log is committed, and tells the backup."""

    final: int = durable(0)

    def on_start(self) -> None:
        self.recover()
        super().on_start()
        self.send(self.partner, LogGap(self.epoch))

    def recover(self) -> None:
        """Keep the whole log."""

    def commit(self, length: int) -> None:
        super().commit(length)
        if length > self.final:
            self.final = length
            self.send(self.partner, Final(self.log[:length]))

    def on_final(self, src: NodeId, m: Final) -> None:
        if self.log[: len(m.records)] == m.records:
            self.final = max(self.final, len(m.records))


class DiscardsPendingOrders(MarksSalesFinal):
    """Keeps only the final records after a restart."""

    def recover(self) -> None:
        self.log = self.log[: self.final]


class SendsFinalFirst(DiscardsPendingOrders):
    """Tells the backup that a sale is final before it tells the customer."""

    def commit(self, length: int) -> None:
        if length > self.final:
            self.final = length
            self.send(self.partner, Final(self.log[:length]))
        super().commit(length)


class StaysBackupAfterARestart(DiscardsPendingOrders):
    """Never takes over once it has been restarted."""

    starts: int = durable(0)

    def take_over(self) -> None:
        if self.starts == 1:
            super().take_over()

    def on_start(self) -> None:
        self.starts += 1
        super().on_start()


def _cluster(server: type[MarksSalesFinal], **options: Any) -> list[Node]:
    options |= {"spec": TICKET, "witness": "witness"}
    servers = [server(name, partner=partner, **options) for name, partner in PAIRS]
    return [*servers, Witness("witness"), *customers(ada="west", bob="east")]


def _buyers(records: tuple[Record, ...]) -> list[str]:
    return [name_of(record.client) for record in records if record.client]


def _orders(records: tuple[Record, ...]) -> str:
    names = _buyers(records)
    owners = join_with_and(f"{name}'s" for name in names)
    return f"{owners} orders" if len(names) > 1 else f"{owners} order"


class _Style(ServerStyle):
    def facts(self, node: Any) -> list[tuple[str, str]]:
        if self.is_client(node):
            return []
        if isinstance(node, Witness):
            return [("told of", "no orders")]
        final = _buyers(node.log[: node.final])
        orders = [(name, "final" if name in final else "pending") for name in _buyers(node.log)]
        return orders or [("orders", "none")]

    def annotate(self, frame: NodeFrame, nodes: Mapping[NodeId, Any]) -> None:
        node = nodes[frame["id"]]
        mark_if_replaced(frame, nodes)
        if isinstance(node, Witness) and node.length:
            logs = (nodes[name].log[: node.length] for name, _ in PAIRS)
            log = next((log for log in logs if log and log[-1].epoch == node.last), ())
            frame["facts"] = [("told of", join_with_and(_buyers(log)) or "no orders")]

    def wording(self, message: Message) -> str:
        match message:
            case Replicate(records=records):
                return f"Copy: {_orders(records)}" if _buyers(records) else ""
            case Final(records=records):
                return f"Final: {_orders(records)}" if _buyers(records) else ""
            case Vouch():
                return "I'm on my own"
        return super().wording(message)

    def server_reaction(self, before: Any, after: Any) -> str:
        if isinstance(after, Witness):
            has_noted = (after.last, after.length) != (before.last, before.length)
            return "notes what the primary has" if has_noted else ""
        if after.role != before.role:
            return super().server_reaction(before, after)
        if len(_buyers(after.log)) < len(_buyers(before.log)):
            return "discards a pending order"
        if after.role == PRIMARY:
            return ""
        if _buyers(after.log) != _buyers(before.log):
            return "saves the order"
        is_final = _buyers(after.log[: after.final]) != _buyers(before.log[: before.final])
        return "marks the order as final" if is_final else ""


def _let_time_pass(turn: Turn) -> None:
    """Let a primary send a heartbeat, and let a server time out if it gets none."""
    for name, partner in PAIRS:
        is_idle = not any(m.src == name and isinstance(m.msg, Replicate) for m in turn.messages)
        if is_idle and turn.can_reach(name, partner):
            turn.fire(name, ReplicateDue)
            turn.settle()
    for name, partner in PAIRS:
        has_primary = PRIMARY in (turn.node(name).role, turn.node(partner).role)
        if not (has_primary and turn.can_reach(name, partner)):
            turn.fire(name, PartnerSilent)
            turn.settle()


def _bob_buys_after_two_crashes(turn: Turn) -> None:
    turn.crash("east")
    turn.restart("east")
    turn.settle()
    turn.crash("west")
    _let_time_pass(turn)
    turn.submit("bob", Buy("bob"))


PUZZLE = Level(
    id="clean-start",
    title="A clean start",
    rules=(
        (
            "The primary saves each order on disk as pending, and sends the backup a copy to save. "
            "The first order gets the ticket."
        ),
        (
            "Once the backup has saved it, the primary marks the order as final, answers the "
            "customer, and tells the backup to mark it too."
        ),
        (
            "A server that restarts is a backup. It keeps only its final orders, and fetches the "
            "others from the primary again."
        ),
        (
            "A primary that can't reach the backup tells the witness which orders it has. If the "
            "witness answers, it goes on selling alone."
        ),
        (
            "A backup that can't reach the primary asks the witness to let it take over. The "
            "witness agrees if the backup has everything that the witness was told about."
        ),
    ),
    controls="Copies and “final” messages wait until you deliver them. Other messages arrive at "
    "once, and servers notice a failure at once. A crash, a partition or a dropped message costs "
    "one fault. A new partition replaces the previous one.",
    situation="This shop has a disk, a witness and synchronous replication. One of its rules is "
    "still unsafe.",
    goal="Sell the last ticket twice.",
    damage=sold_twice,
    nodes=partial(_cluster, DiscardsPendingOrders),
    setup=west_leads,
    powers=Powers(
        orders=(buy("ada"), buy("bob")),
        timeouts=(try_again("ada", "bob")._replace(times=1),),
        crashable=("west", "east", "witness"),
        can_restart=True,
        sides=(("west",), ("east",), ("witness",)),
        can_heal=True,
        holds=lambda m: isinstance(m, Replicate | Final) and bool(_buyers(m.records)),
        drops=1,
        budgets=(faults(3),),
        background=_let_time_pass,
    ),
    style=_Style(),
    hints=(
        (
            "Look for a moment at which Ada has her ticket, but the two servers describe her order "
            "differently."
        ),
        "A restart makes East forget an order that is still pending there.",
        "West tells the witness as soon as East is gone, unless it can't reach the witness.",
    ),
    name="Unsafe log truncation",
    explanation="A backup always learns late that an order is final, so “pending” may mean "
    "“already sold”. Apache Kafka could lose confirmed messages in this way, and changed its "
    "replication protocol in KIP-101.",
    fixes=(
        Fix(
            "final-first",
            "Send “final” to the backup before confirming the sale.",
            partial(_cluster, SendsFinalFirst),
            "A message that is sent first doesn't have to arrive first, or at all.",
            "You still decide when “final” arrives.",
        ),
        Fix(
            "stay-backup",
            "Never let a server take over once it has restarted.",
            partial(_cluster, StaysBackupAfterARestart),
            "Every server restarts sooner or later, and then there is no failover anymore.",
        ),
        Fix(
            "keep",
            "After a restart, keep the pending orders as well.",
            partial(_cluster, MarksSalesFinal),
            "The backup has acknowledged those orders, so only a newer primary may overrule them. "
            "In return, an order that was never confirmed may still take effect after a failover.",
        ),
    ),
    job=Job(
        "sell the ticket if East restarts, and West crashes later",
        _bob_buys_after_two_crashes,
        lambda state: has_ticket(state, "bob"),
    ),
    lab=lab("10_replication", "Replication"),
)
