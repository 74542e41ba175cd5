"""The exercises of lab 36: a reliable, a causal and a total order broadcast layer."""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import combinations, islice, permutations
from random import Random

from clusterlab.check.invariants import broadcast
from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.node import NodeId
from clusterlab.course.lab_36_broadcast.hash_order import check_hash_order
from clusterlab.course.lab_36_broadcast.runs import (
    NAMES,
    Run,
    Scenario,
    ScenarioCheck,
    newest,
    random_scenarios,
)
from clusterlab.exercises.exercise import RuleToInvent
from clusterlab.protocols.broadcast import CausalBroadcast, ReliableBroadcast, TotalOrderBroadcast
from clusterlab.protocols.broadcast.consensus import ARBITER

BOOK = "Cachin, Guerraoui and Rodrigues 2011"
BUSY_ROUNDS = 12
"""How many rounds an order may wait, although every office has it."""
BACKLOG_MAX = 128
"""How many orders of a busy office wait at once, so that they fill a batch of limited size."""


# --- for every layer ---


def _one_sale(run: Run) -> None:
    run.broadcast("west", "sale")


def _halfway(run: Run) -> None:
    run.broadcast("west", "sale")
    run.flow(["west"], ["west", "east"])
    run.crash("west")


def _two_senders(run: Run) -> None:
    run.broadcast("west", "Ada's sale")
    run.broadcast("east", "Bob's sale")


def _equal_orders(run: Run) -> None:
    run.broadcast("west", "sale", "sale")
    run.flow()
    run.broadcast("west", "sale")


def _equal_everywhere(run: Run) -> None:
    for office in run.offices:
        run.broadcast(office, "sale")


def _reversed(run: Run, count: int) -> None:
    run.broadcast("west", *(f"order {number}" for number in range(1, count + 1)))
    run.flow(["west"], pick=newest)


def _alone(run: Run) -> None:
    run.crash("west")
    run.crash("east")
    run.broadcast("north", "sale")


COMMON = (
    Scenario("west broadcasts a sale, and nothing fails", _one_sale),
    Scenario("west crashes when its sale has reached east, but not north", _halfway),
    Scenario("west and east each broadcast a sale", _two_senders),
    Scenario(
        "west broadcasts two orders, and the second arrives first", partial(_reversed, count=2)
    ),
    Scenario("west broadcasts three orders that happen to be equal", _equal_orders),
    Scenario("all offices broadcast orders that happen to be equal", _equal_everywhere),
)
ALONE = Scenario("two offices crash, and then north broadcasts a sale", _alone)
BURST = Scenario("west broadcasts 25 orders, which arrive in reverse", partial(_reversed, count=25))


def _arriving(run: Run, senders: Sequence[NodeId], arrivals: Sequence[int]) -> None:
    """Each order causes the next one. They reach the last office in the sequence `arrivals`."""
    *others, last = run.offices
    copies = {}
    for number, sender in enumerate(senders, 1):
        sent = run.broadcast(sender, f"order {number}")
        copies[number] = [entry for entry in sent if entry.host.id == last]
        run.flow(dst=others)
    for number in arrivals:
        run.take(copies[number])


def _every_arrival_order(*senders: NodeId) -> Iterator[Scenario]:
    size = len({*senders}) + 1
    for arrivals in permutations(range(1, len(senders) + 1)):
        story = (
            f"{len(senders)} orders, each broadcast after the previous one was delivered, reach "
            f"{NAMES[size - 1]} in the sequence {', '.join(map(str, arrivals))}"
        )
        yield Scenario(story, partial(_arriving, senders=senders, arrivals=arrivals), size)


def _losing(run: Run, victim: NodeId, count: int, lost: Sequence[int]) -> None:
    for number in range(1, count + 1):
        sent = run.broadcast(victim, f"order {number}")
        run.take(entry for entry in sent if entry.host.id == "east" and number not in lost)
    run.crash(victim)
    run.flow()
    run.broadcast("east", *(f"notice {number}" for number in range(1, count + 2)))
    run.flow(pick=newest)


def _every_loss(victim: NodeId, count: int) -> Iterator[Scenario]:
    """Lose some of a crashed office's orders, so that its later ones may wait forever."""
    for size in range(1, count):
        for lost in combinations(range(1, count + 1), size):
            story = (
                f"{victim} broadcasts {count} orders and crashes, every copy of "
                f"{join_with_and(f'order {number}' for number in lost)} is lost, and then east "
                f"broadcasts {count + 1} notices"
            )
            yield Scenario(story, partial(_losing, victim=victim, count=count, lost=lost))


def _only_to_east(run: Run, arrivals: Sequence[int]) -> None:
    sent = run.broadcast("west", *(f"order {number}" for number in sorted(arrivals)))
    copies = [entry for entry in sent if entry.host.id == "east"]
    run.take(copies[number - 1] for number in arrivals if number <= len(copies))
    run.crash("west")


def _every_relay(count: int) -> Iterator[Scenario]:
    for arrivals in permutations(range(1, count + 1)):
        story = (
            f"west's orders reach only east, in the sequence {', '.join(map(str, arrivals))}, "
            "before west crashes"
        )
        yield Scenario(story, partial(_only_to_east, arrivals=arrivals))


