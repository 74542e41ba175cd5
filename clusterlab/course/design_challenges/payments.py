"""A transfer has two steps, and a retry or a crash can come between them."""

import math
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain
from typing import TypeAlias

from clusterlab.core.delays import Exponential
from clusterlab.core.faults import Heal, Kill, Link
from clusterlab.core.node import Message
from clusterlab.design import AppServers, Database, Design, Log, Spike, Users, Workers
from clusterlab.design.follow_ups.catalog import START_MS, FollowUp, failed_calls, with_users
from clusterlab.design.scoring.checker import Evidence
from clusterlab.design.scoring.wrong_results import Finding
from clusterlab.interviews.challenges.challenge import (
    DesignChallenge,
    Schedule,
    crash_loop,
    invalid,
    outage,
    parts_of,
)
from clusterlab.interviews.challenges.rules import Conditions
from clusterlab.interviews.challenges.verdict import AuditedRequirements
from clusterlab.protocols.load_balancing.ring import stable_hash

ACCOUNTS = 500
BUSY_ACCOUNTS = 4
WRONG_FORM = (
    "No ledger has an entry in the required form. Append a tuple that starts with the transfer's "
    "ID and the amount to the account's key, as in `(request.id, -request.amount)`."
)
Entry: TypeAlias = tuple[str, str, float]
"""An account, the ID of a transfer and an amount."""


class Transfer(Message, says="Transfer {amount} from {key} to {to}"):
    """Moves `amount` from the account `key` to the account `to`."""

    key: str
    to: str
    amount: int
    id: str


def _transfer(account: str, unique: str, among: int = ACCOUNTS) -> Transfer:
    draw = stable_hash(unique)
    other = (int(account.removeprefix("k")) + draw % (among - 1)) % among + 1
    return Transfer(account, f"k{other}", 1 + draw % 100, unique)


def _busy_transfer(account: str, unique: str) -> Transfer:
    return _transfer(account, unique, among=BUSY_ACCOUNTS)


class Payments(DesignChallenge):
    """The money transfers."""

    conditions = Conditions(
        [Users(100, keys=ACCOUNTS, skew=0, writes=1, write=_transfer)],
        database_ms=Exponential(1000 / 320),
        database_slots=1,
        job_ms=1,
    )
    requirements = AuditedRequirements(
        p50_ms=100, availability=0.99, machines=16, lost_writes=0, duplicated_effects=0
    )
    seconds = 7
    required = ("crash", "zone", "duplicate", "race", "load", "no retry", "failed call")

    def follow_ups(self, design: Design) -> Iterator[FollowUp]:
        """Quadruple the load, concentrate it, and ask who finishes an abandoned transfer."""
        users, payday = parts_of(design, Users), [Spike(START_MS, math.inf, times=4)]
        question = "It is payday, and there are four times as many transfers. What happens?"
        doubled = with_users(design, users, lambda group: replace(group, spikes=payday))
        yield FollowUp("load", "load", question, doubled)
        light = design.replace("users", requests_per_s=40)
        yield FollowUp(
            "race",
            "race",
            "A few accounts send each other many transfers at the same time. What happens?",
            light.replace("users", keys=BUSY_ACCOUNTS, write=_busy_transfer),
            is_about_results=True,
            cause="A ledger must keep every entry, even if two arrive together or have the same "
            "amount. Append each one, and recognize a duplicate only by its ID. "
            "See lab 26, “Part 1: isolation”.",
        )
        quiet = design.replace("users", requests_per_s=20)
        fix = "Check and write in one step, with idempotency keys or a conditional write."
        if all(group.idempotency_keys for group in users):
            fix = "Your idempotency keys protect each write, but not a decision based on a read."
        yield FollowUp(
            "overlapping attempts",
            "duplicate",
            "The users send each transfer again after only 1 ms, while your handler is still "
            "working on the first attempt. What happens?",
            quiet.replace("users", timeout_ms=1, attempts=2, backoff_ms=0, budget=None),
            is_about_results=True,
            cause="Two attempts can both find that a transfer is new before either has written it. "
            f"{fix} See lab 26, “Part 1: isolation”.",
        )
        yield from chain(failed_calls(quiet), _long_outages(design))
        apps = parts_of(design, AppServers)
        cuts = [
            Link(db.name, a.name, block=True) for a in apps for db in parts_of(design, Database)
        ]
        # Writes that are sent in parallel come apart only if one of the shards is out of reach.
        firsts = [db.machine_ids()[0] for db in parts_of(design, Database) if db.shards > 1]
        cuts += [Link(app.name, primary, block=True) for app in apps for primary in firsts]
        crash = (*outage((app.name for app in apps), 200, 300), (300, Heal()))
        fix = (
            "With your outbox, check that the workers can finish it from its first write alone."
            if any(log.outbox for log in parts_of(design, Log))
            else "Commit the duty to finish it along with its first write, as Log(outbox=True) "
            "does, and let workers do the rest."
        )
        yield FollowUp(
            "no retry",
            "cut",
            "The app servers crash in the middle of some transfers, and those users never try "
            "again. What happens?",
            with_users(design, users, lambda group: replace(group, attempts=1)),
            (*((0, cut) for cut in cuts), *crash, *crash_loop(design, 600)),
            is_suspect=True,
            is_about_results=True,
            cause=f"Only a retry would finish the transfer. {fix} "
            "See lab 30, “Getting the event into the log”.",
        )

    def faults(self, design: Design) -> Schedule:
        """Lose responses, restart the app servers, and crash the log and a primary."""
        apps, databases = parts_of(design, AppServers), parts_of(design, Database)
        for app in apps:
            for database in databases:
                yield 1_000, Link(database.name, app.name, block=True)
        yield from outage((app.name for app in apps), 1_300, 1_400)
        yield 1_400, Heal()
        yield from outage((log.name for log in parts_of(design, Log)), 3_000, 3_800)
        yield from ((4_500, Kill(database.machine_ids()[0])) for database in databases)

    def audit(self, evidence: Evidence) -> Iterator[Finding]:
        """Check that each transfer is in both ledgers once, or has failed and is in neither."""
        entries = Counter(_ledger_entries(evidence))
        ids = {getattr(request.operation.call, "id", "") for request in evidence.requests}
        is_unreadable = evidence.data and ids.isdisjoint(entry[1] for entry in entries)
        wrong_form = WRONG_FORM if is_unreadable else ""
        for request in evidence.requests:
            transfer, is_confirmed = request.operation.call, request.operation.outcome == "ok"
            assert isinstance(transfer, Transfer)
            debited = entries.pop((transfer.key, transfer.id, -transfer.amount), 0)
            credited = entries.pop((transfer.to, transfer.id, transfer.amount), 0)
            named = request._replace(name="the transfer")
            if is_confirmed and request.operation.value is False:
                text = f"A transfer of {transfer.amount} returned False, which means a refusal."
                yield invalid("wrongly refused", text, named)
            elif (debited, credited) != (1, 1) and (is_confirmed or debited or credited):
                text = (
                    f"A transfer of {transfer.amount} {'succeeded' if is_confirmed else 'failed'}, "
                    f"but {transfer.key} was {_how_often('debited', debited)} and {transfer.to} "
                    f"was {_how_often('credited', credited)}."
                )
                cause = "moved twice" if max(debited, credited) > 1 else "unfinished transfer"
                finding = invalid(cause, text, named, until_ms=evidence.now_ms)
                yield finding._replace(diagnosis=wrong_form)
        yield from _audit_leftovers(entries, evidence)


