"""Check the repaired Raft class in exercise `21/mend` for both safety and progress."""

from collections.abc import Iterator
from itertools import product
from typing import Any

from clusterlab.check.invariants.raft import ELECTION_SAFETY, LEADER_COMPLETENESS
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.node import Deliver, Send, restart, step
from clusterlab.core.quorum import majority
from clusterlab.course.lab_21_bug_hunt import bugs
from clusterlab.course.lab_21_bug_hunt.property_checks import search
from clusterlab.exercises.feedback import Feedback
from clusterlab.experiments.raft.models import server_with
from clusterlab.fuzz.scenario import play_scenario
from clusterlab.protocols.raft import Raft, RequestVote, VoteReply

NAME = "21/mend"
SIZES = range(2, 10)
SEARCHES = (
    *((what, model_for, ELECTION_SAFETY) for what, model_for in bugs.ELECTION_MODELS.items()),
    ("an election after a commit", bugs.COMMITS[0].model_for, LEADER_COMPLETENESS),
)
VOTER_LOG = (1, 2)
"""The term of each entry in the voter's log. The voter is in term 4."""


def check_repair(answer: Any) -> Feedback:
    """Model-check a learner's Raft class, and then test its quorums and its voting rules."""
    if not isinstance(answer, type) or not issubclass(answer, Raft):
        raise ScenarioError(f"{answer!r} is not a Raft class. Write `class Mended(Raft): ...`.")
    covered = []
    for what, model_for, invariant in SEARCHES:
        report = search(model_for, invariant, answer)
        if report.verdict == "violated":
            return Feedback(
                NAME,
                False,
                report.explanation,
                trace=report.trace,
                property=report.property,
                counterexample_story=report.story(),
            )
        covered.append(f"{what}: {report.states:,} states")
    failure = next(_wrong_majorities(answer), None)
    if failure is None:
        failure = next(_wrong_votes(answer), None)
    if failure is not None:
        return failure
    if not any(_defines(answer, name) for name in ("grants_vote", "quorum")):
        problem = (
            f"{answer.__name__} inherits our correct `grants_vote` and `quorum`, so it repairs "
            "nothing. Keep the exercise's methods, and fix their bugs."
        )
        return Feedback(NAME, False, problem)
    covered.append(f"any majority of {SIZES[0]} to {SIZES[-1]} servers elects a leader and commits")
    covered.append("votes for candidates with older and newer terms and logs")
    return Feedback(NAME, True, "", tuple(covered))


def _defines(answer: type[Raft], method: str) -> bool:
    return any(method in vars(cls) for cls in answer.__mro__ if cls not in Raft.__mro__)


def _wrong_majorities(answer: type[Raft]) -> Iterator[Feedback]:
    """Test elections and commits at each cluster size.

    Both must succeed with the smallest possible majority, and fail with one server fewer.
    """
    for size, is_enough in product(SIZES, (True, False)):
        names = [f"n{number}" for number in range(1, size + 1)]
        reachable = names[: majority(size) if is_enough else majority(size) - 1]
        all_votes = [
            line
            for name in names[1:]
            for line in (f"deliver n1 {name} RequestVote", f"deliver {name} n1 VoteReply")
        ]
        stages = (("leader", "becomes leader", ()), ("commit", "commits its entry", (*all_votes,)))
        for note, action, before in stages:
            lines = [f"nodes {' '.join(names)}", "fire n1 ElectionTimeout", *before]
            text = "\n".join([*lines, f"settle {' '.join(reachable)}"])
            played = play_scenario(text, answer.group(size))
            if played.violation is not None:
                yield Feedback(NAME, False, played.violation.explanation, trace=played.trace)
            elif bool(played.trace.notes(note)) != is_enough:
                problem = (
                    f"That is a majority, but n1 never {action}"
                    if is_enough
                    else f"That is not a majority, but n1 {action}"
                )
                setting = f"n1 can reach {len(reachable)} of {size} servers, counting itself"
                yield Feedback(NAME, False, f"{setting}. {problem}.", trace=played.trace)


def _wrong_votes(answer: type[Raft]) -> Iterator[Feedback]:
    """Check the server's votes against the rules in Figure 2 of the Raft paper.

    The cases vary the term, the log and the server's earlier vote.
    """
    for term, last_term, length, has_voted in product((3, 4, 5), (1, 2, 3), (1, 2, 3), (0, 1)):
        if last_term >= term:
            continue  # a candidate has no entries from the term of its own election
        earlier = RequestVote(4, len(VOTER_LOG), VOTER_LOG[-1]) if has_voted else None
        request = RequestVote(term, length, last_term)
        try:
            is_granted, expected = (_grants(kind, earlier, request) for kind in (answer, Raft))
        except NodeError as error:
            yield Feedback(NAME, False, str(error))
            return
        if is_granted != expected:
            vote = "voted for n2 before it restarted" if has_voted else "has not voted"
            yield Feedback(
                NAME,
                False,
                f"n1 is in term 4, {vote}, and has entries from terms 1 and 2. It should "
                f"{'grant' if expected else 'reject'} {request!r} from n3, but it doesn't. A "
                "server grants its vote if the request's term is not older than its own, it has "
                "not voted for another candidate in that term, and the candidate's log is at "
                "least as up-to-date as its own.",
            )


def _grants(server: type[Raft], earlier: RequestVote | None, request: RequestVote) -> bool:
    node = server_with(VOTER_LOG, term=4)(server)
    if earlier is not None:
        node = restart(step(node, Deliver("n2", earlier)).node)
    sent = (
        item.msg for item in step(node, Deliver("n3", request)).effects if isinstance(item, Send)
    )
    return any(isinstance(message, VoteReply) and message.granted for message in sent)
