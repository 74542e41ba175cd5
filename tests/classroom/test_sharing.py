"""One cluster for a room: who sees what, who may do what, and that nothing is left listening."""

import csv
import json
import socket
import threading
from collections.abc import Iterator
from typing import Any
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import Page, expect

from clusterlab import (
    Cluster,
    Model,
    Raft,
    always,
    be_the_network,
    observe,
    predict,
    share,
    show,
    use_course,
    watch,
)
from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.reports import class_summary
from clusterlab.classroom.sharing.panel import PlayerMenu, panel, vote_chart
from clusterlab.classroom.sharing.room import GUESTS_MAX, Guest, Room, stage_of
from clusterlab.core.cluster import control_of
from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.course import traitor_puzzles as puzzles
from clusterlab.fuzz import fuzz_model
from clusterlab.notebook.questions import find_question
from clusterlab.protocols.byzantine import Report
from clusterlab.workspace import progress
from tests.classroom.pages import ScreenTab, Tab
from tests.own_course import forgetting_courses, new_course
from tools.browser import LIMIT_MS, browser

COLORS = "Which colour has the leader?", ["blue", "<b>orange</b>"]


@pytest.fixture
def cluster() -> Iterator[Any]:
    with Cluster(Raft.group(3), engine="sim") as running:
        running.run_until_leader()
        yield running


@pytest.fixture
def room(cluster: Any) -> Iterator[Room]:
    shown = Room(acts=2)
    shown.show(cluster)
    yield shown
    shown.close()


def test_bars_appear_when_the_teacher_closes_the_question(room: Room) -> None:
    tabs = [Tab(room, name) for name in "abc"]
    room.ask(*COLORS)
    for tab, option in zip(tabs, (1, 1, 7), strict=True):  # 7 is no valid option
        room.handle_message(tab.guest, {"do": "vote", "option": option})
    seen = tabs[0].last("room")["question"]
    assert (seen["chosen"], seen["counts"], seen["open"]) == (1, [], True)
    assert room.voted == 2
    assert room.close_vote() == {"blue": 0, "<b>orange</b>": 2}
    assert tabs[2].last("room")["question"]["counts"] == [0, 2]
    room.handle_message(tabs[2].guest, {"do": "vote", "option": 0})
    assert room.close_vote() == {"blue": 0, "<b>orange</b>": 2}
    assert "&lt;b&gt;orange" in vote_chart(room.votes[-1], 2)


@pytest.mark.parametrize("name", ["00/leader-dies", "raft-failover"])
def test_guests_get_the_answer_only_when_it_is_revealed(room, name):
    question, tab = find_question(name), Tab(room, "a")
    room.ask(name)
    room.close_vote()
    for message in tab.received[1:]:
        assert message["question"]["correct"] is None
        assert message["question"]["explanation"] == ""
        assert "answer" not in message["question"]
    assert "Correct" not in vote_chart(room.votes[-1], 0)
    assert room.reveal() == question.options[question.answer]
    for seen in (tab.last("room")["question"], Tab(room, "late").last("room")["question"]):
        assert seen["options"][seen["correct"]] == question.options[question.answer]
        assert seen["explanation"] == question.because
    assert "Correct" in vote_chart(room.votes[-1], 0)


def test_an_unusual_answer_is_revealed_without_the_usual_explanation(room):
    tab = Tab(room, "a")
    room.ask("00/leader-dies")
    room.reveal(find_question("00/leader-dies").options[0])
    seen = tab.last("room")["question"]
    assert seen["options"][seen["correct"]].startswith("No change")
    assert (seen["open"], seen["explanation"]) == (False, "")


@pytest.mark.parametrize("answer", [None, "green", 0])
def test_revealing_an_unknown_option_leaves_the_poll_open(room, answer):
    room.ask(*COLORS)
    with pytest.raises(ScenarioError, match="correct option: 'blue'"):
        room.reveal(answer)
    assert room.votes[-1].open


