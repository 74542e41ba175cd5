"""A built-in lecture resumes from the file that a release wrote in another environment."""

import json
import os
import shutil
from pathlib import Path

import pytest

from clusterlab.classroom.sharing import bookmark_files, lecture_file
from clusterlab.classroom.sharing.lecture import Lecture
from clusterlab.classroom.sharing.room import stage_of
from clusterlab.classroom.sharing.slides import Attack
from clusterlab.workspace import my_labs, progress

(STORED,) = Path(__file__).parent.glob("003345263/lecture/raft-*.json")
THEN = json.loads(STORED.with_name("resumed.json").read_text("utf-8"))
RESUMED = THEN["slide"], THEN["votes"], THEN["access"][0]
RAFT = lecture_file.built_in()["raft"]


@pytest.fixture(scope="module")
def slides():
    return [s for s in lecture_file.load_slides(RAFT) if not isinstance(s.content, Attack)]


@pytest.fixture
def stored(tmp_path, monkeypatch):
    """The release's file, in the home of a lecturer who has no `my-labs` yet."""
    monkeypatch.delenv(progress.VARIABLE)
    monkeypatch.setattr(Path, "home", lambda: tmp_path)
    monkeypatch.setattr(my_labs, "_workspace_locations", lambda _: [tmp_path / "my-labs"])
    monkeypatch.chdir(tmp_path)
    folder = tmp_path / ".clusterlab" / ".lectures"
    folder.mkdir(parents=True)
    return Path(shutil.copy(STORED, folder))


@pytest.fixture
def give(stored, slides, command, monkeypatch):
    """A function that starts a lecture, and returns its slide, its votes and its code."""

    def run(name="raft", given=slides):
        found = []

        def serve(lecture, _):
            polls = (poll for poll in lecture.room.votes if poll.choices)
            votes = [[poll.question, *poll.choices.values()] for poll in polls]
            code = stage_of(lecture.room).screens.access.code
            found.append((lecture.route.place.slide, votes, code))
            raise KeyboardInterrupt

        monkeypatch.setattr(lecture_file, "load_slides", lambda *_: given)
        monkeypatch.setattr(Lecture, "serve", serve)
        command("lecture", name, "--no-browser", code=130)
        return found[0]

    return run


def test_a_lecture_survives_an_update_and_then_the_creation_of_a_copy(give, stored):
    assert give() == RESUMED
    assert stored.read_bytes() == STORED.read_bytes()
    stored.unlink()
    Path("my-labs/lectures").mkdir(parents=True)
    shutil.copy(RAFT, "my-labs/lectures")
    assert give() == RESUMED
    assert Path("my-labs/.lectures/raft.json").is_file()


def test_an_update_that_changes_the_slides_keeps_the_place_and_every_vote(
    give, slides, monkeypatch
):
    Path("new/lectures").mkdir(parents=True)
    Path("new/lectures/raft.ipynb").write_bytes(RAFT.read_bytes() + b"\n")
    monkeypatch.setattr(lecture_file, "COURSE", Path("new").absolute())
    Path("my-labs").mkdir()
    first, second = THEN["votes"]
    assert give(given=[*slides[:2], *slides[3:]]) == (THEN["slide"] - 1, [second], RESUMED[2])
    (kept,) = Path("my-labs/.lectures").glob("*.csv")
    assert first[0] in kept.read_text("utf-8-sig")


def test_the_newest_of_several_files_resumes_and_the_other_votes_are_exported(give, stored):
    state = {**bookmark_files.read(stored).state, "access": ["older1"], "votes": "older votes"}
    older = stored.with_name("raft-00000000.json")
    older.write_text(bookmark_files.encode(state), "utf-8")
    os.utime(older, (10**9, 10**9))
    assert give() == RESUMED
    assert "older votes" in [path.read_text("utf-8-sig") for path in stored.parent.glob("*.csv")]


def test_an_own_notebook_with_the_same_name_is_another_lecture(give, stored):
    shutil.copy(RAFT, "raft.ipynb")
    slide, votes, own_code = give("raft.ipynb")
    assert (slide, votes) == (0, [])
    state = {**bookmark_files.read(stored).state, "digest": "of another notebook"}
    stored.write_text(bookmark_files.encode(state), "utf-8")
    slide, votes, code = give()
    assert (slide, votes) == (0, [])
    assert code not in (own_code, RESUMED[2])
