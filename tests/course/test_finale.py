"""The finale runs the learner's own methods, says whose each one is, and sells tickets."""

import json
import re
import shutil
import socket
from http.client import HTTPConnection

import cloudpickle
import pytest

from clusterlab import Buy, Cluster, Raft, show_process
from clusterlab.course.lab_33_your_own_raft import assembly
from clusterlab.course.lab_33_your_own_raft.finale import my_raft, open_shop
from clusterlab.course.shop import count_tickets
from clusterlab.exercises.feedback import Feedback
from clusterlab.protocols.ticket_shop import AvailableShop
from clusterlab.workspace import progress
from tests.labs.notebooks import path_of

METHODS = ("handle_higher_term", "on_request_vote", "is_up_to_date")
METHODS += ("has_entry", "merge_entries", "advance_commit_index")


@pytest.fixture
def workspace(tmp_path, monkeypatch):
    """Returns a function that saves the learner's copy of a lab, with some replacements."""
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    (finale := tmp_path / "my-labs" / "33_your_own_raft").mkdir(parents=True)
    monkeypatch.chdir(finale)

    def save(lab, *replacements, kind="solutions", encoding="utf-8"):
        source = path_of(kind, lab)
        notebook = json.loads(source.read_text(encoding="utf-8"))
        for cell in notebook["cells"]:
            cell["source"] = "".join(cell["source"])
        for old, new in replacements:
            (cell,) = (cell for cell in notebook["cells"] if old in cell["source"])
            cell["source"] = cell["source"].replace(old, new)
        copy = finale.with_name(source.stem) / source.name
        copy.parent.mkdir(exist_ok=True)
        copy.write_text(json.dumps(notebook), encoding=encoding)
        return copy

    return save


@pytest.fixture
def _all_pass(monkeypatch):
    monkeypatch.setattr(assembly, "check", lambda name, _: Feedback(name, True, ""))


def yours(server):
    return [name for name in METHODS if getattr(server, name) is not getattr(Raft, name)]


def sells_tickets(server):
    with Cluster(server.group(3), engine="sim") as shop:
        first = shop.invoke("west", Buy(7, "Ada"))
        shop.kill(shop.leader())
        return first and not shop.invoke("east", Buy(7, "Bob"))


@pytest.mark.long
def test_only_the_answers_that_pass_are_used(workspace, capsys):
    workspace("15", ("self.voted_for = None\n", "pass\n"))
    workspace("16")
    server = my_raft()
    printed = capsys.readouterr().out
    assert yours(server) == [*METHODS[1:]]
    assert re.search(r"15/step-down +OURS: your saved answer doesn't pass", printed)
    assert "You wrote 5 of the 6 methods" in printed
    assert sells_tickets(cloudpickle.loads(cloudpickle.dumps(server)))


@pytest.mark.usefixtures("_all_pass")
def test_an_answer_brings_its_helpers_but_no_other_cell_runs(workspace, capsys):
    helper = "%time x = 1\nimport no_such_module\nfrom operator import ge\n\n\n"
    helper += "def at_least(a, b):\n    return ge(a, b)\n\n\nraise SystemExit\nclass MyStrictRaft("
    comparison = "(m.last_log_term, m.last_log_index) >= (self.term_at(last_index), last_index)"
    call = f"at_least({comparison.replace(' >=', ',')})"
    workspace("15", ("class MyStrictRaft(", helper), (comparison, call), encoding="utf-16")
    workspace("16", encoding="utf-8-sig")
    server = my_raft()
    assert yours(server) == [*METHODS]
    assert "OURS" not in capsys.readouterr().out
    assert sells_tickets(server)


@pytest.mark.usefixtures("_all_pass")
def test_a_method_comes_only_from_the_exercise_that_checked_it(workspace):
    stray = "class MyRaft(Raft):\n    def has_entry(self, index, term):\n        return True\n\n"
    workspace("15", ("class MyRaft(Raft):\n", stray))
    assert yours(my_raft()) == [*METHODS[:3]]


