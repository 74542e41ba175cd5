"""Exercises for lab 18: planning a rebalance, and migrating a slot."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any

from clusterlab.core.display.words import pluralize
from clusterlab.core.effects import Effect, Send
from clusterlab.core.network import Network
from clusterlab.core.node import Deliver, Event, Node, NodeId, Start
from clusterlab.core.spec import Get
from clusterlab.exercises.assertions import same
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.searches import ModelCheck
from clusterlab.exercises.unit_tests import (
    Case,
    Crash,
    GeneratedTests,
    UnitTest,
    in_every_case,
    with_handler_context,
)
from clusterlab.experiments.sharding.models import (
    BACK,
    THERE,
    mover_crash_model,
    one_slot,
    slot_model,
)
from clusterlab.histories.models import AppendText, TextStore
from clusterlab.protocols.client import Request, counting_writes
from clusterlab.protocols.sharding import Mover, SlotClient, SlotServer, moves_between
from clusterlab.protocols.sharding.messages import Answers, Freeze, Install, Pairs
from clusterlab.protocols.sharding.slots import Planner, slots_by_server

# --- planning a rebalance ------------------------------------------------------------------------

Owners = Mapping[int, NodeId]
SERVERS = ("n1", "n2", "n10", "eu-1", "eu-2")
"""The names are neither numbered consecutively nor sorted."""


def _describe_slot_counts(owners: Owners, servers: tuple[NodeId, ...]) -> str:
    """Format each server's slot count, as in "n1: 3, n2: 3, n3: 0"."""
    held = slots_by_server(owners, servers)
    return ", ".join(f"{server}: {len(slots)}" for server, slots in held.items())


def fewest_moves(owners: Owners, servers: tuple[NodeId, ...]) -> int:
    """Return the minimum number of moves needed to balance the slots.

    The slots are balanced when the servers' slot counts differ by at most one.
    """
    held = [len(slots) for slots in slots_by_server(owners, servers).values()]
    least, more = divmod(len(owners), len(servers))
    too_many = sum(max(0, count - least - bool(more)) for count in held)
    too_few = sum(max(0, least - count) for count in held)
    return max(too_many, too_few)


@dataclass(frozen=True)
class PlanTest:
    """A test of the learner's plan for the given owners and servers."""

    description: str
    owners: tuple[NodeId, ...]
    """The owner of each slot, starting with slot 0."""
    servers: tuple[NodeId, ...]

    def problem(self, answer: Answer, *, settles: bool = True) -> str:  # noqa: ARG002 - no messages
        """Run the test. Return a description of the failure, or "" if the test passed."""
        before = dict(enumerate(self.owners))
        given = dict(before)
        after = with_handler_context(answer("planner")).plan(given, self.servers)
        wrong = self._wrong(before, after)
        if not wrong and given != before:
            wrong = (
                "the plan is correct, but it modifies `owners`, which the caller needs to work "
                "out the moves. Start from a copy, `dict(owners)`"
            )
        begin = f"{pluralize(len(before), 'slot')} ({_describe_slot_counts(before, self.servers)})"
        return f"with {begin}, {wrong}." if wrong else ""

    def _wrong(self, before: Owners, after: Any) -> str:
        if not isinstance(after, Mapping):
            return f"`plan` should return a dict from slots to servers, but it returns {after!r}"
        if {*after} != {*before}:
            slot = min({*after} ^ {*before}, key=repr)
            does = "is missing from" if slot in before else "does not exist, but is in"
            return f"slot {slot!r} {does} the plan"
        unknown = [server for server in after.values() if server not in self.servers]
        if unknown:
            return f"the plan uses {unknown[0]!r}, which isn't one of the servers"
        held = [len(slots) for slots in slots_by_server(after, self.servers).values()]
        if max(held) - min(held) > 1:
            counts = _describe_slot_counts(after, self.servers)
            return f"the plan leaves the servers unbalanced ({counts})"
        moved = sum(before[slot] != after[slot] for slot in before)
        fewest = fewest_moves(before, self.servers)
        if moved > fewest:
            return (
                f"the plan is balanced, but it moves {pluralize(moved, 'slot')} when the minimum "
                f"is {fewest}"
            )
        return ""