def _shuffled_burst(seed: int, count: int = 12) -> Scenario:
    arrivals = Random(seed).sample(range(1, count + 1), count)
    story = f"west's orders reach east in the sequence {', '.join(map(str, arrivals))}"
    return Scenario(story, partial(_arriving, senders=["west"] * count, arrivals=arrivals), size=2)


ARRIVALS = (
    *_every_arrival_order("west", "west", "west", "west"),
    *_every_loss("west", 3),
    *_every_loss("north", 3),
    *_every_relay(3),
    *map(_shuffled_burst, range(3)),
)


# --- reliable broadcast ---


def _two_crashes(run: Run, first: NodeId, second: NodeId, *, is_chain: bool) -> None:
    run.broadcast("west", "sale")
    run.flow(["west"], ["west", first])
    run.crash("west")
    if is_chain:
        run.flow([first], [first, second])
    run.crash(first if is_chain else second)


def _pairs_of_crashes() -> Iterator[Scenario]:
    for first, second in permutations(NAMES[1:4], 2):
        script = partial(_two_crashes, first=first, second=second)
        start = f"west's sale reaches only {first} before west crashes"
        chain = f"{start}, and {first}'s messages reach only {second} before {first} crashes too"
        yield Scenario(chain, partial(script, is_chain=True), size=4)
        yield Scenario(
            f"{start}, and {second} crashes too", partial(script, is_chain=False), size=4
        )


def _long_chain(run: Run) -> None:
    run.broadcast("west", "sale")
    for office, following in zip(run.offices[:-2], run.offices[1:], strict=False):
        run.flow([office], [office, following])
        run.crash(office)


CRASHES = (
    *_pairs_of_crashes(),
    Scenario("three offices in turn reach only the next one, and crash", _long_chain, size=5),
    Scenario("four offices in turn reach only the next one, and crash", _long_chain, size=6),
)


# --- causal broadcast ---


def _refund_overtakes(run: Run, seller: NodeId, refunder: NodeId, last: NodeId) -> None:
    run.broadcast(seller, "sale")
    run.flow(dst=[seller, refunder])
    run.broadcast(refunder, "refund")
    run.flow(dst=[last], pick=newest)


def _chain_of_causes(run: Run) -> None:
    for office, order in zip(run.offices, ("sale", "refund", "resale"), strict=False):
        run.broadcast(office, order)
        run.flow(dst=run.offices[:-1])
    run.flow(dst=["south"], pick=newest)


def _other_order_first(run: Run) -> None:
    run.broadcast("north", "notice")
    run.flow(["north"], ["north"])
    run.broadcast("west", "sale")
    run.flow(["west"], ["west", "east"])
    run.broadcast("east", "refund")
    run.flow(["east"], ["north"], pick=newest)


def _equal_effects(run: Run) -> None:
    run.broadcast("north", "refund")
    run.flow(dst=run.offices[:-1])
    run.broadcast("west", "sale")
    run.broadcast("east", "sale")
    run.flow(dst=["south"], pick=newest)


def _lost_cause(run: Run) -> None:
    run.broadcast("west", "sale", "refund")
    run.take(run.in_flight(["west"], ["east"])[-1:])
    run.crash("west")
    run.flow()
    run.broadcast("east", "notice")


CAUSES = (
    *(
        Scenario(
            f"{refunder} delivers {seller}'s sale and broadcasts a refund, which reaches {last} "
            "first",
            partial(_refund_overtakes, seller=seller, refunder=refunder, last=last),
        )
        for seller, refunder, last in permutations(NAMES[:3])
    ),
    Scenario("three orders, each caused by the last, reach south in reverse", _chain_of_causes, 4),
    Scenario("north has one order already when a refund overtakes its sale", _other_order_first),
    Scenario("west crashes, its first order is lost, and then east broadcasts", _lost_cause),
    Scenario("two equal sales reach south before the refund that caused both", _equal_effects, 4),
    *_every_arrival_order("west", "east", "west", "east"),
)


# --- total order broadcast ---


def _opposite_arrivals(run: Run) -> None:
    _two_senders(run)
    run.flow(["west"], ["west"])
    run.flow(["east"], ["east"])
    run.flow(dst=run.offices)


def _decision_first(run: Run) -> None:
    run.broadcast("west", "sale")
    run.flow(dst=["west", "east", ARBITER])
    run.flow([ARBITER], ["north"])
    run.flow(dst=["north"])
    run.broadcast("north", "refund")
    run.flow(dst=run.offices)
    run.flow(["north"], [ARBITER])


def _rounds_of_a_lost_office(run: Run, count: int) -> None:
    for number in range(1, count + 1):
        run.broadcast("west", f"order {number}")
        run.flow(dst=["west", ARBITER])
    run.flow([ARBITER])
    run.crash("west")
    run.broadcast("east", "sale")


