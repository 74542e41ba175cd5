"""Store a learner's predictions, observations and passed exercises on their own machine.

The file is `my-labs/progress.jsonl`. Until `my-labs/` exists, `~/.clusterlab/progress.jsonl` is
used instead. Set the environment variable CLUSTERLAB_PROGRESS to select a different file. Each line
is one record. The file is append-only, so earlier records stay intact even if two notebooks write
at once or the disk fills up. Other files named `progress*.jsonl` in the same folder are merged in.
These include the conflict copies that Dropbox and similar tools create.

A record that can't be written is kept in memory and retried with the next record. The learner is
warned each time that a write fails.

The chosen options in questions and incidents are stored by name. `old_progress` converts older
records, which store positions.
"""

import errno
import json
import os
import sys
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from operator import itemgetter
from pathlib import Path
from typing import Any, Literal, TypeAlias

from clusterlab._runtime.background import IN_BROWSER
from clusterlab.core.files.text import read_text
from clusterlab.workspace.my_labs import WORKSPACE_NAME, existing_workspace
from clusterlab.workspace.old_progress import (
    CHOICES,
    NEW_QUESTION_NAMES,
    exercise_name,
    option_name,
    with_options,
)

VARIABLE = "CLUSTERLAB_PROGRESS"
FILE = "progress.jsonl"
BROWSER_DRIVE = Path("/drive")
"""Where JupyterLite mounts the browser's storage. All other folders are lost on a reload."""
EARLIEST_TIME = datetime(2025, 1, 1, tzinfo=UTC)
"""The earliest valid time for a record. clusterlab didn't exist before this time."""
Kind: TypeAlias = Literal[
    "guessed",
    "awaited",
    "reported",
    "saw",
    "passed",
    "labeled",
    "answered",
    "incident",
    "problem",
    "self-test",
    "level",
]

STAND_INS = {
    "06/rescue": "sinkhole",
    "23/recover": "23/overload",
    "24/bad-rollout": "kubernetes-rollout-ready",
    "24/drain": "24/stateful",
    "24/late-delete": "kubernetes-rollout-ready",
}
"""Tasks that labs gained after release 61f692c7, each with the question that then stood for it.

This keeps a lab done for a learner who finished it in that release.
"""

SUCCESSORS = {
    "00/half-replicated": "00/try-majority-leader",
    "01/leader-crashes": "01/bottleneck",
    "01/sale": "01/bottleneck",
    "01/three-shops": "01/bottleneck",
    "01/worker-dies": "01/bottleneck",
    "02/last-write": "02/both-safe",
    "02/lower-timestamp": "02/both-safe",
    "02/which-names": "02/both-safe",
    "03/key-first": "delivery-two-writes",
    "03/one-write": "delivery-two-writes",
    "04/fast-failover": "04/half-the-timeout",
    "04/long-pause": "04/half-the-timeout",
    "04/timeout": "04/half-the-timeout",
    "07/large-file": "data-skew",
    "07/slow-worker": "data-skew",
    "08/cut-off": "08/partition",
    "08/even-split": "08/partition",
    "08/old-leader": "08/partition",
    "09/witness-crashes": "09/with-witness",
    "10/wait-for-one": "10/lost-token",
    "13/maximum": "13/tickets",
    "13/oversold": "13/tickets",
    "13/refund": "13/tickets",
    "14/ask-first": "14/duel",
    "14/proposer-crashes": "14/second-proposal",
    "16/candidate-behind": "16/figure-8",
    "19/on-call": "version-skew",
    "19/second-page": "version-skew",
    "24/late-delete": "24/bad-rollout",
    "25/more-machines": "all-reduce",
    "25/small-ring": "all-reduce",
    "26/in-doubt": "26/on-call",
    "26/second-writer": "26/on-call",
    "27/safest-placement": "27/stale-replica",
    "30/commit-last": "30/commit-first",
}
"""Tasks that labs gained after release 441d99c3, each with the question that was then the last.

The first counts as done once the second is, so a lab stays done for a learner with an older copy.
"""

