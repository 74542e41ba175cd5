"""The third exercise of lab 14: how a new Multi-Paxos leader fills unfinished log slots."""

from collections.abc import Iterable, Iterator
from functools import cache
from itertools import permutations, product
from typing import Any

from clusterlab.check.invariants import multi_paxos as promises
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.check.search.moves import delivery_move, invoke_move, timer_move
from clusterlab.core.display.sentences import name_operation
from clusterlab.core.display.words import join_with_and
from clusterlab.core.network import Network
from clusterlab.core.node import Deliver, Event, Fire, Node, restart
from clusterlab.core.spec import Buy
from clusterlab.course.lab_14_paxos.models import SLOT_MODELS
from clusterlab.exercises.assertions import AssertionsFromReference, same_result, sends, sends_no
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.searches import FuzzCheck, ModelCheck
from clusterlab.exercises.simulated_runs import Run, StepRule, in_simulated_runs
from clusterlab.exercises.small_models import SmallModelCheck
from clusterlab.exercises.unit_tests import GeneratedTests, MethodTest, UnitTest, after_searches
from clusterlab.fuzz.builtin_models.multi_paxos import multi_paxos_models
from clusterlab.protocols.client import Client, Request
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.multi_paxos.messages import (
    Accept,
    Accepted,
    Command,
    ElectionTimeout,
    Heartbeat,
    Prepare,
    Promise,
)
from clusterlab.protocols.paxos import Ballot, Proposal
from clusterlab.protocols.ticket_shop import BoxOffice

ADA = Command("Ada", 1, Buy(7, "Ada"))
BALLOT_1, BALLOT_2, BALLOT_3 = Ballot(1, "n3"), Ballot(2, "n2"), Ballot(3, "n1")


def _first_server(answer: Answer) -> Any:
    return answer.group(3)[0]


def _election_events(*accepted: Proposal | None) -> tuple[Any, ...]:
    """Return the events in which n1 starts its third election and n2 reports these proposals."""
    elections = (Fire(ElectionTimeout()),) * 3
    return (*elections, Deliver("n2", Promise(BALLOT_3, 1, accepted)))


def _proposes(*commands: Any) -> Any:
    return sends("n2", Accept(BALLOT_3, 1, commands, 0))


_N1_BALLOT = Ballot(1, "n1")
CHOSEN = (
    timer_move("n1", ElectionTimeout()),
    delivery_move("n1", "n2", Prepare(_N1_BALLOT, 1)),
    delivery_move("n2", "n1", Promise(_N1_BALLOT, 1, ())),
    invoke_move("Ada", ADA.operation),
    delivery_move("Ada", "n1", Request(1, ADA.operation)),
    delivery_move("n1", "n2", Accept(_N1_BALLOT, 1, (ADA,), 0)),
    delivery_move("n2", "n1", Accepted(_N1_BALLOT, 1)),
)
"""Steps in which n1 becomes leader and gets a command chosen for slot 1. n3 isn't told."""


@cache
def _restarted_with_log(answer: Any) -> Node:
    return restart(_first_server(answer), {"log": (Proposal(BALLOT_1, "mine"),) * 2})


def _with_a_log(answer: Answer) -> Node:
    """Create n1, which has already accepted a command in slot 2."""
    made: Node = _restarted_with_log(answer)  # type: ignore[arg-type]  # classes are hashable
    return made.copy()  # copying is faster, and this runs thousands of times


class _SlotTest(MethodTest):
    """A test of `pick_command` that describes the reports in words."""

    def _describe_call(self, _: Answer) -> str:
        slot, reports = self.arguments
        listed = join_with_and(f"a report {_describe_report(report, slot)}" for report in reports)
        return f"given {listed}, `pick_command` for slot {slot}"


def _describe_report(report: Promise, subject: int) -> str:
    is_long = len(report.accepted) > 10
    proposals = [
        f"{proposal.value or 'a no-op'} in slot {slot} (ballot {proposal.ballot})"
        for slot, proposal in enumerate(report.accepted, report.first)
        if proposal is not None and (slot == subject or not is_long)
    ]
    listed = " plus ".join(proposals) or (f"nothing in slot {subject}" if is_long else "nothing")
    if is_long:
        return f"of {len(report.accepted)} slots from slot {report.first} on, with {listed}"
    return f"of {listed}"


def _every_slot() -> Iterator[MethodTest]:
    """Yield a test for every combination of three reports, by their shapes and by their values."""
    one, two, three = map(Proposal, (BALLOT_1, BALLOT_2, Ballot(2, "n3")), ("Bob", "Cy", "Ada"))
    other = Proposal(Ballot(2, "n9"), "Dee")
    shapes = (
        *((1, ()), (1, (other,)), (1, (other, None)), (3, (other,)), (2, ())),
        *((1, (None, one)), (2, (one, other)), (1, (other, two, other)), (2, (three,))),
    )
    for combination in product(shapes, repeat=3):
        reports = [Promise(BALLOT_3, first, accepted) for first, accepted in combination]
        yield _SlotTest(SLOT_RULE, _with_a_log, "pick_command", (2, reports), SLOT_EXPLANATION)
    # None is also a valid command. It is the no-op that a leader may have put in the slot.
    ballots = (BALLOT_1, Ballot(2, "n1"), BALLOT_2)
    for size, values in product((2, 3), product(("Ada", "Bob", None), repeat=3)):
        for chosen in permutations(map(Proposal, ballots, values), size):
            reports = [Promise(BALLOT_3, 1, (proposal,)) for proposal in chosen]
            yield _SlotTest(
                SLOT_RULE, _first_server, "pick_command", (1, reports), SLOT_EXPLANATION
            )
    # Clusters of one to seven replicas have majorities of one to four. As strings, 10 is below 9.
    proposals = map(Proposal, (Ballot(n, "n2") for n in (10, 9, 2, 1)), ("Bob", "Cy", "Ada", "Ada"))
    late = [Promise(Ballot(11, "n1"), 7, (None, proposal)) for proposal in proposals]
    for size in (1, 2, 4):
        for order in permutations(late, size):
            yield _SlotTest(SLOT_RULE, _with_a_log, "pick_command", (8, [*order]), SLOT_EXPLANATION)


