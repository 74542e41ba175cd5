"""Advice on installing fits the installation, and never looks for clusterlab on an index."""

import json
import re
import shlex
import sys
import tomllib
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from clusterlab._runtime import installing
from clusterlab.cli import system_checks
from clusterlab.real import programs
from clusterlab.real.cassandra import installation

ROOT = Path(__file__).parents[2]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
URL = "https://example.test/ada/clusterlab"
GENANKI = PROJECT["optional-dependencies"]["deck"][0]


@pytest.fixture
def installed_with(tmp_path, monkeypatch):
    """Returns a function that imitates an installation, and returns the path of its Python."""

    def imitate(tool, revision=None):
        prefix = tmp_path / "Ada's files" / ("archive-v0/x" if tool == "uvx" else ".venv")
        prefix.mkdir(parents=True)
        (prefix.parents[1] if tool == "uvx" else prefix).joinpath("CACHEDIR.TAG").touch()
        if tool == "make":
            (prefix / ".lab").touch()
            monkeypatch.setattr(installing, "_CHECKOUT", prefix.parent)
        origin = {"url": URL, "vcs_info": {"vcs": "git", "requested_revision": revision}}
        files = {
            "direct_url.json": json.dumps(origin),
            "METADATA": installing._metadata("METADATA"),
        }
        monkeypatch.setattr(installing, "_metadata", files.get)
        monkeypatch.setattr(installing, "find_spec", lambda _: None if "uv" in tool else "pip")
        monkeypatch.setattr(sys, "prefix", str(prefix))
        monkeypatch.setattr(sys, "executable", str(prefix / "bin" / "python"))
        monkeypatch.setattr(sys, "argv", ["bin/clusterlab", "deck", "my cards.apkg"])
        return sys.executable

    return imitate


def commands(advice):
    return [shlex.split(command) for command in re.findall(r"`(.*?)`", advice)]


def test_pip_and_uv_are_told_which_python_to_use(installed_with, monkeypatch):
    python = installed_with("pip")
    assert commands(installing.install_command("genanki")) == [
        [python, "-m", "pip", "install", GENANKI]
    ]
    monkeypatch.setattr(installing, "find_spec", lambda _: None)
    assert commands(installing.install_command("genanki")) == [
        ["uv", "pip", "install", "--python", python, GENANKI]
    ]


@pytest.mark.parametrize(("revision", "source"), [(None, f"git+{URL}"), ("v1", f"git+{URL}@v1")])
def test_uvx_repeats_the_command_with_the_same_source(installed_with, revision, source):
    installed_with("uvx", revision)
    (command,) = commands(installing.install_command("genanki"))
    assert command[:2] == ["uvx", "--python"]
    assert command[3:] == ["--with", GENANKI, "--from", source, "clusterlab", *sys.argv[1:]]
    permanent = commands(programs.install_advice())[0]
    assert (permanent[:3], permanent[-1]) == (["uv", "tool", "install"], source)


@pytest.mark.parametrize(("extra", "module"), [("real", programs), ("cassandra", installation)])
def test_servers_come_with_the_packages_of_their_extra(installed_with, extra, module):
    python = installed_with("uv")
    packages, servers = commands(module.install_advice())
    wanted = [*map(Requirement, PROJECT["optional-dependencies"][extra])]
    assert [(one.name, one.extras, one.specifier) for one in map(Requirement, packages[5:])] == [
        (one.name, one.extras, one.specifier)
        for one in wanted
        if one.marker is None or one.marker.evaluate()
    ]
    assert servers[:2] == [python, "-m"]
    assert (ROOT / f"{servers[2].replace('.', '/')}.py").exists()


def test_the_doctor_tells_a_clone_to_use_make(installed_with, monkeypatch, tmp_path):
    installed_with("make")
    monkeypatch.setattr(programs, "find_program", lambda _: None)
    monkeypatch.setattr(installation, "HOME", tmp_path)
    assert commands(" ".join(system_checks.optional_servers())) == [
        ["make", "setup", "EXTRAS=real"],
        ["make", "setup", "EXTRAS=cassandra"],
    ]


@pytest.mark.long
def test_nothing_installs_clusterlab_by_its_name():
    by_name = re.compile(
        r"""clusterlab\[\w|(?:pipx? install|uv add|tool install|uvx)(?: -\S+)* ["']?clusterlab\b"""
    )
    assert by_name.search("pip install -U 'clusterlab'")
    patterns = ("README.md", "docs/*.md", "labs/*.md", "labs/*/*.ipynb", "website/**/*.md")
    patterns += ("clusterlab/**/*.py", "clusterlab/**/*.md*", "clusterlab/**/*.toml")
    texts = {path: path.read_text("utf-8") for pattern in patterns for path in ROOT.glob(pattern)}
    assert [path for path, text in texts.items() if by_name.search(text)] == []
