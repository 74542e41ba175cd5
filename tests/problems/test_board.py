"""The analysis board, against brute force, published figures and text as people type it."""

import json
import re
import warnings
from contextlib import suppress
from itertools import combinations_with_replacement, product
from random import Random

import pytest

from clusterlab import ScenarioError, analyze
from clusterlab.cli import main
from clusterlab.problems.board import raft_history
from clusterlab.problems.board.reading import POSITIONS, read_position
from clusterlab.problems.kinds import KINDS
from clusterlab.protocols.raft import safe_entries
from clusterlab.replay.replay import replay
from tests.effort import THOROUGH
from tests.problems import board_brute_force as brute_force
from website.board_worker import Host


def raft_positions(size, entries, terms):
    logs = sorted(brute_force.small_logs(entries, terms))
    return [*filter(brute_force.obeys_log_matching, combinations_with_replacement(logs, size))]


@pytest.mark.parametrize(
    ("size", "entries", "terms"),
    [(3, 2, 4), *[(3, 3, 5), (4, 2, 5), (5, 2, 5), (6, 2, 4)] * THOROUGH],
)
def test_the_same_logs_can_occur_as_in_a_forward_search(size, entries, terms):
    reachable = brute_force.reachable_logs(size, entries, terms + 3)
    verdicts = set()
    for logs in raft_positions(size, entries, terms):
        is_possible = not raft_history.second_leader("abcdefg"[:size], logs)
        is_possible = is_possible and raft_history.HistorySearch(logs).history() is not None
        assert is_possible == (logs in reachable), logs
        verdicts.add(is_possible)
    assert verdicts == {True, False}


@pytest.mark.parametrize(("size", "count"), [(3, 10), *[(3, 999), (4, 100), (5, 10)] * THOROUGH])
def test_the_same_entries_are_safe_as_in_a_forward_search(size, count):
    for logs in Random(0).sample(raft_positions(size, 2 + (size == 3 and THOROUGH), 4), count):
        assert read_position("raft", logs).safe == brute_force.safe_counts(logs, 4), logs


@pytest.mark.long
@pytest.mark.parametrize(("size", "ballots"), [(3, 2), *[(3, 5), (4, 3), (5, 3)] * THOROUGH])
def test_the_same_votes_can_occur_as_in_a_forward_search(size, ballots):
    reachable, numbers = brute_force.reachable_votes(size, ballots, "XY"), range(ballots + 1)
    states = [(promised, 0, "") for promised in numbers]
    states += [(p, b, value) for p in numbers for b in range(1, p + 1) for value in "XY"]
    for acceptors in combinations_with_replacement(sorted(states), size):
        position = read_position("paxos", acceptors)
        assert position.possible == (acceptors in reachable), acceptors
        chosen = reachable.get(acceptors, set())
        assert {position.possibly_chosen} - {None} == chosen - {None}
        assert position.chosen is None or chosen == {position.chosen}


def test_larger_positions_are_decided():
    """A position checks each of its runs itself, and is undecided if one ends differently."""
    random, sizes, undecided = Random(0), [5, 6, 7] * (500 if THOROUGH else 2), []
    for size in sizes:
        position = read_position("raft", logs := brute_force.random_logs(random, size))
        if position.possible is None or None in position.safe:
            undecided.append(logs)
    assert not [logs for logs in undecided if len(logs) == 5]
    assert len(undecided) <= len(sizes) // 100, undecided


def test_figure_7():
    results = analyze("raft", "Figure 7").results
    electable = ["n1", "n2", "n4", "n5"]
    assert results == {"possible": True, "electable": electable, "safe": [9, 9, 4, 9, 9, 5, 3]}


def test_figure_8_says_that_a_majority_is_not_enough_and_shows_the_overwrite():
    position = read_position("raft", ["figure-8(c)"])
    answer = position.answers[2]
    assert "Entry 2 of term 2 is on a majority, but isn't safe: S5 can win" in answer.reason
    run = answer.runs["Overwrite entry 2 of term 2"]
    assert run.logs()[:3] == [(1, 3)] * 3
    assert replay(run.trace, run.trace.nodes).ok