_unsaved: list[dict[str, Any]] = []
"""Records that couldn't be written to the file. They are kept in memory instead."""


def progress_path() -> Path:
    """The path of the progress file."""
    if named := os.environ.get(VARIABLE):
        return Path(named)
    if IN_BROWSER:
        return BROWSER_DRIVE / WORKSPACE_NAME / FILE
    return (existing_workspace() or _home()) / FILE


def progress_folders() -> list[Path]:
    """The folder of the progress file, followed by the one that was used before `my-labs`."""
    fallback = [] if os.environ.get(VARIABLE) else [_home()]
    return list(dict.fromkeys([progress_path().parent, *fallback]))


def _home() -> Path:
    """The fallback folder. Its records are still read after a `my-labs` folder has been created."""
    return Path.home() / ".clusterlab"


def add_record(kind: Kind, name: str, value: Any = None) -> None:
    """Append a record to the progress file. If that fails, print a warning to standard error.

    Args:
        kind: `guessed` for a prediction, `awaited` if the prediction has an experiment to do,
            `reported` for the learner's first answer after the run, `saw` for the run's actual
            result, `passed` for an exercise, `labeled` for a history in an exercise that is
            answered by clicking, `answered` for an interview question, `incident`, `problem` for a
            practice problem, `self-test`, or `level` for a level of the game.
        name: The name of the question, exercise, incident or level.
        value: For a question, the name of the option (a position is converted to its name). For an
            interview question, the points scored and the points possible. For an incident, the
            steps taken so far. For a problem, whether it was solved. For the self-test, the names
            of the questions that were answered correctly, or while it is `unfinished`, whether each
            answer so far was correct. For a level, the fewest `moves` that
            broke it, and whether it was `fixed`. For `labeled`, the history's name. For an
            exercise, the answer's `fingerprint`.
    """
    if kind in CHOICES:
        value = option_name(name, value) or value
    now = time.strftime("%Y-%m-%dT%H:%M:%S")
    _unsaved.append({"at": now, "did": kind, "name": name, "value": value})
    if warning := save_pending():
        sys.stderr.write(f"{warning}\n")


def save_pending() -> str:
    """Try to write all unsaved records. Return an error message if that fails, and "" otherwise."""
    try:
        while _unsaved:
            _append(_unsaved[0])
            del _unsaved[0]
    except OSError as error:
        if IN_BROWSER:
            fix = "Allow this site to store data, or free some space, and then reload the page."
        else:
            fix = f"Free some disk space, or set {VARIABLE} to a file that you can write to."
        return (
            f"Your progress could not be saved to {progress_path()} ({error.strerror}), "
            f"so your latest results will be lost when this session ends. {fix}"
        )
    return ""


def _append(record: dict[str, Any]) -> None:
    """Append one line to the progress file, or raise `OSError`."""
    path, line = progress_path(), json.dumps(record).encode() + b"\n"
    # If the browser's storage isn't mounted, creating its folder would hide the problem.
    path.parent.mkdir(parents=not IN_BROWSER, exist_ok=True)
    with path.open("ab+") as lines:
        if lines.tell() and (lines.seek(-1, os.SEEK_END), lines.read())[1] != b"\n":
            lines.write(b"\n")  # an editor removed the final newline
        lines.write(line)
    # JupyterLite's file system has no way to report that the browser refused a write.
    if IN_BROWSER and not path.read_bytes().endswith(line):
        raise OSError(errno.EIO, "the browser did not store it")


def chosen_options(kind: Literal["guessed", "saw"]) -> dict[str, str]:
    """For each question, the name of the option that was last predicted or observed."""
    records = (record for _, record in _all_records() if record["did"] == kind)
    return {record["name"]: record["option"] for record in records if record["option"]}


