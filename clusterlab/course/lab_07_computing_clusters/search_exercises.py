"""Optional exercises for lab 07: scatter-gather with a deadline, and hedged requests."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import combinations, permutations
from typing import Any

from clusterlab.core.display.words import join_with_and
from clusterlab.core.effects import CancelTimer, Effect, Send
from clusterlab.core.network import Network
from clusterlab.core.node import Deliver, Event, Fire, Node
from clusterlab.course.lab_01_how_a_cluster_works.search import search_nodes
from clusterlab.course.lab_07_computing_clusters.search_models import DEADLINE_MODELS, HEDGE_MODELS
from clusterlab.exercises.assertions import (
    Assertion,
    AssertionsFromReference,
    all_of,
    format_value,
    same,
    same_result,
)
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.simulated_runs import Run, StepRule, in_simulated_runs
from clusterlab.exercises.small_models import SmallModelCheck
from clusterlab.exercises.unit_tests import (
    Case,
    GeneratedTests,
    OwnStateTest,
    UnitTest,
    in_every_case,
)
from clusterlab.protocols.load_balancing import Coordinator, Done, Server, Users, Work
from clusterlab.protocols.load_balancing.fan_out import DeadlineOver, HedgeDue
from clusterlab.protocols.load_balancing.server import Finished

WORKERS = ("n1", "n2", "n3")
FIVE_WORKERS = ("n4", "n2", "n5", "n1", "n3")
"""Five workers, deliberately out of order.

They catch answers that assume there are three workers, or that the workers are sorted.
"""
MANY = 300
"""Enough workers or requests to catch an arbitrary limit, or numbers compared with `is`."""
EVENT_LABELS = {
    Done: "part {m.request.key} of request {m.request.number} from {src}",
    DeadlineOver: "the deadline for request {m.number}",
    HedgeDue: "the hedging delay for request {m.number}",
}


def _leader(workers: tuple[str, ...] = WORKERS, **options: Any) -> Callable[[Answer], Any]:
    return lambda answer: answer("leader", workers=workers, **options)


def _scatter_events(requests: int) -> tuple[Event, ...]:
    """Return the events in which the leader receives and scatters `requests` requests."""
    each = (
        (Deliver("users", Work(number, "users", f"query {number}")), Fire(Finished(0)))
        for number in range(1, requests + 1)
    )
    return tuple(event for events in each for event in events)


def _part_reply(number: int, part: int, worker: str = "") -> Deliver:
    """Return the event that delivers a completed part.

    The sender is `worker` if that is given, and otherwise the part's owner.
    """
    worker = worker or WORKERS[part]
    return Deliver(worker, Done(Work(number, "leader", part), worker))


def _sent(effects: Sequence[Effect], kind: type[Done | Work]) -> list[tuple[Any, str]]:
    """Return the sent messages of one class, as (message, destination) pairs."""
    sent = [(effect.msg, effect.dst) for effect in effects if isinstance(effect, Send)]
    return [(msg, dst) for msg, dst in sent if isinstance(msg, kind)]


def _describe_responses(origins: Mapping[int, Any], leader: Any, effects: Sequence[Effect]) -> str:
    """Describe responses by the leader's request numbers, which may differ from the client's."""
    # A duplicate of a client's request has a number of its own, so prefer one that was just closed.
    numbers, phrases = sorted(origins, key=lambda number: number in leader.origins), []
    for m, _ in _sent(effects, Done):
        number = next((n for n in numbers if origins[n][1] == m.request), None)
        if number is not None:
            numbers.remove(number)
        request = f"request {number or m.request.number}"
        if origins and number is None:
            request = "a request that isn't open"
        match m.value:
            case tuple((int(count), int(total))):
                phrases.append(f"a response to {request} with {count} of {total} parts")
            case _:
                phrases.append(f"a response to {request} with the value {format_value(m.value)}")
    return " and ".join(phrases) or "no response"


def _same_responses(origins: Mapping[int, Any]) -> AssertionsFromReference:
    """Require the reference's responses. `origins` has the requests that were open before."""
    return same_result("send the client", "it sends", partial(_describe_responses, dict(origins)))


