import json
from datetime import UTC, datetime
from pathlib import Path

import pytest

import clusterlab
from clusterlab.exercises.catalog import exercises
from clusterlab.workspace import my_labs, progress


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.delenv(progress.VARIABLE, raising=False)
    monkeypatch.setattr(progress, "_unsaved", [])
    monkeypatch.setattr(Path, "home", lambda: tmp_path / "home")
    lab = tmp_path / "my-labs" / "14_paxos"
    lab.mkdir(parents=True)
    monkeypatch.chdir(lab)
    return tmp_path / "my-labs" / "progress.jsonl"


def test_progress_is_stored_beside_the_learners_labs_and_counted(file):
    progress.add_record("guessed", "14/second-proposal", 0)
    progress.add_record("guessed", "14/second-proposal", 1)
    progress.add_record("saw", "14/second-proposal", 1)
    progress.add_record("passed", "14/acceptor")
    assert len(file.read_text().splitlines()) == 4
    row = clusterlab.progress().rows["lab 14"]
    assert row["predictions"].startswith("1 of ")
    assert row["correct predictions"] == "1 of 1"
    assert row["exercises passed"] == f"1 of {len(exercises('14'))}"


def test_a_terminal_near_the_labs_finds_their_progress(file, monkeypatch, tmp_path):
    """Without labs it is in the home folder, and still counts when there are some."""
    monkeypatch.setattr(my_labs, "_workspace_locations", lambda _: iter([Path.cwd() / "my-labs"]))
    (tmp_path / "before").mkdir()
    monkeypatch.chdir(tmp_path / "before")
    assert progress.progress_path() == tmp_path / "home" / ".clusterlab" / "progress.jsonl"
    progress.add_record("passed", "14/acceptor")
    monkeypatch.chdir(tmp_path)
    assert progress.progress_path() == file
    assert progress.latest_values("passed") == {"14/acceptor": None}


def test_a_truncated_line_is_skipped(file):
    progress.add_record("passed", "14/acceptor")
    file.write_text('{"did": "gue\nnull\n' + file.read_text())
    progress.add_record("passed", "14/slots")
    assert clusterlab.progress().rows["lab 14"]["exercises passed"].startswith("2 of ")


def test_progress_is_kept_in_memory_if_nothing_is_writable(file, monkeypatch):
    monkeypatch.setenv(progress.VARIABLE, "/dev/null/progress.jsonl")
    progress.add_record("guessed", "14/duel", 2)
    assert progress.latest_value("guessed", "14/duel") == 2


def test_a_record_that_cannot_be_saved_is_reported(file, monkeypatch, capsys):
    monkeypatch.setenv(progress.VARIABLE, "/dev/null/progress.jsonl")
    progress.add_record("passed", "14/acceptor")
    assert "could not be saved to /dev/null/progress.jsonl" in capsys.readouterr().err
    clusterlab.progress()
    assert "could not be saved" in capsys.readouterr().err


def test_a_prediction_that_cannot_be_saved_is_reported_in_its_widget(file, monkeypatch):
    monkeypatch.setenv(progress.VARIABLE, "/dev/null/progress.jsonl")
    question = clusterlab.predict("14/duel")
    question.choose(0)
    assert "could not be saved" in question.said
    assert "prediction is saved" not in question.said


def test_unsaved_records_are_written_once_the_file_is_writable_again(file):
    file.mkdir()
    progress.add_record("passed", "14/acceptor")
    file.rmdir()
    progress.add_record("passed", "14/slots")
    assert [record["name"] for record in progress.parse_records(file.read_text())] == [
        "14/acceptor",
        "14/slots",
    ]
    assert len(progress.records_of("passed")) == 2


def test_a_progress_file_that_cannot_be_read_is_reported(file, capsys):
    file.mkdir()
    assert progress.records_of("passed") == []
    assert "could not be read" in capsys.readouterr().err


@pytest.fixture
def drive(file, tmp_path, monkeypatch):
    """Act as in a browser. Returns the mount point of its storage, which doesn't exist yet."""
    monkeypatch.setattr(progress, "IN_BROWSER", True)
    monkeypatch.setattr(progress, "BROWSER_DRIVE", tmp_path / "drive")
    return tmp_path / "drive"


def test_a_browser_saves_to_its_storage_from_any_folder(drive, capsys):
    drive.mkdir()
    progress.add_record("passed", "14/acceptor")
    assert "14/acceptor" in (drive / "my-labs" / "progress.jsonl").read_text()
    assert not capsys.readouterr().err


def test_a_browser_without_storage_warns_instead_of_saving_to_memory(drive, tmp_path, capsys):
    progress.add_record("passed", "14/acceptor")
    assert "could not be saved" in capsys.readouterr().err
    assert not list(tmp_path.rglob("progress.jsonl"))


def test_a_write_that_the_browser_drops_is_reported(drive, capsys):
    (drive / "my-labs").mkdir(parents=True)
    (drive / "my-labs" / "progress.jsonl").symlink_to("/dev/null")
    progress.add_record("passed", "14/acceptor")
    assert "could not be saved" in capsys.readouterr().err


def test_records_from_another_machine_count_and_the_newest_wins(file):
    progress.add_record("guessed", "14/duel", 0)
    both = file.read_text()
    progress.add_record("guessed", "14/duel", 1)
    progress.add_record("guessed", "14/duel", 0)
    later = '{"at": "2026-01-02T10:00:00", "did": "guessed", "name": "15/log", "value": 2}\n'
    earlier = later.replace("02T", "01T").replace("2}", "1}")
    file.with_name("progress (Ann's laptop).jsonl").write_text(both + later)
    file.with_name("progress-usb.jsonl").write_text(earlier)
    assert progress.latest_values("guessed") == {"14/duel": 0, "15/log": 2}
    assert len(progress.records_of("guessed")) == 5


def test_a_wrong_clock_does_not_hide_any_record(file):
    """Else a question would not come back before the year that the clock once showed."""
    written = ["1970-01-01", "2126-12-24", "2026-01-05T10:00:00+00:00", "9999-12-31", "0001-01-01"]
    notes = [{"at": at, "did": "answered", "name": "x", "value": at} for at in written]
    file.write_text("\n".join(map(json.dumps, notes)))
    *before, _, _ = found = progress.records_of("answered")
    assert [value for *_, value in found] == written
    assert {at for at, *_ in before} == {datetime(2026, 1, 5, 10, tzinfo=UTC)}
    assert found[-1][0] <= datetime.now(UTC)
