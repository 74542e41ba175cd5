"""Reads the time that nbgrader saves in `submitted/STUDENT/ASSIGNMENT/timestamp.txt`."""

import re
from collections.abc import Sequence
from datetime import UTC, datetime

from clusterlab.classroom.grading.submissions.authors import SubmittedFile
from clusterlab.core.files.text import decode_text

_SIZE_MAX = 200


def is_timestamp(file: SubmittedFile) -> bool:
    """Whether nbgrader wrote this file. It doesn't replace one that is in a student's subfolder."""
    is_in_place = file.entry.parts[file.depth + 1 :] == ("timestamp.txt",)
    return file.upload.platform == "nbgrader" and is_in_place


def submission_time(
    timestamps: Sequence[SubmittedFile], work: Sequence[SubmittedFile]
) -> datetime | None:
    """Return when the last of these files was submitted, or None if that is unknown.

    A student's folder holds all of the course's assignments, each with its own time.
    """
    by_folder = {file.entry.parts[: file.depth + 1]: file for file in timestamps}
    folders = {file.entry.parts[: file.depth + 1] for file in work}
    if not folders and len(by_folder) == 1:
        folders = set(by_folder)
    times = [_read(by_folder[folder]) if folder in by_folder else None for folder in folders]
    known = [time for time in times if time is not None]
    if not known or len(known) < len(times):
        return None
    return max(known, key=lambda time: time.replace(tzinfo=time.tzinfo or UTC))


def _read(file: SubmittedFile) -> datetime | None:
    """Parse a timestamp. A zone such as CET has no unique offset, so it gives a local time."""
    if file.entry.problem or file.entry.size > _SIZE_MAX:
        return None
    try:
        text = decode_text(file.entry.read()).strip()
        zone = re.search(r" ?([A-Za-z]{3,5})$", text)
        time = datetime.fromisoformat(re.sub(r" (?=[-+]\d)", "", text[: zone and zone.start()]))
    except Exception:  # noqa: BLE001 - zipfile raises many kinds of errors
        return None
    is_utc = time.tzinfo is None and (zone is None or zone[1].upper() in ("UTC", "GMT"))
    return time.replace(tzinfo=UTC) if is_utc else time
