"""The unit tests for the methods from labs 15 and 16, which a learner may edit in `my_raft.py`.

The labs' own checks need the class `Raft`. These tests find every mistake that those labs name, and
need none of the gaps, whose own tests rely on these methods.
"""

from collections.abc import Iterator
from typing import Any

from clusterlab.core.effects import Deliver, Fire
from clusterlab.core.node import Node, restart
from clusterlab.course.lab_33_your_own_raft.gaps import (
    LEADERS_LOG,
    LOG,
    AdvanceCommitIndex,
    Given,
    follower,
    sends_one,
    vote,
)
from clusterlab.exercises.assertions import has, keeps, sets, sets_no
from clusterlab.exercises.exercise import Answer
from clusterlab.exercises.unit_tests import Crash, UnitTest, as_received, prepared_node
from clusterlab.protocols.raft.messages import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    AppendEntries,
    Entry,
    RequestVote,
)

LONG_LOG = (*(Entry(998),) * 300, *(Entry(1000),) * 300)
"""It shows an arbitrary limit, or numbers that are compared with `is`."""
LONG = Given(
    "n1 is in term 1000, with 300 entries of term 998",
    lambda server: restart(server.group(3)[0], {"current_term": 1000, "log": LONG_LOG[:300]}),
)
ONLY_IF_LARGE = ". It works with small numbers, so look for `is` in place of `==`"
GRANTS, REFUSES = (sends_one("n3", "VoteReply", granted=answer) for answer in (True, False))


def rules_from_labs() -> Iterator[UnitTest]:
    """Yield the tests, in an order in which each relies only on rules that have been tested."""
    yield from _saving()
    yield from _stepping_down()
    yield from _voting()
    yield from _comparing_logs()
    yield from _appending()
    yield from _committing()


def _asks(candidate: str, term: int = 8, index: int = 3, last_term: int = 6) -> Deliver:
    return Deliver(candidate, RequestVote(term, index, last_term))


def _appends(prev: int, prev_term: int, *entries: Entry, term: int = 8) -> Deliver:
    return Deliver("n2", AppendEntries(term, prev, prev_term, entries))


def _follower_with(state: str, size: int = 3, **fields: Any) -> Given:
    given = follower(size)
    return Given(f"{given.description}. {state}", prepared_node(given.node, (), **fields))


def _strict_follower(server: Answer) -> Node:
    """Return a follower for which no log is up-to-date."""
    return follower().node(type(server.__name__, (server,), {"is_up_to_date": lambda *_: False}))


def _leader(*matches: int, log: tuple[Entry, ...] = LEADERS_LOG) -> Given:
    def node(server: Answer) -> Node:
        class Replica(server):  # type: ignore[misc]
            def on_advance_commit_index(self, _: AdvanceCommitIndex) -> None:
                self.advance_commit_index()

            def apply_committed(self) -> None:
                self.last_applied = self.commit_index

        first = Replica.group(len(matches) + 1)[0]
        return restart(first, {"current_term": as_received(log[-1].term), "log": log})

    match_index = {f"n{number}": match for number, match in enumerate(matches, 2)}
    terms = "2, 4, 6 and 8" if log is LEADERS_LOG else "998 and 1000, 300 of each"
    return Given(
        f"n1 (1 of {len(matches) + 1} servers) leads term {log[-1].term}, with entries of terms "
        f"{terms}. match_index is {match_index}",
        prepared_node(node, (), role=LEADER, leader_id="n1", match_index=match_index),
    )


def _saving() -> Iterator[UnitTest]:
    saved: dict[str, Any] = {"current_term": 7, "voted_for": "n2", "log": LOG}
    for name, value in saved.items():
        given = Given(
            f"n1's `{name}` is {value!r}",
            prepared_node(lambda server: server.group(3)[0], (), **{name: value}),
        )
        mistake = f"`{name}` isn't saved to disk, because it isn't declared as `durable`"
        yield given.test(mistake, [Crash()], has(**{name: value}))


def _stepping_down() -> Iterator[UnitTest]:
    test, deposed, higher = follower().test, _leader(0, 0).test, vote("n2", 9)
    mistake = "`handle_higher_term` doesn't enter the new term as a follower"
    yield deposed(mistake, [higher], has(current_term=9, role=FOLLOWER))
    yield test(mistake, [vote("n2", 5000)], has(current_term=5000))
    mistake = "`handle_higher_term` leaves a server without an election timer"
    yield deposed(mistake, [higher], sets("ElectionTimeout"))
    yield test(mistake, [higher], keeps("ElectionTimeout"))
    mistake = (
        "`handle_higher_term` resets a follower's election timer, so a candidate that can't win "
        "can keep it from ever starting an election"
    )
    yield test(mistake, [higher], sets_no("ElectionTimeout"))
    test = _follower_with(
        "It follows n3, has voted for it, and has committed 2 entries",
        leader_id="n3",
        voted_for="n3",
        commit_index=2,
        last_applied=2,
    ).test
    yield test("`handle_higher_term` keeps the old term's vote", [higher], has(voted_for=None))
    yield test("`handle_higher_term` keeps the old term's leader", [higher], has(leader_id=None))
    mistake = "`handle_higher_term` changes state that isn't tied to a term"
    yield test(mistake, [higher], has(log=LOG, commit_index=2, last_applied=2))


