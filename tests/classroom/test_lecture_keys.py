"""No key, jump, reload or restart spoils a lecture's questions or loses its votes."""

import csv
import json
import tempfile
from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest
from hypothesis import settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, rule, run_state_machine_as_test

from clusterlab import Client, Cluster, Raft
from clusterlab.classroom.sharing import lecture as giving
from clusterlab.classroom.sharing.bookmark import Bookmark
from clusterlab.classroom.sharing.lecture import Lecture
from clusterlab.classroom.sharing.lecture_file import Slide
from clusterlab.classroom.sharing.room import Room, stage_of
from clusterlab.classroom.sharing.slides import Attack, Demo, Vote
from clusterlab.course.decisions import decision
from clusterlab.protocols.two_phase_commit import Book, Participant
from clusterlab.sim.player import Player
from tests.classroom.pages import ScreenTab, Tab

TITLE, NODE, CRASH, OPINION, ATTACK, END = range(6)


@pytest.fixture(autouse=True)
def no_playback(monkeypatch):
    """Keep an attack's cluster from running in the background."""
    monkeypatch.setattr(Player, "start_pacer", lambda *_: None)


@cache
def slides():
    cluster = Cluster(Raft.group(3), engine="sim")
    demo = Demo(cluster).caption("Before.")
    cluster.run(1)
    crash = Vote("What happens?", demo.caption("SPOILER"), options=["3", "4"], answer="B")
    return [
        Slide("Title", "Hello", "", 0),
        Slide("Node", "Decide", "", 0, decision("14/late-accept")),
        Slide("Crash", "", "", 0, crash),
        Slide("Opinion", "", "", 0, Vote("Why?", options=["a", "b"])),
        Slide("Attack", "", "", 0, Attack(lambda: Cluster(Raft.group(1), engine="sim"), str)),
        Slide("End", "Bye", "", 0),
    ]


class Hall:
    """A lecture with a private page, a projector and two phones."""

    def __init__(self, folder, given=None):
        self.notebook, self.messages = folder / "talk.ipynb", []
        self.notebook.touch()
        self.start(given or slides())

    def start(self, given):
        self.room = Room()
        self.lecture = Lecture(given, self.room)
        self.bookmark = Bookmark(self.notebook, self.messages.append)
        if self.bookmark.summary:
            self.bookmark.resume(self.lecture)
        stage_of(self.room).screens.on_step = self.lecture.command
        self.desk, self.projector = ScreenTab(self.room, is_private=True), ScreenTab(self.room)
        self.phones = {name: Tab(self.room, name) for name in "ab"}

    def restart(self, given=None):
        self.bookmark.save(self.lecture)
        self.stop()
        self.start(given or slides())

    def stop(self):
        self.room.close()
        self.lecture.stop()

    def press(self, *keys, **content):
        for key in keys:
            self.desk.send(key, **content)

    @property
    def kind(self):
        return self.projector.state["slide"]["kind"]

    @property
    def shown(self):
        """What the class sees, and the live tally."""
        screen = self.projector.state
        phones = [phone.last("room") for phone in self.phones.values()]
        asked = [phone["question"] and {**phone["question"], "number": 0} for phone in phones]
        return screen["slide"], screen["question"], asked, self.desk.state["tally"]

    @property
    def attack(self):
        """The running cluster that is shown, and everything that has happened to it."""
        scene = stage_of(self.room).scene
        return (scene.run, [*scene.run.trace]) if self.kind == "attack" else None

    @property
    def votes(self):
        return sorted((p.slide, *vote) for p in self.room.votes for vote in p.choices.items())

    @property
    def rows(self):
        return list(csv.DictReader(stage_of(self.room).votes_csv().splitlines()))


