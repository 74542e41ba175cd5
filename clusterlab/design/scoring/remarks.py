"""The sentences below a scorecard's numbers, which say what those numbers could hide."""

import math
from collections.abc import Collection, Iterable, Iterator

from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.faults import Kill
from clusterlab.design.cache import Cache
from clusterlab.design.scoring.blueprint import Blueprint
from clusterlab.design.scoring.measurements import Measurements
from clusterlab.design.scoring.meters import BOTTLENECK_UTILIZATION, describe_bottleneck
from clusterlab.design.scoring.outcomes import STEP_MS
from clusterlab.design.scoring.pressure import LONG_QUEUE
from clusterlab.design.scoring.rows import format_limit, format_ms
from clusterlab.design.streams import Workers
from clusterlab.protocols.services.requester import TIMED_OUT

QUEUE_IS_FULL = "the queue is full"
ERRORS_SHOWN_BELOW = 0.99
"""Below this availability, the card names the most common error even if no requirement fails."""


def remarks_on(card: Measurements, unmet: Collection[str], gaps: Iterable[str]) -> Iterator[str]:
    """Yield the remarks, some of which may be empty. `gaps` say what wasn't checked."""
    yield describe_load(card)
    yield describe_growth(card)
    if card.unfinished_jobs:
        yield f"Jobs still queued when the run gave up waiting: {card.unfinished_jobs:,}."
    if card.abandoned_jobs:
        yield f"Jobs set aside as dead letters: {card.abandoned_jobs:,}."
    if "availability" in unmet or (card.availability or 0) < ERRORS_SHOWN_BELOW:
        yield common_error(card)
    yield describe_cached_jobs(card, unmet)
    yield _worst_second(card)
    yield _small_sample(card)
    if is_too_short_for_staleness(card):
        yield "The run ends before a read could break the staleness limit, so pass more `seconds`."
    if card.refused and card.invalid_results is None:
        yield (
            f"{card.refused:,} of {pluralize(card.writes, 'write')} got a refusal as the answer, "
            "which counts as a success."
        )
    if 0 < (last_ms := max((ms for ms, _ in card.faults), default=0)) <= card.seconds:
        yield (
            f"The last fault comes after only {last_ms:g} ms. Times of faults are in ms, so "
            f"write {last_ms * 1000:.0f} if you meant seconds."
        )
    yield from gaps
    yield from (
        f"{rule.label}: {rule.explanation.rstrip('.')}." for rule in card.rules if rule.explanation
    )
    has_handler = any(getattr(part, "handler", None) for part in card.script.design.parts)
    if has_handler and card.invalid_results is None and not card.rules:
        yield "To check your handler's own rules, such as a limit on sales, pass `rules=`."


def saturated_part(card: Measurements) -> str | None:
    """Return the part that was the bottleneck of the whole run, or else of its worst second."""
    if card.bottleneck and card.utilization[card.bottleneck] >= BOTTLENECK_UTILIZATION:
        return card.bottleneck
    part = _peak_part(card)
    return part if part and card.peaks[part].utilization >= BOTTLENECK_UTILIZATION else None


def _peak_part(card: Measurements) -> str | None:
    peaks = card.peaks
    return max(
        peaks, key=lambda p: (min(peaks[p].utilization, 0.98), peaks[p].waiting), default=None
    )


def describe_load(card: Measurements) -> str:
    """Say which part limited the design, if only for a moment."""
    if card.bottleneck is None or (part := _peak_part(card)) is None:
        return ""
    (machine, utilization, _, from_ms), mean = card.peaks[part], card.utilization[card.bottleneck]
    length, queue_machine, at_ms = card.longest_queue
    sentences = []
    if mean >= BOTTLENECK_UTILIZATION:
        sentences.append(describe_bottleneck(card.loads, "was"))
    if utilization >= BOTTLENECK_UTILIZATION and not (sentences and part == card.bottleneck):
        sentences.append(
            f"In its worst second, from {from_ms / 1000:.1f} s, {machine} was {utilization:.0%} "
            "busy."
        )
    if length >= LONG_QUEUE or (length and card.errors[QUEUE_IS_FULL]):
        sentences.append(
            f"The longest queue was {pluralize(length, 'request')}, at {queue_machine} at "
            f"{at_ms / 1000:.1f} s."
        )
    if sentences or card.errors[QUEUE_IS_FULL]:
        return " ".join(sentences) or "Some requests were rejected because every slot was busy."
    if card.faults:
        return ""  # the run is about those, and the table shows the utilization
    return f"No part was near its capacity. The busiest was {card.bottleneck}, at {mean:.0%}."


