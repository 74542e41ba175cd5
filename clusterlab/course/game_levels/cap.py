"""Chapter 2: what replicas that answer during a partition get wrong, and what the others cost."""

from collections.abc import Mapping
from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.core.display.words import join_with_and
from clusterlab.core.history import Outcome
from clusterlab.core.node import Message, Node, NodeId, volatile
from clusterlab.core.spec import Get, Put
from clusterlab.course.game_levels.shop import ShopStyle, customers, lab
from clusterlab.course.game_levels.show_time import (
    ASK_THE_TIME,
    KEY,
    MOVE_THE_SHOW,
    NEW,
    OLD,
    ShowTimeStyle,
    stale_read,
)
from clusterlab.game.frames import NodeFrame
from clusterlab.game.level import Fix, Job, Level, SecondJob
from clusterlab.game.position import Damage, Turn
from clusterlab.game.powers import Order, Powers
from clusterlab.protocols.active_active import ActiveActive, AddItem, Basket, ShareDue
from clusterlab.protocols.client import Refused, Reply, Request
from clusterlab.protocols.dynamo.messages import (
    NO_TICKET,
    Abandon,
    Fetch,
    Fetched,
    ReplicaWrite,
    Synchronize,
    SynchronizeDue,
)
from clusterlab.protocols.dynamo.store import QuorumStore, value_of
from clusterlab.protocols.dynamo.versions import Version

CAP_LAB = lab("12_cap", "CAP and PACELC")


def _time_at(replica: Any) -> str:
    return str(value_of(replica.versions.get(KEY, ())))


class ReplicaStyle(ShowTimeStyle):
    """The words for replicas that store the time of the show."""

    def facts(self, node: Any) -> list[tuple[str, str]]:
        return [] if self.is_client(node) else [("show at", _time_at(node))]

    def wording(self, message: Message) -> str:
        match message:
            case Fetch():
                return "What time do you have?"
            case Fetched(versions=versions):
                return f"I have {value_of(versions)}"
            case ReplicaWrite(versions=versions):
                return f"Store {value_of(versions)}"
            case Synchronize():
                return "Let's compare"
        return "" if type(message).__name__ == "ReplicaWriteAck" else super().wording(message)


def store_the_old_time(turn: Turn) -> None:
    """Give every replica the original time of the show."""
    write = ReplicaWrite(NO_TICKET, KEY, (Version(OLD, (0, "", 0)),))
    for replica in turn.global_state().having("versions"):
        turn.receive(replica.id, replica.id, write)
    turn.keep_only()


def _write_and_read(turn: Turn) -> None:
    for order in (MOVE_THE_SHOW, ASK_THE_TIME):
        turn.submit(order.client, order.operation)
        turn.settle()


def _bob_has_the_new_time(state: GlobalState) -> bool:
    return bool(state["bob"].answer == ("ok", NEW))


# --- A stale read ---------------------------------------------------------------------------------


def two_replicas(r: int = 1, w: int = 1, **options: Any) -> list[Node]:
    """Create West and East with a customer each."""
    members = ("west", "east")
    options = {"read_repair": False, **options}
    replicas = [QuorumStore(name, members=members, n=2, r=r, w=w, **options) for name in members]
    return [*replicas, *customers(ada="west", bob="east")]


def _compare_replicas(turn: Turn) -> None:
    turn.fire("west", SynchronizeDue)


STALE_READ = Level(
    id="stale-read",
    title="Old news",
    primer="Ada runs the show, and Bob has a ticket. A replica is a server that keeps its own copy "
    "of the data.",
    situation="West and East both answer at once, and pass each change on to the other.",
    goal="Once Ada has moved the show, tell Bob the old time.",
    damage=stale_read,
    nodes=two_replicas,
    setup=store_the_old_time,
    powers=Powers(
        orders=(MOVE_THE_SHOW, ASK_THE_TIME), sides=(("west",),), background=_compare_replicas
    ),
    style=ReplicaStyle(),
    hints=(
        "East must not hear about the change.",
        "Bob has to ask after Ada has her confirmation. Until then, the old time is correct.",
    ),
    name="Stale read",
    explanation="Bob asked after Ada's change was confirmed, but still got the old time. A system "
    "in which this never happens behaves like a single copy, and is called linearizable, or "
    "strongly consistent.",
    fixes=(
        Fix(
            "sync",
            "Make the servers compare their data every millisecond.",
            partial(two_replicas, synchronize_ms=1),
            "Comparing more often shortens the lag, but nothing crosses a partition.",
            "How often the servers try doesn't matter if the link is down.",
        ),
        Fix(
            "write-both",
            "Confirm a change only after both servers have it.",
            partial(two_replicas, w=2),
            "During a partition, Ada's change stays unconfirmed, so the old time is still correct. "
            "Answers are never stale (consistency), but some requests have to wait (less "
            "availability).",
        ),
        Fix(
            "read-both",
            "Answer a question only after asking both servers.",
            partial(two_replicas, r=2),
            "Answers are never stale (consistency), but during a partition, nobody gets an answer "
            "(less availability).",
        ),
    ),
    job=Job("tell Bob the new time when the link is up", _write_and_read, _bob_has_the_new_time),
    lab=CAP_LAB,
    checked_timers={SynchronizeDue: 1},
    needs_history=True,
)


