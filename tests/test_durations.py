"""Which tests `make quick` and `make test` select from the recorded durations."""

import subprocess
from pathlib import Path

import pytest

from tests import durations

ROOT = durations.ROOT


@pytest.fixture
def recorded(monkeypatch):
    seconds = {}
    monkeypatch.setattr(durations, "recorded", lambda: seconds)
    return seconds


def test_the_changed_packages_come_first_and_the_shortest_others_fill_the_rest(recorded):
    recorded |= {"tests/sim/a.py::slow": 6, "tests/sim/a.py::huge": 50}
    recorded |= {"tests/core/b.py::short": 1, "tests/core/b.py::medium": 4}
    tests = {test: durations.duration_s(test) for test in (*recorded, "tests/core/b.py::new")}
    others = {"tests/core/b.py::short", "tests/core/b.py::new"}
    assert durations.select(tests, (), 10) == {*others, "tests/core/b.py::medium"}
    chosen = durations.select(tests, ("tests/sim/",), 10)
    assert chosen == {*others, "tests/sim/a.py::slow"}
    summary = durations.summary(dict.fromkeys(chosen, 1.0), ("tests/sim/",))
    assert summary.endswith(' tests/sim/a.py"')
    assert "left out" not in durations.summary(dict.fromkeys(tests, 1.0), ("tests/sim/",))


def test_every_test_function_keeps_a_case_in_make_test(recorded):
    recorded |= {"a.py::alone": 9, "a.py::all[1]": 3, "a.py::all[2]": 2, "a.py::some[1]": 2}
    tests = [*recorded, "a.py::some[2]", "a.py::some[3]"]
    assert sorted(durations.long_cases(tests)) == ["a.py::all[1]", "a.py::some[1]"]


def test_every_module_and_lab_has_a_place_with_tests():
    sources = [*ROOT.glob("clusterlab/*/**/*.py"), *ROOT.glob("solutions/*/*.ipynb")]
    for place in durations.places_for(path.relative_to(ROOT).as_posix() for path in sources):
        assert any((ROOT / place).glob("test_*.py")), place
    assert all((ROOT / place).exists() for place in durations.OTHER_PLACES.values())
    changed = ["tests/sim/test_a.py", "tests/views/conftest.py", "clusterlab/views/js/a.js", "x"]
    assert durations.places_for(changed) == ("tests/sim/test_a.py", "tests/views/")


def test_uncommitted_and_unpushed_files_count_as_changed(tmp_path: Path):
    def git(folder, *words):
        who = ["-c", "user.name=a", "-c", "user.email=a@example.org", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", *who, *words], cwd=folder, check=True, capture_output=True)

    def commit(folder, *names):
        for name in names:
            (folder / name).write_text(name, encoding="utf-8")
        git(folder, "add", ".")
        git(folder, "commit", "-m", "files")

    origin, clone = tmp_path / "origin", tmp_path / "clone"
    origin.mkdir()
    assert durations.changed_files(origin) == [], "an unpacked archive has no history"
    git(origin, "init")
    commit(origin, "same", "edited", "deleted")
    git(tmp_path, "clone", "origin", "clone")
    assert durations.changed_files(clone) == []
    commit(clone, "unpushed")
    (clone / "edited").write_text("other", encoding="utf-8")
    (clone / "deleted").unlink()
    (clone / "new file").touch()
    assert durations.changed_files(clone) == ["deleted", "edited", "new file", "unpushed"]