def test_a_repeated_question_shows_both_votes(room):
    tab = Tab(room, "a")
    for option in (0, 1):
        room.ask(*COLORS)
        room.handle_message(tab.guest, {"do": "vote", "option": option})
    room.handle_message(
        tab.guest, {"do": "vote", "option": 0, "poll": 1}
    )  # too late for the first poll
    room.close_vote()
    seen = tab.last("room")["question"]
    assert (seen["earlier"], seen["counts"]) == ([1, 0], [0, 1])
    assert "1 → 0" in vote_chart(room.votes[-1], 1)


def test_a_room_asks_the_questions_of_a_lecturers_course(room, tmp_path):
    with pytest.raises(ScenarioError, match="call use_course"):
        room.ask("50/latest")
    with forgetting_courses():
        use_course(new_course(tmp_path))
        assert "50/latest" in panel(room).children[1].children[1].options
        room.ask("50/latest")
        assert room.reveal() == "No, they swap their numbers."


def test_the_class_summary_counts_the_first_answer_after_the_run():
    question = find_question("14/second-proposal")
    predict("14/second-proposal").choose(0)
    observe("14/second-proposal", None).choose(0)  # nothing has run yet
    for index in (2, question.answer):
        observe("14/second-proposal", "red").choose(index)
    work = StudentWork("ann", False, {}, progress=progress.progress_path().read_text("utf-8"))
    names = question.option_names
    assert class_summary.read_predictions([work]) == {
        "14/second-proposal": {"ann": (names[0], names[2])}
    }
    assert "0% → 100%" in class_summary.summary_html([Grade(work, {}, {}, 0)], names=False)


def test_a_closed_room_shows_the_last_answers_and_takes_no_question(room: Room) -> None:
    tab = Tab(room, "a")
    room.ask(*COLORS)
    room.handle_message(tab.guest, {"do": "vote", "option": 0})
    room.close()
    assert tab.last("room")["question"]["counts"] == [1, 0]
    for late in (lambda: room.ask(*COLORS), lambda: room.let("act")):
        with pytest.raises(ScenarioError, match="room is closed"):
            late()


def test_only_permitted_guests_inject_faults_up_to_their_limit(room: Room, cluster: Any) -> None:
    ada, bob = Tab(room, "a"), Tab(room, "b")
    room.handle_message(ada.guest, {"do": "name", "name": "  Ada \n"})
    room.handle_message(bob.guest, {"do": "kill", "node": "n1"})
    assert "hasn't allowed faults" in bob.last("error")["text"]
    assert cluster.trace.fault_counts() == {}
    room.let("act", "ada")
    for node in ("n1", "n2", "n3"):
        room.handle_message(ada.guest, {"do": "kill", "node": node})
    assert [event.node for event in cluster.trace.of("kill")] == ["n1", "n2"]
    assert "have a turn" in ada.last("error")["text"]
    assert bob.last("notice")["text"] == "Ada: kill n2"
    room.handle_message(ada.guest, {"do": "speed", "speed": 1000})
    assert "can kill" in ada.last("error")["text"]
    with pytest.raises(ScenarioError, match="Guests: Ada, guest 2"):
        room.let("act", "Eve")


def test_a_fault_that_changes_nothing_is_free(room: Room) -> None:
    ada, left = Tab(room, "a"), []
    room.let("act")
    for action in ("heal", "isolate", "isolate", "heal"):
        ada.send(action, node="n1")
        left.append(ada.last("room")["faults_left"])
    assert left == [2, 1, 1, 0]


def test_only_the_sender_of_an_invalid_request_gets_the_error(room: Room) -> None:
    ada, bob = Tab(room, "a"), Tab(room, "b")
    for request in ({"do": "ready"}, {"do": "values", "view": "v"}, {"do": "dance"}):
        ada.received.clear()
        room.handle_message(ada.guest, request)
        assert ada.last("error")
    room.handle_message(ada.guest, {"do": "values", "view": "v", "from": 0, "until": 9})
    assert ada.last("values")["to"] == "v"
    assert {message["type"] for message in bob.received} == {"room"}


def test_the_same_browser_is_the_same_guest(room: Room) -> None:
    first = Tab(room, "a")
    room.ask(*COLORS)
    room.handle_message(first.guest, {"do": "vote", "option": 0})
    again = Tab(room, "a")
    room.leave(first.guest, first.receive)  # the old tab is closed after the new one was opened
    assert [str(guest) for guest in room.present] == ["guest 1"]
    assert again.last("room")["question"]["chosen"] == 0


