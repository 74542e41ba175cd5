"""Problems about a space-time diagram: Lamport clocks, vector clocks and consistent cuts."""

from collections.abc import Iterator
from random import Random
from typing import Any

from clusterlab.core.display.words import join_with_and
from clusterlab.core.history import Invoke
from clusterlab.core.node import WORLD, Message
from clusterlab.core.spec import Put
from clusterlab.problems.figures import Event, SpaceTime
from clusterlab.problems.problem import (
    Kind,
    Misconception,
    Problem,
    integers,
    selection,
    yes_or_no,
)
from clusterlab.problems.prose import agreeing
from clusterlab.protocols.clocks import LamportStore, VectorStore
from clusterlab.protocols.clocks.store import ClockStore
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of

PROCESSES = ("P1", "P2", "P3")
DIAGRAM = "The diagram shows three processes. Each dot is an event, and each arrow is a message."
NO_TICK_ON_RECEIVE = Misconception(
    "Receiving a message only takes the maximum",
    "Receiving is an event too, so the process then adds 1 to its own counter.",
)
TAKES_SENDERS_CLOCK = Misconception(
    "The receiver continues from the sender's clock",
    "It continues from the maximum of that clock and its own, because a clock never goes back.",
)
ONLY_DIRECT_KNOWLEDGE = Misconception(
    "A message updates only the sender's entry",
    "It carries the whole vector, so the receiver also learns what the sender knew about others.",
)
EARLIER_MEANS_BEFORE = Misconception(
    "An event that is earlier in real time happened before a later one",
    "Happened-before needs a chain of events and messages. Without one, the two are concurrent.",
)
NEEDS_DIRECT_MESSAGE = Misconception(
    "Events are ordered only if one message connects them directly",
    "Happened-before is transitive, so a longer chain of events and messages orders them too.",
)
NO_MESSAGE_MAY_CROSS = Misconception(
    "No message may cross a consistent cut",
    "A message that was sent but not yet received is simply in flight.",
)
ANY_CUT_IS_A_STATE = Misconception(
    "Any local states can be combined into a global state",
    "A state in which a message has been received but not yet sent can never have existed.",
)
EVERY_CROSSING_IN_FLIGHT = Misconception(
    "Every message that crosses the cut is in flight",
    "That is true only of messages that are sent before the cut and received after it.",
)


