"""Exercises for lab 03: a shop that retries, and a bank that deduplicates in bounded memory."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import Any

from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.core.effects import Effect
from clusterlab.core.history import Invoke, Returned
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Deliver, Fire, Node, NodeId
from clusterlab.exercises.assertions import has, same, sends
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise, ExerciseCheck
from clusterlab.exercises.searches import ModelCheck
from clusterlab.exercises.unit_tests import (
    Case,
    Crash,
    GeneratedTests,
    UnitTest,
    in_every_case,
    in_every_order,
    prepared_node,
)
from clusterlab.experiments.delivery.models import NEVER_TWICE, REPORTS_ARE_TRUE, everybody_pays
from clusterlab.protocols.delivery import IdempotentBank, Paid, Pay, Shop
from clusterlab.protocols.delivery.shop import NextSale, Payment, PaymentOverdue, Sale

PRICE = Shop("shop").price
ATTEMPTS = 12
"""The number of consecutive timeouts to test. This catches shops that give up too early."""

AMOUNTS = (10, 100, 1_000)
"""The payment amounts for model checking.

They are powers of ten, so each digit of the total shows how many times one payment was made.
"""


def _model_checks(
    description: str,
    nodes: Callable[[Answer], list[Node]],
    idle: str,
    sales: Sequence[tuple[NodeId, int]],
    crashing: Sequence[NodeId],
) -> Iterator[ExerciseCheck]:
    """Yield two model checks of these sales: one without crashes, one with up to two crashes."""

    def model_for(crashes: int, answer: Answer) -> Model:
        return Model(
            nodes(answer),
            properties=(NEVER_TWICE, REPORTS_ARE_TRUE, everybody_pays(len(sales))),
            invoke=[(shop, Sale(amount)) for shop, amount in sales],
            faults=Faults(crashable=crashing),
            bounds=Bounds(crashes=crashes, states_max=100_000),
        )

    for crashes in (0, 2):
        yield ModelCheck(
            f"every interleaving of {description}" + (", plus two crashes" if crashes else ""),
            partial(model_for, crashes),
            no_progress_hint=idle,
        )


# --- the shop ------------------------------------------------------------------------------------


def _shop(answer: Answer) -> Any:
    return answer("shop", sales=3)


SHOP_EVENT_LABELS = {
    Crash: "a restart",
    PaymentOverdue: "a timeout for payment {m.number}",
    NextSale: f"a sale of {PRICE}",
    Sale: "a sale of {m.amount}",
    Paid: "{m} from the bank",
}


def _every_order() -> Iterator[Case]:
    """Yield test cases for the shop.

    The first cases are consecutive timeouts. The rest cover every ordering of sales, timeouts,
    replies and restarts.
    """
    first_sale, second_sale = (Deliver(WORLD, Invoke(Sale(amount))) for amount in (0, 5))
    overdue = [Fire(PaymentOverdue(number)) for number in (1, 2)]
    answers = [Deliver("bank", Paid(number)) for number in (1, 2)]
    like_reference = same("waiting", may_send=("Pay",))
    yield from in_every_order(overdue[:1], ATTEMPTS, like_reference, [second_sale])
    yield from in_every_order(
        [second_sale, *overdue, *answers, Crash()], 4, like_reference, [first_sale, second_sale]
    )


def _shop_demo(answer: Answer) -> Demo:
    return Demo(
        [IdempotentBank("bank")],
        clients=[answer("shop", sales=None, every_ms=600, timeout_ms=400)],
        network=Network(delay_ms=(40, 80), loss=0.2, duplicate=0.2),
        speed=0.5,
        invitation=(
            "The link loses and duplicates messages. Crash the bank for a few seconds, and then "
            "restart it. Does its total catch up with the payments that it missed?"
        ),
    )


RETRY = Exercise(
    name="03/retry",
    base=Shop,
    demo=_shop_demo,
    methods=("pay", "on_payment_overdue", "on_paid"),
    requires_durability=True,
    source="Birrell and Nelson 1984",
    tests=(
        UnitTest(
            "a new payment is numbered, stored and sent to the bank",
            _shop,
            (Fire(NextSale()),),
            (has(waiting={1: PRICE}), sends("bank", Pay(1, PRICE, 1))),
            "Number the payments 1, 2, 3 and so on, and store each amount under its number in "
            "`self.waiting`. `self.send_payment(number)` then sends the request.",
            SHOP_EVENT_LABELS,
        ),
        UnitTest(
            "the customer is notified when the bank confirms the payment",
            _shop,
            (Fire(NextSale()), Deliver("bank", Paid(1))),
            (sends(WORLD, Returned("ok", PRICE, Payment(1, PRICE))),),
            'Call `self.settle(number, "ok")`.',
            SHOP_EVENT_LABELS,
        ),
    ),
    checks=(
        *_model_checks(
            "three sales with lost, duplicated and delayed messages",
            lambda answer: [answer("shop"), IdempotentBank("bank")],
            idle="When does your shop tell the customer that the payment succeeded?",
            sales=[("shop", amount) for amount in AMOUNTS],
            crashing=("shop", "bank"),
        ),
        in_every_case(
            "sales, timeouts, replies and restarts are handled in any order",
            lambda answer: answer("shop"),
            _every_order,
            "A new payment gets the next number. Retry it with that number until the bank replies, "
            "however many timeouts that takes.",
            SHOP_EVENT_LABELS,
        ),
    ),
)

# --- the bank ------------------------------------------------------------------------------------

PAYMENT_COUNT = 30
"""How many payments to make before testing the bank's memory use."""
ENTRIES_MAX = 8
"""A generous limit on how many entries a bank may store for a shop with one pending payment."""
BANK_EVENT_LABELS = {Crash: "a restart", Pay: "payment {m.number} from {src} (oldest={m.oldest})"}


