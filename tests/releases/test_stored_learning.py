"""A release's links, progress, backups, designs, exams, lectures and quizzes keep their meaning.

The stored files must never be updated to match today's package.
"""

import csv
import json
import re
import shutil
from contextlib import closing

import pytest

from clusterlab.classroom.sharing.room import Room
from clusterlab.notebook.overview import progress as course_map
from clusterlab.notebook.questions import find_question
from clusterlab.workspace import progress
from tests.classroom.pages import Tab
from tests.own_course import forgetting_courses
from tests.releases import readings
from tests.releases.archives import files_of
from tests.releases.test_kept import kept
from tools.browser import browser
from tools.game.player import local_game, new_player
from tools.website.backup_page import backup_page
from website.game import build_page
from website.practice_worker import new_host


def read(path):
    return json.loads(path.read_text("utf-8"))


@kept("game/links.json")
def test_game_links_lead_to_the_same_positions(path):
    expected = read(path)
    assert {url: readings.game_link(url) for url in expected} == expected


@kept("game/sandbox_links.json")
def test_sandbox_links_repeat_the_same_runs(path):
    expected = read(path)
    assert {url: readings.sandbox_link(url) for url in expected} == expected


@kept("game/challenge_links.json")
def test_challenge_links_pose_the_same_challenges(path):
    expected = read(path)
    assert {url: readings.challenge_link(url) for url in expected} == expected


@kept("board/links.json")
def test_board_links_open_the_same_positions(path):
    expected = read(path)
    assert {url: readings.board_link(url) for url in expected} == expected


@pytest.mark.browser
@pytest.mark.long
@kept("game/stars.json")
def test_the_game_shows_the_same_stars_locally_and_on_the_site(path, tmp_path, monkeypatch):
    shutil.copy(path.with_name("progress.jsonl"), progress.progress_path())
    stored = read(path.with_name("local_storage.json"))
    monkeypatch.setattr("website.practice.build_page", lambda _: None)  # slow, and not visited
    build_page(tmp_path)
    with browser() as chromium, local_game() as url:
        with new_player(chromium, url) as local:
            local.page.goto(url)
            assert readings.stars(local.page) == read(path)
        with new_player(chromium, url) as site:
            site.page.route(url, lambda route: route.fulfill(path=tmp_path / "index.html"))
            site.page.add_init_script(f"Object.assign(localStorage, {json.dumps(stored)})")
            site.page.goto(url)
            assert readings.stars(site.page) == read(path)


@kept("practice/results.json")
def test_practice_continues_where_it_stopped(path):
    shutil.copy(path.with_name("progress.jsonl"), progress.progress_path())
    assert readings.practice() == read(path)


@kept("practice/labs.json")
def test_predictions_and_passed_exercises_still_count(path):
    shutil.copy(path.with_name("progress.jsonl"), progress.progress_path())
    assert readings.labs(read(path)) == read(path)


@kept("practice/finished.jsonl")
def test_finished_labs_stay_done_and_their_copies_find_their_questions(path):
    shutil.copy(path, progress.progress_path())
    notebooks = files_of(path.parents[1].name, "solutions").values()
    assert course_map()._repr_mimebundle_()["text/html"].count("✓ done") == len(notebooks)
    cells = [cell for notebook in notebooks for cell in json.loads(notebook)["cells"]]
    code = "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")
    names = re.findall(r'predict\("([^"]+)', code)
    assert len(names) > len(notebooks)
    assert all(map(find_question, names))


@kept("practice/my-labs.json")
def test_a_backup_has_the_same_progress_and_designs(path, tmp_path):
    host = new_host(folder=tmp_path, challenges={})
    assert readings.backup(path, host) == read(path.with_name("backup.json"))


@pytest.mark.browser
@pytest.mark.long
@kept("*/my-labs.json")
def test_a_new_browser_restores_a_whole_backup(path):
    with browser() as chromium, backup_page(chromium) as site:
        site.restore(read(path))
        again = site.download()
    assert {name: file["content"] for name, file in again.items()} == {
        name: file["content"] for name, file in read(path).items()
    }


@pytest.mark.long
@kept("practice/interviews.json")
def test_an_unfinished_design_interview_continues_in_the_editor(path, tmp_path):
    host = new_host(folder=tmp_path, challenges={})
    for session in read(path):
        response = host.respond({"type": "open", "session": session})
        assert "notice" not in response, (session["route"], response["kept"])
        assert response["frame"]["board"]["is_editable"]