def _schedule(random: Random, difficulty: int) -> tuple[Event, ...] | None:
    """Return random events and messages, or None if their diagram would be hard to read."""
    events: list[Event] = []
    in_flight: list[int] = []
    for name in "abcdefghijkm"[: 8 + 2 * difficulty]:
        if in_flight and (len(in_flight) > 2 or random.random() < 0.5):
            sent = in_flight.pop(random.randrange(len(in_flight)))
            receiver = random.choice([p for p in PROCESSES if p != events[sent].process])
            is_hidden = abs(PROCESSES.index(receiver) - PROCESSES.index(events[sent].process)) == 2
            middle = {(sent + len(events) + shift) // 2 for shift in (0, 1)} - {len(events)}
            if is_hidden and any(events[position].process == "P2" for position in middle):
                return None  # the arrow would pass through an event
            if len(events) - sent > 4:
                return None  # the arrow would be too flat
            events.append(Event(name, receiver, events[sent].name))
        else:
            in_flight += [len(events)] if random.random() < 0.8 else []
            events.append(Event(name, random.choice(PROCESSES)))
    messages = sum(event.sent_by is not None for event in events)
    is_varied = messages >= 3 + (difficulty > 0) and len({e.process for e in events}) == 3
    return tuple(events) if is_varied else None


def _clocks(store: type[ClockStore], field: str, events: tuple[Event, ...]) -> dict[str, Any]:
    """Run the events on a store, and return the clock of each event's process after it."""
    sim = Simulation([store(name, members=PROCESSES) for name in PROCESSES])
    sent: dict[str, tuple[str, Message]] = {}
    clocks = {}
    for name, process, sent_by in events:
        if sent_by:
            sender, message = sent[sent_by]
            world_of(sim).force_deliver(sender, process, message)
        else:
            world_of(sim).force_deliver(WORLD, process, Invoke(Put("x", name)))
            sent[name] = process, sim.trace.of("send")[-1].data["msg"]
        clock = sim.state(process)[field]
        clocks[name] = tuple(clock[p] for p in PROCESSES) if isinstance(clock, dict) else clock
    return clocks


def _previous(events: tuple[Event, ...], event: Event) -> str:
    """The name of the event before this one on its process, or "" if it is the first."""
    earlier = [e.name for e in events[: events.index(event)] if e.process == event.process]
    return earlier[-1] if earlier else ""


def _chain(events: tuple[Event, ...], first: str, last: str) -> list[str]:
    """Return the shortest chain of causes from one event to another, or [] if there is none."""
    chains = {first: [first]}
    for event in events:
        causes = [chains[c] for c in (event.sent_by, _previous(events, event)) if c in chains]
        if causes and event.name != first:
            chains[event.name] = [*min(causes, key=len), event.name]
    return chains.get(last, [])


# --- Lamport clocks ---


def _mistaken_lamport(events: tuple[Event, ...], mistake: Misconception) -> dict[str, int]:
    times = {"": 0}
    for event in events:
        own = times[_previous(events, event)]
        if event.sent_by is None:
            times[event.name] = own + 1
        elif mistake is NO_TICK_ON_RECEIVE:
            times[event.name] = max(own, times[event.sent_by])
        else:
            times[event.name] = times[event.sent_by] + 1
    return times


def _lamport(random: Random, difficulty: int, _: None) -> Problem | None:
    if (events := _schedule(random, difficulty)) is None:
        return None
    times = {"": 0} | _clocks(LamportStore, "time", events)
    asked = sorted(event.name for event in random.sample(events[-5:], 3))
    part = integers(
        f"Give the timestamps of the events {join_with_and(asked)}, in that order.",
        *(times[name] for name in asked),
        names=asked,
    ).mistaken_as(
        *(
            ([_mistaken_lamport(events, mistake)[name] for name in asked], mistake)
            for mistake in (NO_TICK_ON_RECEIVE, TAKES_SENDERS_CLOCK)
        )
    )
    if difficulty > 0 and len(part.mistakes) < 2:
        return None
    receipts = (
        f"{e.name} = max({times[_previous(events, e)]}, {times[e.sent_by]}) + 1 = {times[e.name]}"
        for e in events
        if e.sent_by
    )
    return Problem(
        (
            f"{DIAGRAM} The processes use Lamport clocks, which start at 0. Every event, "
            "including sending and receiving a message, advances the clock by 1 before "
            "it gets its timestamp."
        ),
        SpaceTime(events),
        (part,),
        (
            (
                "Work from left to right. Most events just add 1 to their process's "
                "clock. A receive "
                "event first takes the maximum of that clock and the message's timestamp, so "
                f"{join_with_and(receipts)}."
            ),
            f"Altogether, {join_with_and(f'{e.name} = {times[e.name]}' for e in events)}.",
        ),
        {"asked": asked},
    )


# --- Vector clocks ---


def _mistaken_vectors(events: tuple[Event, ...], mistake: Misconception) -> dict[str, list[int]]:
    vectors, process_of = {"": [0, 0, 0]}, {e.name: PROCESSES.index(e.process) for e in events}
    for event in events:
        vector = vectors[event.name] = [*vectors[_previous(events, event)]]
        for entry in range(3) if event.sent_by else ():
            if mistake is NO_TICK_ON_RECEIVE or entry == process_of[event.sent_by or ""]:
                vector[entry] = max(vector[entry], vectors[event.sent_by or ""][entry])
        vector[process_of[event.name]] += not event.sent_by or mistake is not NO_TICK_ON_RECEIVE
    return vectors


def _format(vector: tuple[int, ...]) -> str:
    return str(list(vector))


def _vector(random: Random, difficulty: int, is_ordered: bool) -> Problem | None:
    if (events := _schedule(random, difficulty)) is None:
        return None
    first, last = random.choice(events[:-4]), random.choice(events[-3:])
    chain = _chain(events, first.name, last.name)
    if first.process == last.process or bool(chain) != is_ordered or len(chain) == 2:
        return None
    vectors = {"": (0, 0, 0)} | _clocks(VectorStore, "counts", events)
    vector = integers(
        f"Give the vector timestamp of event {last.name}, in the order P1, P2, P3.",
        *vectors[last.name],
        names=PROCESSES,
    ).mistaken_as(
        *(
            (_mistaken_vectors(events, mistake)[last.name], mistake)
            for mistake in (NO_TICK_ON_RECEIVE, ONLY_DIRECT_KNOWLEDGE)
        )
    )
    if len(vector.mistakes) < 1 + (difficulty == 2):
        return None
    order = yes_or_no(
        f"Does {first.name} → {last.name} hold in the happened-before relation?",
        is_yes=is_ordered,
    ).mistaken_as((["yes"], EARLIER_MEANS_BEFORE), (["no"], NEEDS_DIRECT_MESSAGE))
    return Problem(
        f"{DIAGRAM} The processes use vector clocks, which start at [0, 0, 0]. Every event counts, "
        "including sending and receiving a message.",
        SpaceTime(events),
        (vector, order),
        tuple(_explain_vector(events, vectors, first, last)),
        {"first": first.name, "last": last.name},
    )


def _explain_vector(
    events: tuple[Event, ...], vectors: dict[str, Any], first: Event, last: Event
) -> Iterator[str]:
    receipts = (
        f"At {e.name}, {e.process} merges {_format(vectors[e.sent_by])} into "
        f"{_format(vectors[_previous(events, e)])} and gets {_format(vectors[e.name])}."
        for e in events
        if e.sent_by and _chain(events, e.name, last.name)
    )
    yield (
        "Each event adds 1 to its own process's entry. A receive event first takes the maximum of "
        f"each entry with the message's vector. {' '.join(receipts)}"
        + (
            ""
            if last.sent_by
            else f" Counting on to {last.name} gives {_format(vectors[last.name])}."
        )
    )
    entry = PROCESSES.index(first.process)
    number, known = vectors[first.name][entry], vectors[last.name][entry]
    chain = _chain(events, first.name, last.name)
    yield (
        f"{first.name} is event number {number} on {first.process}, and the vector of {last.name} "
        f"has {known} in that entry. "
        + (
            f"So {first.name} happened before {last.name}, through the chain {' → '.join(chain)}."
            if chain
            else f"So {last.name} knows nothing of {first.name}. Although {first.name} is further "
            "to the left, no chain of messages connects the two, and they are concurrent."
        )
    )


# --- Consistent cuts ---


def _cut(random: Random, difficulty: int, is_consistent: bool) -> Problem | None:
    if (events := _schedule(random, difficulty)) is None:
        return None
    middle = random.randint(4, len(events) - 4)
    shifts = [random.choice((-3, -2, 2, 3)), 0, random.choice((-3, -2, 2, 3))]
    figure = SpaceTime(
        events, {p: middle + shift for p, shift in zip(PROCESSES, shifts, strict=True)}
    )
    messages = sorted((event.sent_by, event.name) for event in events if event.sent_by)
    sides = {message: tuple(map(figure.is_before_cut, message)) for message in messages}
    in_flight = [message for message in messages if sides[message] == (True, False)]
    orphans = [message for message in messages if sides[message] == (False, True)]
    if not in_flight or (not orphans) != is_consistent:
        return None
    options = [send + receive for send, receive in messages]
    verdict = yes_or_no("Is the cut consistent?", is_yes=is_consistent)
    crossing = selection(
        (
            "Which messages are in flight, meaning sent before the cut and received after "
            "it? Each is named after its two events."
        ),
        options,
        [*map("".join, in_flight)],
    )
    described = (f"{send}{receive}" for send, receive in in_flight)
    reason = (
        f"Event {orphans[0][1]} is before the cut, but it receives a message that {orphans[0][0]} "
        "sends after the cut. The cut contains an effect without its cause, so it is inconsistent."
        if orphans
        else "Here, no arrow leads from a hollow dot to a filled one, so the cut is consistent."
    )
    return Problem(
        (
            f"{DIAGRAM} The dashed line is a cut. Filled events are before the cut, and "
            "hollow events are after it."
        ),
        figure,
        (
            verdict.mistaken_as((["no"], NO_MESSAGE_MAY_CROSS), (["yes"], ANY_CUT_IS_A_STATE)),
            crossing.mistaken_as(
                (map("".join, sorted(in_flight + orphans)), EVERY_CROSSING_IN_FLIGHT)
            ),
        ),
        (
            (
                "A cut is consistent if every message that is received before it is also "
                "sent before "
                f"it. {reason}"
            ),
            (
                "A message is in flight if it is sent before the cut and received after "
                "it. That is "
                f"true of {join_with_and(described)}. Such "
                f"{agreeing(in_flight, 'a message does', 'messages do')} "
                "no harm, because a snapshot can record the contents of the channels too."
            ),
        ),
    )


KINDS = (
    Kind(
        "lamport-clocks",
        "Lamport clocks",
        "clocks",
        "02",
        3,
        "Applies max(own clock, message's timestamp) + 1 at every receive event.",
        _lamport,
    ),
    Kind(
        "vector-clocks",
        "Vector clocks",
        "clocks",
        "02",
        4,
        "Merges entry by entry before counting the receipt, and decides the order from the vectors "
        "or a chain of messages.",
        _vector,
        (True, False),
    ),
    Kind(
        "consistent-cut",
        "Consistent cuts",
        "clocks",
        "02",
        2,
        "Distinguishes messages that cross the cut forward from those that cross it backward.",
        _cut,
        (True, False),
    ),
)