def _every_beginning() -> Iterator[PlanTest]:
    """Yield tests in which up to two new servers join a cluster.

    The cluster starts with up to three servers, each of which owns up to four slots.
    """
    for old, new in product(range(1, 4), range(3)):
        servers = SERVERS[: old + new]
        for counts in product(range(5), repeat=old):
            if sum(counts):
                pairs = zip(servers, counts, strict=False)
                ranges = [server for server, count in pairs for _ in range(count)]
                mixed = ranges[::2] + ranges[1::2][::-1]
                for owners in (ranges, mixed):
                    yield PlanTest("servers join", tuple(owners), servers)


SIX_SLOTS = ("n1", "n1", "n1", "n2", "n2", "n2")


def _rebalancing(server: type[SlotServer], planner: Planner) -> tuple[list[Node], list[Node]]:
    """Create four servers, two users, and a mover that follows the planner's plan."""
    names = ("n1", "n2", "n3", "n4")
    before = {slot: names[slot // 4] for slot in range(12)}
    plan = moves_between(2, before, planner.plan(before, names))
    users = [
        SlotClient(user, servers=names, workload=counting_writes(user), every_ms=200)
        for user in ("pat", "sam")
    ]
    mover = Mover("mover", plan=plan, copy_ms=2_000)
    return [*server.group(4, slots=12, serving=3)], [*users, mover]


def _plan_demo(answer: Answer) -> Demo:
    planner = answer("planner")
    servers, clients = _rebalancing(SlotServer, planner)
    return Demo(
        servers,
        [*clients, planner],
        network=Network(delay_ms=(10, 30)),
        invitation="The mover is carrying out your plan. Crash n4 during a move, and restart it "
        "a little later. Does every server still end up with three slots?",
    )


PLAN = Exercise(
    name="18/plan",
    base=Planner,
    methods=("plan",),
    demo=_plan_demo,
    source="MIT 6.5840, lab 5; Karger et al. 1997 (balance and monotonicity)",
    tests=(
        PlanTest("a third server joins a cluster of two", SIX_SLOTS, ("n1", "n2", "n3")),
        PlanTest("no slot moves if no server joins", SIX_SLOTS, ("n1", "n2")),
    ),
    checks=(
        GeneratedTests(
            "the plan balances any initial assignment with the fewest moves", _every_beginning
        ),
    ),
)


# --- migrating a slot ----------------------------------------------------------------------------

MOVER = "mover"
APPEND = Deliver("c1", Request(1, AppendText("x", "a")))
"""The request from c1, which c1 retries until it gets a reply."""
OTHER_APPEND = Deliver("c3", Request(1, AppendText("x", "c")))
VALUES: Pairs = (("x", "ab"),)
ANSWERS: Answers = (("c1", 1, None), ("c2", 1, None))
"""The slot's deduplication table, from the server that has already executed c1's append."""


def _server(number: int, slots: int = 1) -> Any:
    """Return a factory for n1 or n2 in a two-server cluster. If there is one slot, n1 owns it."""
    group = {"slots": slots, "serving": min(slots, 2), "spec": TextStore()}
    return lambda answer: answer.group(2, **group)[number - 1]


def _freeze(number: int, to: str) -> Event:
    return Deliver(MOVER, Freeze(number, 0, to))


def _install(number: int, slot: int = 0) -> Event:
    return Deliver(MOVER, Install(number, slot, VALUES, ANSWERS))


def _rejects_or_confirms(node: Node, effects: Sequence[Effect]) -> str:
    """Report a server that both rejects and confirms a command."""
    sent = {type(effect.msg).__name__ for effect in effects if isinstance(effect, Send)}
    does = "rejects the last command but also confirms it"
    return f"{node.id} {does}" if sent >= {"Outdated", "Installed"} else ""


def _orders(commands: Sequence[Event], length_max: int) -> Iterator[list[Event | Crash]]:
    """Yield every sequence of events in which these commands first arrive in the given order."""
    others: list[Event | Crash | None] = [APPEND, OTHER_APPEND, None, Crash()]
    for length in range(1, length_max + 1):
        for order in product([*commands, *others], repeat=length):
            first = [event for event in dict.fromkeys(order) if event in commands]
            if first == [*commands[: len(first)]] and order.count(Crash()) <= 1:
                # Give each read its own serial number.
                yield [
                    event or Deliver("c2", Request(2 + at, Get("x")))
                    for at, event in enumerate(order)
                ]


def _cases(*commands: Event) -> Iterator[Case]:
    return (([Start(), *order], same()) for order in _orders(commands, 4))


def _hand_over_demo(answer: Answer) -> Demo:
    return Demo(
        *_rebalancing(answer, Planner("planner")),
        network=Network(delay_ms=(10, 30)),
        invitation="Crash the mover during a move, and restart it. It sends the same Freeze "
        "again. Does your server hand over the data a second time, so that the move finishes?",
    )


MIGRATION = Exercise(
    name="18/hand-over",
    base=SlotServer,
    methods=("on_freeze", "on_install"),
    demo=_hand_over_demo,
    requires_durability=True,
    source="MIT 6.5840, lab 5: FreezeShard and InstallShard",
    tests=(
        UnitTest(
            "the owner of a slot freezes it and sends its data",
            _server(1),
            (Start(), APPEND, _freeze(2, "n2")),
            same(),
            "A slot's data consists of `self.values[m.slot]` and `self.answers[m.slot]`.",
        ),
        UnitTest(
            "the new owner installs the slot and confirms it",
            _server(2),
            (Start(), _install(2)),
            same(),
        ),
        UnitTest(
            "a stale command is rejected and has no other effect",
            _server(2),
            (Start(), _install(2), _freeze(3, "n1"), _install(2)),
            (_rejects_or_confirms,),
        ),
        UnitTest(
            "freezing one slot doesn't affect another",
            _server(1, slots=3),
            (Start(), _freeze(2, "n2"), Deliver("c1", Request(1, Get("a")))),
            same(),
            "The key 'a' is in slot 1, which isn't moving.",
        ),
        UnitTest(
            "Freeze applies to the slot named in the message",
            _server(1, slots=3),
            (Start(), Deliver(MOVER, Freeze(2, 1, "n2"))),
            same("serving"),
        ),
        UnitTest(
            "a server with one slot can install two more",
            _server(2, slots=3),
            (Start(), _install(3), _install(2, slot=1)),
            same("serving", "values"),
            "Several slots can move in one configuration, so track a separate number for each "
            "slot.",
        ),
    ),
    checks=(
        ModelCheck(
            "every interleaving of a slot moving and moving back, with delayed and duplicate "
            "messages",
            lambda answer: slot_model(one_slot(answer, THERE, BACK)),
            no_progress_hint="The new owner must serve the slot and reply with Installed.",
        ),
        ModelCheck(
            "every interleaving in which the mover crashes once and restarts",
            lambda answer: mover_crash_model(one_slot(answer, THERE)),
            no_progress_hint="The new owner must serve the slot and reply with Installed.",
        ),
        in_every_case(
            "the slot's owner handles commands and requests in any order",
            _server(1),
            lambda: _cases(_freeze(3, "n2"), _install(5), _freeze(6, "n2")),
        ),
        in_every_case(
            "the receiving server handles commands and requests in any order",
            _server(2),
            lambda: _cases(_install(3), _freeze(5, "n1"), _install(6)),
        ),
    ),
)

EXERCISES = (PLAN, MIGRATION)