@kept("design/my_*.py")
def test_a_saved_design_has_the_same_parts(path):
    assert readings.saved_design(path.read_text("utf-8")) == read(path.with_suffix(".json"))


@kept("exam/*.toml")
def test_an_exam_file_gives_the_same_problems_and_answers(path):
    assert readings.exam_file(path) == read(path.with_suffix(".json"))


@pytest.mark.long
@kept("exam/problems.json")
def test_a_seed_gives_the_same_problems_and_answers(path):
    assert readings.exam(path.with_name("seed.txt")) == read(path)


@pytest.mark.long
@kept("exam/seed.txt")
def test_the_stored_command_writes_the_same_exam(path, command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    command(*readings.exam_command(path), "--variants=1")
    code = read(path.with_name("problems.json"))["codes"][0]
    for page in ("students/exam-1.html", "teachers/key-1.html"):
        assert code in (tmp_path / "NEW-FOLDER" / page).read_text("utf-8")


@kept("lecture/*.ipynb")
def test_an_edited_lecture_has_the_same_slides(path):
    assert readings.lecture(path) == read(path.with_suffix(".json"))


@kept("lecture/votes.csv")
def test_the_same_votes_are_saved_in_the_same_columns(path, tmp_path):
    with closing(Room()) as room:
        phones = [Tab(room, browser) for browser in "abc"]
        phones[0].send("name", name="Zoë")
        phones[1].send("name", name="Li, Wei")

        def vote(*options):
            for phone, option in zip(phones, options, strict=False):
                phone.send("vote", option=option)

        room.ask("Who leads after the crash?", ["n1", "n2", "Nobody, for now"])
        vote(0, 2, 1)
        room.discuss()
        vote(2, 2, 1)
        room.close_vote()
        room.reveal("Nobody, for now")
        room.ask('Was the word "term" clear?', ["Yes", "No"])
        vote(0, 1)
        room.close_vote()
        saved = readings.rows(room.save(tmp_path / "votes.csv"))
    for then, now in zip(readings.rows(path), saved, strict=True):
        assert [*now.items()][: len(then)] == [*then.items()]  # new columns go at the end


@kept("lecture/bookmark.json")
def test_an_interrupted_lecture_resumes_with_its_votes(path):
    (notebook,) = path.parent.glob("*.ipynb")
    assert readings.resumed_lecture(notebook, path) == read(path.with_name("resumed.json"))


@pytest.mark.long
@kept("homework/gradebook.csv")
def test_an_assignment_gives_the_same_grades(path, command, tmp_path, monkeypatch):
    def points(gradebook):
        return [(row["learner"], row["points"]) for row in readings.rows(gradebook)]

    monkeypatch.chdir(shutil.copytree(path.parent, tmp_path / "homework"))
    files = ("--assignment", "course/homework-1.toml", "--csv", "again.csv")
    with forgetting_courses():
        command("grade", "submissions", "--workers", "1", *files)
    assert points(tmp_path / "homework" / "again.csv") == points(path)


@pytest.mark.long
@kept("marks/gradebook.csv")
def test_marks_and_comments_by_hand_survive_regrading(path, command, tmp_path, monkeypatch):
    def points(gradebook):
        return [(row["learner"], row["points"]) for row in readings.rows(gradebook)]

    folder = shutil.copytree(path.parent, tmp_path / "marks")
    monkeypatch.chdir(folder)
    files = ("--assignment", "homework.toml", "--csv", "again.csv")
    command("grade", "submissions", "--workers", "1", *files)
    assert points(folder / "again.csv") == points(path)
    reports = "".join(page.read_text("utf-8") for page in folder.glob("graded/*.html"))
    for row in readings.rows(path.parent / "graded" / "marks.csv"):
        assert row["comment"] in reports


@pytest.mark.extra(except_for=["99084435/quiz/gradebook.csv"])
@pytest.mark.long
@kept("quiz/gradebook.csv")
def test_the_marks_of_a_quiz_reach_the_gradebook(path, command, tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(path.parent, tmp_path / "quiz"))
    files = ("--class", "roster.csv", "--csv", "again.csv")
    command("grade", "submissions", "--workers", "1", "--quiz-points", "10", *files)
    old, new = (
        [*csv.DictReader(file.read_text("utf-8-sig").splitlines())]
        for file in (path, tmp_path / "quiz" / "again.csv")
    )
    assert [{column: row[column] for column in old[0]} for row in new] == old
