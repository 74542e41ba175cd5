"""A crowd competes for a few seats, and checking before buying isn't enough."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from clusterlab.core.delays import Exponential
from clusterlab.core.faults import Kill
from clusterlab.core.node import Message
from clusterlab.design import Database, Design, Spike, Users
from clusterlab.design.follow_ups.catalog import FollowUp, failed_calls
from clusterlab.design.scoring.checker import Evidence
from clusterlab.design.scoring.keys import seconds
from clusterlab.design.scoring.wrong_results import Finding, Request
from clusterlab.interviews.challenges.challenge import (
    DesignChallenge,
    Schedule,
    crash_loop,
    invalid,
    parts_of,
)
from clusterlab.interviews.challenges.rules import Conditions
from clusterlab.interviews.challenges.verdict import AuditedRequirements

LEFT_BEHIND = (
    "A purchase stopped between two writes, and what it left in the database keeps other buyers "
    "out. Let one conditional write both decide and record the sale. See lab 03, “Retries”."
)
OWN_WRITE = (
    "A purchase wrote to the database, and yet your handler returned False to that same buyer. A "
    "retry must recognize the write of its own earlier attempt. Idempotency keys make a repeated "
    "write return its first result, but a read still finds the seat taken. "
    "So use Users(idempotency_keys=True), and return True if the owner is `request.buyer`. "
    "See lab 03, “Retries”."
)


class Buy(Message, says="Sell the seat {key} to {buyer}"):
    """Returns True if the seat now belongs to the buyer, and False if somebody else has it."""

    key: str
    buyer: str


def _buy_in_threes(_seat: str, buyer: str) -> Buy:
    return Buy(f"k{int(buyer.rpartition(':')[2]) // 3 + 1}", buyer)


def _buy_in_rounds(_seat: str, buyer: str) -> Buy:
    return Buy(f"k{int(buyer.rpartition(':')[2]) % 400 + 1}", buyer)


class Tickets(DesignChallenge):
    """The ticket sale."""

    conditions = Conditions(
        [Users(500, keys=250, writes=1, write=Buy, spikes=[Spike(0, 1_000, times=0.3)])],
        database_ms=Exponential(4 * 1000 / 480),
    )
    requirements = AuditedRequirements(p50_ms=100, availability=0.99, machines=12, lost_writes=0)
    seconds = 5
    required = ("crash", "zone", "duplicate", "race", "no retry", "failed call")

    def follow_ups(self, design: Design) -> Iterator[FollowUp]:
        """Have a race for every seat, and interrupt purchases whose seats others want later."""
        racing = design.replace("users", requests_per_s=200, spikes=(), write=_buy_in_threes)
        question = "For every seat, three fans click at almost the same moment. What happens?"
        cause = (
            "Another buyer can come between two steps, so only the result of a conditional write "
            "can tell who got the seat. See lab 26, “Part 1: isolation”."
        )
        yield FollowUp("race", "race", question, racing, is_about_results=True, cause=cause)
        yield FollowUp(
            "no retry",
            "cut",
            "The app servers crash in the middle of some purchases, and those fans never try "
            "again. Later, other fans ask for the same seats. What happens?",
            racing.replace("users", write=_buy_in_rounds, attempts=1),
            tuple(crash_loop(design)),
            is_about_results=True,
            cause="A crash between two writes leaves a seat locked but unsold. Let one conditional "
            "write both decide and record the sale.",
        )
        yield from failed_calls(racing.replace("users", requests_per_s=40))
        attempts = max(2, (users := parts_of(design, Users)[0]).attempts)
        yield FollowUp(
            "retries after a crash",
            "duplicate",
            "The app servers crash in the middle of some purchases, and those fans try again. What "
            "happens?",
            racing.replace("users", requests_per_s=100, write=_buy_in_rounds, attempts=attempts),
            tuple(crash_loop(design)),
            is_suspect=not users.idempotency_keys,
            is_about_results=True,
        )

    def faults(self, design: Design) -> Schedule:
        """Crash the first primary of each database for the rest of the sale."""
        for database in parts_of(design, Database):
            yield 2_000, Kill(database.machine_ids()[0])

    def audit(self, evidence: Evidence) -> Iterator[Finding]:
        """Check the answers for each seat, and that the database has a record of each sale."""
        by_seat = defaultdict[str, list[Request]](list)
        for request in evidence.requests:
            assert isinstance(request.operation.call, Buy)
            by_seat[request.operation.call.key].append(request)
        sales = (r.origin for r in evidence.requests if r.operation.value is True)
        writes_per_sale = min(filter(None, (evidence.writes[sale] for sale in sales)), default=1)
        for seat, requests in by_seat.items():
            owners = (r for r in requests if _has_bought(r, evidence, writes_per_sale))
            taken_ms = min((r.operation.invoked_ms for r in owners), default=evidence.now_ms)
            writer = next((r for r in requests if evidence.writes[r.origin]), None)
            yield from _audit_answers(seat, requests, taken_ms, writer)
            yield from _audit_record(seat, requests, evidence)


def _has_bought(request: Request, evidence: Evidence, writes_per_sale: int) -> bool:
    """Whether a buyer got the seat. Without an answer, the database must have the whole sale."""
    if request.operation.outcome == "ok":
        return request.operation.value is True
    return _is_on_record(request, evidence) or evidence.writes[request.origin] >= writes_per_sale


def _is_on_record(request: Request, evidence: Evidence) -> bool:
    purchase = request.operation.call
    assert isinstance(purchase, Buy)
    return purchase.buyer in evidence.data.get(purchase.key, ())


def _audit_record(seat: str, requests: Sequence[Request], evidence: Evidence) -> Iterator[Finding]:
    """Check that the final data still has the sale of a seat."""
    sales = [request for request in requests if request.operation.value is True]
    if not sales or any(_is_on_record(sale, evidence) for sale in sales):
        return
    sale = sales[-1]._replace(name="the purchase")
    sold = f"The seat {seat} was sold at {seconds(sale.operation.returned_ms)}"
    kept = (v for key in evidence.saved.get(sale.origin, ()) for v in evidence.data.get(key, ()))
    if other := next((r for r in requests if _is_on_record(r, evidence)), None):
        text = f"{sold}, but the database names another buyer."
        yield invalid("wrong owner", text, other._replace(name="the other request"), sale)
    elif all(value is None for value in kept):
        yield invalid("not stored", f"{sold}, but no database has the sale.", sale)


def _audit_answers(
    seat: str, requests: Sequence[Request], taken_ms: float, writer: Request | None
) -> Iterator[Finding]:
    sale: Request | None = None
    for request in (request for request in requests if request.operation.outcome == "ok"):
        answer, answered_ms = request.operation.value, request.operation.returned_ms or 0
        named, when = request._replace(name="the purchase"), seconds(answered_ms)
        if answer is True and sale is not None:
            first = seconds(sale.operation.returned_ms)
            text = f"The seat {seat} was sold to one buyer at {first}, and to another at {when}."
            yield invalid("sold twice", text, sale, request._replace(name="the second purchase"))
        elif answer is True:
            sale = request._replace(name="the first purchase")
        elif answer is not False:
            text = f"A purchase returned {answer!r:.40} instead of True or False."
            yield invalid("malformed result", text, named)
        elif answered_ms < taken_ms:
            text = f"At {when}, a buyer was told that {seat} is taken, but no other buyer had it."
            yield _explained(invalid("wrongly refused", text, named), writer)


def _explained(refusal: Finding, writer: Request | None) -> Finding:
    """Add the first purchase that wrote for this seat, if it explains a wrong refusal."""
    if writer is None or writer.operation.invoked_ms >= refusal.until_ms:
        return refusal
    if writer.operation.outcome != "ok":
        refusal = refusal._replace(diagnosis=LEFT_BEHIND)
    elif writer.operation.value is False:
        refusal = refusal._replace(diagnosis=OWN_WRITE)
    (own,) = refusal.requests
    if writer.origin == own.origin:
        return refusal
    requests = writer._replace(name="the other purchase"), own._replace(name="the refused purchase")
    since_ms = min(refusal.since_ms, writer.operation.invoked_ms)
    return refusal._replace(requests=requests, since_ms=since_ms)


CHALLENGE = Tickets("tickets")