def test_a_full_room_rejects_new_guests(room: Room) -> None:
    room.guests.update({str(number): Guest(number) for number in range(GUESTS_MAX)})
    assert Tab(room, "late").guest is None


@pytest.mark.parametrize("options", ["yes", ["only one"], list("abcdefghijklmnop")])
def test_a_poll_needs_two_to_twelve_options(room: Room, options: Any) -> None:
    with pytest.raises(ScenarioError, match="2 to 12 options"):
        room.ask("Is it?", options)


def test_the_teacher_sees_link_code_and_answers(cluster: Any) -> None:
    room = share(cluster)
    try:
        assert "<svg" in panel(room).children[0].value
        assert share(cluster) is room
        port = urlsplit(room.link).port
        with pytest.raises(EngineUnavailable, match="another port"):
            share(cluster, port=port or 0)
    finally:
        room.close()
    with socket.socket() as line:
        assert line.connect_ex(("127.0.0.1", port)) != 0


def test_identical_options_are_refused(room):
    with pytest.raises(ScenarioError, match="'n2' appears twice"):
        room.ask("Who?", ["n1", "n2", "n2"])


def test_only_the_teacher_sees_the_first_vote_before_the_second_is_closed(room):
    tab, projector, desk = Tab(room, "a"), ScreenTab(room), ScreenTab(room, is_private=True)
    room.ask(*COLORS)
    tab.send("vote", option=0)
    assert desk.state["tally"]["counts"] == list(room.discuss().values()) == [1, 0]
    tab.send("vote", option=1)
    assert "[1, 0]" not in str(tab.received + projector.received)
    room.close_vote()
    seen = projector.state["question"]
    assert (seen["earlier"], seen["counts"]) == ([1, 0], [0, 1])


@pytest.mark.parametrize(
    ("name", "cell"),
    [
        *((text, text) for text in ("Zoë", "3", "-0.5", "3 servers")),
        *((text, f"'{text}") for text in ("=1+1", "-1+1", "007", "1/2", "3 May", "1e5")),
        ("a;=1", "a;'=1"),
        ("a\ud800", "a"),
    ],
)
def test_saved_votes_have_both_rounds_and_names_stay_text(room, tmp_path, name, cell):
    tab = Tab(room, "a")
    tab.send("name", name=name)
    room.ask(*COLORS)
    with pytest.raises(ScenarioError, match="no votes"):
        room.save(tmp_path / "votes.csv")
    tab.send("vote", option=1)
    room.discuss()
    tab.send("vote", option=0)
    room.reveal("blue")
    room.close()
    rows = csv.DictReader(room.save(tmp_path / "votes.csv").read_text("utf-8-sig").splitlines())
    found = [(row["round"], row["name"], row["letter"], row["correct"]) for row in rows]
    assert found == [("1", cell, "B", "0"), ("2", cell, "A", "1")]


def test_the_revealed_answer_comes_from_the_run_or_says_that_it_does_not(room):
    room.ask("15/same-timeout")  # but this cluster has a leader
    assert room.reveal().startswith("After 200 ms")
    assert "usual answer" in room.votes[-1].caveat
    room.ask("00/leader-dies")
    room.reveal()
    assert "hasn't shown" in room.votes[-1].caveat


def test_a_simulation_waits_for_the_vote_and_halts_when_it_is_replaced(room, cluster):
    tab = Tab(room, "a")
    room.ask(*COLORS)
    assert control_of(cluster).pacer is None
    room.reveal("blue")
    assert control_of(cluster).pacer is not None
    room.show(puzzles.raft())
    assert (control_of(cluster).pacer, tab.last("room")["question"]) == (None, None)


def has_logs(past):
    return any(f["kind"] == "log" for *_, figures in past["drawings"]["changes"] for f in figures)


