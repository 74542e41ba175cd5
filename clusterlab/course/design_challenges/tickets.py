"""A crowd competes for a few seats, and checking before buying isn't enough."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from clusterlab.core.delays import Exponential
from clusterlab.core.faults import Kill
from clusterlab.core.node import Message
from clusterlab.design import Database, Design, Spike, Users
from clusterlab.design.follow_ups.catalog import FollowUp
from clusterlab.design.scoring.judge import Evidence
from clusterlab.design.scoring.keys import seconds
from clusterlab.design.scoring.wrong_results import Finding, Request
from clusterlab.interviews.challenges.challenge import (
    DesignChallenge,
    Schedule,
    invalid,
    parts_of,
)
from clusterlab.interviews.challenges.rules import Conditions
from clusterlab.interviews.challenges.verdict import AuditedRequirements


class Buy(Message, says="Sell the seat {key} to {buyer}"):
    """Returns True if the seat now belongs to the buyer, and False if somebody else has it."""

    key: str
    buyer: str


def _buy_in_threes(_seat: str, buyer: str) -> Buy:
    return Buy(f"k{int(buyer.rpartition(':')[2]) // 3 + 1}", buyer)


class Tickets(DesignChallenge):
    """The ticket sale."""

    conditions = Conditions(
        [Users(500, keys=250, writes=1, write=Buy, spikes=[Spike(0, 1_000, times=0.3)])],
        database_ms=Exponential(4 * 1000 / 480),
    )
    requirements = AuditedRequirements(p50_ms=100, availability=0.99, machines=12, lost_writes=0)
    seconds = 5
    required = ("crash", "zone", "duplicate", "race")

    def follow_ups(self, design: Design) -> Iterator[FollowUp]:
        """Have a race for every seat, so that no handler wins them all by luck."""
        racing = design.replace("users", requests_per_s=200, spikes=(), write=_buy_in_threes)
        question = "For every seat, three fans click at almost the same moment. What happens?"
        cause = "Another buyer can come between two steps. Let one conditional write decide."
        yield FollowUp("race", "race", question, racing, is_about_results=True, cause=cause)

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
        for seat, requests in by_seat.items():
            yield from _audit_seat(seat, requests, evidence)


def _audit_seat(seat: str, requests: Sequence[Request], evidence: Evidence) -> Iterator[Finding]:
    sale: Request | None = None
    # A request that timed out may have bought the seat.
    operations = (request.operation for request in requests)
    owners = (op for op in operations if op.outcome == "info" or op.value is True)
    taken_ms = min((operation.invoked_ms for operation in owners), default=evidence.now_ms)
    for request in (request for request in requests if request.operation.outcome == "ok"):
        answer, answered_ms = request.operation.value, request.operation.returned_ms or 0
        named, when = request._replace(name="the purchase"), seconds(answered_ms)
        if answer is True and sale is not None:
            first = seconds(sale.operation.returned_ms)
            text = f"The seat {seat} was sold to one buyer at {first}, and to another at {when}."
            yield invalid(text, sale, request._replace(name="the second purchase"))
        elif answer is True:
            sale = request._replace(name="the first purchase")
            if request.origin not in evidence.saved:
                text = f"The seat {seat} was sold at {when}, but no database recorded the sale."
                yield invalid(text, named)
        elif answer is not False:
            yield invalid(f"A purchase returned {answer!r:.40} instead of True or False.", named)
        elif answered_ms < taken_ms:
            text = f"At {when}, a buyer was told that {seat} is taken, but no other buyer had it."
            yield invalid(text, named)


CHALLENGE = Tickets("tickets")
