"""Problems about Paxos: which value a proposer must send, and which values are still possible."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import combinations
from random import Random
from typing import NamedTuple

from clusterlab.core.display.words import join_with_and
from clusterlab.core.history import Invoke
from clusterlab.core.node import WORLD
from clusterlab.problems.figures import Table
from clusterlab.problems.problem import Kind, Misconception, Problem, choice, selection
from clusterlab.problems.prose import subject
from clusterlab.protocols.paxos import Acceptor, Propose, Proposer
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of

VALUES = ("apple", "kiwi", "lime", "pear", "plum")
MOST_REPORTED = Misconception(
    "The value with the most reports wins",
    "The proposer doesn't count values. It takes the one that was accepted in the highest ballot.",
)
FREE_UNLESS_CHOSEN = Misconception(
    "A proposer may use its own value unless it sees that another was chosen",
    "It hears from only some acceptors, so any value that they report may have been chosen.",
)
KNOWS_ALL_ACCEPTORS = Misconception(
    "The proposer must take the highest ballot that any acceptor has accepted",
    "It knows only what the acceptors in its own quorum report, and it doesn't wait for the rest.",
)
HIGHEST_PROMISE = Misconception(
    "The acceptor with the highest promise decides",
    "A promise carries no value of its own. What counts is the ballot of the accepted proposal.",
)
ANY_VALUE = Misconception(
    "Any value can still win",
    "A value is possible only if some majority reports nothing from a higher ballot.",
)
MAJORITY_OF_VALUES = Misconception(
    "A value is chosen when a majority of the acceptors holds it",
    "They must have accepted it in the same ballot. Otherwise another value can still win.",
)


class State(NamedTuple):
    """An acceptor's state. Ballot 0 stands for no promise or no accepted proposal."""

    name: str
    promised: int
    ballot: int
    value: str


def _run(random: Random, difficulty: int) -> tuple[list[State], str]:
    """Run a few ballots with lost messages. Return the acceptors' states, and an unused value."""
    acceptors = tuple(f"A{number}" for number in range(1, (4 if difficulty == 0 else 6)))
    proposers = [f"p{number}" for number in range(1, difficulty + 3)]
    *values, own = random.sample(VALUES, len(proposers) + 1)
    nodes = [Proposer(name, acceptors=acceptors) for name in proposers]
    sim = Simulation([*nodes, *(Acceptor(name, learners=()) for name in acceptors)])
    majority = len(acceptors) // 2 + 1
    for proposer, value in zip(proposers, values, strict=True):
        world_of(sim).force_deliver(WORLD, proposer, Invoke(Propose(value)))
        for acceptor in random.sample(acceptors, majority):
            sim.deliver(proposer, acceptor, "Prepare")
            sim.deliver(acceptor, proposer, "Promise")
        for acceptor in random.sample(acceptors, random.choice((0, 1, 1, 1, 2, majority))):
            sim.deliver(proposer, acceptor, "Accept")
    numbers = {"": 0} | {name: number for number, name in enumerate(proposers, 1)}
    states = []
    for name in acceptors:
        promised, accepted = (sim.state(name)[field] for field in ("promised", "accepted"))
        proposal = (numbers[accepted.ballot.proposer], accepted.value) if accepted else (0, "")
        states.append(State(name, numbers[promised.proposer], *proposal))
    return states, own


def _figure(states: Sequence[State]) -> Table:
    rows = ((s.name, str(s.promised or "-"), str(s.ballot or "-"), s.value or "-") for s in states)
    return Table(("acceptor", "promised ballot", "accepted ballot", "accepted value"), tuple(rows))


def _board(states: Sequence[State]) -> tuple[str, ...]:
    return "paxos", *(f"{s.name}: {s.promised} {s.ballot} {s.value}".rstrip() for s in states)


def _situation(states: Sequence[State], own: str) -> str:
    ballot = max(state.promised for state in states) + 1
    return (
        f"The table shows the {len(states)} acceptors of a single-decree Paxos "
        "instance, with a dash for none. No message is in flight. After this, a new "
        f"proposer whose client wants the value {own} starts ballot {ballot}."
    )


def _pick(quorum: Sequence[State], own: str) -> str:
    return max(quorum, key=lambda state: state.ballot).value or own


def _options(states: Sequence[State], own: str) -> list[str]:
    return sorted({own, *(state.value for state in states if state.value)})