class Slips(RuleBasedStateMachine):
    def __init__(self):
        super().__init__()
        self.folder = tempfile.TemporaryDirectory()
        self.hall = Hall(Path(self.folder.name))
        self.closed = set()
        """The slides whose vote has been closed, and hasn't become fresh since."""

    def teardown(self):
        self.hall.stop()
        self.folder.cleanup()

    @property
    def slide(self):
        return self.hall.desk.state["lecture"]["slide"]

    def press(self, key, **content):
        hall, votes = self.hall, self.hall.votes
        phone, was_open = hall.phones["a"], hall.kind == "vote"
        old, seen = phone.last("room"), len(phone.received)
        hall.press(key, **content)
        assert hall.votes == votes
        if hall.kind == "results":
            self.closed.add(self.slide)
        if self.slide not in self.closed or (was_open and key != "back"):
            for state in phone.received[seen:]:  # not even for an instant
                question = state.get("question")
                assert state.get("caption") == old["caption"] or "SPOILER" not in str(state)
                assert question in (None, old["question"]) or question["correct"] is None

    @rule(times=st.integers(1, 6), key=st.sampled_from(["next", "next", "back"]))
    def click(self, times, key):
        for _ in range(times):
            self.press(key)

    @rule(
        key=st.sampled_from(["next", "discuss", "again", "choose", "blank"]),
        option=st.integers(-1, 2),
        undo=st.booleans(),
    )
    def slip(self, key, option, undo):
        before = self.hall.shown, self.hall.lecture.route.place, self.hall.attack
        self.press(key, option=option)
        if key == "blank" or (undo and self.hall.lecture.route.place != before[1]):
            assert self.hall.projector.state["blank"] == (key == "blank")
            self.press("back")
            assert (self.hall.shown, self.hall.projector.state["blank"]) == (before[0], False)
            assert self.hall.attack == before[2]

    @rule(slide=st.integers(-1, END + 1), undo=st.booleans())
    def jump(self, slide, undo):
        hall, route = self.hall, self.hall.lecture.route
        origin, before = self.slide, (hall.shown, hall.attack, hall.lecture.began_s)
        is_secret_again = route.is_past_vote(route.place) and not route.part.voted_rounds(
            route.place
        )
        if 0 <= slide <= origin:
            voted = {int(name.split()[1][:-1]) - 1 for name, *_ in self.hall.votes}
            self.closed = {n for n in self.closed if n < slide or n in voted}
        self.press("jump", slide=slide)
        if undo and origin != self.slide:
            self.press("back")
            if slide < origin and is_secret_again:
                assert (self.slide, hall.kind, hall.lecture.began_s) == (origin, "vote", before[2])
            else:
                assert (hall.shown, hall.attack, hall.lecture.began_s) == before

    @rule(fault=st.sampled_from(["kill", "pause"]), key=st.sampled_from(["next", "jump"]))
    def slip_in_an_attack(self, fault, key):
        if self.hall.kind != "attack":
            self.jump(ATTACK, undo=False)
        self.hall.desk.send(fault, node="n1")
        before = self.hall.attack
        assert before[0].health("n1") != "up"
        if key == "jump":
            self.jump(TITLE, undo=True)
        else:
            self.slip(key, 0, undo=True)

    @rule(name=st.sampled_from("ab"), option=st.integers(0, 1))
    def vote(self, name, option):
        votes, phone = self.hall.votes, self.hall.phones[name]
        phone.send("vote", option=option)
        if self.hall.kind == "vote":
            assert phone.last("room")["question"]["chosen"] == option
        else:
            assert self.hall.votes == votes

    @rule(restarts=st.booleans())
    def reload(self, restarts):
        hall = self.hall
        if restarts and hall.kind == "damage":  # the cluster is gone, so the attack starts again
            slide, votes = self.slide, hall.votes
            hall.restart()
            assert (self.slide, hall.kind, hall.votes) == (slide, "attack", votes)
            return
        before = hall.shown, hall.votes
        if restarts:
            hall.restart()
        else:
            hall.projector, hall.phones["b"] = ScreenTab(hall.room), Tab(hall.room, "b")
        assert (hall.shown, hall.votes) == before

    @invariant()
    def only_the_step_decides_what_the_poll_shows(self):
        if question := self.hall.projector.state["question"]:
            assert question["open"] == (self.hall.kind == "vote")
            assert (question["correct"] is not None) == (self.hall.kind == "answer")
            assert question["open"] or self.slide in self.closed