def test_an_entry_that_every_possible_winner_has_can_be_unsafe():
    logs = [(1,), (2, 2, 4), (2, 5), (2, 5), (3, 3, 3)]
    assert all(logs[server][0] == 2 for server in safe_entries.electable(logs))
    position = read_position("raft", logs)
    assert position.safe == brute_force.safe_counts(logs, 2) == [0] * 5
    assert "n2 can first shorten the log of n3 and n4" in position.answers[2].reason


@pytest.mark.parametrize(
    ("protocol", "text", "possible", "words"),
    [
        ("raft", "1; 2; 3", False, "The leader of term 3 had an empty log"),
        ("raft", "1; 1; 2", True, "In term 3, the leader only spreads older entries"),
        ("raft", "1; 1; 2; 4; 5 6; 5 7; 5 7", True, "In terms 8 and 9"),  # with a lost entry
        ("raft", "2 1; 2", False, "Entry 2 of n1 is from term 1, but follows one from term 2"),
        ("raft", "1 3; 2 3", False, "violates Log Matching"),
        ("raft", "1 2; 2; -", False, "A term has only one leader"),
        ("paxos", "1 1 X; 1 1 Y; -", False, "a1 and a2 accepted different values in ballot 1"),
        ("paxos", "2 2 X; 1; 1", False, "only a1 can have promised it"),
        ("paxos", "2 2 Y; 2 1 X; 1 1 X", False, "includes a2, whose earlier vote"),
        ("raft", "1 1 3 3 5", True, "n1 leads terms 1, 3 and 5"),
        ("paxos", "A: (1, foo); B: (2, bar); C: (3, foo)", True, "earlier vote is for foo"),
        ("paxos", "A: (1, x); B: -; C: -", True, "from A and B. It can propose x, because none"),
        ("paxos", "5 5 X; 5 3 Y; 4", True, "a1 first accepts X in ballot 4"),
        ("paxos", "3.1 3.1 X; 3.1 1.1 X; 1.1", True, "Ballot 3.1 gets promises from a1 and a2"),
    ],
)
def test_the_reason_names_what_decides(protocol, text, possible, words):
    position = read_position(protocol, [text])
    assert position.possible is possible
    assert words in position.answers[0].reason


def test_a_majority_that_holds_a_value_has_not_chosen_it():
    results = analyze("paxos", "3 1 Ada", "2 2 Bob", "3 3 Ada").results
    assert (results["chosen"], results["possibly_chosen"]) == (None, None)
    assert results["proposals"][0] == {"majority": ["a1", "a2"], "value": "Bob"}


@pytest.mark.parametrize(
    "rows",
    [
        ["1,1,2", "[1, 1]", "[]"],
        ["S1: 1 1 2", "S2: 1 1", "S3:"],
        ["S1: 1 1 2 S2: 1 1 S3: -"],
        ["[[1, 1, 2], [1, 1], []]"],
        ["1 1 2 / 1 1 / empty"],
        ["{'a': [1, 1, 2], 'b': [1, 1], 'c': []}"],
        ["\ufeffindex\t1\t2\t3\r\nS1\t1\t1\t2\r\n\r\nS2\t1\t1\t\r\nS3\t\t\t\r\n\t\t\t\r\n"],
        ["| index | 1 | 2 | 3 |\n|---|\n| Server 1: | 1 | 1 | 2 |\n| B | 1 | 1 | - |\n| C |"],
        ["(a) 1;1;2\n(b) 1;1;\n(c) ;;\n;;"],
        ["10 11 12\n- S1 (leader): 1 1 2\n- S2: 1 1\n- S3:"],
        ["1 1 2, 1 1, -"],
        ["1: 1 1 2\n2: 1 1\n3:"],
        ["x = [1, 1, 2]\ny = [1, 1]\nz = []"],
        ["Server\t1\t2\t3\nS1\t1\t1\t2\nS2\t1\t1\t\nS3\t\t\t"],
        ["server,index 1,index 2,index 3\n1,1,1,2\n2,1,1,\n3,,,"],
        ["| Node | Log (terms) |\n|:-|:-|\n| **A** | `[1, 1, 2]` |\n| B | 1, 1 |\n| C | (empty) |"],
        ["Logs:\n    1 2 3  <- log entry #\nS1: [1][1][2]\nS2: [1][1]\nS3: ∅"],
        ["Server 0 1 1 2\nServer 1 1 1\nServer 2"],
        ["Problem 2\nIndex\tS1\tS2\tS3\n1\t1\t1\t\n2\t1\t1\t\n3\t2\t\t"],
        ["S1: (1,1) (2,1) (3,2)\nS2: (1,1) (2,1)\nS3: -"],
        ["S1: 1.1 1.2 2.3\nS2: 1.1 1.2\nS3:\nS1 and S2 are down."],
        ["S1: 1:x←3 1:y←1 2:x←2\nS2: 1:x←3 1:y←1\nS3: []"],
        ["S1: <1,1,add> <2,1,cmp> <3,2,ret>\nS2: <1,1,add> <2,1,cmp>\nS3: empty"],
        ["1) 1 1 2\n2) 1 1\n3)"],
        ["- 1 1 2\n- 1 1\n- empty"],
        ["Leader (term 2): t1 t1 t2\nFollower 1: t1 t1\nFollower 2: none"],
        ["logs = [\n    [1, 1, 2],  # S1\n    [1, 1],  # S2\n    [],  # S3 (down)\n]"],
        [[[1, 1, 2], [1, 1], []]],
        [{"a": [1, 1, 2], "b": (1, 1), "c": ""}],
    ],
)
def test_logs_are_read_as_people_write_them(rows):
    position = read_position("Raft", rows)
    assert position.logs == [(1, 1, 2), (1, 1), ()]
    assert read_position("raft", [position.text]).names == position.names


