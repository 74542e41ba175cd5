"""`clusterlab maelstrom`: whole tests, their files and their exit codes."""

import re
import signal
import subprocess
import sys

import psutil
import pytest

from clusterlab import cli
from clusterlab.histories.recorded.edn import read_edn
from tests.maelstrom.programs import flags, node


@pytest.fixture
def run(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def test(workload, mode="", *more, operations=60, code=0):
        program, *arguments = node(mode)
        words = ["-w", workload, "--bin", program, "--node-count", "1", *flags(operations), *more]
        return command("maelstrom", "test", *words, "--", *arguments, code=code)

    return test


@pytest.mark.long
@pytest.mark.parametrize(
    "workload",
    ["unique-ids", "g-set", "pn-counter", "lin-kv", "kafka", "txn-list-append", "txn-rw-register"],
)
def test_a_correct_node_passes_and_its_history_can_be_checked_again(run, command, workload):
    mode = "set" if workload == "g-set" else ""
    run(workload, mode, "--strict", "--concurrency", "2n", operations=120)
    again = command("maelstrom", "check", "-w", workload, "--strict", "store/latest/history.edn")
    assert "Strict verdict: valid" in again


def test_the_files_are_where_maelstrom_puts_them(run, tmp_path):
    output = run("broadcast", "", "--node-count", "3", "--log-net-send", "--strict")
    assert 'sent {"src":"c2","dest":"n2","body":{"type":"topology"' in output
    folder = tmp_path / "store" / "broadcast" / "latest"
    (results,) = read_edn((folder / "results.edn").read_text())
    broadcasts = (folder / "history.edn").read_text().count(":f :broadcast") // 2
    assert (results["valid?"], results["stats"]["count"]) == (True, 63)
    assert results["net"]["servers"]["msgs-per-op"] == 2 * broadcasts / 63
    assert (folder / "node-logs" / "n2.log").read_text().startswith("started")
    assert "Gossip(message=0" in (folder / "replay.html").read_text(encoding="utf-8")


def test_the_strict_verdict_sets_the_exit_code_by_default(run, command):
    output = run("kafka", "forgetful", "--no-strict")
    assert "listed 999999 as the committed offset" in output
    command("maelstrom", "check", "-w", "kafka", "store/latest/history.edn", code=1)


@pytest.mark.parametrize(
    ("mode", "more", "code", "expected"),
    [
        ("extra", (), 1, 'n0 sent an invalid reply to echo: it has the extra key "extra"'),
        ("mute-echo", ("--request-timeout=0.01",), 1, "n0 didn't reply to echo within 0.01 s"),
        ("mute-init", ("--init-timeout=0.01",), 255, "raise --init-timeout"),
        ("crash", (), 255, "KeyError: 'no such thing'"),
    ],
)
def test_a_failure_has_an_explanation_and_maelstroms_exit_code(run, mode, more, code, expected):
    assert expected in run("echo", mode, *more, operations=2, code=code)


def test_bad_arguments_exit_with_254_and_create_nothing(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "plain").write_text("")
    for words, expected in [
        (["--bin", "missing"], "There is no program 'missing'"),
        (["--bin", "plain"], "chmod +x plain"),
        (["--bin", sys.executable, "-w", "txn-rw-register", "--consistency-models=x"], "level"),
        (["--class", "Nothing"], "is not a node class"),
    ]:
        assert expected in command("maelstrom", "test", *words, code=254)
    for words in (["--bin", "x", "--unknown"], ["--bin", "x", "--rate", "fast"], []):
        with pytest.raises(SystemExit, match="254"):
            cli.main(["maelstrom", "test", *words])
    assert not (tmp_path / "store").exists()


@pytest.mark.long
def test_ctrl_c_keeps_the_history_and_leaves_no_process_behind(tmp_path, command):
    program, *arguments = node()
    words = ["-w", "echo", "--bin", program, *flags(10**8), "--rate=5", "--log-net-send"]
    with subprocess.Popen(
        [sys.executable, "-m", "clusterlab", "maelstrom", "test", *words, "--", *arguments],
        cwd=tmp_path,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as runner:
        assert any("echo_ok" in line for line in runner.stdout)
        children = psutil.Process(runner.pid).children()
        runner.send_signal(signal.SIGINT)
        output = runner.stdout.read()
    assert "Interrupted" in output
    *check, history = re.search(r"clusterlab (maelstrom check .*)", output)[1].split()
    assert ":f :echo" in (tmp_path / history).read_text()
    assert "The test was interrupted" in command(*check, str(tmp_path / history), code=2)
    assert (runner.returncode, len(children) >= 5) == (130, True)
    assert not any(child.is_running() for child in children)


def test_maelstroms_other_flags_and_serve(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert "Run a test first" in command("maelstrom", "serve", code=254)
    (tmp_path / "nodes").write_text("\ufeffa\r\n\r\nb\r\n", encoding="utf-8")
    program, *arguments = node()
    words = ["-w", "echo", "--bin", program, *flags(2), "--nodes-file=nodes", "--logging-json"]
    command("maelstrom", "test", *words, "--", *arguments)
    latest = (tmp_path / "store" / "latest").resolve()
    assert sorted(path.name for path in (latest / "node-logs").iterdir()) == ["a.log", "b.log"]
    assert re.findall(r"file:\S+", command("maelstrom", "serve")) == [
        (latest / "replay.html").as_uri()
    ]
    again = command("maelstrom", "check", "-w", "echo", str(latest / "history.edn"))
    assert "Faults none injected" in again