def _large_reports() -> Iterator[MethodTest]:
    """Yield tests with five or more replicas, with high ballots, and with hundreds of slots."""

    def test(slot: int, reports: list[Promise]) -> MethodTest:
        def leader(answer: Answer) -> Any:
            return answer.group(2 * len(reports) - 1)[0]

        return _SlotTest(SLOT_RULE, leader, "pick_command", (slot, reports), SLOT_EXPLANATION)

    ballot = Ballot(1001, "n1")
    old, new = Proposal(Ballot(1000, "n2"), "Ada"), Proposal(Ballot(1000, "n3"), "Bob")
    for proposals in product((None, old, new), repeat=3):
        yield test(1000, [Promise(ballot, 1000, (proposal,)) for proposal in proposals])
    for place in (0, 7, 14):
        yield test(1, [Promise(ballot, 1, (new if k == place else old,)) for k in range(15)])
    for slot in (1, 150, 300):
        long = tuple(new if k == slot else old for k in range(1, 301))
        yield test(slot, [Promise(ballot, 1, (old,) * 200), Promise(ballot, 1, long)])


SLOT_RULE = "a slot gets the command with the highest reported ballot, or None"
SLOT_EXPLANATION = (
    "In each slot, the leader must adopt the value with the highest ballot. Return None if no "
    "proposal was reported for the slot."
)


def _run(size: int, seed: int) -> Run:
    servers = tuple(f"n{number}" for number in range(1, size + 1))
    offices = [
        BoxOffice(name, servers=servers, every_ms=(0, 700), operations=6)
        for name in ("west", "east")
    ]
    return Run(lambda replica: replica.group(size, heartbeat_ms=120), seed, offices)


def _describe_slots(log: Iterable[Proposal | None]) -> str:
    """Describe the commands in the slots of a log, as in `[Ada, a no-op]`."""
    commands = (proposal and proposal.value for proposal in log)
    names = (
        name_operation(c.operation) if isinstance(c, Command) else c or "a no-op" for c in commands
    )
    return f"[{', '.join(map(str, names))}]"


def _expect_slots(_: Any, event: Event) -> AssertionsFromReference | None:
    subject = getattr(event, "msg", getattr(event, "timer", None))
    if not isinstance(subject, Promise | ElectionTimeout):
        return None
    return same_result("have the log", "it has", lambda node, _: _describe_slots(node.log), "log")


LEADER_STEPS = StepRule(
    _expect_slots,
    ("promised", "role", "log"),
    lambda node: f"has the log {_describe_slots(node.log)}, and has executed {node.executed} slots",
    {
        Promise: lambda m: f"a report of {_describe_slots(m.accepted)} from slot {m.first} on",
        ElectionTimeout: "an election timeout",
    },
    SLOT_EXPLANATION,
)


def _servers_and_client(answer: Answer) -> list[Node]:
    return [*answer.group(3), Client("Ada", servers=("n1",))]


def _demo(answer: Answer) -> Demo:
    servers = ("n1", "n2", "n3")
    return Demo(
        answer.group(3),
        [BoxOffice(name, servers=servers, every_ms=0) for name in ("west", "east")],
        network=Network(delay_ms=(10, 30)),
        invitation="Crash the leader while Accept messages are in flight, and restart it after "
        "the election. Do all three logs end up with the same command in every slot?",
    )


SLOTS = Exercise(
    name="14/slots",
    demo=_demo,
    base=MultiPaxos,
    methods=("pick_command",),
    source="Lamport 2001, section 3",
    tests=(
        UnitTest(
            "no slots are filled if nothing was accepted",
            _first_server,
            _election_events(),
            (sends("n2", Heartbeat(BALLOT_3, 0, None)), sends_no("Accept")),
        ),
    ),
    checks=(
        ModelCheck(
            "runs in which another replica starts an election after a command is chosen",
            lambda answer: Model(
                _servers_and_client(answer),
                properties=(promises.AGREEMENT, promises.CHOSEN_IS_KEPT, promises.SLOT_EXECUTED),
                invoke=[("Ada", ADA.operation)],
                bounds=Bounds(
                    after=CHOSEN,
                    timers={"ElectionTimeout": 1},
                    constraint=lambda node: getattr(node, "promised", BALLOT_1).round <= 1,
                    states_max=8_000,
                ),
            ),
            allow_partial=True,
        ),
        after_searches(
            UnitTest(
                "a gap in the log is filled with a no-op",
                _first_server,
                _election_events(None, Proposal(BALLOT_2, "Cy")),
                (_proposes(None, "Cy"),),
                "A slot for which nothing was reported gets a no-op, which is None.",
            )
        ),
        GeneratedTests(SLOT_RULE, _every_slot),
        GeneratedTests("the same rule holds for many replicas or slots", _large_reports),
        in_simulated_runs(
            "new leaders of one to four replicas fill their slots",
            LEADER_STEPS,
            (_run(1, 1), _run(2, 1), _run(3, 1), _run(4, 1)),
        ),
        SmallModelCheck(
            "a new leader fills its slots correctly in every state", LEADER_STEPS, SLOT_MODELS
        ),
        FuzzCheck(
            "random faults on three replicas with three clients",
            lambda answer: multi_paxos_models(answer, 3)[0],
            range(2),
        ),
    ),
)