# --- A lost update --------------------------------------------------------------------------------

SNACKS = {"ada": "popcorn", "bob": "soda"}


class ClockTick(Message):
    """Sets a server's clock, because time stands still in the game."""

    minute: int


class LaterCartWins(ActiveActive):
    """Keeps the cart that was changed last, according to perfectly synchronized clocks."""

    minute: int = volatile(0)  # display only

    def on_clock_tick(self, src: NodeId, m: ClockTick) -> None:  # display only
        self.minute = m.minute

    def on_request(self, src: NodeId, m: Request) -> None:
        self.stamp = max(self.stamp, self.minute)
        super().on_request(src, m)

    def merge(self, src: NodeId, m: Basket) -> tuple[str, ...]:
        return m.items if (m.stamp, src) > (self.stamp, self.id) else self.items


class FullerCartWins(ActiveActive):
    """Keeps the cart with more items."""

    def merge(self, src: NodeId, m: Basket) -> tuple[str, ...]:
        return m.items if (len(m.items), src) > (len(self.items), self.id) else self.items


class KeepsItsOwnCart(ActiveActive):
    """Never overwrites its cart."""

    def merge(self, src: NodeId, m: Basket) -> tuple[str, ...]:
        return self.items


def _two_carts(server: type[ActiveActive]) -> list[Node]:
    servers = [server("west", partner="east"), server("east", partner="west")]
    return [*servers, *customers(ada="west", bob="east")]


class _CartStyle(ShopStyle):
    def facts(self, node: Any) -> list[tuple[str, str]]:
        if self.is_client(node):
            return []
        facts = [("cart", ", ".join(node.items) or "empty")]
        if isinstance(node, LaterCartWins) and node.stamp:
            facts.append(("changed at", f"6:{node.stamp:02}"))
        return facts

    def annotate(self, frame: NodeFrame, nodes: Mapping[NodeId, Any]) -> None:
        if frame["kind"] == "server":  # neither is in charge, so neither has a crown
            frame.update({"role": "replica", "title": "replica"})

    def says(self, node: Any) -> str:
        return f"I added {SNACKS[node.id]}." if node.answer else super().says(node)

    def answer_words(self, outcome: Outcome, value: Any) -> tuple[str, str]:
        return "", ""

    def wording(self, message: Message) -> str:
        match message:
            case Request(operation=AddItem(item=item)):
                return f"Add {item}"
            case Basket(items=items):
                return f"My cart has {join_with_and(items)}" if items else ""
        return super().wording(message)

    def server_reaction(self, before: Any, after: Any) -> str:
        if lost := [item for item in before.items if item not in after.items]:
            return f"throws away the {lost[0]}"
        return f"now has {join_with_and(after.items)}" if after.items != before.items else ""


def _share_carts(turn: Turn) -> None:
    for name in ("west", "east"):
        if isinstance(turn.states[name].node, LaterCartWins):
            orders = sum(turn.node(customer).answer is not None for customer in SNACKS)
            turn.receive(name, name, ClockTick(orders))
        turn.fire(name, ShareDue)


def _ada_adds_popcorn(turn: Turn) -> None:
    turn.submit("ada", AddItem(SNACKS["ada"]))
    turn.settle()
    _share_carts(turn)


def _item_has_vanished(state: GlobalState) -> Damage | None:
    stored = {item for server in state.having("items") for item in server.items}
    for name, item in SNACKS.items():
        if state[name].answer and item not in stored:
            sentence = f"{name.capitalize()} added {item}, but neither server has it anymore."
            return Damage(sentence, (name, "west", "east"))
    return None