def test_guests_follow_the_teachers_view(room, cluster):
    view, tab = watch(cluster, speed=0.01, hide="log"), Tab(room, "a")
    room.show(cluster)
    view.position = {"at_ms": 5}
    assert not has_logs(tab.watch())
    assert tab.last("position")["position"] == {"at_ms": 5}
    view.reveal()
    assert len(tab.all("again")) == 2
    assert has_logs(tab.watch())
    room.let("act")
    tab.send("why", view="v", seq=5)  # the answer would quote the teacher's code
    assert (tab.all("why"), len(tab.all("error"))) == ([], 1)
    view.close()


def test_replays_and_puzzles_are_shared_without_their_hidden_details(room, cluster):
    cluster.stop()
    tab = Tab(room, "a")
    hiding = [show(cluster.trace, hide="log"), be_the_network(Raft.group(3), hide="log")]
    for shown in (cluster, cluster.trace, *hiding):
        room.show(shown)
        assert has_logs(tab.watch()) == (shown not in hiding)
    with pytest.raises(ScenarioError, match="Can't share a str"):
        room.show("raft")


def latest_event(tab):
    """The number of the last event that a page can get, from a new view or the state panel."""
    past = tab.watch()
    tab.send("values", view="v", **{"from": 0, "until": 10**9})
    changes = [*past["drawings"]["changes"], *tab.last("values")["changes"]]
    seqs = [entry["seq"] for entry in (*json.loads(past["records"]), *past["chapters"])]
    return max([*seqs, *(change[0] for change in changes)], default=-1)


@pytest.mark.parametrize("is_projector", [False, True])
def test_during_a_poll_guests_get_a_replay_only_up_to_the_teacher(room, cluster, is_projector):
    cluster.kill(cluster.run_until_leader())
    cluster.run_until_leader()
    cluster.stop()
    (crash,) = cluster.trace.of("kill")
    room.show(show(cluster.trace, chapters=[("kill", "A crash."), ("leader", "SPOILER")]))
    guest = ScreenTab(room, may_control=False) if is_projector else Tab(room, "a")
    teacher, end = ScreenTab(room), latest_event(guest)
    guest.received.clear()
    room.ask(*COLORS)
    assert guest.all("again")  # which discards the whole replay
    assert (latest_event(guest), latest_event(teacher)) == (-1, end)
    for position in ({"chapter": 0}, {"at_ms": crash.at_ms, "seq": crash.seq}):
        teacher.send("position", position=position)
        assert latest_event(guest) == crash.seq < end
        assert guest.last("position")["position"] == position
    guest.send("position", position={"chapter": 1})
    teacher.send("position", position={"at_ms": crash.at_ms, "rate": 1})
    room.discuss()
    assert latest_event(guest) == crash.seq
    assert "SPOILER" not in str(guest.received)
    room.close_vote()
    assert latest_event(guest) == end


def test_a_counterexample_that_is_shown_during_a_poll_keeps_its_verdict_secret(room):
    nobody_leads = always("NoLeader", lambda state: state["n1"].role != "leader")
    view = show(fuzz_model(Model(Raft.group(1), properties=nobody_leads), seeds=[0]))
    tab = Tab(room, "a")
    room.ask(*COLORS)
    room.show(view)
    view.position = {"chapter": 0}
    assert len(tab.watch()["chapters"]) == 1
    assert "NoLeader" not in str(tab.received)
    room.close_vote()
    assert tab.watch()["finding"]["property"] == "NoLeader"


def test_late_guests_share_one_history_and_miss_no_event(room, cluster):
    room.pause()
    tabs = [Tab(room, str(number)) for number in range(6)]
    feed, idle = stage_of(room).scene.feed, Tab(room, "idle")
    for tab in tabs:
        tab.send("ready", view="the same on every page")
        for _ in range(8):
            cluster.run(20)
            feed._tick()
    feed.stop()
    assert 1 < stage_of(room).scene._histories < len(tabs)
    seen = [
        [r["seq"] for message in tab.received for r in json.loads(message.get("records", "[]"))]
        for tab in tabs
    ]
    assert seen == [sorted(set(seen[0]))] * len(tabs)
    assert len(idle.received) == 1


def votes_arrived(room, votes):
    """Wait until the guests' votes have reached the room."""
    arrived = threading.Event()

    def check():
        if [guest.vote for guest in room.present] == votes:
            arrived.set()

    room.on_change = check
    check()
    return arrived.wait(LIMIT_MS / 1000)


