"""The puzzle of chapter 2: a hint that outlives a tombstone.

Source: Apache Cassandra's documentation, "Tombstones", which calls the result a zombie.
"""

from collections.abc import Mapping
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.core.history import Outcome
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile
from clusterlab.core.spec import Get, Put
from clusterlab.course.game_levels.cap import ReportsErrors
from clusterlab.course.game_levels.shop import Customer, ShopStyle, lab
from clusterlab.game.frames import NodeFrame
from clusterlab.game.level import Fix, Job, Level
from clusterlab.game.position import Damage, Turn
from clusterlab.game.powers import Order, Powers, faults
from clusterlab.protocols.client import Reply, Request
from clusterlab.protocols.dynamo.messages import (
    Abandon,
    Fetch,
    Fetched,
    HandedOff,
    HandOff,
    HintsDue,
    ReplicaWrite,
    ReplicaWriteAck,
    Ticket,
)
from clusterlab.protocols.dynamo.versions import Version

SERVERS = ("n1", "n2", "n3")
KEY, POPCORN, TOMBSTONE = "cart", "popcorn", "tombstone"
ADD = Order("ada", Put(KEY, POPCORN), "Add popcorn", "adds popcorn")
REMOVE = Order("bob", Put(KEY, TOMBSTONE), "Remove it", "removes the popcorn")
LOOK = Order("bob", Get(KEY), "View cart", "views the cart")


class Purge(Message):
    """Every server has stored this tombstone, so it can be deleted."""

    tombstone: tuple[Version, ...]


class GracePeriodOver(Timer):
    """Every server has had a tombstone for ten days."""

    tombstone: tuple[Version, ...]


class KeepsHints(ReportsErrors):
    """Keeps each change as a hint for every server that hasn't acknowledged it yet."""

    latest_write: tuple[Version, ...] = durable(())

    def preference_list(self, key: str) -> tuple[NodeId, ...]:
        """Ask the servers in the order of their names."""
        return self.members

    def on_fetch(self, src: NodeId, m: Fetch) -> None:
        """Answer without looking at the hints for other servers."""
        self.send(src, Fetched(m.number, self.versions.get(m.key, ())))

    def write(self, number: Ticket, versions: tuple[Version, ...]) -> None:
        self.latest_write = versions
        self.hints = {(peer, KEY): versions for peer in self.members if peer != self.id}
        self.set_timer(HintsDue(), self.hint_ms)
        super().write(number, versions)

    def on_replica_write_ack(self, src: NodeId, m: ReplicaWriteAck) -> None:
        super().on_replica_write_ack(src, m)
        self.on_handed_off(src, HandedOff(KEY, self.latest_write))

    def on_handed_off(self, src: NodeId, m: HandedOff) -> None:
        had_hints = bool(self.hints)
        super().on_handed_off(src, m)
        if had_hints and not self.hints and m.versions[0].value == TOMBSTONE:
            self.all_have(m.versions)

    def all_have(self, tombstone: tuple[Version, ...]) -> None:
        """Keep the tombstone."""

    def on_purge(self, src: NodeId, m: Purge) -> None:
        if self.versions.get(KEY) == m.tombstone:
            del self.versions[KEY]


class PurgesTombstones(KeepsHints):
    """Deletes a tombstone once every server has stored it."""

    def all_have(self, tombstone: tuple[Version, ...]) -> None:
        self.broadcast(Purge(tombstone), self.members)


class PurgesLater(KeepsHints):
    """Deletes a tombstone ten days after every server has stored it."""

    def all_have(self, tombstone: tuple[Version, ...]) -> None:
        self.set_timer(GracePeriodOver(tombstone), 10 * 24 * 3_600_000)

    def on_grace_period_over(self, t: GracePeriodOver) -> None:
        self.broadcast(Purge(t.tombstone), self.members)


class Shopper(Customer):
    """Remembers which of its operations have succeeded."""

    succeeded: tuple[Message, ...] = volatile(())

    def end(self, outcome: Outcome, value: Any) -> None:
        if outcome == "ok" and self.operation is not None:
            self.succeeded += (self.operation,)
        super().end(outcome, value)


def _cluster(server: type[KeepsHints], **changes: Any) -> list[Node]:
    options: dict[str, Any] = {"r": 2, "w": 2, "order": "counter", "read_repair": False}
    shoppers = [Shopper("ada", servers=("n1",)), Shopper("bob", servers=("n2",))]
    return [*server.group(3, **options | changes), *shoppers]


def _words(versions: tuple[Version, ...]) -> str:
    return f"{versions[0].value} v{versions[0].tag[0]}" if versions else "nothing"