def _pay(number: int, oldest: int, shop: NodeId = "shop") -> Deliver:
    return Deliver(shop, Pay(number, 5, oldest))


def _stays_small(node: Node, _: Sequence[Effect]) -> str:
    """Require that the bank stores only a few entries, whichever fields it uses."""
    fields = {name: value for name, value in node.state().items() if name != "taken"}
    sizes = {name: _count_entries(value) for name, value in fields.items()}
    if sum(sizes.values()) <= ENTRIES_MAX:
        return ""
    most = max(sizes, key=lambda name: sizes[name])
    return (
        f"`self.{most}` has {sizes[most]} entries, although the shop has only one pending payment"
    )


def _count_entries(value: Any) -> int:
    if isinstance(value, dict):
        return sum(_count_entries(item) for item in value.values())
    if isinstance(value, list | set | frozenset):
        return sum(map(_count_entries, value))
    if isinstance(value, tuple) and value and isinstance(value[0], tuple):
        return sum(map(_count_entries, value))
    return 1


def _garbage_collection_check(
    description: str, payments: Iterable[Deliver], initial_state: str, explanation: str
) -> ExerciseCheck:
    """Return a check that the bank forgets settled payments but still ignores late duplicates."""
    bank = prepared_node(lambda answer: answer("bank"), payments)
    last, made = _pay(PAYMENT_COUNT, PAYMENT_COUNT), has(taken={"shop": 5 * PAYMENT_COUNT})
    small = (sends("shop", Paid(PAYMENT_COUNT)), made, _stays_small)
    tests = (
        UnitTest(description, bank, (last,), small, explanation, BANK_EVENT_LABELS, initial_state),
        UnitTest(
            description,
            bank,
            (last, _pay(1, 1)),
            (made,),
            explanation,
            BANK_EVENT_LABELS,
            initial_state,
        ),
    )
    return GeneratedTests(description, lambda: tests)


def _duplicate_cases() -> Iterator[Case]:
    """Yield cases with duplicate requests, which must be acknowledged but processed only once."""
    made_once = same("taken", may_send=("Paid",))
    yield from in_every_order([_pay(1, 1), _pay(2, 1), Crash()], 4, made_once)
    # The first payment is settled, and then a late duplicate arrives. Each shop has its own
    # numbering.
    later = [_pay(1, 1), _pay(2, 2), _pay(1, 1, "shop-2")]
    yield from in_every_order(later, 3, made_once, [_pay(1, 1)])
    yield [_pay(1, 1, "kiosk"), _pay(2, 2), _pay(1, 1, "kiosk")], made_once  # an unrelated name
    # Many requests are in flight, and the first request arrives last. Then every request is
    # duplicated.
    many = [*(_pay(number, 1) for number in range(2, 12)), _pay(1, 1)]
    yield from ((some, made_once) for some in (many, many * 2))
    yield [Deliver("shop", Pay(1, 0, 1))], made_once  # a free ticket needs a reply too


def _bank_demo(answer: Answer) -> Demo:
    return Demo(
        [answer("bank")],
        clients=[Shop("shop", sales=None, every_ms=600, timeout_ms=400)],
        network=Network(delay_ms=(40, 80), loss=0.2, duplicate=0.2),
        speed=0.5,
        invitation=(
            'Open "State of the nodes" and watch the set "made", which should stay small. Then '
            "crash the bank for a few seconds and restart it. Why does the set grow now, and when "
            "does it shrink again?"
        ),
    )


DEDUPLICATION = Exercise(
    name="03/remember",
    base=IdempotentBank,
    demo=_bank_demo,
    methods=("on_pay",),
    requires_durability=True,
    source="Lee et al. 2015 (RIFL), sections 3 and 4",
    tests=(),  # a counterexample with a double payment explains more than a unit test
    checks=(
        *_model_checks(
            "four sales at two shops with lost, duplicated and delayed messages",
            lambda answer: [answer("bank"), Shop("north"), Shop("south")],
            idle="Does your bank reply to the shop that sent the request?",
            sales=[*(("north", amount) for amount in AMOUNTS), ("south", AMOUNTS[0])],
            crashing=("bank",),
        ),
        in_every_case(
            "every unsettled payment is acknowledged, and is processed only once",
            lambda answer: answer("bank"),
            _duplicate_cases,
            "Payments below `m.oldest` are settled. The shop may still retry any of the others.",
            BANK_EVENT_LABELS,
        ),
        _garbage_collection_check(
            "settled payment numbers are discarded",
            [_pay(number, number) for number in range(1, PAYMENT_COUNT)],
            f"the bank has processed {PAYMENT_COUNT - 1} payments, one at a time",
            "The shop will never retry a payment whose number is below `m.oldest`.",
        ),
        _garbage_collection_check(
            "all settled numbers are discarded, even if many are settled at once",
            [_pay(number, 1) for number in range(1, PAYMENT_COUNT)],
            f"the bank has processed {PAYMENT_COUNT - 1} payments that were all in flight at once",
            "`m.oldest` can advance by more than one.",
        ),
    ),
)

EXERCISES = (RETRY, DEDUPLICATION)