SAME_RESPONSES = _same_responses({})
"""The requirement for tests in which the client and the leader use the same numbers."""


def _run(workers: tuple[str, ...], seed: int) -> Run:
    """Return a run with overlapping requests, in which the leader hedges and has a deadline."""

    def nodes(answer: Answer) -> list[Node]:
        leader = answer("leader", workers=workers, hedge_ms=120, deadline_ms=300)
        return [leader, *(Server(name, service_ms=(20, 200), slots=8) for name in workers)]

    return Run(nodes, seed, [Users("users", to=("leader",), requests_per_s=10)], faults=12)


RUNS = (_run(WORKERS[:2], 1), _run(("n3", "n1", "n4", "n2"), 2))


def _describe_leader(leader: Any) -> str:
    waits = [
        f"{'parts' if len(parts) > 1 else 'part'} {join_with_and(sorted(parts))} "
        f"of request {number}"
        for number, parts in leader.missing.items()
    ]
    state = f"is waiting for {', and for '.join(waits)}" if waits else "has no open request"
    return f"has the workers {join_with_and(leader.workers)}, and {state}"


def _keeps_open_requests(reference: Any, _: Sequence[Effect]) -> Iterator[Assertion]:
    """Require that each open request stays open, and that its timers are left alone."""

    def assertion(node: Any, effects: Sequence[Effect]) -> str:
        for number in reference.origins:
            if number not in node.origins:
                return f"request {number} should still be open, but {node.id} has forgotten it"
            canceled = CancelTimer(HedgeDue(number)), CancelTimer(DeadlineOver(number))
            if any(effect in canceled for effect in effects):
                return f"request {number} is still open, but {node.id} cancels its timer"
        return ""

    yield assertion


def _workers(size: int) -> tuple[str, ...]:
    return tuple(f"w{number}" for number in range(size, 0, -1))


def _many_requests(
    ending: Callable[[int], Sequence[Event]], assertions: AssertionsFromReference
) -> Iterator[UnitTest]:
    """Yield tests of one request among many. `ending` returns the events for its number."""
    scatter, leader = _scatter_events(MANY), _leader(hedge_ms=20, deadline_ms=80)
    for number in (1, MANY):
        events, state = (*scatter, *ending(number)), f"{MANY} requests are open"
        yield UnitTest("", leader, events, assertions, "", EVENT_LABELS, state)
    in_turn = list[Event]()
    for number in range(1, 111):
        in_turn += (*scatter[2 * number - 2 : 2 * number], *ending(number))
    yield UnitTest("", leader, (*in_turn,), assertions, "", EVENT_LABELS)


# --- scatter-gather with a deadline --------------------------------------------------------------


def _other_sizes() -> Iterator[UnitTest]:
    """Yield tests for other cluster sizes, with and without the last part."""
    for size in (1, 2, 5, 7, MANY):
        workers = _workers(size)
        parts = [_part_reply(1, part, worker) for part, worker in enumerate(workers)]
        for arrived in (parts[:-1], parts):
            node, events = _leader(workers, deadline_ms=80), (*_scatter_events(1), *arrived)
            yield UnitTest(
                "", node, events, SAME_RESPONSES, f"The number of workers is {size}.", EVENT_LABELS
            )


def _every_order() -> Iterator[Case]:
    """Yield cases in which five parts with equal or different results arrive in every order."""
    for count, order in enumerate(permutations(range(5))):
        results = range(5) if count % 2 else ("a match",) * 5
        parts = (Deliver(FIVE_WORKERS[k], Done(Work(1, "leader", k), results[k])) for k in order)
        yield (*_scatter_events(1), *parts), SAME_RESPONSES