@pytest.mark.long
def test_no_slip_reveals_an_answer_or_loses_a_vote():
    few = settings(max_examples=settings().max_examples // 8, stateful_step_count=25)
    run_state_machine_as_test(Slips, settings=few)


@pytest.fixture
def hall(tmp_path):
    return Hall(tmp_path)


def test_a_rehearsal_leaves_every_question_fresh(hall, monkeypatch):
    hall.press("next", "next", "discuss", *["next"] * 30)
    hall.press("jump", slide=TITLE)
    monkeypatch.setattr(giving, "UNDO_RESTART_S", -1)  # the class arrives later
    hall.press("back", "next", "next")
    question = hall.projector.state["question"]
    assert (question["open"], question["discuss"], question["correct"]) == (True, False, None)


@pytest.mark.parametrize("ending", ["jump", "jump restart", "restart jump", "back"])
def test_a_rehearsals_votes_are_set_aside(hall, ending):
    for presentation in range(2):
        hall.press("next", "next")
        question = hall.projector.state["question"]
        assert (question["open"], question["discuss"], hall.room.voted) == (True, False, 0)
        for key in ("discuss", "next"):
            hall.phones["a"].send("vote", option=presentation)
            hall.press(key)
        assert sum(hall.projector.state["question"]["earlier"]) == 1
        for key in ending.split():
            if key == "restart":
                hall.restart()
            while key != "restart" and hall.lecture.route.place.slide:
                hall.press(key, slide=TITLE)
    found = [row["presentation"] + row["round"] + row["letter"] for row in hall.rows]
    assert found == ["11A", "12A", "21B", "22B"]


def test_back_returns_to_the_votes_after_a_jump_to_the_start(hall):
    hall.press("next", "next")
    hall.phones["a"].send("vote", option=1)
    before = hall.shown
    hall.press("jump", "back", slide=TITLE)
    assert hall.shown == before


def test_a_stop_reveals_no_votes(hall):
    hall.press("next", "next")
    hall.phones["a"].send("vote", option=1)
    before = hall.shown
    hall.stop()
    assert hall.shown == before


def test_a_double_press_only_closes_the_vote(hall):
    hall.press("jump", slide=NODE)
    hall.press("choose", "next", "choose", option=1)
    assert hall.kind == "results"
    hall.press("jump", slide=CRASH)
    hall.press("next", "next")
    assert hall.kind == "results"


def test_another_options_run_starts_without_repeating_the_story(hall):
    hall.press("jump", slide=NODE)
    while hall.kind != "answer":
        hall.press("next")
    hall.press("choose", option=0)
    assert hall.projector.state["slide"]["heading"] == "What if we choose A?"


def test_every_round_is_saved_and_names_its_question(hall):
    phone = hall.phones["a"]
    hall.press("jump", slide=CRASH)
    hall.press("next")
    phone.send("vote", option=0)
    hall.press(*["next"] * 3, *["back"] * 3)  # after seeing the answer, the student corrects it
    phone.send("vote", option=1)
    hall.press("again")
    assert (phone.last("room")["question"]["chosen"], hall.room.voted) == (None, 0)
    phone.send("vote", option=0)
    hall.press("jump", "next", slide=NODE)
    phone.send("vote", option=0)
    *crash, node = hall.rows
    found = [(row["slide"], row["round"], row["option"], row["correct"]) for row in crash]
    assert found == [("Slide 3: Crash", *row) for row in ("130", "241", "330")]
    assert slides()[NODE].content.message in node["question"]


def test_votes_after_the_answer_are_told_apart(hall):
    hall.press("jump", "next", slide=CRASH)
    for phone in hall.phones.values():
        phone.send("vote", option=0)
    assert [row["correct"] for row in hall.rows] == ["0", "0"]  # even if the answer is skipped
    hall.press(*["next"] * 2, *["back"] * 2)
    hall.phones["a"].send("vote", option=1)
    hall.press("jump", slide=END)
    hall.restart()
    hall.press("jump", "next", slide=CRASH)
    assert hall.kind == "results"
    hall.press("again")
    hall.phones["b"].send("vote", option=1)
    found = [row["round"] + row["letter"] + row["after_answer"] for row in hall.rows]
    assert found == ["1A0", "1A0", "2B1", "3B1"]


def test_a_restart_stores_no_name_and_survives_an_edit(hall):
    hall.phones["b"].send("name", name="Zoe")
    hall.press("jump", "next", slide=CRASH)
    hall.phones["b"].send("vote", option=1)
    edited = [Slide("New", "", "", 0), *slides()]
    edited[CRASH + 1] = replace(slides()[CRASH], heading="Renamed")
    hall.restart(edited)
    assert "Zoe" not in hall.bookmark.path.read_text("utf-8")
    assert (hall.kind, hall.desk.state["tally"]["counts"]) == ("vote", [0, 1])
    hall.restart(slides()[:CRASH])
    assert hall.projector.state["slide"]["heading"] == "Title"
    (kept,) = hall.bookmark.path.parent.glob("*.csv")
    assert str(kept) in hall.messages[0]
    assert "Renamed" in kept.read_text("utf-8-sig")


def test_votes_stay_off_a_question_that_is_now_asked_twice(hall):
    hall.press("jump", slide=OPINION)
    hall.phones["a"].send("vote", option=1)
    hall.restart([slides()[OPINION], *slides()])
    assert hall.votes == []
    assert "earlier votes" in hall.messages[0]


@pytest.mark.long
def test_the_same_command_resumes_with_the_same_links(tmp_path, command, monkeypatch):
    cells = [{"cell_type": "markdown", "source": f"# {n}"} for n in range(3)]
    notebook, runs = tmp_path / "talk.ipynb", []
    notebook.write_text(json.dumps({"cells": cells}), "utf-8")

    def serve(lecture, _):
        runs.append((lecture.route.place.slide, stage_of(lecture.room).screens.access))
        lecture.command({"do": "next"})
        raise KeyboardInterrupt

    monkeypatch.setattr(Lecture, "serve", serve)
    for more in ([], [], ["--no-resume"]):
        command("lecture", str(notebook), "--no-browser", *more, code=130)
    found = [(slide, access.teacher_token == runs[0][1].teacher_token) for slide, access in runs]
    assert found == [(0, True), (1, True), (0, False)]


@pytest.mark.parametrize("damage", ["", "null", "[{}, 1]", "[1, 2, 3]"])
def test_a_damaged_bookmark_starts_the_lecture_over(hall, damage):
    hall.bookmark.save(hall.lecture)
    hall.bookmark.path.write_text(damage, "utf-8")
    hall.start(slides())
    assert "starts over" in hall.messages[0]
    hall.bookmark.save(hall.lecture)
    (kept,) = hall.bookmark.path.parent.glob("*.damaged")
    assert kept.read_text("utf-8") == damage


def test_a_bookmark_that_cannot_be_written_is_reported_once(hall):
    hall.bookmark.path.parent.touch()
    for _ in range(2):
        hall.press("next")
        hall.bookmark.save(hall.lecture)
    assert ["Save votes" in line for line in hall.messages] == [True]


def test_an_attack_starts_at_once_and_survives_a_slip(tmp_path, monkeypatch):
    monkeypatch.delenv("CLUSTERLAB_ENGINE", raising=False)
    started = []

    def start():
        started.append(Cluster(Raft.group(1)))
        return started[-1]

    broken = Slide("Broken", "", "", 0, Attack(lambda: 1 / 0, str))
    given = [*slides()[:1], Slide("Attack", "", "", 0, Attack(start, lambda _: "None")), broken]
    hall = Hall(tmp_path, given)
    assert "'Broken' fails" in hall.lecture.try_attacks()[0]
    hall.press("next", "next", "back", "back", "next", "next")
    assert [(c.engine, c.is_running) for c in started] == [("sim", False), ("sim", True)]
    hall.lecture.stop()
    hall.restart(given)
    assert hall.kind == "attack"
    hall.lecture.stop()


def test_only_a_new_cluster_gives_a_phone_new_faults(hall):
    phone = hall.phones["a"]
    hall.press("jump", slide=ATTACK)
    phone.send("kill", node="n1")
    for slip in ([], ["next", "back"], ["next", "next", "back", "back"]):
        hall.press(*slip)
        assert (hall.kind, phone.last("room")["faults_left"]) == ("attack", 2)
    hall.press("jump", slide=ATTACK - 1)
    hall.press("jump", slide=ATTACK)
    assert phone.last("room")["faults_left"] == 3


def test_the_trial_of_an_attack_runs_its_cluster_and_its_report(tmp_path):
    def start():
        cluster = Cluster(Participant.group(1), engine="sim")
        cluster.add_client(Client("ada", servers=["desk"], workload=lambda i: Book(str(i))))
        return cluster

    quiet = Attack(lambda: Cluster(Participant.group(1), engine="sim"), lambda c: c.state("typo"))
    given = [Slide("Attack", "", "", 0, attack) for attack in (Attack(start, str), quiet)]
    crash, typo = Hall(tmp_path, [*slides()[:1], *given]).lecture.try_attacks()
    assert "Request" in crash
    assert "typo" in typo