def tasks_done_earlier() -> set[str]:
    """The tasks that count as done because of a prediction in an earlier release of the lab."""
    earlier = chosen_options("guessed").keys() - latest_values("awaited").keys()
    finished = finished_questions()
    return {task for task, question in STAND_INS.items() if question in earlier} | {
        task for task, question in SUCCESSORS.items() if question in finished
    }


def finished_questions() -> set[str]:
    """The questions whose prediction was made and whose experiment was done.

    Predictions that earlier releases saved have no `awaited` record, and count by themselves.
    """
    unfinished = latest_values("awaited").keys() - chosen_options("saw").keys()
    return chosen_options("guessed").keys() - unfinished


def recent_tasks() -> list[str]:
    """The names of the questions and exercises that the learner has worked on, newest first."""
    records = (record for _, record in reversed(_all_records()))
    return [record["name"] for record in records if record["did"] in ("guessed", "passed")]


def latest_value(kind: Kind, name: str) -> Any:
    """Return the latest value recorded for this kind and name, or None."""
    return latest_values(kind).get(_current_name(kind, name))


def latest_values(kind: Kind) -> dict[str, Any]:
    """Return the latest value of this kind for each name."""
    return {name: value for _, name, value in records_of(kind)}


def records_of(kind: Kind) -> list[tuple[datetime, str, Any]]:
    """The time, name and value of each record of this kind, oldest first.

    Options are given as their positions in release b263d25. Use `chosen_options` to get names.
    """
    return [
        (at, record["name"], record["value"])
        for at, record in _all_records()
        if record["did"] == kind
    ]


def _all_records() -> list[tuple[datetime, dict[str, Any]]]:
    """Return all records with their times, oldest first."""
    own = progress_path()
    copies = sorted(own.parent.glob("progress*.jsonl")) if own.name == FILE else []
    if not os.environ.get(VARIABLE):
        copies.append(_home() / FILE)
    records: list[tuple[datetime, dict[str, Any]]] = []
    for path in dict.fromkeys([own, *copies]):
        try:
            notes = _with_times(list(parse_records(read_text(path, errors="replace"))))
        except FileNotFoundError, NotADirectoryError:
            continue
        except OSError as error:
            sys.stderr.write(
                f"The progress saved in {path} could not be read ({error.strerror}).\n"
            )
            continue
        if known := {repr(record) for _, record in records}:
            notes = [note for note in notes if repr(note[1]) not in known]
        records = [*notes, *records]
    now = datetime.now(UTC)
    return [
        *sorted(records, key=itemgetter(0)),
        *((now, option) for option in with_options(_unsaved)),
    ]


def _with_times(notes: list[dict[str, Any]]) -> list[tuple[datetime, dict[str, Any]]]:
    """Pair each record with its time. If a time is implausible, use the next record's time instead.

    Otherwise, a question that was answered "in 2099" wouldn't come up for review until that year.
    """
    later, records = datetime.now(UTC), []
    for note in reversed(notes):
        try:
            at = datetime.fromisoformat(str(note.get("at"))).astimezone(UTC)
        except OverflowError, ValueError, OSError:  # Windows refuses times before 1970
            at = later
        later = at if EARLIEST_TIME <= at <= later else later
        records.append((later, note))
    return records[::-1]


def parse_records(text: str) -> Iterator[dict[str, Any]]:
    """Parse the records in the text of a progress file, skipping invalid lines.

    Predictions and observations have the name of their option under the key `option`.
    """
    return with_options(list(_parse(text)))


def _parse(text: str) -> Iterator[dict[str, Any]]:
    for line in text.splitlines():
        try:
            done = json.loads(line)
        except ValueError, RecursionError:
            continue
        if isinstance(done, dict) and {"did", "name", "value"} <= done.keys():
            yield {**done, "name": _current_name(done["did"], str(done["name"]))}


def _current_name(kind: object, name: str) -> str:
    """Translate the name of a renamed question or exercise. Other kinds have their own names."""
    if kind == "passed":
        return exercise_name(name)
    is_question = kind in (*CHOICES, "awaited", "reported")
    return NEW_QUESTION_NAMES.get(name, name) if is_question else name