LOST_UPDATE = Level(
    id="cart",
    title="Where's my snack?",
    situation="Ada and Bob share a cart, and if the two copies differ, the one changed last wins.",
    goal="Make a snack vanish from the cart.",
    damage=_item_has_vanished,
    nodes=partial(_two_carts, LaterCartWins),
    powers=Powers(
        orders=tuple(
            Order(name, AddItem(item), f"Add {item}", f"adds {item}")
            for name, item in SNACKS.items()
        ),
        sides=(("west",),),
        can_heal=True,
        background=_share_carts,
    ),
    style=_CartStyle(),
    hints=(
        "Give the two servers different carts.",
        "You can now heal a partition. The servers then have to agree on one cart.",
    ),
    name="Lost update",
    explanation="Both sides accepted a write during the partition. The rule “last write wins” "
    "resolved the conflict by silently discarding one of them.",
    fixes=(
        Fix(
            "fuller",
            "If the carts differ, keep the one with more items.",
            partial(_two_carts, FullerCartWins),
            "Any rule that picks one cart loses whatever was only in the other.",
            "One of the two carts still has to lose.",
        ),
        Fix(
            "own",
            "If the carts differ, let each server keep its own.",
            partial(_two_carts, KeepsItsOwnCart),
            "Nothing is lost, but the replicas never converge.",
        ),
        Fix(
            "union",
            "If the carts differ, keep the items from both.",
            partial(_two_carts, ActiveActive),
            "Data whose copies can always be merged is called a CRDT (conflict-free replicated "
            "data type). It stays available during a partition, but removing an item takes extra "
            "bookkeeping, and no merge can undo selling a ticket twice.",
        ),
    ),
    job=Job(
        "show Bob what Ada adds when the link is up",
        _ada_adds_popcorn,
        lambda state: SNACKS["ada"] in state["east"].items,
    ),
    lab=lab("13_convergence", "Convergence: CRDTs"),
    checked_timers={ShareDue: 4},
)


# --- Quorums --------------------------------------------------------------------------------------


def numbered_replicas(
    size: int, r: int, w: int, server: type[QuorumStore] = QuorumStore
) -> list[Node]:
    """Create replicas, of which Ada uses n1 and Bob uses n3."""
    replicas = server.group(size, n=size, r=r, w=w, read_repair=False)
    return [*replicas, *customers(ada="n1", bob="n3")]


def _write_and_read_without_n2(turn: Turn) -> None:
    turn.crash("n2")
    _write_and_read(turn)


QUORUMS = Level(
    id="quorums",
    title="Two out of three",
    primer="A quorum is a group of servers that is large enough to handle a request. A crashed "
    "server keeps its data.",
    situation="Ada's change needs a quorum of two of the three servers, but any one server can "
    "answer Bob.",
    goal="Give Bob an outdated time, without a partition.",
    damage=stale_read,
    nodes=partial(numbered_replicas, 3, r=1, w=2),
    setup=store_the_old_time,
    powers=Powers(
        orders=(MOVE_THE_SHOW, ASK_THE_TIME), crashable=("n1", "n2", "n3"), can_restart=True
    ),
    style=ReplicaStyle(),
    hints=(
        "Ada's change needs only two servers, so one server can miss it.",
        "A server misses every change while it is down, and Bob asks n3.",
    ),
    name="Quorums that don't overlap",
    explanation="Two servers stored the change, and Bob asked the third. A read is only sure to "
    "meet a write if the read quorum R and the write quorum W add up to more than the N servers: R "
    "+ W > N.",
    fixes=(
        Fix(
            "overlap",
            "Ask two of the three servers, and use the newer answer.",
            partial(numbered_replicas, 3, r=2, w=2),
            "Any two of three servers include one that has the change, because 2 + 2 > 3. But "
            "every answer now waits for a second server.",
        ),
        Fix(
            "four",
            "Add a fourth server, and store each change on three.",
            partial(numbered_replicas, 4, r=1, w=3),
            "Three of four servers still leave one out, and Bob may ask that one.",
            "One server can still miss the change.",
        ),
        Fix(
            "all",
            "Confirm a change only after all three servers have it.",
            partial(numbered_replicas, 3, r=1, w=3),
            "Reads are never stale, but any one crash stops all changes. The third server was "
            "added so that the system survives a crash.",
        ),
    ),
    job=Job(
        "confirm a change while one server is down",
        _write_and_read_without_n2,
        lambda state: state["ada"].answer is not None,
    ),
    lab=lab("11_quorums", "Quorums, Dynamo style"),
    needs_history=True,
)


# --- The theorem ----------------------------------------------------------------------------------


class ReportsErrors(QuorumStore):
    """Tells the client when it can't reach a quorum."""

    def on_abandon(self, t: Abandon) -> None:
        job = self.jobs[t.number]
        is_read = isinstance(job.operation, Get)
        self.send(job.client, self.last_resort(job) if is_read else self.error(job.serial))
        super().on_abandon(t)

    def error(self, serial: int) -> Message:
        return Refused(serial, "Error: no majority")

    def own_copy(self, read: Any) -> Any:
        return value_of(self.versions.get(read.operation.key, ()))

    def last_resort(self, read: Any) -> Message:
        """Return the answer to a read that has no quorum."""
        return self.error(read.serial)


