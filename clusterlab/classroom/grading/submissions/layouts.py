"""Recognizes students in the file and folder names that learning platforms generate.

| platform | name |
|---|---|
| Moodle | `Ann Lee_123_assignsubmission_file`, as a folder or as the start of a file name |
| Canvas | `leeann_LATE_123_456_lab.ipynb`, where 123 is the student and 456 the file |
| Blackboard | `Lab 15_alee_attempt_2026-10-01-12-00-00_lab.ipynb` |
| Brightspace | `123-456 - Ann Lee - Oct 1, 2026 105 PM`, where 456 is the assignment |
| Gradescope | `submission_123`, with the students listed in `submission_metadata.yml` |
"""

import os
import re
from collections import Counter
from collections.abc import Callable, Collection, Mapping
from datetime import datetime
from functools import partial
from typing import NamedTuple

import yaml

from clusterlab.classroom.grading.submissions.archives import printable

GRADESCOPE_METADATA = "submission_metadata.yml"

_MOODLE = re.compile(r"(?P<name>.+?)(?:_(?P<id>\d+))?_assignsubmission_[a-z]+")
_CANVAS = re.compile(
    r"(?P<name>(?:[^_]*_)*?)(?P<late>(?:LATE|late)_)?(?P<id>\d+|anon_\w{5})_"
    r"(?:(?P<file>\d+)_.|(?:text|link)\.html$)"
)
_BLACKBOARD = re.compile(r"(?P<prefix>.+?_.+?)_[^\W\d_]+_(?P<time>\d{4}(?:-\d\d){5})")
_BRIGHTSPACE = re.compile(r"(?P<id>\d+)-\d+ - (?P<name>.+?) - (?P<time>.*?\d{4}.*?)(?= - |$)")
_BRIGHTSPACE_TIME = re.compile(
    r"(?P<month>[A-Z][a-z]{2})[a-z.]* (?P<day>\d+), (?P<year>\d{4}) "
    r"(?P<hour>\d\d?)[:_]?(?P<minute>\d\d)\s?(?P<half>[AP]M)"
)
_GRADESCOPE = re.compile(r"submission_(?P<id>\d+)")
_ASSIGNMENT_WORD = re.compile(
    r"(lab|hw|homework|assignment|exercise|week|sheet|ps)\d*_", re.IGNORECASE
)


class Student(NamedTuple):
    """A student. Two records refer to the same student only if all of their fields are equal."""

    name: str
    id: str = ""
    """The student's ID or account name on the platform, or "" if only the name is known."""
    other_ids: tuple[str, ...] = ()
    """Other values that may identify the student in a roster, such as an email address."""


class Upload(NamedTuple):
    """The information that the name of an uploaded file or folder contains."""

    students: tuple[Student, ...]
    """The students who submitted the upload. A group submission has more than one student."""
    platform: str = ""
    late: bool = False
    time: str = ""
    """The submission time in a sortable form.

    It is set only if the download includes every attempt.
    """
    original_name: str = ""
    """The student's own name for the file, which is needed to compare attempts."""


def recognize(
    names: Collection[str], submitters: Mapping[str, tuple[Student, ...]]
) -> dict[str, Upload]:
    """Identify the uploads among the files and subfolders of one folder.

    Students choose the end of a file's name, so they could imitate a name that a different platform
    would generate for another student. The platform whose pattern matches the most names therefore
    takes precedence.

    Args:
        names: The names of the files and folders.
        submitters: The result of `gradescope_submitters`, if the folder has that metadata.
    """
    readers: list[Callable[[Collection[str]], dict[str, Upload]]] = [
        *(_blackboard, _brightspace, _moodle, _canvas),
        partial(_gradescope, submitters),
    ]
    found: dict[str, Upload] = {}
    for uploads in sorted((read(names) for read in readers), key=len, reverse=True):
        found = uploads | found
    return found


def original_name(name: str) -> str:
    """The name that the student gave a file, for platforms that put all files into one folder."""
    if match := _BLACKBOARD.match(name) or _MOODLE.match(name):
        return name[match.end() :].removeprefix("_")
    if match := _BRIGHTSPACE.match(name):
        return name[match.end() :].removeprefix(" - ")
    if (match := _CANVAS.match(name)) and match["file"]:
        # Canvas appends a number to the name of a file that is submitted again.
        return re.sub(r"-\d+(?=\.\w+$)", "", name[match.end("file") + 1 :])
    return name