ROUNDS = (
    Scenario("west and east each get their own sale before the other's", _opposite_arrivals),
    Scenario("a decision reaches north before the sale that it contains", _decision_first),
    *(
        Scenario(
            f"only west proposes in {rounds}, and then west crashes and east broadcasts a sale",
            partial(_rounds_of_a_lost_office, count=count),
        )
        for count, rounds in ((1, "round 1"), (3, "rounds 1 to 3"))
    ),
)


def _busy_rival(run: Run, quiet: NodeId, busy: NodeId, backlog: int) -> None:
    """The busy office replaces each order that is decided, before it learns of that decision."""
    orders = (f"order {number}" for number in range(1, (BUSY_ROUNDS + 2) * BACKLOG_MAX))

    def spread(office: NodeId, *payloads: str) -> None:
        run.broadcast(office, *payloads)
        run.flow(run.offices, run.offices)

    spread(busy, next(orders))
    spread(quiet, "sale")
    steps = [run.step(quiet, f"{quiet} broadcasts “sale”, and both offices receive it.")]
    spread(busy, *islice(orders, backlog))
    steps.append(run.step(busy, f"After that, {busy} broadcasts {pluralize(backlog, 'order')}."))
    for number in range(1, BUSY_ROUNDS + 1):
        earlier = len(run.delivered(quiet))
        run.flow([busy], [ARBITER])
        run.flow([quiet], [ARBITER])
        run.flow([ARBITER], [quiet])
        batch = run.delivered(quiet)[earlier:]
        if "sale" in batch:
            return
        text = f"Round {number} delivers {pluralize(len(batch), 'order')} of {busy}"
        steps.append(run.step(quiet, f"{text}, and {busy} replaces what was delivered."))
        spread(busy, *islice(orders, len(batch)))
        run.flow([ARBITER])
    explanation = f"{quiet}'s sale is still undelivered after {BUSY_ROUNDS} rounds"
    run.fail("NoStarvation", explanation, steps)


RIVALS = tuple(
    Scenario(
        f"{busy} keeps broadcasting orders, and its proposal always wins",
        partial(_busy_rival, quiet=quiet, busy=busy, backlog=backlog),
        size=2,
        is_long=backlog == BACKLOG_MAX,
    )
    for backlog in (1, BACKLOG_MAX)
    for quiet, busy in permutations(NAMES[:2])
)


def _in_order(run: Run, orders: Sequence[str]) -> None:
    run.broadcast("west", *orders)
    run.flow(dst=run.offices)


SEQUENCES = tuple(
    Scenario(
        f"every office gets west's {len(orders)} orders in sequence",
        partial(_in_order, orders=orders),
        size=2,
    )
    for orders in (
        ("sale", "refund", "resale", "exchange", "upgrade"),
        tuple(f"order {number}" for number in range(1, 26)),
    )
)


EXHAUSTIVE = "every arrival order of four orders, every partial loss of three, and long bursts"
SCRIPTED = "scripted delays and crashes"
RANDOM = "random delays and crashes, with two to five offices"
EXERCISES = (
    RuleToInvent(
        name="36/reliable",
        base=ReliableBroadcast,
        methods=("on_broadcast", "on_deliver"),
        source=f"{BOOK}, chapter 3",
        tests=(),
        checks=(
            ScenarioCheck(
                SCRIPTED, (*COMMON, ALONE, *CRASHES, BURST), broadcast.reliable_broadcast()
            ),
            ScenarioCheck(EXHAUSTIVE, ARRIVALS, broadcast.reliable_broadcast()),
            ScenarioCheck(RANDOM, random_scenarios(12), broadcast.reliable_broadcast()),
        ),
    ),
    RuleToInvent(
        name="36/causal",
        base=CausalBroadcast,
        methods=("on_broadcast", "on_deliver"),
        source=f"{BOOK}, chapter 3",
        tests=(),
        checks=(
            ScenarioCheck(SCRIPTED, (*COMMON, *CAUSES, ALONE, BURST), broadcast.causal_broadcast()),
            ScenarioCheck(EXHAUSTIVE, ARRIVALS, broadcast.causal_broadcast()),
            ScenarioCheck(RANDOM, random_scenarios(24), broadcast.causal_broadcast()),
        ),
    ),
    RuleToInvent(
        name="36/total-order",
        base=TotalOrderBroadcast,
        methods=("on_deliver", "on_decision"),
        source="Chandra and Toueg 1996",
        tests=(),
        checks=(
            ScenarioCheck(
                SCRIPTED, (*COMMON, *ROUNDS, BURST), broadcast.uniform_total_order_broadcast()
            ),
            ScenarioCheck(
                "the layer below delivers each office's orders in sequence",
                (
                    *SEQUENCES,
                    *random_scenarios(6, crashes=False, fifo=True),
                ),
                (broadcast.fifo_delivery(),),
            ),
            ScenarioCheck(RANDOM, random_scenarios(18), broadcast.uniform_total_order_broadcast()),
            check_hash_order,
            ScenarioCheck(
                f"one sale competes with up to {BACKLOG_MAX} waiting orders of another office",
                RIVALS,
                properties=(),
            ),
        ),
    ),
)
