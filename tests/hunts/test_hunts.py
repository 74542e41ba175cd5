"""The catalog of bugs, the disguise, and the file that a student gets."""

import ast
import builtins
import re
import tomllib

import pytest

from clusterlab.cli import main
from clusterlab.core.node import Node
from clusterlab.hunts.catalog import BUGS_FILE, PROTOCOLS, bugs, server_source, syntax_tree
from clusterlab.hunts.hunt import Hunt, practice_file, practice_hunt
from clusterlab.hunts.protocol import HuntProtocol, search
from tests.effort import THOROUGH
from tools.bugs.hunts import as_toml, check, edit_between


def first_hunt(protocol, seed="1"):
    return Hunt(next(n for n, bug in enumerate(bugs()) if bug.protocol == protocol), seed)


def test_there_are_at_least_100_bugs_and_some_in_each_protocol():
    assert len(bugs()) >= 100
    assert {bug.protocol for bug in bugs()} == set(PROTOCOLS)


def test_every_bug_applies_to_the_current_text_of_its_protocol():
    assert len({ast.dump(ast.parse(bug.source())) for bug in bugs()}) == len(bugs())


def test_the_catalog_is_what_the_search_for_bugs_would_write():
    entries = (
        as_toml(bug._replace(edits=[edit_between(server_source(bug.protocol), bug.source())]))
        for bug in bugs()
    )
    assert tomllib.loads(BUGS_FILE.read_text("utf-8")) == tomllib.loads("".join(entries))


@pytest.mark.extra(release_only=True)
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_every_bug_is_reachable_and_distinct(protocol):
    assert list(check(protocol, add=False)) == []


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_no_synonym_collides_with_another_name(protocol):
    tree = syntax_tree(protocol)
    table = next(node for node in tree.body if ast.unparse(node).startswith("SYNONYMS"))
    synonyms = " ".join(ast.literal_eval(table.value).values()).split()
    used = {getattr(node, part, "") for node in ast.walk(tree) for part in ("id", "attr", "name")}
    assert len(set(synonyms)) == len(synonyms)
    assert not set(synonyms) & {*used, *dir(Node), *dir(builtins)}


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_the_disguise_does_not_change_behavior(protocol):
    def size(tree):
        loaded = HuntProtocol(tree)
        report = search(loaded.server, loaded.guarantee, loaded.models[1], depth_max=5)
        return report.verdict, report.states, report.transitions

    seeds = range(20 if THOROUGH else 1)
    sizes = {size(first_hunt(protocol, str(seed)).tree(is_correct=True)) for seed in seeds}
    assert sizes == {size(syntax_tree(protocol))}


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_most_lines_differ_from_the_published_class(protocol):
    text = first_hunt(protocol).handout("id")
    lines = text[text.index("class Server") : text.index("# Part 1")].splitlines()
    disguised = {line.strip() for line in lines}
    published = {line.strip() for line in server_source(protocol).splitlines()}
    assert len(disguised & published) < len(disguised) / 2
    assert not re.search("def guarantee|def outcomes|SYNONYMS", text)


def test_an_id_from_an_earlier_release_stands_for_the_same_bug_and_names():
    hunt = practice_hunt('HUNT_ID = "practice.7.3"')
    assert hunt.solution().splitlines()[:2] == [
        "     def on_ask(self, src: str, m: Ask) -> None:",
        "-        self.logical_time = min(self.logical_time, m.number)",
    ]


def test_the_file_runs_as_a_script(capsys):
    exec(practice_file(1, "commit"), {"__name__": "__main__"})  # noqa: S102
    assert "doesn't make Server violate your invariant yet" in capsys.readouterr().out


def test_a_new_hunt_never_replaces_a_file(tmp_path):
    path = tmp_path / "hunt.py"
    assert main(["hunt", "--new", str(path), "--protocol", "mutex"]) == 0
    text = path.read_text()
    assert practice_hunt(text).bug.protocol == "mutex"
    assert main(["hunt", "--new", str(path)]) == 2
    assert path.read_text() == text
