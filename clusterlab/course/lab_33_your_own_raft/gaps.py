"""The unit tests for the gaps in `my_raft.py`. Each test's description is the mistake it finds.

A description must be true however its test fails, given that the earlier tests have passed.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from clusterlab.core.effects import Deliver, Effect, Event, Fire, Note, Send
from clusterlab.core.node import Node, Timer, restart
from clusterlab.exercises.assertions import Assertion, format_value, has, sends_no, sets
from clusterlab.exercises.exercise import Answer
from clusterlab.exercises.unit_tests import Crash, EventDescriptions, UnitTest, prepared_node
from clusterlab.protocols.raft.messages import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    AppendEntries,
    AppendReply,
    ElectionTimeout,
    Entry,
    HeartbeatDue,
    RequestVote,
    VoteReply,
)


class AdvanceCommitIndex(Timer):
    """Stands for a call of the method, in a server that has no replies to handle yet."""


COMMANDS: tuple[Any, ...] = ("a", "b", "c")
LOG = tuple(map(Entry, (2, 4, 6), COMMANDS))
"""No term equals an index, so that a test notices if the two are swapped."""
LEADERS_LOG = (*LOG, Entry(8))
TIMES_OUT: Event = Fire(ElectionTimeout())
HEARTBEAT = Fire(HeartbeatDue())
EVENTS: EventDescriptions = {
    ElectionTimeout: "an election timeout",
    HeartbeatDue: "the heartbeat timer",
    AdvanceCommitIndex: "a call of `advance_commit_index`",
    Crash: "a restart",
    RequestVote: "{m} from {src}",
    VoteReply: "{m} from {src}",
    AppendReply: "{m} from {src}",
    AppendEntries: lambda m: (
        f"an AppendEntries of term {m.term} that commits {m.leader_commit}"
        if m.leader_commit
        else format_value(m)
    ),
}


def without(server: Answer, *methods: str) -> Answer:
    """Return a subclass in which these methods do nothing."""
    return type(server.__name__, (server,), dict.fromkeys(methods, lambda *_: None))


class Given(NamedTuple):
    """The server with which a test begins."""

    description: str
    node: Callable[[Answer], Node]

    def test(
        self, mistake: str, events: Sequence[Event | Crash], *assertions: Assertion
    ) -> UnitTest:
        """Return a test that finds this mistake."""
        return UnitTest(mistake, self.node, (*events,), assertions, "", EVENTS, self.description)


def follower(size: int = 3, *, idle: Sequence[str] = (), entries_max: int = 64) -> Given:
    """Return a follower with `LOG`, in which the `idle` methods do nothing."""

    def node(server: Answer) -> Node:
        first = without(server, *idle).group(size, entries_max=entries_max)[0]
        return restart(first, {"current_term": 7, "log": LOG})

    return Given(f"n1 (1 of {size} servers) is in term 7, with entries of terms 2, 4 and 6", node)


def _leader(next_index: int, match_index: int, entries_max: int = 64) -> Given:
    return Given(
        f"n1 leads term 8, with entries of terms 2, 4, 6 and 8, and entries_max={entries_max}. "
        f"For n2, next_index is {next_index} and match_index is {match_index}",
        prepared_node(
            follower(entries_max=entries_max).node,
            (TIMES_OUT, vote("n3")),
            commit_index=1,
            next_index={"n2": next_index, "n3": 4},
            match_index={"n2": match_index, "n3": 0},
        ),
    )


def vote(voter: str, term: int = 8, *, granted: bool = True) -> Event:
    """Return the arrival of a voter's reply."""
    return Deliver(voter, VoteReply(term, granted))


def _reply(match_index: int, term: int = 8, *, success: bool = True) -> Deliver:
    return Deliver("n2", AppendReply(term, success, match_index))


def sends_one(dst: str, kind: str, **fields: Any) -> Assertion:
    """Require that the node sends exactly one message to `dst`, with these fields among others."""

    def assertion(node: Node, effects: Sequence[Effect]) -> str:
        sent = [e.msg for e in effects if isinstance(e, Send) and e.dst == dst]
        if [type(m).__name__ for m in sent] != [kind]:
            found = " and ".join(type(m).__name__ for m in sent) or "nothing"
            return f"{node.id} should send one {kind} to {dst}, but it sends {found}"
        for name, expected in fields.items():
            value = getattr(sent[0], name)
            if (tuple(value) if isinstance(value, list) else value) != expected:
                return (
                    f"`{name}` in the {kind} to {dst} should be {format_value(expected)}, "
                    f"but it is {format_value(value)}"
                )
        return ""

    return assertion