def describe_growth(card: Measurements) -> str:
    """Name the queue that was growing fastest at the end, if there is one."""
    if not card.growing:
        return ""
    queue, rate = max(card.growing.items(), key=lambda item: item[1])
    return f"{queue} was still growing at the end, by about {rate:,.0f} per second."


def describe_cached_jobs(card: Measurements, unmet: Collection[str]) -> str:
    """Say how long a cache can hide the workers' writes, if that may explain a failed row."""
    design, rules = card.script.design, (rule.name for rule in card.rules)
    if {"invalid_results", "stale_reads", "staleness_ms", *rules}.isdisjoint(unmet):
        return ""
    writers = (part for part in design.parts if isinstance(part, Workers) and part.fan_out)
    databases = [database for group in writers for database in design.targets(group)]
    for targets in map(design.targets, design.parts):
        for cache in targets if any(database in targets for database in databases) else ():
            if isinstance(cache, Cache):
                ms = cache.ttl_ms and cache.ttl_ms + cache.local_ttl_ms
                limit = f"for up to {format_ms(ms)}" if ms else "indefinitely"
                return (
                    f"The workers' writes don't invalidate the cache, so it can hide them "
                    f"{limit}. A shorter TTL limits that."
                )
    return ""


def common_error(card: Measurements) -> str:
    """Name the most common error, if there was any."""
    for error, count in card.errors.most_common(1):
        text = f"The most common error was “{error}”, for {pluralize(count, 'request')}."
        design, name = card.script.design, timed_out_caller(card, error)
        crashed = {
            m for _, f in card.faults if isinstance(f, Kill) for m in design.machines_in(f.node)
        }
        if name and crashed.isdisjoint(design[name].machine_ids()):
            text += f" The cause may be {name} itself, or a part that it waits for."
        return text
    return ""


def timed_out_caller(card: Measurements, error: object) -> str | None:
    """Return the part that a timeout names, if it may only have been waiting for another."""
    design = card.script.design
    callers = (part.name for part in design.parts if design.targets(part))
    return next((name for name in callers if error == f"{name} {TIMED_OUT}"), None)


def _worst_second(card: Measurements) -> str:
    """Describe the second in which most requests failed, if it was much worse than the mean."""
    width, steps = 1000 // STEP_MS, card.timeline
    windows = []
    for at in range(math.ceil(card.warm_up_seconds * width), len(steps) - width + 1):
        second = steps[at : at + width]
        windows.append((sum(s.failed for s in second), -at, sum(s.requests for s in second)))
    failed, at, requests = max(windows, default=(0, 0, 0))
    if failed < 3 or failed / requests < 1.5 * (1 - (card.availability or 0)):
        return ""
    return (
        f"In the worst second, from {-at / width:g} s, {failed / requests:.0%} of the requests "
        "failed."
    )


def _small_sample(card: Measurements) -> str:
    limit = getattr(card.requirements, "availability", None)
    if not limit or limit == 1 or card.availability != 1:
        return ""
    if card.requests >= (needed := round(1 / (1 - limit))):
        return ""
    return (
        f"The run is too short to show an availability of {format_limit(limit)}, which allows one "
        f"failure in {needed:,} requests."
    )


def is_too_short_for_staleness(card: Measurements) -> bool:
    """Whether the staleness limit is longer than the run after its first fault."""
    limit_ms = getattr(card.requirements, "staleness_ms", None) or 0
    first_ms = min((ms for ms, _ in card.faults), default=0)
    return 0 < limit_ms >= max(1000 * card.seconds - first_ms, card.staleness_ms)


def describe_regions(design: Blueprint) -> str:
    """Name the regions if there are several, because a zone's name can create one by accident."""
    nodes = {design.region_of(node): node for part in design.parts for node in part.node_ids()}
    nodes.pop(None, None)
    if len(nodes) < 2:
        return ""
    trips = {design.round_trip_ms((a, b)) for a in nodes.values() for b in nodes.values() if a != b}
    trip = f"{min(trips)}" if len(trips) == 1 else f"{min(trips)} to {max(trips)}"
    text = f"The design spans the regions {join_with_and(nodes)}, with round trips of {trip} ms."
    zones = {design.zone_of(node) for part in design.parts for node in part.machine_ids()}
    if len(zones & nodes.keys()) > 1:
        text += " A zone without a slash is a region of its own, unlike 'us/a' and 'us/b'."
    return text