class Guesses(ReportsErrors):
    """Answers from its own copy when it can't reach a quorum."""

    def last_resort(self, read: Any) -> Message:
        return Reply(read.serial, self.own_copy(read))


class GuessesWithAWarning(ReportsErrors):
    """Answers from its own copy, and says that the answer may be stale."""

    def last_resort(self, read: Any) -> Message:
        return Reply(read.serial, f"{self.own_copy(read)}, probably")


def _give_up(turn: Turn) -> None:
    for name in ("n1", "n3"):
        turn.fire(name, Abandon)


def _bob_asks_during_a_partition(turn: Turn) -> None:
    turn.partition("n3", "bob")
    turn.submit("bob", ASK_THE_TIME.operation)
    turn.settle()
    _give_up(turn)


def _bob_asks_for_a_ticket_that_is_gone(turn: Turn) -> None:
    for name in turn.global_state().having("versions"):
        offer = Version("for sale", (0, "", 0))
        turn.receive(name.id, name.id, ReplicaWrite(NO_TICKET, "ticket", (offer,)))
    turn.partition("n3", "bob")
    for customer, operation in (("ada", Put("ticket", "sold")), ("bob", Get("ticket"))):
        turn.submit(customer, operation)
        turn.settle()
    _give_up(turn)


def _bob_is_let_down(state: GlobalState) -> Damage | None:
    if state["bob"].answer and state["bob"].answer[0] == "fail":
        return Damage("Every server is running, but Bob can't get an answer.", ("bob", "n3"))
    return stale_read(state)


CAP = Level(
    id="cap",
    title="Pick your poison",
    primer="A majority is more than half of the servers. Without one, these servers report an "
    "error instead of waiting.",
    situation="To prevent stale answers, every request now needs two of the three servers.",
    goal="Give Bob an error, or mislead him.",
    damage=_bob_is_let_down,
    nodes=partial(numbered_replicas, 3, 2, 2, ReportsErrors),
    setup=store_the_old_time,
    powers=Powers(
        orders=(MOVE_THE_SHOW, ASK_THE_TIME), sides=(("n1",), ("n2",), ("n3",)), background=_give_up
    ),
    style=ReplicaStyle(),
    hints=(
        "You can't mislead Bob this time, so go for the error.",
        "Bob's server can't answer without hearing from another server.",
    ),
    name="The CAP theorem",
    explanation="During a partition (P), a server that is cut off can't know whether the data has "
    "changed. It has to give up either consistency (C), by risking a stale answer, or availability "
    "(A), by not answering.",
    fixes=(
        Fix(
            "guess",
            "Without a majority, answer from the server's own copy.",
            partial(numbered_replicas, 3, 2, 2, Guesses),
            "You have chosen availability, so stale reads are back. No design avoids both.",
            "Bob always gets an answer now, so make it a wrong one.",
        ),
        Fix(
            "five",
            "Add two more servers, so that a majority is easier to find.",
            partial(numbered_replicas, 5, 3, 3, ReportsErrors),
            "More servers survive more crashes, but a minority is still a minority.",
            "Bob's server still needs other servers.",
        ),
        Fix(
            "wait",
            "Without a majority, wait for as long as the partition lasts.",
            partial(numbered_replicas, 3, 2, 2),
            "You have chosen consistency, as etcd does. That is the right choice for "
            "many jobs, but this one needs an answer.",
        ),
        Fix(
            "warn",
            "Without a majority, answer with a warning that it may be old.",
            partial(numbered_replicas, 3, 2, 2, GuessesWithAWarning),
            "You haven't beaten CAP. The answer can be stale, and you have stopped promising "
            "otherwise. That is fine for a show's time, but the shop has a second job.",
        ),
    ),
    job=Job(
        "tell Bob a time during a partition",
        _bob_asks_during_a_partition,
        lambda state: state["bob"].answer is not None,
    ),
    useless_title="Consistent, but unavailable",
    second_job=SecondJob(
        Job(
            "keep Bob from being offered a ticket that Ada bought during a partition",
            _bob_asks_for_a_ticket_that_is_gone,
            lambda state: (
                state["ada"].answer == ("ok", None) and "for sale" not in str(state["bob"].answer)
            ),
        ),
        "The same servers also sell the last ticket. Which design would you choose for that?",
        "An old show time is a nuisance, but a seat that is sold twice is a broken promise. The "
        "time needs availability, and the ticket needs consistency, so real systems choose for "
        "each operation.",
    ),
    lab=CAP_LAB,
    checked_timers={Abandon: 2},
    needs_history=True,
)