@pytest.mark.usefixtures("_all_pass")
def test_two_different_helpers_of_one_name_are_reported(workspace, capsys):
    helper = "(Raft):\n    def last(self):\n        return {}\n\n    def "
    workspace("15", ("(Raft):\n    def handle_h", helper.format(1) + "handle_h"))
    workspace("16", ("(Raft):\n    def advance_c", helper.format(2) + "advance_c"))
    assert yours(my_raft()) == [*METHODS[:-1]]
    assert "OURS: rename last, which 15/step-down has too" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("prepare", "reason"),
    [
        (lambda save: shutil.rmtree(save("15").parent), "you haven't opened lab 15"),
        (lambda save: save("15", kind="labs"), "no finished answer is saved"),
        (lambda save: save("15").write_text('{"cells": ['), "15_raft_election.ipynb can't be read"),
        (lambda save: save("15", ("MyFollower(Raft)", "MyFollower(Raft")), "has an error"),
    ],
)
@pytest.mark.usefixtures("_all_pass")
def test_our_method_replaces_a_missing_answer_and_says_why(workspace, capsys, prepare, reason):
    prepare(workspace)
    server = my_raft()
    assert reason in capsys.readouterr().out.splitlines()[0]
    assert "handle_higher_term" not in yours(server)
    assert sells_tickets(server)


# --- the page and its API ---


@pytest.fixture
def shop():
    with Cluster(Raft.group(3), engine="sim") as cluster:
        yield cluster


def port_of(page):
    return int(re.search(r"127\.0\.0\.1:(\d+)", page.children[-1].value)[1])


def request(page, method, path, body=None, **headers):
    connection = HTTPConnection("127.0.0.1", port_of(page), timeout=30)
    try:
        connection.request(method, path, body, headers)
        response = connection.getresponse()
        return response.status, json.loads(response.read())
    finally:
        connection.close()


def test_the_page_and_the_api_sell_the_same_seats_once(shop):
    page = open_shop(shop)
    name, seats, answer, _ = page.children
    name.value = "<b>Ada</b>"
    seats.children[0].click()
    assert "&lt;b&gt;Ada&lt;/b&gt; has the ticket for seat 1" in answer.value
    assert request(page, "POST", "/seats/1", "Bob") == (409, {"ticket": False, "owner": name.value})
    shop.kill(shop.leader())
    assert request(page, "POST", "/seats/2", "Zoë\n".encode())[0] == 200
    assert request(page, "GET", "/seats/2") == (200, {"owner": "Zoë"})
    assert seats.children[1].description == "2 Zoë"
    seats.children[1].click()
    assert "Refused: Zoë already has seat 2" in answer.value
    assert len(count_tickets(shop).sold) == 2


def test_bad_requests_and_a_lost_majority_get_advice(shop):
    page = open_shop(shop)
    for path, body in (("/seats/0", "Bob"), ("/seats/²", "Bob"), ("/seats/3", " ")):
        assert request(page, "POST", path.replace("²", "%C2%B2"), body)[0] == 400
    assert request(page, "GET", "/")[1]["try"].startswith("curl")
    assert request(page, "POST", "/seats/3", "Bob", Origin="http://example.test")[0] == 403
    shop.kill("n1")
    shop.kill("n2")
    status, content = request(page, "POST", "/seats/3", "Bob")
    assert (status, "majority" in content["error"]) == (504, True)
    shop.stop()
    page.children[1].children[0].click()
    assert "has been stopped" in page.children[2].value
    with pytest.raises(ConnectionRefusedError):
        socket.create_connection(("127.0.0.1", port_of(page)))


def test_an_available_shop_answers_a_retry_as_it_answered_the_order():
    with Cluster(AvailableShop.group(1), engine="sim") as shop:
        shop.invoke("west", Buy(1, "Ada"))
        shop.link("west", "n1", duplicate=1.0)
        assert [shop.invoke("west", Buy(seat, "Ada")) for seat in (1, 2)] == [False, True]
        replies = [event.data["msg"] for event in shop.trace.of("send", node="n1")]
        assert {(reply.serial, reply.result) for reply in replies} == {
            (1, True),
            (2, False),
            (3, True),
        }


def test_a_simulated_node_has_no_process_but_shows_its_disk(shop, capsys):
    for seat in range(1, 5):
        shop.invoke("west", Buy(seat, "Ada"))
    show_process(shop)
    assert "simulated" in capsys.readouterr().out
    shop.kill(leader := shop.leader())
    show_process(shop, leader)
    assert "log: 5 entries, ending with #2 Ada, #3 Ada, #4 Ada" in capsys.readouterr().out