def _long_outages(design: Design) -> Iterator[FollowUp]:
    """Keep workers from their database, if they or their log may give up on a job."""
    logs, scaled = parts_of(design, Log), design.replace("users", requests_per_s=10)
    is_forgetful = any(log.retention < Log.retention or log.partitions == 1 for log in logs)
    for log in logs:
        scaled = scaled.replace(log.name, retention=math.ceil(log.retention / 10))
    for group in parts_of(design, Workers):
        for database in design.targets(group) if is_forgetful or group.attempts else ():
            yield FollowUp(
                f"a long outage for {group.name}",
                "failed call",
                f"{group.name} can't reach {database.name} for a minute. To keep the run short, "
                "the load and the log's retention are both divided by 10. What happens?",
                scaled,
                ((0, Link(group.name, database.name, block=True)), (60_000, Heal())),
                is_about_results=True,
                cause="A job that is dropped leaves its transfer unfinished. Each partition of "
                "the log keeps only its latest `retention` records, and workers give up on a job "
                "if they have a limit on `attempts`. "
                "See lab 30, “A record that always fails”.",
            )


def _ledger_entries(evidence: Evidence) -> Iterator[Entry]:
    for account in (f"k{number}" for number in range(1, ACCOUNTS + 1)):
        values = evidence.data.get(account, ())
        for entry in chain(*(value for value in values if isinstance(value, tuple | list))):
            match entry:
                case (transfer_id, int(amount) | float(amount), *_) if amount:
                    yield account, str(transfer_id), amount


def _audit_leftovers(entries: Iterable[Entry], evidence: Evidence) -> Iterator[Finding]:
    """Report the entries that are neither the debit nor the credit of any transfer."""
    by_id = {getattr(request.operation.call, "id", ""): request for request in evidence.requests}
    writers = {key: r for r in evidence.requests for key in evidence.saved.get(r.origin, ())}
    for account, transfer_id, amount in entries:
        request = by_id.get(transfer_id) or writers.get(account, evidence.requests[0])
        text = f"The ledger of {account} has an entry of {amount:+} that no transfer asked for."
        named = request._replace(name="a transfer")
        yield invalid("stray entry", text, named, until_ms=evidence.now_ms)


def _how_often(verb: str, count: int) -> str:
    words = {0: f"never {verb}", 1: f"{verb} once", 2: f"{verb} twice"}
    return words.get(count, f"{verb} {count} times")


CHALLENGE = Payments("payments")
