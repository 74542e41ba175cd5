"""`--challenge`, and the flags that it stands for."""

import re
import shlex
from dataclasses import replace

import pytest

from clusterlab import cli
from clusterlab.cli.maelstrom import _settings
from clusterlab.maelstrom import Options
from clusterlab.maelstrom.challenges import CHALLENGES, changed_flags, runs_of
from clusterlab.maelstrom.options import flags_for
from tests.maelstrom.programs import flags, node
from tests.maelstrom.solutions import solution

_BROADCAST = "-w broadcast --time-limit 20 --rate 10"
_EFFICIENT = "-w broadcast --node-count 25 --time-limit 20 --rate 100 --latency 100"
_KAFKA = "-w kafka --concurrency 2n --time-limit 20 --rate 1000"
_TXN = "-w txn-rw-register --concurrency 2n --time-limit 20 --rate 1000 --consistency-models"
_AVAILABLE = "--availability total --nemesis partition"
OFFICIAL = {
    "1": ["-w echo --node-count 1 --time-limit 10"],
    "2": [f"-w unique-ids --time-limit 30 --rate 1000 --node-count 3 {_AVAILABLE}"],
    "3a": [f"{_BROADCAST} --node-count 1"],
    "3b": [f"{_BROADCAST} --node-count 5"],
    "3c": [f"{_BROADCAST} --node-count 5 --nemesis partition"],
    "3d": [f"{_EFFICIENT} --targets 3d"],
    "3e": [f"{_EFFICIENT} --targets 3e"],
    "4": ["-w g-counter --node-count 3 --rate 100 --time-limit 20 --nemesis partition"],
    "5a": [f"{_KAFKA} --node-count 1"],
    "5b": [f"{_KAFKA} --node-count 2"],
    "5c": [f"{_KAFKA} --node-count 2"],
    "6a": [f"{_TXN} read-uncommitted --node-count 1 --availability total"],
    "6b": [
        f"{_TXN} read-uncommitted --node-count 2",
        f"{_TXN} read-uncommitted --node-count 2 {_AVAILABLE}",
    ],
    "6c": [f"{_TXN} read-committed --node-count 2 {_AVAILABLE}"],
}


@pytest.fixture(scope="module")
def parse():
    parser = cli.parser()
    return lambda *words: parser.parse_args(["maelstrom", "test", "--bin", "x", *words])


@pytest.fixture
def challenge(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def test(name, program, *more, code=0):
        words = ["--challenge", name, "--bin", program[0], *flags(40), *more]
        return command("maelstrom", "test", *words, "--", *program[1:], code=code)

    return test


def test_every_challenge_has_the_settings_of_its_official_command(parse):
    assert list(CHALLENGES) == list(OFFICIAL)
    for name, commands in OFFICIAL.items():
        official = [Options(**_settings(parse(*shlex.split(text)))) for text in commands]
        assert runs_of(name, {}) == official
        assert [
            Options(**_settings(parse(*flags_for(settings)))) for settings in official
        ] == official


def test_changed_settings_are_named_and_faults_suspend_the_targets():
    changes = {"rate": 100.0, "time_limit": 5, "nemesis": "partition", "log_stderr": True}
    assert changed_flags("3d", changes) == ["--time-limit", "--nemesis"]
    (official,) = runs_of("3d", {})
    assert runs_of("3d", changes) == [replace(official, **changes, targets=None)]


def test_an_unknown_challenge_or_another_workload_is_refused(challenge):
    assert "Choose from: 3a, 3b, 3c, 3d, 3e." in challenge("3", node(), code=254)
    assert "Choose from: 1, 2, 3a" in challenge("7", node(), code=254)
    assert "uses the workload g-counter" in challenge("4", node(), "-w", "echo", code=254)


@pytest.mark.parametrize(
    ("words", "correct"),
    [
        (["\N{EN DASH}-nemesis", "partition"], "--nemesis"),
        (["\N{EM DASH}nemesis", "partition"], "--nemesis"),
        (["-\N{MINUS SIGN}rate=5"], "--rate=5"),
        (["\N{EN DASH}w", "echo"], "-w"),
        (["--node\N{NON-BREAKING HYPHEN}count", "2"], "--node-count"),
        (["--consistency-models", "read\N{HYPHEN}committed"], "read-committed"),
        (["--strict", "\N{FULLWIDTH HYPHEN-MINUS}\N{FULLWIDTH HYPHEN-MINUS}shrink"], "--shrink"),
        (["\N{ZERO WIDTH SPACE}--nemesis", "partition"], "--nemesis"),
        (["\N{NO-BREAK SPACE}--nemesis", "partition"], "--nemesis"),
        (["\N{EM DASH}", "argument"], "--"),
    ],
)
def test_a_flag_that_only_looks_correct_is_refused(parse, capsys, words, correct):
    with pytest.raises(SystemExit, match="254"):
        parse(*words)
    assert capsys.readouterr().err.endswith(f"Type it again as {correct}\n")


def test_paths_and_the_nodes_own_arguments_may_contain_any_dash(parse):
    path, flag = "week\N{EN DASH}3", "\N{EN DASH}v"
    options = parse("--store", path, f"--bin={path}", "--", flag)
    assert (str(options.store), options.bin, options.arguments) == (path, path, [flag])


def test_a_challenge_uses_the_strict_verdict(challenge):
    output = challenge("5A", node("forgetful"), code=1)
    assert "Maelstrom's verdict: valid" in output
    assert "Challenge 5a: FAILED" in output


@pytest.mark.long
def test_6b_runs_without_and_then_with_partitions(challenge):
    output = challenge("6b", solution("6b"), "--recovery-time=300")
    first, second = output.split("Challenge 6b, read uncommitted")[1:]
    assert "Faults none injected" in first
    assert re.search(r"Faults \d+ partition", second)
    assert "Challenge 6b: passed, but not with the official settings (you changed --time" in second


def test_5c_is_compared_with_the_latest_comparable_run(challenge, tmp_path):
    assert "Compared" not in challenge("5b", solution("5b"), "--node-count=1")
    baseline = (tmp_path / "store" / "latest").resolve()
    # Later folders from an older version, from an interrupted test and with other settings.
    other = (baseline / "results.edn").read_text().replace('"2n"', '"4n"')
    for name, text in {"3000": "{:valid? true}", "3001": "{:stats", "3002": other}.items():
        (baseline.parent / name).mkdir()
        (baseline.parent / name / "results.edn").write_text(text)
    (baseline.parent / "3003").mkdir()
    output = challenge("5c", solution("5a"), "--node-count=1")
    assert f"Compared with the previous run of 5b ({baseline.name}, passed" in output
    assert " 0 -100%" in output.partition("before now")[2].partition("median")[0]