@pytest.mark.parametrize(
    "rows",
    [
        ["3 2 X", "(2, 2, X)", "3 - -"],
        ["A1: promised 3, accepted X in ballot 2; A2: 2 accepted (2, 'X'); A3: promised=3"],
        ["accepted: (2, X), promised: 3", "0 2 X", "promised: 3, accepted: none"],
        ["acceptor\tpromised\taccepted ballot\tvalue\nA\t3\t2\tX\nB\t2\t2\tX\nC\t3\t\t"],
        ["|Acceptor|Value|Ballot|Promised|\n|-|-|\n|1|X|2|3|\n|2|X|2|2|\n|3|||3|"],
        ["S1: minProposal=3, acceptedProposal=2, acceptedValue=X\nS2: n_p=2 n_a=2 v_a=X\nS3: 3"],
        ['[{"promised": 3, "accepted": [2, "X"]}, [2, 2, "X"], {"promised": 3, "accepted": null}]'],
        [(3, 2, "X"), (2, (2, "X")), (3, None)],
    ],
)
def test_votes_are_read_as_people_write_them(rows):
    assert read_position("paxos", rows).states == [(3, 2, "X"), (2, 2, "X"), (3, 0, "")]


@pytest.mark.parametrize(
    ("protocol", "rows", "words"),
    [
        ("raft", ["1"] * 8, "2 to 7 servers, but this has 8"),
        ("paxos", ["S1: p10 a10X p12", "S2: p10"], "lists messages"),
        ("raft", ["1 " * 16, "1"], "at most 15"),
        ("raft", ["112", "11"], "separated by spaces"),
        ("raft", ["a: 1", "a: 1"], "already taken"),
        ("raft", ["1 " * 9_999], "at most 5,000 characters"),
        ("raft", ["1 1 2\n\n1 1"], "An empty line"),
        ("raft", ["1\t2\t3\n1\t1\t2\n1\t1\t\n1\t\t"], "a header or a log"),
        ("raft", ["| 1 | 2 |\n| 1 | 1 |\n| 1 |"], "a header or a log"),
        ("raft", ["1 1 1 2", "2 1 1", "3 1"], "first column"),
        ("raft", ["n | 1 | 2\nS1 | 1 | 1\nS2 | 1"], "start it with “index”"),
        ("paxos", ["1,2,3\n3,2,X\n3,2,X"], "a header or a vote"),
        ("raft", ["     10 11 12\nS1:  3\nS2:     3  4\nS3:  3  3  5"], "no gaps"),
        ("raft", ["S1: 1  1  2\nS2: 1     2"], "no gaps"),
        ("raft", ["Figure 8(d)"], "The examples are “Figure 8”"),
        ("raft", ["A1: 3 2 Ada\nA2: 3 - -"], "switch to Paxos"),
        ("paxos", ["3.1", "3"], "Write all ballots alike"),
        ("paxos", ["1000", "3"], "from 1 to 999"),
    ],
)
def test_a_mistake_says_what_to_type(protocol, rows, words):
    with pytest.raises(ScenarioError, match=words):
        analyze(protocol, *rows)