@pytest.mark.browser
@pytest.mark.long
def test_guests_vote_see_the_answer_and_inject_faults_if_allowed(cluster: Any) -> None:
    room = share(cluster, speed=0.1)
    room.ask("00/leader-dies")
    with browser() as running:
        pages: list[Page] = [
            running.new_context(reduced_motion="reduce", viewport=size).new_page()
            for size in (None, None, {"width": 375, "height": 667})
        ]
        phone = pages[2]
        assert phone.goto(f"{room.link}x").status == 404
        expect(phone.get_by_text("ask your teacher for the link")).to_be_visible()
        for number, page in enumerate(pages):
            page.goto(room.link)
            page.get_by_label("Your name").fill(f"<i>{number}</i>")
            page.get_by_role("radio").first.click()
        phone.get_by_text("Show the cluster").click()
        phone.get_by_role("radio").first.focus()
        announcement = phone.locator("main > .cl-spoken[aria-live]")
        expect(announcement).to_contain_text("Question 1: The leader")
        phone.keyboard.press("ArrowDown")
        assert votes_arrived(room, [0, 0, 1])
        expect(phone.get_by_role("radio").nth(1)).to_be_focused()
        assert list(room.close_vote().values()) == [2, 1, 0, 0]
        expect(pages[0].locator(".cl-votes b")).to_have_text(["2", "1", "0", "0"])
        expect(phone.locator("#poll-summary")).to_be_focused()
        answer = room.reveal()
        expect(announcement).to_contain_text(answer)
        expect(pages[0].locator("[data-correct]")).to_contain_text(answer)
        for node in cluster.servers:
            for page in (pages[0], phone):
                expect(page.locator(f'.cl-node[data-node="{node}"]')).to_be_in_viewport(ratio=0.95)

        room.let("act", "<i>1</i>")
        for number, fate in ((0, "hasn't allowed faults"), (1, "9 faults left")):
            leader = pages[number].locator('[data-node][data-role="leader"]')
            name = leader.get_attribute("data-node")
            leader.click()
            expect(pages[number].get_by_text(fate)).to_be_visible()
        dead = f'[data-node="{name}"][data-health="dead"]'
        expect(phone.locator(dead)).to_have_count(1)
        assert cluster.trace.fault_counts()["kill"] == 1

        room.close()
        expect(pages[2].get_by_text("The room is closed")).to_be_visible()


# --- a shared game -------------------------------------------------------------------------------


@pytest.fixture
def lesson():
    game, room = puzzles.generals(you="bob"), Room(may="act")
    room.show(game)
    tabs = [Tab(room, name) for name in "ab"]
    yield game, room, tabs
    room.close()


def lie(room, tab):
    details = {"src": "bob", "dst": "ada", "values": ["retreat", "commander"]}
    room.handle_message(
        tab.guest, {"do": "move", "action": "send", "target": 1, "details": details}
    )


def test_only_the_chosen_guest_can_play_and_everyone_sees_the_move(lesson):
    game, room, (player, other) = lesson
    other.watch()
    room.let("play", "2")
    room.let("play", "1")
    lie(room, other)
    assert not game.moves
    assert "chosen player" in other.last("error")["text"]
    lie(room, player)
    assert game.moves[0].message == Report("retreat")
    assert other.last("past")["game"]["reached"]
    assert other.last("room")["game"] == {"player": "guest 1"}


def test_the_teacher_picks_the_player_from_a_menu_until_the_next_game(lesson):
    _, room, (_, second) = lesson
    choice = PlayerMenu(room)
    room.on_change = choice.draw
    choice.draw()
    choice.menu.value = 2
    Tab(room, "late")
    assert room.player is second.guest
    room.show(puzzles.raft())
    assert (room.player, choice.menu.value) == (None, 0)
    room.close()
    assert not room.has_game


def test_the_player_must_be_exactly_one_guest(lesson):
    _, room, tabs = lesson
    for tab in tabs:
        room.handle_message(tab.guest, {"do": "name", "name": "Ada"})
    for who in (None, "Ada"):
        with pytest.raises(ScenarioError, match=r"one guest|Use a number"):
            room.let("play", who)
    assert room.player is None