def _value(random: Random, difficulty: int, is_free: bool) -> Problem | None:
    states, own = _run(random, difficulty)
    quorum = sorted(random.sample(states, len(states) // 2 + 1))
    answer, options = _pick(quorum, own), _options(states, own)
    reports = Counter(state.value for state in quorum if state.value).most_common()
    if (answer == own) != is_free or len(options) < 3 - is_free:
        return None
    if difficulty > 0 and not is_free and len(reports) < 2:
        return None
    part = choice("Which value does it send in its Accept messages?", options, answer)
    return Problem(
        f"{_situation(states, own)} It receives promises from "
        f"{join_with_and(s.name for s in quorum)}, and then begins phase 2.",
        _figure(states),
        (
            part.mistaken_as(
                ([value for value, count in reports[:1] if count > 1], MOST_REPORTED),
                ([_pick(states, own)], KNOWS_ALL_ACCEPTORS),
                ([own], FREE_UNLESS_CHOSEN),
                ([max(quorum, key=lambda s: (s.promised, s.ballot)).value or own], HIGHEST_PROMISE),
            ),
        ),
        tuple(_explain_value(states, quorum, own)),
        {"own": own, "quorum": [state.name for state in quorum]},
        _board(states),
    )


def _explain_value(states: list[State], quorum: list[State], own: str) -> Iterator[str]:
    reports = (
        f"{s.name} reports {f'{s.value} from ballot {s.ballot}' if s.value else 'nothing'}"
        for s in quorum
    )
    best, overall = (max(group, key=lambda state: state.ballot) for group in (quorum, states))
    if best.value:
        yield (
            f"Each promise reports the acceptor's last accepted proposal: "
            f"{join_with_and(reports)}. The highest of these ballots is {best.ballot}, so the "
            f"proposer must send {best.value}, although its client wants {own}."
        )
    else:
        yield (
            f"{join_with_and(s.name for s in quorum)} are a majority, and none of them has "
            "accepted anything. No value can have been chosen, so the proposer sends its own "
            f"value, {own}."
        )
    if overall.ballot > best.ballot:
        yield (
            f"The proposer never hears that {overall.name} accepted {overall.value} in ballot "
            f"{overall.ballot}, and it doesn't need to. The acceptors in its quorum didn't accept "
            "that ballot and have now promised not to, so it can never reach a majority."
        )


def _possible(random: Random, difficulty: int, count: int) -> Problem | None:
    states, own = _run(random, difficulty)
    majority, options = len(states) // 2 + 1, _options(states, own)
    witnesses: dict[str, Sequence[State]] = {}
    for quorum in combinations(states, majority):
        witnesses.setdefault(_pick(quorum, own), quorum)
    if len(options) < 3 or min(len(witnesses), 2) != count:
        return None
    held = [value for value in options if sum(s.value == value for s in states) >= majority]
    part = selection("Which values could it send in its Accept messages?", options, [*witnesses])
    return Problem(
        f"{_situation(states, own)} It begins phase 2 as soon as it has promises from a majority, "
        "and any majority may be the first to reply.",
        _figure(states),
        (
            part.mistaken_as(
                (held, MAJORITY_OF_VALUES),
                ([_pick(states, own)], KNOWS_ALL_ACCEPTORS),
                (options, ANY_VALUE),
                (sorted({own, *witnesses}), FREE_UNLESS_CHOSEN),
            ),
        ),
        tuple(_explain_possible(states, own, witnesses)),
        {"own": own},
        _board(states),
    )


def _explain_possible(
    states: list[State], own: str, witnesses: dict[str, Sequence[State]]
) -> Iterator[str]:
    majority = len(states) // 2 + 1
    yield (
        "The proposer sends the value from the highest ballot that its quorum reports, or its own "
        f"value if nothing is reported. So for each value, look for {majority} acceptors that "
        "lead to it."
    )
    sentences = []
    for value in _options(states, own):
        ballot = max((state.ballot for state in states if state.value == value), default=0)
        higher = [state.name for state in states if state.ballot > ballot]
        if value in witnesses:
            reason = "have accepted nothing" if value == own else "report it as the highest"
            names = join_with_and(state.name for state in witnesses[value])
            sentences.append(f"It can send {value}, because {names} {reason}.")
        else:
            what = "some value" if value == own else f"a higher ballot than {ballot}"
            sentences.append(
                f"It can't send {value}, because {subject(higher, 'has', 'have')} accepted {what}, "
                "and every majority includes one of them."
            )
    yield " ".join(sentences)


KINDS = (
    Kind(
        "paxos-value",
        "Paxos: the value for phase 2",
        "paxos",
        "14",
        3,
        "Uses only the promises received, and takes the value with the highest accepted ballot.",
        _value,
        (False, False, False, True),
    ),
    Kind(
        "paxos-possible",
        "Paxos: possible outcomes",
        "paxos",
        "14",
        5,
        "Gives a majority for each possible value, and a reason why the others have none.",
        _possible,
        (1, 2, 2),
    ),
)
