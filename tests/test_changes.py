"""`--changed` finds the changed files, and their tests."""

import subprocess
from pathlib import Path

from tools import changes
from tools.changes import ROOT


def test_every_module_and_lab_has_a_place_with_tests():
    sources = [*ROOT.glob("clusterlab/*/**/*.py"), *ROOT.glob("solutions/*/*.ipynb")]
    for place in changes.places_for(path.relative_to(ROOT).as_posix() for path in sources):
        assert any((ROOT / place).glob("test_*.py")), place
    for source, place in changes.OTHER_PLACES.items():
        assert (ROOT / source).exists()
        assert (ROOT / place).exists()
    changed = ["tests/sim/test_a.py", "tests/views/conftest.py", "clusterlab/views/js/a.js", "x"]
    assert changes.places_for(changed) == ("tests/sim/test_a.py", "tests/views/")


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
    assert changes.changed_files(origin) == [], "an unpacked archive has no history"
    git(origin, "init")
    commit(origin, "same", "edited", "deleted")
    git(tmp_path, "clone", "origin", "clone")
    assert changes.changed_files(clone) == []
    commit(clone, "unpushed")
    (clone / "edited").write_text("other", encoding="utf-8")
    (clone / "deleted").unlink()
    (clone / "new file").touch()
    assert changes.changed_files(clone) == ["deleted", "edited", "new file", "unpushed"]