@pytest.mark.parametrize(
    ("protocol", "text"),
    [
        ("raft", "S1: 1\n>S2: (1,1) (1,2)"),
        ("raft", "1\n>1:1 2:1"),
        ("raft", ">S1: 1.1 3.3\nS2: 1.1"),
        ("raft", ">S1: 1:add 2:cmp\nS2: 1:add"),
        ("raft", "S1: 1:add 1:cmp\n>S2: 1:add 1:ret"),
        ("raft", ">S1: 1 1 (crashed, now up)\nS2: 1"),
        ("raft", ">S1: (10,t3) (11,t3)\nS2: -"),
        ("raft", ">S1: 11\nS2: 12"),
        ("raft", ">S1*: 1\nS2: 1"),
        ("raft", ">S1: (3,2)\nS2: (2,1)"),
        ("raft", "S1: 1\nS2: 1\n>S3 is down"),
        ("raft", ">[(1, 1), (1, 2)]"),
        ("raft", "1\n>1 x=1"),
        ("raft", "S1,1,1\n>S2,,1"),
        ("raft", ">Q3:\nS1: 1\nS2: 1"),
        ("raft", ">Eintrag 1 2\nS1 1 1\nS2 1"),
        ("raft", "Ada: 1\nBob: 1\n>commitIndex: 1"),
        ("raft", "Leader: 1 1\n>Followers: 1"),
        ("raft", ">Server,Term,Log\nS1,3,1\nS2,3,1"),
        ("raft", ">S1 | 3 | 1 1\nS2 | 3 | 1"),
        ("raft", "S1: 1\nS2: 1\n>S3: down"),
        ("raft", "S1: 1\n>S2 (partitioned): 1"),
        ("raft", "S1: 1\n>S2 (term 3): 1"),
        ("raft", "S1 (leader, term 2): 1 2\n>S2 (leader, term 2): 1 2"),
        ("raft", "S1: 1\n>1 1\nS3: 1"),
        ("paxos", ">A1 and A2: (1, x)\nA3: -"),
        ("paxos", "A1: 1\nA2: 1\n>P1: (1, x)"),
        ("paxos", "3\n>3 2"),
        ("paxos", "3\n>3 2 X Y"),
        ("paxos", "3\n>promised (3, 1)"),
    ],
)
def test_a_line_outside_the_grammar_is_quoted_beside_the_form(protocol, text):
    (line,) = re.findall("(?m)^>(.*)", text)
    with pytest.raises(ScenarioError, match=f"“{re.escape(line)}”.* as in “"):
        analyze(protocol, text.replace(">", ""))


ROW_FORMATS = {
    "markdown": lambda cells: f"| {' | '.join(cells)} |",
    "tabs": "\t".join,
    "commas": ",".join,
    "semicolons": ";".join,
    "spaces": " ".join,
}


@pytest.mark.long
@pytest.mark.parametrize("join", ROW_FORMATS.values(), ids=ROW_FORMATS)
@pytest.mark.parametrize("names", ["1 2 3", "0 1 2", "3 1 2", "1 2 4", "11 12 13"])
@pytest.mark.parametrize("logs", [("1 1 2", "1 1", "1"), ("5 5", "5 6", "5"), ("4", "4", "")])
def test_a_table_s_row_numbers_are_never_terms(join, names, logs):
    rows = [[name, *log.split()] for name, log in zip(names.split(), logs, strict=True)]
    with pytest.raises(ScenarioError, match=r"first column .* put a colon|a header or a log"):
        analyze("raft", "\n".join(map(join, rows)))
    expected = read_position("raft", logs).logs
    as_advised = [f"{name}: {join(log) if log else ''}" for name, *log in rows]
    assert read_position("raft", ["\n".join(as_advised)]).logs == expected
    for corner, start in product(([], [""], ["#"], ["index"], ["server"]), (0, 1)):
        header = [*corner, *(str(start + at) for at in range(max(2, len(expected[0]))))]
        with suppress(ScenarioError):
            text = "\n".join(map(join, [header, *rows]))
            assert read_position("raft", [text]).logs == expected, text


