"""Runs each disaster of lab 35's challenge, and says what was lost and why."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import NamedTuple

from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.faults import Kill, Link
from clusterlab.core.node import NodeId
from clusterlab.course.lab_35_disaster_recovery.shop import (
    ADMINISTRATOR,
    DISASTER_MS,
    ORDERS_PER_APP,
    ORDERS_PER_S,
    ZONES,
    tickets_in,
)
from clusterlab.design import Append, Database, Design, Scorecard
from clusterlab.design.follow_ups.answer import Answer
from clusterlab.design.follow_ups.catalog import FollowUp
from clusterlab.design.follow_ups.review import EVENTS_MAX, Review
from clusterlab.design.regions import region_of
from clusterlab.design.scoring.blueprint import names_in
from clusterlab.design.scoring.checker import Evidence
from clusterlab.design.scoring.details import details_of
from clusterlab.design.scoring.keys import is_acknowledged
from clusterlab.design.scoring.run import run_design
from clusterlab.design.scoring.wrong_results import Finding, Request
from clusterlab.interviews.challenges.challenge import invalid, parts_of, with_more_users
from clusterlab.interviews.challenges.verdict import AuditedRequirements

USUAL_MS, RTO_S, RPO_S = 100, 3, 1
OPEN = 0.95
"""The shop keeps up if this fraction of the orders succeeds."""


@dataclass(frozen=True, eq=False)
class Damage(Answer):
    """The run of one disaster."""

    story: str

    @property
    def headline(self) -> str:
        """What was lost, and why."""
        return self.story


class Remains(NamedTuple):
    """What is left at the end of a run."""

    sold: list[Request]
    copies: dict[NodeId, set[str]]
    """The tickets in each machine that is up."""

    @classmethod
    def of(cls, evidence: Evidence) -> Remains:
        """Collect the confirmed orders, and look at every disk."""
        orders = (r for r in evidence.requests if isinstance(r.operation.call, Append))
        copies = {node.id: tickets_in(node) for node in evidence.machines}
        return cls([order for order in orders if is_acknowledged(order.operation)], copies)

    def missing_from(self, machine: NodeId | None) -> list[Request]:
        """Return the confirmed orders that a machine lacks."""
        held = self.copies.get(machine or "", ())
        return [order for order in self.sold if vars(order.operation.call)["value"] not in held]

    @property
    def best(self) -> NodeId | None:
        """The copy that lacks the fewest tickets, or None if there is no copy."""
        copies = (machine for machine, tickets in self.copies.items() if tickets)
        return min(copies, key=lambda machine: len(self.missing_from(machine)), default=None)

    @property
    def lost(self) -> list[Request]:
        """The confirmed orders that the best copy lacks."""
        return self.missing_from(self.best)

    @property
    def lost_s(self) -> float:
        """How long before the disaster the first lost ticket was ordered."""
        first_ms = min((order.operation.invoked_ms for order in self.lost), default=DISASTER_MS)
        return (DISASTER_MS - first_ms) / 1000


def _audit(evidence: Evidence) -> Iterator[Finding]:
    for order in Remains.of(evidence).lost:
        text = f"The sale at {(order.operation.returned_ms or 0) / 1000:.2f} s is gone."
        yield invalid("lost tickets", text, order, until_ms=DISASTER_MS)


class Drills(Review):
    """A normal day, the loss of each zone and each region that has machines, and the deletion."""

    @cached_property
    def follow_ups(self) -> list[FollowUp]:
        """The runs. Their names are the keys of the marks on the map."""
        design = self.design
        runs = [FollowUp("a normal day", "healthy", "Nothing fails. What happens?", design)]
        in_use = names_in(design) - {design.zone_of("customers")}
        in_use |= {region_of(zone) for zone in ZONES if zone in in_use}
        for place in (p for p in (*ZONES, *dict.fromkeys(map(region_of, ZONES))) if p in in_use):
            name = f"{'zone' if place in ZONES else 'region'} {place}"
            # A copy that was still on its way would save a ticket only by luck.
            replicas = (db for db in design["db"].machine_ids() if design.region_of(db) == place)
            others = {region_of(zone) for zone in ZONES if zone in in_use} - {place}
            cuts = (Link(replica, other, block=True) for replica in replicas for other in others)
            faults = tuple((DISASTER_MS, fault) for fault in (Kill(place), *cuts))
            runs.append(
                FollowUp(name, "zone", f"The {name} is destroyed. What happens?", design, faults)
            )
        deletion = f"At {DISASTER_MS / 1000:g} s, an administrator deletes all sales. What happens?"
        staffed = with_more_users(design, ADMINISTRATOR)
        return [*runs, FollowUp("the deletion", "data", deletion, staffed)]

    def answer(self, follow_up: FollowUp) -> Answer | None:
        """Run a disaster, unless it has run before."""
        if not self.has_run(follow_up):
            self._answers[follow_up.name] = _damage(follow_up)
        return self._answers[follow_up.name]


def _damage(run: FollowUp) -> Damage:
    design, found = run.design, list[Evidence]()
    scored_s = DISASTER_MS / 1000 + (RTO_S if run.faults else 0)
    card = run_design(
        design,
        scored_s + 1,
        run.faults,
        None,
        scored_s,
        seed=0,
        audit=_audit,
        on_evidence=found.append,
        events_max=EVENTS_MAX,
        is_repaired=False,
    )
    remains = Remains.of(found[0])
    if run.kind == "healthy":
        limits = AuditedRequirements(p99_ms=USUAL_MS, availability=OPEN)
        story = _normal_day(design, card, remains)
    elif run.faults:
        place = run.faults[0][1].affected_node
        limits = AuditedRequirements(availability=OPEN)
        story = f"Without {run.name}, {_service(design, card, remains)}. {_data(design, remains)}"
        if place not in ZONES:
            is_within = remains.best is not None and remains.lost_s <= RPO_S
            limits = AuditedRequirements(invalid_results=len(remains.lost) if is_within else 0)
            is_harmed = remains.lost or (card.availability or 0) < OPEN
            story += " For a region, that is allowed." if is_within and is_harmed else ""
    else:
        limits, story = AuditedRequirements(), _deletion(design, remains)
    tickets = tuple(wrong for wrong in card.wrong_results if wrong.kind == "invalid result")
    return Damage(
        run, replace(card, requirements=limits, wrong_results=tickets), DISASTER_MS, story
    )


# --- The stories ---


def _left(design: Design, part: str, remains: Remains) -> Sequence[NodeId]:
    return [machine for machine in design[part].machine_ids() if machine in remains.copies]


def _normal_day(design: Design, card: Scorecard, remains: Remains) -> str:
    if (card.availability or 0) < OPEN:
        return f"On a normal day, {_service(design, card, remains)}."
    story = f"On a normal day, an order takes up to {card.p99_ms:.0f} ms"
    if (card.p99_ms or 0) <= USUAL_MS:
        return f"{story}."
    if all(design.region_of(app) == "eu" for app in design["app"].machine_ids()):
        return f"{story}, because it has to travel to an app in region eu."
    if design.region_of(design["db"].machine_ids()[0]) == "eu":
        return f"{story}, because it has to travel to the primary in region eu."
    return f"{story}, because it has to wait for a replica in region eu."


def _service(design: Design, card: Scorecard, remains: Remains) -> str:
    if (card.availability or 0) >= OPEN:
        failed = sum(step.failed for step in details_of(card).timeline)
        recovery = f"the shop recovers after {pluralize(failed, 'failed order')}"
        story = recovery if failed else "no order fails"
        is_slow = (card.p99_ms or 0) > USUAL_MS
        return f"{story}, but an order takes up to {card.p99_ms:.0f} ms" if is_slow else story
    (database,) = parts_of(design, Database)
    apps, replicas = _left(design, "app", remains), _left(design, "db", remains)
    gone = [noun for noun, up in (("app", apps), ("replica", replicas)) if not up]
    reasons = [f"no {' or '.join(gone)} is left"] if gone else []
    if database.replication == "raft" and 0 < 2 * len(replicas) <= database.replicas:
        reasons.append(
            f"Raft has only {len(replicas)} of {database.replicas} votes, not a majority"
        )
    if reasons:
        return f"the shop closes, because {join_with_and(reasons)}"
    story = f"only {card.availability or 0:.0%} of the orders succeed"
    used = [app for app in apps if design.region_of(app) == "us"] or apps
    if len(used) * ORDERS_PER_APP >= ORDERS_PER_S:
        return f"{story} after {RTO_S} s, because the failover is still going on"
    return (
        f"{story}, because the one app in region {design.region_of(used[0])} can handle "
        f"only {ORDERS_PER_APP} of the {ORDERS_PER_S} per second"
    )


def _describe(design: Design, copy: NodeId) -> str:
    noun = "replica" if isinstance(design.part_of(copy), Database) else "backup"
    return f"the {noun} in {design.zone_of(copy)}"


def _data(design: Design, remains: Remains) -> str:
    count = len(remains.lost)
    if remains.best is None:
        return f"All {count} tickets are lost, because every copy was there."
    if not count:
        return "No ticket is lost."
    (database,) = parts_of(design, Database)
    is_async = database.replication == "async" and remains.best in database.machine_ids()
    delay = "async replication hadn't yet sent to" if is_async else "hadn't yet reached"
    return (
        f"It loses {pluralize(count, 'ticket')} from the last {max(0.1, remains.lost_s):.1f} s, "
        f"which {delay} {_describe(design, remains.best)}."
    )


def _deletion(design: Design, remains: Remains) -> str:
    replicas = design["db"].machine_ids()
    reached = sum(bool(remains.missing_from(replica)) for replica in replicas)
    story = f"The deletion reaches {reached} of {pluralize(len(replicas), 'replica')}"
    if remains.best is not None and not remains.lost:
        backup, deleted = _describe(design, remains.best), len(remains.missing_from(replicas[0]))
        return f"{story}, but {backup} still has all {deleted} deleted tickets."
    return f"{story}, and {len(remains.lost)} tickets are lost, because there is no backup."