def _starting_an_election() -> Iterator[UnitTest]:
    test, once = follower().test, [TIMES_OUT]
    yield test("Your candidate doesn't move to the next term", once, has(current_term=8))
    yield test("Your server doesn't become a candidate", once, has(role=CANDIDATE))
    yield test("Your candidate doesn't record its vote for itself", once, has(voted_for="n1"))
    yield test("Your `votes` isn't a set of just the candidate itself", once, has(votes={"n1"}))
    yield test("Your candidate doesn't reset its election timer", once, sets("ElectionTimeout"))
    everyone = [sends_one(peer, "RequestVote") for peer in ("n2", "n3")]
    yield test("Your candidate doesn't ask each of its peers once", once, *everyone)
    yield test("Your candidate asks itself for a vote", once, _sends_nothing_to_itself)
    yield test(
        "Your request doesn't carry the new term", once, sends_one("n2", "RequestVote", term=8)
    )
    mistake = "Your request doesn't describe the last entry in the log"
    yield test(mistake, once, sends_one("n2", "RequestVote", last_log_index=3, last_log_term=6))
    new = Given("n1 has an empty log", lambda server: server.group(3)[0])
    yield new.test(mistake, once, sends_one("n2", "RequestVote", last_log_index=0, last_log_term=0))
    follows = [Deliver("n2", AppendEntries(7)), TIMES_OUT]
    yield test("Your candidate still knows the old term's leader", follows, has(leader_id=None))
    failed = Given(
        "n1 has got the votes of n1 and n2 in term 8, which is too few",
        prepared_node(follower(5).node, once, votes={"n1", "n2"}),
    )
    again = has(current_term=9), sends_one("n5", "RequestVote", term=9)
    yield failed.test("Your candidate doesn't start a new election if one fails", once, *again)
    yield failed.test("Your candidate keeps the votes of an earlier term", once, has(votes={"n1"}))


def _sends_nothing_to_itself(node: Node, effects: Sequence[Effect]) -> str:
    to_itself = any(isinstance(effect, Send) and effect.dst == node.id for effect in effects)
    return f"{node.id} should send only to `self.peers`" if to_itself else ""


def _has_not_won(node: Any, _: Sequence[Effect]) -> str:
    wrong = f"{node.id} should not be the leader, but it is, with `self.votes` = "
    return f"{wrong}{format_value(node.votes)}" if node.role == LEADER else ""


def _keeps_waiting(given: Given, mistake: str, events: Sequence[Event]) -> Iterator[UnitTest]:
    """Yield the test that a candidate doesn't win, and the test that it doesn't give up."""
    yield given.test(mistake, events, _has_not_won)
    yield given.test("Your candidate gives up while it can still win", events, has(role=CANDIDATE))