@pytest.mark.parametrize("join", ROW_FORMATS.values(), ids=ROW_FORMATS)
@pytest.mark.parametrize("start", [0, 1])
@pytest.mark.parametrize("header", ["", "ballot value", "# promised value", "_ ballot value"])
def test_a_table_s_row_numbers_are_never_ballots(join, start, header):
    votes = enumerate((["1", "X"], ["1", "X"], ["-", "-"]), start)
    rows = [header.split()] * bool(header) + [[str(number), *vote] for number, vote in votes]
    with pytest.raises(ScenarioError, match="colon" if "#" not in header else "can't read"):
        analyze("paxos", "\n".join(map(join, rows)))


@pytest.mark.parametrize(
    ("protocol", "rows", "cells"),
    [
        ("raft", ["1 2\n1 1\n1"], ["1 2", "1 1", "1"]),
        ("raft", ["1,2\n1,2\n1"], ["1 2", "1 2", "1"]),
        ("raft", ["1: 2 3\n2: 2"], ["2 3", "2"]),
        ("raft", ["1\n2\n3"], ["1", "2", "3"]),
        ("raft", ["1,1\n2,2\n2"], ["1 1", "2 2", "2"]),
        ("raft", ["S1: 1 1\nS2: 2 2\nS3: 3"], ["1 1", "2 2", "3"]),
        ("raft", [[1, 1], [2, 2], [3]], ["1 1", "2 2", "3"]),
        ("raft", ["i | 1 | 2\nS1 | 1 | 1\nS2 | 1"], ["1 1", "1"]),
        ("paxos", ["1 1 X", "2 2 Y", "3 - -"], ["1 1 X", "2 2 Y", "3 - -"]),
        ("paxos", ["3,2,X\n2,2,X\n1,,"], ["3 2 X", "2 2 X", "1 - -"]),
        ("paxos", ["promised,ballot,value\n1,1,X\n2,2,Y"], ["1 1 X", "2 2 Y"]),
    ],
)
def test_rows_that_only_resemble_numbered_ones_are_read(protocol, rows, cells):
    assert [*map(" ".join, read_position(protocol, rows).cells())] == cells


@pytest.mark.parametrize("text", ["1in 2", r'["S1: 1 \d", "S2: 1"]'])
def test_text_that_resembles_python_causes_no_warning(text):
    # Tests turn warnings into errors, and the board would catch this one as a SyntaxError.
    with warnings.catch_warnings(record=True, action="always") as shown, suppress(ScenarioError):
        read_position("raft", [text])
    assert not shown


def test_a_server_that_is_down_neither_votes_nor_wins():
    board = analyze("raft", "S1 (down): 1 1 2\nS2: 1 1 (crashed)\nS3: 1 1 2\nS4: 1 1\nS5: 1 1")
    assert board.results == {"possible": True, "electable": ["n3"], "safe": [2] * 5}
    assert "Read 5 servers, so a majority is 3, and S1 and S2 are down." in str(board)
    assert [event.node for event in board.play().trace if event.kind == "kill"] == ["S1", "S2"]
    position = read_position("raft", ["1 (down)", "1 (down)", "1"])
    assert read_position("raft", [position.text]).electable == []