def _matches(pattern: re.Pattern[str], names: Collection[str]) -> dict[str, re.Match[str]]:
    return {name: match for name in names if (match := pattern.match(name))}


def _moodle(names: Collection[str]) -> dict[str, Upload]:
    return {
        name: Upload((Student(match["name"], match["id"] or ""),), "Moodle")
        for name, match in _matches(_MOODLE, names).items()
    }


def _canvas(names: Collection[str]) -> dict[str, Upload]:
    matches = _matches(_CANVAS, names)
    # Canvas numbers its files, so `raft_15_2026_ann` and `raft_15_2026_ben` aren't from Canvas.
    uses = Counter(match.group("name", "id", "file") for match in matches.values())
    # `lab1_23_456_x` is from Canvas only if groups have such names, each with an ID of its own.
    pairs = {
        (m["name"], m["id"]) for m in matches.values() if _ASSIGNMENT_WORD.fullmatch(m["name"])
    }
    are_groups = 1 < len(pairs) == len(dict(pairs)) == len({number for _, number in pairs})
    return {
        name: Upload(
            (Student(match["name"].strip("_") or match["id"], match["id"]),),
            "Canvas",
            late=bool(match["late"]),
        )
        for name, match in matches.items()
        if uses[match.group("name", "id", "file")] == 1
        and (are_groups or not _ASSIGNMENT_WORD.fullmatch(match["name"]))
    }


def _blackboard(names: Collection[str]) -> dict[str, Upload]:
    matches = _matches(_BLACKBOARD, names)
    # Both the title and the account may contain "_". The title is the part that everyone shares.
    shared = os.path.commonprefix([match["prefix"] for match in matches.values()])  # noqa: RUF071
    title_length = shared.rfind("_") + 1
    found = {}
    for name, match in matches.items():
        account, words = match["prefix"][title_length:], match["prefix"].split("_")
        alternatives = tuple("_".join(words[start:]) for start in range(1, len(words)))
        student = Student(account, account, alternatives)
        found[name] = Upload((student,), "Blackboard", False, match["time"], name[match.end() :])
    return found


def _brightspace(names: Collection[str]) -> dict[str, Upload]:
    return {
        name: Upload(
            (Student(match["name"], match["id"]),),
            "Brightspace",
            time=_brightspace_time(match["time"]),
            original_name=name[match.end() :],
        )
        for name, match in _matches(_BRIGHTSPACE, names).items()
    }


def _brightspace_time(text: str) -> str:
    """Convert a Brightspace time to a sortable form.

    If the time is in another language's format, return "". All attempts are then graded.
    """
    match = _BRIGHTSPACE_TIME.match(text)
    try:
        fields = " ".join(match.groups()) if match else ""
        return datetime.strptime(fields, "%b %d %Y %I %M %p").isoformat()  # noqa: DTZ007
    except ValueError:
        return ""


def _gradescope(
    submitters: Mapping[str, tuple[Student, ...]], names: Collection[str]
) -> dict[str, Upload]:
    return {
        name: Upload(submitters.get(name) or (Student(name, name, (match["id"],)),), "Gradescope")
        for name in names
        if (match := _GRADESCOPE.fullmatch(name))
    }


def gradescope_submitters(metadata: bytes) -> dict[str, tuple[Student, ...]]:
    """The students of each submission folder. Raises ValueError if the metadata is malformed."""
    # The base loader reads every value as a string, so IDs keep their leading zeros.
    loader = getattr(yaml, "CBaseLoader", yaml.BaseLoader)
    try:
        return {
            folder: tuple(_submitter(person, folder) for person in details[":submitters"])
            for folder, details in yaml.load(metadata, loader).items()
        }
    except (yaml.YAMLError, AttributeError, KeyError, TypeError, RecursionError) as error:
        raise ValueError(f"{type(error).__name__}: {error}") from error


def _submitter(person: Mapping[str, str], folder: str) -> Student:
    name, number, email = (printable(person.get(key, "")) for key in (":name", ":sid", ":email"))
    student_id = number or email or folder
    return Student(name or student_id, student_id, (email,) if email else ())
