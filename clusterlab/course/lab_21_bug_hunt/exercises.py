"""Exercises for lab 21: reading counterexamples, writing properties, triggering and fixing bugs."""

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from itertools import count
from typing import Any

from clusterlab.check.global_state import GlobalState, NodeView
from clusterlab.check.invariants.paxos import CHOSEN_AGREEMENT
from clusterlab.check.invariants.raft import (
    AT_MOST_ONE_LEADER_PER_TERM,
    ELECTION_SAFETY,
    LEADER_COMPLETENESS,
)
from clusterlab.check.properties import PredicateResult, always, always_step
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.quorum import majority
from clusterlab.core.trace import Trace
from clusterlab.course.lab_21_bug_hunt import bugs, models
from clusterlab.course.lab_21_bug_hunt.property_checks import BugExample, PropertyExercise
from clusterlab.course.lab_21_bug_hunt.repair import check_repair
from clusterlab.course.planted_bugs.raft_election import FreesItsVote
from clusterlab.exercises.exercise import Quiz
from clusterlab.exercises.feedback import Feedback
from clusterlab.exercises.labeling import LabelingQuiz
from clusterlab.fuzz.scenario import node_names, play_scenario
from clusterlab.protocols.paxos import Acceptor
from clusterlab.protocols.raft import VoteReply

# --- reading counterexamples ---------------------------------------------------------------------


@dataclass(frozen=True)
class Run:
    """A bug's shortest counterexample, displayed without revealing the bug."""

    bug: BugExample

    @cached_property
    def trace(self) -> Trace:
        """The trace up to the point at which one term has two leaders."""
        found = self.bug.search(ELECTION_SAFETY).trace
        assert found is not None, f"no counterexample was found for: {self.bug.description}"
        del found.meta["property"]  # otherwise the player's explanation reveals the bug
        return found

    @property
    def chapters(self) -> list[tuple[str, str]]:
        """One chapter for each step. The captions say what happens, but not what is wrong."""
        chapters: list[tuple[str, str]] = []
        for event in self.trace:
            if event.kind == "fire":
                text = f"{type(event.data['timer']).__name__} fires at {{node}}."
            elif event.kind == "deliver":
                text = f"{{dst}} receives {_describe(event.data['msg'])} from {{src}}."
            elif event.kind in ("kill", "restart"):
                text = "{node} crashes." if event.kind == "kill" else "{node} restarts."
            else:
                continue
            chapters.append((event.kind, text))
        return chapters

    def __repr__(self) -> str:
        return f"a run of {len(self.trace)} events"

    def _ipython_display_(self) -> None:
        from IPython.display import display  # noqa: PLC0415 - only IPython calls this

        from clusterlab.views import show  # noqa: PLC0415 - widgets are slow to load

        display(show(self.trace, unfold=["diagram"], chapters=self.chapters))  # type: ignore[no-untyped-call]


def _describe(message: Any) -> str:
    """Name a Raft message and its term, as in `a vote for term 1`."""
    if isinstance(message, VoteReply):
        return f"{'a vote' if message.granted else 'a refusal'} for term {message.term}"
    return f"{type(message).__name__} for term {message.term}"


DESCRIPTIONS = tuple(bug.description for bug in bugs.ELECTIONS)
"""Descriptions of the bugs to choose from."""

_ALIASES = (
    "the vote is kept in memory, and not on disk",
    "the term is kept in memory, and not on disk",
    "a server that has voted votes again",
    "half of the servers are taken for a majority",
    "votes of an earlier term are counted in this one",
    "a leader that hears of a higher term takes the term over, and goes on leading",
    "a server is free to vote again when it has heard the leader",
)
"""The wording of `DESCRIPTIONS` in earlier releases, which saved answers may still use."""

RUNS: Mapping[str, Run] = {
    "A": Run(bugs.HALF_IS_MAJORITY),
    "B": Run(bugs.VOTES_FOR_ALL),
    "C": Run(bugs.CLEARS_VOTE),
    "D": Run(bugs.FORGETS_VOTE),
    "E": Run(bugs.OLD_REPLIES),
}


def _objection(run: Run, word: str) -> tuple[str, None] | None:
    if run.bug.description == word:
        return None
    return f"doesn't show that {word}. Trace each vote from its request to its reply.", None


READ_RUNS = LabelingQuiz(
    "21/runs",
    RUNS,
    "bug",
    DESCRIPTIONS,
    _objection,
    verb="shows that",
    label_format=f"a number from 1 to {len(DESCRIPTIONS)}",
)


def _check_labels(answers: Any) -> Feedback:
    """Check the answers, each of which is a bug's number or its description."""
    if not isinstance(answers, Mapping):
        raise ScenarioError('Pass a dict with a bug number for each run, such as {"A": 1, ...}.')
    for run in answers:
        check_name(run, tuple(RUNS), "run")
    labels = {str(number): change for number, change in enumerate(DESCRIPTIONS, 1)}
    labels |= dict(zip(_ALIASES, DESCRIPTIONS, strict=True))
    typed = {run: " ".join(str(answer).split()) for run, answer in answers.items()}
    return READ_RUNS.check({run: labels.get(text.casefold(), text) for run, text in typed.items()})


class Runs(dict[str, Run]):
    """The quiz's runs, keyed by name. The repr lists the bugs to choose from."""

    changes = DESCRIPTIONS

    def __repr__(self) -> str:
        return "\n".join(
            [
                "Each run was caused by one of these bugs:",
                *map("{}  {}".format, count(1), DESCRIPTIONS),
            ]
        )


# --- writing properties --------------------------------------------------------------------------