@pytest.mark.parametrize(
    ("text", "possible", "words"),
    [
        ("S1 (leader, term 2): 1 2 4; S2: 1 2; S3: 1 2", False, "has stepped down"),
        ("S1 (leader, term 2): 1 2; S2: 1 2 2; S3: 1", False, "which S1 lacks"),
        ("S1 (leader, term 4): 1 1; S2: 1 1 2; S3: 1 1 2", None, "fits S1 (leader, term 4)"),
        ("Leader: 1 1; S2: 1 1 2; S3: 1 1 2", True, "Leader can't be the latest leader"),
        ("S1 (leader): 1 / S2: 1 2 / S3: 1 2", True, "can have led term 1"),
        ("S1: 1 2; S2: 1 2; S3: 1 2; S4: 1; S5 (leader, term 1): 1 1", True, "S5 leads term 1"),
        ("S1 (leader): -; S2: 1 2; S3: 1 2", None, "fits S1 (leader)"),
        ("S1: 1; S2 (leader, term 1): 1; S3: -", True, "S2 leads term 1"),
        ("S1: 1 1; S2: 1; S3: 1; S2 is the leader in term 5", True, "S2 leads term 5"),
        ("S1 (old leader, down): 2; S2 (leader): 3; S3: -", True, "S2 leads term 3"),
    ],
)
def test_a_note_about_a_leader_is_part_of_the_question(text, possible, words):
    position = read_position("raft", [text])
    assert position.possible is possible
    assert words in position.answers[0].reason
    assert read_position("raft", [position.text]).answers[0][:3] == position.answers[0][:3]


def test_results_never_call_a_server_by_the_name_of_another():
    assert analyze("raft", "n0: 1 1 2", "n1: 1 1", "n2: 1").results["electable"] == ["n0", "n1"]
    (proposal,) = analyze("paxos", "a2: 1 1 x", "a1: 1").results["proposals"]
    assert proposal["majority"] == ["a2", "a1"]


def test_an_acceptor_that_is_down_keeps_its_vote_but_makes_no_promise():
    results = analyze("paxos", "A (down): (2, 8)", "B: (2, 8)", "C: -").results
    assert results["chosen"] == "8"
    assert results["proposals"] == [{"majority": ["a2", "a3"], "value": "8"}]


def test_the_answers_start_with_what_decides():
    reason = read_position("paxos", ["2 1 x", "2 2 y", "2"]).answers[1].reason
    assert reason.startswith(
        "y has 1 vote in ballot 2 and x has 1 vote in ballot 1. A value needs 2"
    )
    reason = read_position("raft", ["5 6 7", "5 8", "5 8"]).answers[1].reason
    assert "n1 loses although its log is longer, because it ends in term 7." in reason


def test_a_game_says_that_a_value_may_be_chosen_without_a_trace():
    game = analyze("paxos", "Chosen without a trace").play()
    assert "Ada may be chosen" in game.position()["explanation"]


def test_the_command_prints_json(capsys):
    assert main(["analyze", "raft", "S1: 1 1 2", "1 1", "", "--json"]) == 0
    expected = {"servers": 3, "possible": True, "electable": ["n1", "n2"], "safe": [2, 2, 0]}
    assert json.loads(capsys.readouterr().out) == expected


@pytest.mark.parametrize("name", ["raft-election", "raft-survival", "paxos-possible"])
def test_the_board_agrees_with_the_practice_problems(name):
    for seed in range(100 if THOROUGH else 2):
        problem = KINDS[name].generate(1, str(seed))
        position, (answer,) = read_position(problem.board[0], problem.board[1:]), problem.parts
        assert position.possible
        if name == "raft-election":
            found = [position.names[server] for server in position.electable]
        elif name == "raft-survival":
            found = [str(position.safe[position.names.index(problem.facts["server"])])]
        else:
            found = sorted({value or problem.facts["own"] for value in position.proposals.values()})
        assert answer.is_correct(tuple(found))


@pytest.mark.parametrize(("protocol", "move"), [("raft", "timers"), ("paxos", "requests")])
def test_the_site_plays_on_from_a_position_and_says_why(protocol, move):
    host, text = Host(), next(iter(POSITIONS[protocol].presets.values()))
    host.respond({"do": "open", "protocol": protocol, "text": text, "run": "Play on from here"})

    def ask(**content):
        return host.respond({"do": "view", "content": {"view": "v", **content}})["messages"][0]

    first = ask(do="ready")["game"][move][0]["number"]
    game = ask(do="move", action={"timers": "fire"}.get(move, "submit"), target=first)["game"]
    ask(do="move", action="deliver", target=game["messages"][0]["number"])
    seq = len(host._game.trace) - 1
    why = ask(do="why", number=1, question={"ask": "latest", "seq": seq, "moment": seq})
    assert why["parts"]
    assert not why["is_undetermined"]