def _many_responses() -> Iterator[UnitTest]:
    yield from _many_requests(lambda n: [_part_reply(n, k) for k in range(3)], SAME_RESPONSES)
    yield from _many_requests(lambda n: [_part_reply(n, 1), Fire(DeadlineOver(n))], SAME_RESPONSES)


RESPONSE_RULE = (
    "Respond to each open request exactly once, either when all its parts have arrived or at its "
    "deadline."
)


def _expect_response(leader: Any, event: Event) -> AssertionsFromReference | None:
    subject = getattr(event, "msg", getattr(event, "timer", None))
    if not isinstance(subject, Done | DeadlineOver):
        return None
    return all_of(_same_responses(leader.origins), same(may_send=("Work",)), _keeps_open_requests)


RESPONSE_STEPS = StepRule(
    _expect_response, ("origins",), _describe_leader, EVENT_LABELS, RESPONSE_RULE
)


def _search_demo(answer: Answer, invitation: str, **options: Any) -> Demo:
    return Demo(
        search_nodes(answer, **options),
        clients=[Users("users", to=("leader",), requests_per_s=2)],
        network=Network(delay_ms=(20, 40)),
        invitation=invitation,
    )


DEADLINE = Exercise(
    name="07/deadline",
    base=Coordinator,
    demo=partial(
        _search_demo,
        deadline_ms=400,
        invitation="Crash a worker. Your leader should still respond to the users, at its "
        "deadline. Then crash the leader. Does any request get a response now?",
    ),
    methods=("on_done", "on_deadline_over"),
    source="Dean and Barroso 2013, “good enough” results",
    tests=(
        OwnStateTest(
            "the leader responds when the last part arrives",
            _leader(deadline_ms=50),
            (*_scatter_events(1), _part_reply(1, 0), _part_reply(1, 1), _part_reply(1, 2)),
            SAME_RESPONSES,
            "`self.respond(number)` combines the parts received so far and sends the response.",
            EVENT_LABELS,
        ),
        OwnStateTest(
            "the leader waits while parts are missing",
            _leader(deadline_ms=50),
            (*_scatter_events(1), _part_reply(1, 2)),
            SAME_RESPONSES,
            "Two of the three parts are still outstanding, and the deadline hasn't passed.",
            EVENT_LABELS,
        ),
        UnitTest(
            "the leader sends a partial response at the deadline",
            _leader(deadline_ms=50),
            (*_scatter_events(1), _part_reply(1, 0), _part_reply(1, 2), Fire(DeadlineOver(1))),
            SAME_RESPONSES,
            "A prompt response with two parts is more useful than a complete one much later.",
            EVENT_LABELS,
        ),
    ),
    checks=(
        GeneratedTests("the leader handles any number of workers", _other_sizes),
        in_simulated_runs(
            "the leader responds correctly despite hedged requests and restarts",
            RESPONSE_STEPS,
            RUNS,
        ),
        in_every_case(
            "five parts can arrive in any order",
            _leader(FIVE_WORKERS, deadline_ms=50),
            _every_order,
            RESPONSE_RULE,
            EVENT_LABELS,
        ),
        GeneratedTests("the leader responds to any one of hundreds of requests", _many_responses),
        SmallModelCheck(
            "the leader responds correctly in every state of two requests",
            RESPONSE_STEPS,
            DEADLINE_MODELS,
        ),
    ),
)

# --- hedged requests -----------------------------------------------------------------------------


def _describe_requests(_: Any, effects: Sequence[Effect]) -> str:
    asked = sorted((m.key, worker, m.number) for m, worker in _sent(effects, Work))
    phrases = (f"part {part} from {worker}" for part, worker, _ in asked)
    numbers = {f" (request {number})" for _, _, number in asked}
    return f"{', '.join(phrases) or 'nothing'}{''.join(sorted(numbers))}"


SAME_REQUESTS = same_result("request", "it requests", _describe_requests, "missing")


