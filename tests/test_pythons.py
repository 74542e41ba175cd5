"""`pythons.py` knows which Pythons may install the project, and finds those that are here."""

import re
import subprocess
import tomllib

import pytest
from packaging.specifiers import SpecifierSet

from tests import pythons


@pytest.mark.long
def test_the_supported_versions_match_requires_python_and_can_be_found() -> None:
    project = tomllib.loads((pythons.ROOT / "pyproject.toml").read_text("utf-8"))["project"]
    allowed = SpecifierSet(project["requires-python"])
    assert pythons.named() == [f"3.{n}" for n in range(30) if f"3.{n}.5" in allowed]
    python = pythons.find(pythons.OURS)
    assert python is not None
    result = subprocess.run([python, "--version"], capture_output=True, text=True, check=True)
    assert result.stdout.startswith(f"Python {pythons.OURS}.")
    assert pythons.find("3.99") is None


def test_all_places_name_the_same_pythons() -> None:
    versions = pythons.named()
    last = versions[-1]
    right = {f"{versions[0]} to {last}", f"<= ({last.replace('.', ', ')})"}
    places = [pythons.ROOT / "Makefile", pythons.ROOT / "tests" / "conftest.py"]
    places += [*(pythons.ROOT / "docs").glob("*.md"), *(pythons.ROOT / "clusterlab").rglob("*.py")]
    wrong = {
        str(place): mention
        for place in places
        for mention in re.findall(r"3\.1\d to 3\.1\d|<= \(3, 1\d\)", place.read_text("utf-8"))
        if mention not in right
    }
    assert not wrong, f"pyproject.toml says {sorted(right)}, and other places {wrong}"
    makefile = places[0].read_text("utf-8")
    assert all(f" python{version}" in makefile for version in versions), "find_python tries each"


def test_the_tests_for_the_lowest_versions_exist() -> None:
    for selected in pythons.USES_DEPENDENCIES:
        path, _, test = selected.partition("::")
        assert (pythons.ROOT / path).exists()
        if test:
            assert f"def {test.partition('[')[0]}(" in (pythons.ROOT / path).read_text("utf-8")


@pytest.mark.parametrize(("installed", "code"), [("python", 0), (None, 1)])
def test_a_missing_version_is_installed_or_fails_the_run(monkeypatch, installed, code):
    requested = []
    monkeypatch.setattr(pythons, "find", lambda version: None)
    monkeypatch.setattr(pythons, "install", lambda version: requested.append(version) or installed)
    monkeypatch.setattr("sys.argv", ["pythons", "--install", "3.13"])
    assert pythons.main() == code
    assert requested == ["3.13"]