def _counting_votes() -> Iterator[UnitTest]:
    idle = ["advance_commit_index"]  # it needs the next gap's match_index
    for size in (3, 5, 4, 2, 1, 6):
        given = follower(size, idle=idle)
        events = [TIMES_OUT, *(vote(f"n{number}") for number in range(2, size // 2 + 2))]
        if size > 1:
            yield from _keeps_waiting(given, "Your candidate wins without a majority", events[:-1])
        yield given.test(
            "Your candidate doesn't win although it has a majority", events, has(role=LEADER)
        )
        yield given.test("Your winner doesn't call `become_leader`", events, sets("HeartbeatDue"))
    three, five, refusal = follower(idle=idle), follower(5, idle=idle), vote("n2", granted=False)
    for given, counted, events in (
        (three, "a refusal as a vote", [refusal]),
        (three, "a vote from an earlier term", [TIMES_OUT, vote("n2")]),
        (five, "one server's vote twice", [vote("n2"), vote("n2")]),
        (five, "a refusal as a vote", [refusal, vote("n3")]),
        (five, "a vote from an earlier term", [TIMES_OUT, vote("n2"), vote("n3", 9)]),
    ):
        yield from _keeps_waiting(given, f"Your candidate counts {counted}", [TIMES_OUT, *events])
    test, events = three.test, [TIMES_OUT, vote("n2"), vote("n3")]
    yield test("Your leader takes office again at a late vote", events, has(log=LEADERS_LOG))
    events = [TIMES_OUT, Deliver("n3", AppendEntries(8)), vote("n2")]
    yield test("Your server counts votes after it has stepped down", events, has(role=FOLLOWER))


def _has_peers(field: str) -> Assertion:
    def assertion(node: Node, _: Sequence[Effect]) -> str:
        value = getattr(node, field)
        if isinstance(value, dict) and value.keys() == {"n2", "n3"}:
            return ""
        return f"`self.{field}` should have the keys n2 and n3, but it is {format_value(value)}"

    return assertion


def _sending_entries() -> Iterator[UnitTest]:
    new, wins = follower(idle=["send_entries", "advance_commit_index"]), [TIMES_OUT, vote("n2")]
    next_index, match_index = (
        has(next_index={"n2": 4, "n3": 4}),
        has(match_index={"n2": 0, "n3": 0}),
    )
    for field in ("next_index", "match_index"):
        yield new.test(f"Your {field} isn't a dict of exactly the peers", wins, _has_peers(field))
    yield new.test("Your next_index doesn't start just after the last entry", wins, next_index)
    yield new.test("Your match_index doesn't start at 0 for each peer", wins, match_index)
    former = Given(
        f"{new.description}. It has been the leader before",
        prepared_node(new.node, (), next_index={"n2": 3, "n3": 1}, match_index={"n2": 2, "n3": 0}),
    )
    mistake = "Your leader keeps what it knew about its peers in an earlier term"
    yield former.test(mistake, wins, next_index, match_index)
    for start in (3, 1, 4):
        test, prev = _leader(start, 0).test, start - 1
        expected: dict[str, dict[str, Any]] = {
            "Your leader doesn't send each peer one message": {},
            "Your message doesn't carry the current term": {"term": 8},
            "Your message doesn't name the entry just before next_index": {
                "prev_log_index": prev,
                "prev_log_term": LOG[prev - 1].term if prev else 0,
            },
            "Your message doesn't hold exactly the entries from next_index on": {
                "entries": LEADERS_LOG[prev:]
            },
            "Your message doesn't carry the commit index": {"leader_commit": 1},
        }
        for mistake, fields in expected.items():
            yield test(mistake, [HEARTBEAT], sends_one("n2", "AppendEntries", **fields))
        unchanged = has(match_index={"n2": 0, "n3": 0})
        yield test("Your leader counts entries that it has only sent", [HEARTBEAT], unchanged)
    empty = sends_one("n2", "AppendEntries", prev_log_index=4, entries=(), leader_commit=1)
    yield _leader(5, 4).test("Your leader sends no proper heartbeat", [HEARTBEAT], empty)
    two = sends_one("n2", "AppendEntries", entries=LEADERS_LOG[1:3])
    mistake = "Your message doesn't hold exactly entries_max entries when more are waiting"
    yield _leader(2, 0, 2).test(mistake, [HEARTBEAT], two)


def _handling_replies() -> Iterator[UnitTest]:
    def matched(index: int) -> Assertion:
        return has(match_index={"n2": index, "n3": 0})

    def resumes_after(index: int) -> Assertion:
        return sends_one("n2", "AppendEntries", prev_log_index=index)

    test = _leader(4, 0).test
    mistake = "Your leader doesn't take match_index from the reply"
    yield test(mistake, [_reply(4)], matched(4))
    yield _leader(2, 0, 1).test(mistake, [_reply(2)], matched(2))
    yield test(mistake, [_reply(2)], matched(2))
    mistake = "Your leader doesn't move next_index just past the match"
    yield test(mistake, [_reply(4)], has(next_index={"n2": 5, "n3": 4}))
    yield _leader(1, 0).test(mistake, [_reply(4)], has(next_index={"n2": 5, "n3": 4}))
    mistake = "Your leader doesn't try to commit after it has recorded a success"
    yield test(mistake, [_reply(4)], has(commit_index=4))
    mistake = "Your leader answers a success although the peer lacks nothing, which never ends"
    yield test(mistake, [_reply(4)], sends_no("AppendEntries"))
    mistake = "Your leader doesn't follow a success with one message of what the peer still lacks"
    yield _leader(2, 0, 1).test(mistake, [_reply(2)], resumes_after(2))
    yield _leader(3, 0, 1).test(mistake, [_reply(3)], resumes_after(3))
    yield test("Your leader believes a reply from an earlier term", [_reply(3, 6)], matched(0))
    rejection = _reply(1, success=False)
    yield test("Your leader counts a failure as a match", [rejection], matched(0))
    mistake = "Your leader doesn't retry exactly once after a failure"
    yield test(mistake, [rejection], sends_one("n2", "AppendEntries"))
    mistake = "Your leader doesn't go back to just after the index in the failed reply"
    yield test(mistake, [rejection], resumes_after(1))
    yield test(mistake, [_reply(0, success=False)], resumes_after(0))
    mistake = "Your leader believes a reply from an earlier term"
    yield test(mistake, [_reply(0, 6, success=False)], sends_no("AppendEntries"))
    test = _leader(5, 4).test
    yield test("Your leader lets a late reply lower match_index", [_reply(2)], matched(4))
    mistake = "Your leader lets a late reply move next_index back to entries that already match"
    for late in (_reply(2), rejection):
        yield test(mistake, [late], has(next_index={"n2": 5, "n3": 4}))
    mistake = "Your server acts on a reply although it is no longer the leader"
    for reply in (_reply(0, 9, success=False), _reply(2, 9)):
        yield _leader(4, 0).test(mistake, [reply], sends_no("AppendEntries"))


def _applying() -> Iterator[UnitTest]:
    def given(*commands: Any) -> Given:
        def node(server: Answer) -> Node:
            class Replica(server):  # type: ignore[misc]
                def apply(self, command: Any) -> None:
                    self.note("applies", command)

            log = tuple(Entry(1, command) for command in commands)
            return restart(Replica.group(3)[0], {"current_term": 1, "log": log})

        return Given(f"n1 is a follower, and its log has the commands {[*commands]}", node)

    def commits(*indexes: int) -> list[Deliver]:
        return [Deliver("n2", AppendEntries(1, index, 1, (), index)) for index in indexes]

    def applies(*expected: Any) -> Assertion:
        def assertion(node: Node, effects: Sequence[Effect]) -> str:
            found = [e.data for e in effects if isinstance(e, Note) and e.name == "applies"]
            wrong = f"{node.id} should apply {[*expected]} in that step, but it applies {found}"
            return "" if found == [*expected] else wrong

        return assertion

    test = given("a", "b", "c", "d").test
    mistake = "Your server doesn't apply exactly the command of the committed entry"
    yield test(mistake, commits(1), applies("a"))
    mistake = "Your server doesn't apply all newly committed entries in order"
    yield test(mistake, commits(3), applies("a", "b", "c"))
    yield test("Your server doesn't keep last_applied up to date", commits(3), has(last_applied=3))
    yield test("Your server doesn't resume after last_applied", commits(2, 4), applies("c", "d"))
    test = given("a", None, "c", None).test
    yield test("Your server doesn't skip just the no-op", commits(3), applies("a", "c"))
    yield test("Your last_applied doesn't count a no-op", commits(4), has(last_applied=4))
    yield given(0, "").test(
        "Your server takes an empty command for a no-op", commits(2), applies(0, "")
    )


class Gap(NamedTuple):
    """A rule that the learner writes. Its tests may rely on the earlier gaps."""

    title: str
    methods: tuple[str, ...]
    tests: Callable[[], Iterator[UnitTest]]


GAPS = (
    Gap("starting an election", ("start_election",), _starting_an_election),
    Gap("counting votes", ("on_vote_reply", "count_votes"), _counting_votes),
    Gap("sending entries", ("reset_progress", "send_entries"), _sending_entries),
    Gap("handling replies", ("on_append_reply",), _handling_replies),
    Gap("applying", ("apply_committed",), _applying),
)