def _missing_part_cases(workers: tuple[str, ...]) -> Iterator[Case]:
    """Yield cases in which one of two requests is hedged.

    The cases cover every combination of parts that can still be missing at that point.
    """
    count = range(len(workers))
    for number, other in ((1, 2), (2, 1)):
        for arrived in (some for n in count for some in combinations(count, n)):
            parts = [_part_reply(number, part, workers[part]) for part in arrived]
            others = [_part_reply(other, part, workers[part]) for part in (0, 1)]
            yield (*_scatter_events(2), *parts, *others, Fire(HedgeDue(number))), SAME_REQUESTS


def _requests_each_part(reference: Any, expected: Sequence[Effect]) -> Iterator[Assertion]:
    """Like `SAME_REQUESTS`, but name only the first of many parts that isn't requested."""

    def assertion(node: Node, effects: Sequence[Effect]) -> str:
        asked = {(m.key, worker) for m, worker in _sent(effects, Work)}
        for m, worker in _sent(expected, Work):
            if (m.key, worker) not in asked:
                return f"{node.id} should request part {m.key} from {worker}, but it doesn't"
        return ""

    yield assertion
    yield from SAME_REQUESTS(reference, expected)


def _many_hedges() -> Iterator[UnitTest]:
    leader, events = _leader(_workers(60), hedge_ms=20), (*_scatter_events(1), Fire(HedgeDue(1)))
    state = "The workers are w60 down to w1, and no part has arrived"
    yield UnitTest("", leader, events, _requests_each_part, REPLICA_RULE, EVENT_LABELS, state)
    yield from _many_requests(lambda n: [_part_reply(n, 1), Fire(HedgeDue(n))], SAME_REQUESTS)


def _expect_hedges(leader: Any, event: Event) -> AssertionsFromReference | None:
    if not isinstance(event, Fire) or not isinstance(event.timer, HedgeDue):
        return None
    return all_of(SAME_REQUESTS, _same_responses(leader.origins), _keeps_open_requests)


REPLICA_RULE = (
    "Each worker's data is replicated on the next worker, and the last worker's data on the first."
)
HEDGE_STEPS = StepRule(_expect_hedges, ("missing",), _describe_leader, EVENT_LABELS, REPLICA_RULE)


HEDGE = Exercise(
    name="07/hedge",
    base=Coordinator,
    demo=partial(
        _search_demo,
        hedge_ms=250,
        invitation="Crash n1, and watch your leader send its part to n2. Which second worker can "
        "you crash without stopping the responses, and which two can't you?",
    ),
    methods=("on_hedge_due",),
    source="Dean and Barroso 2013, “hedged requests”",
    tests=(
        UnitTest(
            "a missing part is requested from the next worker",
            _leader(hedge_ms=20),
            (*_scatter_events(1), _part_reply(1, 1), _part_reply(1, 2), Fire(HedgeDue(1))),
            SAME_REQUESTS,
            "n2 has a replica of n1's data. Send it a hedged request with `self.hedge(number, "
            "part, worker)`.",
            EVENT_LABELS,
        ),
    ),
    checks=(
        *(
            in_every_case(
                f"with {len(workers)} workers, each missing part is requested only from the worker "
                "that holds its replica",
                _leader(workers, hedge_ms=20),
                partial(_missing_part_cases, workers),
                f"The workers are {', '.join(workers)}. {REPLICA_RULE}",
                EVENT_LABELS,
            )
            for workers in (FIVE_WORKERS, WORKERS)
        ),
        in_simulated_runs(
            "the leader hedges each of many requests, with two and with four workers",
            HEDGE_STEPS,
            RUNS,
        ),
        GeneratedTests("the leader hedges with many workers or requests", _many_hedges),
        SmallModelCheck(
            "the leader hedges correctly in every state of two requests", HEDGE_STEPS, HEDGE_MODELS
        ),
    ),
)

EXERCISES = (DEADLINE, HEDGE)