def _voting() -> Iterator[UnitTest]:
    test, rivals = follower().test, [_asks("n2"), _asks("n3")]
    mistake = "`on_request_vote` and `is_up_to_date` refuse a candidate whose log is the same"
    yield test(mistake, [_asks("n3")], GRANTS)
    yield LONG.test(mistake + ONLY_IF_LARGE, [_asks("n3", 1000, 300, 998)], GRANTS)
    mistake = "`on_request_vote` doesn't reply when it refuses a vote"
    yield test(mistake, rivals, sends_one("n3", "VoteReply"))
    mistake = "`on_request_vote` grants a vote without asking `is_up_to_date`"
    yield Given(follower().description, _strict_follower).test(
        mistake, [_asks("n3", 8, 2, 6)], REFUSES
    )
    mistake = "`on_request_vote` votes twice in one term"
    yield test(mistake, rivals, REFUSES)
    yield test(mistake, [_asks("n2"), _appends(3, 6), _asks("n3")], REFUSES)
    similar = Given("n1 is new", lambda server: server("n1", members=("n1", "n3", "n")))
    yield similar.test(mistake, [_asks("n"), _asks("n3")], REFUSES)
    yield test("`on_request_vote` votes in an earlier term", [_asks("n3", 6)], REFUSES)
    mistake = "`on_request_vote` doesn't tell a candidate of an earlier term the current one"
    yield test(mistake, [_asks("n3", 6)], sends_one("n3", "VoteReply", term=7))
    mistake = "`on_request_vote` refuses a duplicate, although its first reply may have been lost"
    yield test(mistake, [_asks("n3"), _asks("n3")], GRANTS)
    mistake = "`on_request_vote` doesn't reset the election timer when it grants a vote"
    yield test(mistake, [_asks("n3")], sets("ElectionTimeout"))
    mistake = "`on_request_vote` resets the election timer when it refuses a vote"
    yield test(mistake, rivals, sets_no("ElectionTimeout"))
    campaign: dict[str, Any] = {"role": CANDIDATE, "voted_for": "n1", "votes": {"n1", "n2"}}
    test = _follower_with("It is a candidate with n2's vote", 5, **campaign).test
    mistake = "`on_request_vote` changes a candidate's state when it refuses a rival"
    yield test(mistake, [_asks("n3", 7)], has(**campaign))


def _comparing_logs() -> Iterator[UnitTest]:
    test = follower().test
    mistake = "`is_up_to_date` doesn't compare the last terms first, and then the lengths"
    for index, term, answer in ((1, 7, GRANTS), (4, 6, GRANTS), (5000, 5, REFUSES)):
        yield test(mistake, [_asks("n3", 8, index, term)], answer)
    yield test(mistake, [_asks("n3", 8, 2, 6)], REFUSES)
    mistake = "`is_up_to_date` depends on the commit index, instead of on the whole log"
    for index in (1, 3):
        test = _follower_with(f"Its commit index is {index}", commit_index=index).test
        yield test(mistake, [_asks("n3", 8, 2, 6)], REFUSES)


def _appending() -> Iterator[UnitTest]:
    test = follower().test
    accepts, rejects = (sends_one("n2", "AppendReply", success=answer) for answer in (True, False))
    mistake = "`has_entry` doesn't say whether the log has an entry of that index and term"
    for index, term, answer in ((0, 0, accepts), (3, 6, accepts), (2, 4, accepts), (4, 6, rejects)):
        yield test(mistake, [_appends(index, term)], answer)
    yield test(mistake, [_appends(3, 5)], rejects)
    yield test(mistake, [_asks("n2"), _appends(3, 5)], rejects)
    yield LONG.test(mistake + ONLY_IF_LARGE, [_appends(300, 998, term=1000)], accepts)
    mistake = "`merge_entries` changes a log that already has these entries"
    for late in (_appends(1, 2, LOG[1]), _appends(1, 2)):
        yield test(mistake, [late], has(log=LOG))
    late = _appends(1, 998, LONG_LOG[1], term=1000)
    yield LONG.test(mistake + ONLY_IF_LARGE, [late], has(last_log_index=300))
    mistake = "`merge_entries` doesn't append exactly the missing entries"
    yield test(mistake, [_appends(2, 4, *LEADERS_LOG[2:])], has(log=LEADERS_LOG))
    many = _appends(100, 998, *LONG_LOG[100:350], term=1000)
    yield LONG.test(mistake, [many], has(last_log_index=350))
    mistake = "`merge_entries` doesn't replace a conflicting entry and all that follow it"
    yield test(mistake, [_appends(1, 2, Entry(8))], has(log=(LOG[0], Entry(8))))


def _committing() -> Iterator[UnitTest]:
    late = "doesn't commit exactly the entries that a majority has, counting the leader"
    minority, call = "commits an entry that no majority has", [Fire(AdvanceCommitIndex())]
    for mistake, given, index in (
        (late, _leader(4, 0), 4),
        (late, _leader(400, 0, log=LONG_LOG), 400),
        (minority, _leader(4, 0, 0, 0), 0),
        (minority, _leader(4, 0, 0), 0),
        ("commits an entry of an earlier term by counting its replicas", _leader(3, 0), 0),
        (late, _leader(), 4),
    ):
        yield given.test(f"`advance_commit_index` {mistake}", call, has(commit_index=index))
    mistake = "`advance_commit_index` doesn't call `commit`, so nothing is applied"
    yield _leader(4, 0).test(mistake, call, has(last_applied=4))
