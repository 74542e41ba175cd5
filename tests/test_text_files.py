"""Files as Windows and editors save them are read as the clean ones, by every reader."""

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any
from unicodedata import normalize

import pytest

from clusterlab import Put, Raft, Trace
from clusterlab.classroom.grading.grades import Grade, StudentWork
from clusterlab.classroom.grading.reports.pages import save_pages
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import save_text
from clusterlab.fuzz.scenario import play_scenario
from clusterlab.histories.checks import check_file
from clusterlab.live.hosted import disk_path, file_stem, journal_path
from clusterlab.workspace import progress

SAVED: dict[str, Callable[[str], bytes]] = {
    "with a byte-order mark": lambda text: text.encode("utf-8-sig"),
    "by Windows' shell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "with line ends of Windows": lambda text: text.replace("\n", "\r\n").encode(),
    "with empty lines": lambda text: ("\n" + text.replace("\n", "\n\n") + " \n\n").encode(),
}
EVENTS = [(0, "invoke", "write", 1), (0, "ok", "write", 1), (1, "invoke", "read", None)]
EDN = "".join(
    f"{{:process {p}, :type :{t}, :f :{f}, :value {v or 'nil'}}}\n" for p, t, f, v in EVENTS
)
JSON_LINES = "".join(
    json.dumps({"process": p, "type": t, "f": f, "value": v}) + "\n" for p, t, f, v in EVENTS
)
SCENARIO = "nodes n1 n2 n3\nfire n1 ElectionTimeout\ndeliver n1 n2 RequestVote\n"


def _trace() -> str:
    trace = Trace(engine="sim")
    trace.append(1, "c", "invoke", {"operation": Put("x", 1)})
    trace.append(2, "c", "return", {"outcome": "ok", "value": None})
    return "".join(line + "\n" for line in trace.lines())


def _verdict(file: Path) -> Any:
    return str(check_file(file, "register"))


def _progress(file: Path) -> Any:
    progress.add_record("passed", "more")
    return progress.latest_values("passed")


READERS: dict[str, tuple[str, Callable[[Path], Any]]] = {
    "a history as EDN": (EDN, _verdict),
    "a history as JSON": (JSON_LINES, _verdict),
    "a trace": (_trace(), lambda file: Trace.load(file).digest()),
    "a trace to judge": (_trace(), lambda file: check_file(file, "kv").message),
    "a scenario": (SCENARIO, lambda file: play_scenario(file, Raft.group(3)).trace.digest()),
    "progress": ('{"did": "passed", "name": "a", "value": 1}', _progress),
}


@pytest.mark.parametrize("reader", READERS)
def test_encodings_and_line_endings_do_not_affect_any_reader(
    reader: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text, read = READERS[reader]
    file = tmp_path / "progress.jsonl"
    monkeypatch.setenv(progress.VARIABLE, str(file))
    file.write_text(text, encoding="utf-8")
    clean = read(file)
    for how, save in SAVED.items():
        if reader != "progress" or "shell" not in how:
            file.write_bytes(save(text))
            assert read(file) == clean, how


def test_files_are_written_atomically(tmp_path: Path) -> None:
    """Symlinks and devices are kept, and a lone surrogate doesn't prevent saving a run."""
    file, link = tmp_path / "run.jsonl", tmp_path / "link"
    link.symlink_to(file)
    for path in (file, link):
        assert save_text("it", path, ["\ud83d", "x\n"]).read_text() == "\\ud83dx\n"
    full = Path("/dev/full")  # Linux has it
    if full.exists():
        with pytest.raises(ScenarioError, match=r"No space left on device.* free some space"):
            save_text("it", full, ["x"])
        assert full.is_char_device()
    with pytest.raises(ZeroDivisionError):
        save_text("it", file, (str(1 // number) for number in (1, 0)))
    assert file.read_text() == "\\ud83dx\n"
    assert sorted(tmp_path.iterdir()) == [link, file]
    assert link.is_symlink()


def test_typed_names_are_case_insensitive(tmp_path: Path) -> None:
    file = tmp_path / "history"
    for text in (EDN, JSON_LINES):
        file.write_text(text)
        clean = _verdict(file)
        for change in (str.upper, str.title):
            file.write_text(
                change(text)
                .replace("NIL", "nil")
                .replace("Nil", "nil")
                .replace("NULL", "null")
                .replace("Null", "null")
            )
            assert _verdict(file) == clean
    played = play_scenario(SCENARIO, Raft.group(3)).trace.digest()
    typed = "Nodes N1 n2 N3\nFIRE N1 electiontimeout\nDeliver n1 N2 RequestVote\n"
    assert play_scenario(typed, Raft.group(3)).trace.digest() == played


def test_any_node_or_learner_name_gets_a_distinct_file_name(tmp_path: Path) -> None:
    names = [
        "n1",
        "eu/n1",
        "eu%2Fn1",
        "../n1",
        "..",
        "a\\b",
        "a*",
        "a[1]",
        "O'Neil",
        "index",
        "Class",
    ]
    names += ["ü" * 300, "ü" * 300 + "/"]
    learners = [*names, "N1"]  # some disks take both for one
    (tmp_path / "disks").mkdir()
    for name in names:
        for path in (
            disk_path(tmp_path / "disks", name),
            journal_path(tmp_path / "disks", name, 1),
        ):
            path.touch(exist_ok=False)
        assert list((tmp_path / "disks").glob(f"{file_stem(name)}.*.journal")) == [path]
    similar = ("n1", "N1", "\N{LATIN SMALL LETTER U WITH DIAERESIS}", "u\N{COMBINING DIAERESIS}")
    assert len({normalize("NFD", file_stem(name)).casefold() for name in similar}) == 4, "on macOS"
    save_pages([Grade(StudentWork(name, False, {}), {}, {}, 0) for name in learners], tmp_path)
    index = (tmp_path / "index.html").read_text()
    pages = set(re.findall("<td><a href='(.*?)'>", index))
    assert {file.name for file in tmp_path.glob("*.html")} == {*pages, "index.html"}
    assert len(set(map(str.lower, pages))) == len(learners)
    assert "class.html" not in map(str.lower, pages)