def _is_on_a_majority(state: GlobalState) -> PredicateResult:
    servers = state.having("log", "commit_index")
    for server in servers:
        committed = server.log[: server.commit_index]
        holders = [item.id for item in servers if item.log[: len(committed)] == committed]
        if len(holders) < majority(len(servers)):
            return (
                f"{server.id} has committed entry {server.commit_index}, but only {len(holders)} "
                f"of {len(servers)} servers have it on disk: {', '.join(holders)}"
            )
    return True


LEADERS = PropertyExercise(
    "21/leaders",
    "def holds(state): ...  # False if two leaders exist when only one is allowed",
    AT_MOST_ONE_LEADER_PER_TERM,
    bugs.ELECTIONS,
    models.CORRECT,
    models.TWO_LEADERS,
)
REPLICATION = PropertyExercise(
    "21/copies",
    "def holds(state): ...  # False if a committed entry could still be lost",
    always("CommittedIsOnAMajority", _is_on_a_majority),
    bugs.REPLICATION,
    models.CORRECT,
    models.TOO_FEW_REPLICAS,
)
COMMITTED = PropertyExercise(
    "21/committed",
    "def holds(state): ...  # False if a leader is missing a previously committed entry",
    LEADER_COMPLETENESS,
    bugs.COMMITS,
    models.CORRECT,
)


def _is_monotonic(before: NodeView, after: NodeView) -> PredicateResult:
    for name in ("current_term", "commit_index"):
        old, new = getattr(before, name, 0), getattr(after, name, 0)
        if new < old:
            return f"{after.id}'s {name} decreases from {old} to {new}"
    term, vote = getattr(before, "current_term", 0), getattr(before, "voted_for", None)
    if vote is None or after.current_term > term or after.voted_for == vote:
        return True
    return f"{after.id} withdraws its vote for {vote} in term {term}"


MONOTONICITY = PropertyExercise(
    "21/steps",
    "def holds(before, after): ...  # False if a server undoes something that others rely on",
    always_step("NothingIsTakenBack", _is_monotonic),
    bugs.MONOTONICITY,
    models.CORRECT,
    models.REGRESSIONS,
)

CHOSEN = PropertyExercise(
    "21/chosen",
    "def holds(state): ...  # False if two different values have been chosen",
    CHOSEN_AGREEMENT,
    bugs.PAXOS,
    ((bugs.four_ballots, Acceptor),),
    (bugs.UNANIMOUS,),
)

# --- triggering a bug ----------------------------------------------------------------------------

SHORTEST = 8
"""The number of events in the shortest run in which this bug elects two leaders in one term."""


SERVERS_MAX = 9


def _votes_and_leaders(trace: Trace) -> str:
    """Summarize the elections of a scenario in which no term has two leaders."""
    facts = []
    granted: dict[tuple[str | None, int], set[str]] = {}
    has_rejection = False
    for event in trace.events:
        if event.kind == "note" and event.data["name"] == "leader":
            facts.append(f"{event.node} became leader of term {event.data['data']}")
        elif event.kind == "send" and isinstance(reply := event.data["msg"], VoteReply):
            action = "voted for" if reply.granted else "rejected"
            facts.append(f"{event.node} {action} {event.data['dst']} in term {reply.term}")
            has_rejection |= not reply.granted
            if reply.granted:
                granted.setdefault((event.node, reply.term), set()).add(event.data["dst"])
    if not facts:
        return "No server has voted yet: deliver a RequestVote."
    summary = f"{'; '.join(facts)}."
    for (voter, term), candidates in granted.items():
        if len(candidates) > 1:
            return (
                f"{summary} So {voter} has voted twice in term {term}. Now deliver enough "
                "VoteReply messages for both candidates to reach a majority."
            )
    if has_rejection:
        return (
            f"{summary} A server rejects a candidate if it remembers voting for another one in "
            "that term, if it is in a later term, or if its own log is more up to date."
        )
    return f"{summary} For two leaders, some server must vote twice in one term."


def _check_scenario(scenario: Any) -> Feedback:
    """Check that a scenario makes servers that forget their votes elect two leaders in one term."""
    if not isinstance(scenario, str):
        raise ScenarioError("Pass the scenario as a string, with one event per line.")
    names = node_names(scenario)
    if len(names) > SERVERS_MAX:
        raise ScenarioError(f"The scenario has {len(names)} servers. Use at most {SERVERS_MAX}.")
    servers = [FreesItsVote(name, members=names) for name in names]
    played = play_scenario(scenario, servers, ELECTION_SAFETY)
    event_count = len(played.path)
    if played.violation is None:
        summary = _votes_and_leaders(played.trace)
        message = f"Your scenario ends without two leaders in one term. {summary}"
        return Feedback("21/provoke", False, message, trace=played.trace)
    if played.violation.property != ELECTION_SAFETY.name:
        return Feedback("21/provoke", False, played.violation.explanation, trace=played.trace)
    length = f"{event_count} events" + (
        f" (the minimum is {SHORTEST})" if event_count > SHORTEST else " (the minimum)"
    )
    return Feedback("21/provoke", True, "", (played.violation.explanation, length))


TRIGGER = Quiz(
    "21/provoke",
    lambda: "A string such as:\nnodes n1 n2 n3\nfire n1 ElectionTimeout\ndeliver n1 n2 RequestVote",
    _check_scenario,
)

# --- fixing a server -----------------------------------------------------------------------------

REPAIR = Quiz("21/mend", lambda: "class Mended(Raft): ...", check_repair)

EXERCISES = (
    Quiz(READ_RUNS.name, lambda: Runs(RUNS), _check_labels),
    LEADERS.quiz(),
    REPLICATION.quiz(),
    COMMITTED.quiz(),
    MONOTONICITY.quiz(),
    CHOSEN.quiz(),
    TRIGGER,
    REPAIR,
)
