"""The checks of two-phase commit."""

from functools import partial
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.invariants.transactions import (
    ALL_OR_NONE,
    COMMIT_IS_PREPARED,
    NO_OVERBOOKING,
    OUTCOME_IS_TRUE,
)
from clusterlab.check.model.model import Model
from clusterlab.check.properties import PredicateResult, eventually
from clusterlab.core.history import Invoke
from clusterlab.core.node import WORLD, Deliver
from clusterlab.fuzz.builtin_models import rule, target
from clusterlab.fuzz.builtin_models.staging import DAY_MS, LATER, Script, scripted
from clusterlab.fuzz.builtin_models.workloads import CONVERGENCE_MS
from clusterlab.protocols.two_phase_commit import (
    Ask,
    Book,
    Coordinator,
    Decision,
    Participant,
    Prepare,
    Vote,
)


@eventually("NobodyIsInDoubt", within_ms=CONVERGENCE_MS)
def NOBODY_IS_IN_DOUBT(state: GlobalState) -> PredicateResult:
    for participant in state.having("kept"):
        if participant.kept:
            return f"{participant.id} is in doubt about {', '.join(sorted(participant.kept))}"
    return True


def _yes_is_binding(script: Script) -> PredicateResult:
    desk = script.node.coordinator
    if script.send(desk, Prepare("ada")) != Vote("ada", yes=True):
        return True
    script.repeat_later(
        lambda n: [Deliver(desk, Prepare(f"trip{n}"))],
        Deliver(desk, Decision("bob", commits=False)),
    )
    script.wait(DAY_MS)
    return "ada" in script.node.kept or (
        f"{script.node.id} would vote yes, and end the transaction without its decision, after a "
        "long outage, many other requests or a restart. Only the coordinator may end it"
    )


def _decision_is_remembered(script: Script) -> PredicateResult:
    """Decide one transaction in each possible way, and later ask about it or retry it."""
    names = script.node.participants

    def booking(trip: str) -> list[Deliver]:
        votes = [Deliver(name, Vote(trip, yes=True)) for name in names]
        return [Deliver(WORLD, Invoke(Book(trip))), *votes]

    script.send(WORLD, Invoke(Book("interrupted")))
    script.restart()
    script.send(names[0], Ask("interrupted"))
    script.send(WORLD, Invoke(Book("refused")))
    script.send(names[0], Vote("refused", yes=False))
    script.send(WORLD, Invoke(Book("overdue")))
    script.play(*booking("committed"))
    retries = (*booking("interrupted"), *booking("refused"), *booking("overdue"))
    script.repeat_later(
        lambda n: booking(f"trip{n}"), Deliver(names[0], Ask("committed")), *retries
    )
    decisions = {(m.trip, m.commits) for m in script.all_sent(Decision)}
    for trip in ("committed", "interrupted", "refused", "overdue"):
        if {(trip, True), (trip, False)} <= decisions:
            return (
                f"{script.node.id} would send both commit and abort for one {trip} transaction, if "
                f"a participant asked or the user retried {LATER}, or after a restart. Every "
                "decision that was sent is final, even a presumed abort"
            )
    return True


_RULES = (
    scripted("YesIsBinding", Participant, "kept", _yes_is_binding),
    scripted("DecisionIsRemembered", Coordinator, "decided", _decision_is_remembered),
    rule(Coordinator, COMMIT_IS_PREPARED, OUTCOME_IS_TRUE, NO_OVERBOOKING),
)


@target("two-phase-commit", Participant, rules=_RULES, roles=(Coordinator,))
def two_phase_commit_model(node: type[Any], size: int) -> Model:
    """Either all participants commit a transaction or none does."""
    return Model(
        partial(node.group, size),
        invoke=tuple(("desk", Book(trip)) for trip in ("ada", "bob", "eve", "joe")),
        invoke_again=True,
        properties=(ALL_OR_NONE, NOBODY_IS_IN_DOUBT),
    )