class _Style(ShopStyle):
    def facts(self, node: Any) -> list[tuple[str, str]]:
        if self.is_client(node):
            return []
        hints = [
            (f"copy for {home}", _words(kept)) for (home, _), kept in sorted(node.hints.items())
        ]
        return [("has", _words(node.versions.get(KEY, ()))), *hints]

    def annotate(self, frame: NodeFrame, nodes: Mapping[NodeId, Any]) -> None:
        node = nodes[frame["id"]]
        if isinstance(node, Shopper) and node.answer == ("ok", None) and node.operation is None:
            reports = {ADD.operation: "I added it.", REMOVE.operation: "I removed it."}
            frame["says"] = reports.get(node.succeeded[-1], "It's empty.")

    def answer_words(self, outcome: Outcome, value: Any) -> tuple[str, str]:
        if outcome != "ok":
            return "I only got an error.", "gets an error"
        if value == POPCORN:
            return "There's popcorn!", "sees popcorn"
        return "It's empty.", "sees that it's empty" if value else ""

    def wording(self, message: Message) -> str:
        match message:
            case Request(operation=operation):
                return next(o.label for o in (ADD, REMOVE, LOOK) if o.operation == operation)
            case Reply(result=result):
                return {POPCORN: "Popcorn", TOMBSTONE: "Empty"}.get(result, "Done")
            case Fetched(versions=versions):
                return f"I have {_words(versions)}"
            case ReplicaWrite(versions=versions) | HandOff(versions=versions):
                return f"Store {_words(versions)}"
            case Purge():
                return "Delete the tombstone"
        is_routine = type(message).__name__ in ("Fetch", "ReplicaWriteAck", "HandedOff")
        return "" if is_routine else super().wording(message)

    def server_reaction(self, before: Any, after: Any) -> str:
        old, new = (server.versions.get(KEY, ()) for server in (before, after))
        if new != old and not new:
            action = "stores and then deletes" if old[0].value == POPCORN else "deletes"
            return f"{action} the tombstone"
        if len(after.hints) > len(before.hints):
            return f"keeps a copy for {min(after.hints)[0]}"
        return f"stores {_words(new)}" if new != old else ""


def _let_time_pass(turn: Turn) -> None:
    for name in SERVERS:
        if any(turn.can_reach(name, home) for home, _ in turn.node(name).hints):
            turn.fire(name, HintsDue)
            turn.settle()
        turn.fire(name, GracePeriodOver)
        turn.fire(name, Abandon)
        turn.settle()


def _popcorn_is_back(state: GlobalState) -> Damage | None:
    bob = state["bob"]
    if bob.answer != ("ok", POPCORN) or bob.succeeded != (REMOVE.operation, LOOK.operation):
        return None
    if state.ghost[:2] != (("ada", "invoke"), ("ada", "return")):
        return None
    return Damage("Bob removed the popcorn, but it's back in the cart.", ("bob", "n3"))


def _add_without_n3(turn: Turn) -> None:
    turn.crash("n3")
    turn.submit("ada", ADD.operation)


PUZZLE = Level(
    id="zombie",
    title="Night of the living popcorn",
    rules=(
        "Every request needs two of the three servers. Otherwise it fails, and changes nothing.",
        (
            "Each change gets the next version number and goes to all servers. A higher version "
            "replaces a lower one."
        ),
        (
            "If a server misses a change, the sender keeps a copy for it on disk, and hands that "
            "over as soon as it can."
        ),
        (
            "A removal is stored as a marker, called a tombstone. Once all three servers have "
            "stored it, Bob's server tells those that it can reach to delete it."
        ),
        (
            "To show the cart, Bob's server compares its own version with that of the first server "
            "that it can reach (n1, or else n3), and uses the higher one."
        ),
    ),
    controls="All messages arrive at once, if they can. A crash or a partition costs one fault. "
    "A new partition replaces the previous one.",
    situation="Reads and writes use quorums that overlap, so a removed snack should stay removed.",
    goal="Make the popcorn return after Bob removes it.",
    damage=_popcorn_is_back,
    nodes=partial(_cluster, PurgesTombstones),
    powers=Powers(
        orders=(ADD, REMOVE, LOOK),
        crashable=SERVERS,
        can_restart=True,
        sides=tuple((name,) for name in SERVERS),
        can_heal=True,
        budgets=(faults(3),),
        background=_let_time_pass,
    ),
    style=_Style(),
    hints=(
        (
            "An old version is harmless while there is a tombstone. Where could one wait until the "
            "tombstone is gone?"
        ),
        "Let n3 miss Ada's popcorn, so that n1 keeps a copy for it. n3 must get that copy last.",
        (
            "All three servers need the tombstone, but not at the same time. Keep n1 and n3 apart "
            "until n3 has deleted it."
        ),
    ),
    name="Zombie data",
    explanation="Keeping a change for an unreachable server is called hinted handoff. This copy "
    "outlived the tombstone that would have overruled it. Apache Cassandra's manual warns of such "
    "zombies: deleted data that returns once its tombstone is gone.",
    fixes=(
        Fix(
            "forever",
            "Keep every tombstone, even after all servers have it.",
            partial(_cluster, KeepsHints),
            "A late copy now always loses to the tombstone. But deleted data takes up space "
            "forever, so real stores expire tombstones, and have to repair every replica first.",
        ),
        Fix(
            "grace",
            "Wait ten more days before deleting a tombstone.",
            partial(_cluster, PurgesLater),
            "A grace period helps only if no old copy can survive for longer than that.",
            "A server can be unreachable for eleven days.",
        ),
        Fix(
            "repair",
            "When Bob views the cart, update the server that is behind.",
            partial(_cluster, PurgesTombstones, read_repair=True),
            "This is called read repair. Without the tombstone, the popcorn looks like the newest "
            "version, so the repair spreads it.",
            "Which of the two servers seems to be behind?",
        ),
    ),
    job=Job(
        "add a snack while one server is down",
        _add_without_n3,
        lambda state: state["ada"].answer == ("ok", None),
    ),
    lab=lab("11_quorums", "Quorums, Dynamo style"),
    needs_history=True,
)
