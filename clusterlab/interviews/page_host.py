"""Answers the requests of the site's practice page.

The page stores a session: its URL, a seed, the progress at its start and the steps so far. Every
request includes the session, so after a reload the host rebuilds the activity by repeating them.

| request | other keys | response |
|---|---|---|
| `open` | `session` | the `frame` |
| `step` | `session`, `step` | the next `frame`, and the new progress `records` |
| `view` | `session`, and what `Activity.view` needs | that method's result |
| `draw` | `code`, `challenge`, `edit` | the diagram, without restoring a session or running code |
| `standing` | `progress` | the `standing` for the overview |

Any response can be an `error` instead. If a step no longer fits its frame, for example after an
update of the site, the response has that `frame`, a `notice`, and the number of steps `kept`.
"""

import json
import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, TypedDict
from urllib.parse import parse_qsl

from clusterlab.core.errors import ClusterlabError
from clusterlab.core.naming.lookup import check_name
from clusterlab.views.page_frames import Activity, Values, Visit
from clusterlab.workspace import progress

CHANGED = "This session couldn't be restored exactly, so it continues from here."


class Step(TypedDict):
    """A press of a button."""

    frame: int
    """The ID of the frame that had the button."""
    action: str
    values: Values
    seconds: float
    """The time that the visitor spent on that frame."""


class Session(TypedDict):
    """Everything that determines an activity's state."""

    route: str
    """The URL after `#/`, such as `interview/cap?level=senior`."""
    seed: str
    progress: Sequence[str]
    """The texts of the visitor's progress files."""
    steps: list[Step]


class Host:
    """Holds the latest session's activity.

    Args:
        activities: What each page shows, by the first part of its route.
        standing: Summarizes the progress for the overview.
        folder: An empty folder for the copy of the visitor's progress.
        report: Shows what a long request is doing.
        draw: Answers the design editor.
    """

    def __init__(
        self,
        activities: Mapping[str, Callable[[Visit], Activity]],
        standing: Callable[[], object],
        folder: Path,
        report: Callable[[str], object] = lambda _: None,
        draw: Callable[[Mapping[str, Any]], dict[str, Any]] | None = None,
    ) -> None:
        self._activities, self._standing, self._report = activities, standing, report
        self._folder, self._draw = folder, draw
        self._held: tuple[Session, Activity] | None = None
        self._now_s = 0.0
        self._prefix = ""

    def respond_json(self, text: str) -> str:
        """Like `respond`, with the request and the response as JSON text."""
        return json.dumps(self.respond(json.loads(text)), separators=(",", ":"))

    def respond(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Answer a request."""
        try:
            if request["type"] == "draw" and self._draw:
                return self._draw(request)
            if request["type"] == "standing":
                with _progress_in(self._folder / "overview") as file:
                    _write_progress(file, request["progress"])
                    return {"standing": self._standing()}
            with _progress_in(self._folder / "session") as file:
                return self._continue(request, file)
        except ClusterlabError as error:
            return {"error": str(error)}
        except BaseException:
            self._held = None  # it may have stopped in the middle of a step
            raise

    def _continue(self, request: Mapping[str, Any], file: Path) -> dict[str, Any]:
        session, activity = self._restore(request["session"], file)
        kept = len(session["steps"])
        fits = "step" not in request or _fits(request["step"], activity)
        if kept < len(request["session"]["steps"]) or not fits:
            return {"frame": activity.frame().as_json(), "kept": kept, "notice": CHANGED}
        if request["type"] == "view":
            return activity.view(request)
        known = file.stat().st_size
        if request["type"] == "step":
            self._apply(session, activity, request["step"])
        records = file.read_bytes()[known:].decode()
        return {"frame": activity.frame().as_json(), "records": records}

    def _restore(self, wanted: Session, file: Path) -> tuple[Session, Activity]:
        """Return the activity after as many of the steps as fit, and the session that led to it."""
        if self._held is not None and self._held[0] == wanted:
            return self._held
        path, _, query = wanted["route"].partition("?")
        page, _, name = path.partition("/")
        check_name(page, self._activities, "page")
        self._held, self._now_s = None, 0.0
        _write_progress(file, wanted["progress"])
        visit = Visit(name, dict(parse_qsl(query)), wanted["seed"], lambda: self._now_s, self._say)
        session, activity = wanted.copy(), self._activities[page](visit)
        session["steps"] = []
        try:
            for number, step in enumerate(wanted["steps"], 1):
                if not _fits(step, activity):
                    break
                self._prefix = f"Restoring step {number} of {len(wanted['steps'])}. "
                self._say("")
                self._apply(session, activity, step)
        except ClusterlabError:
            pass  # the step is no longer accepted, so the session continues before it
        finally:
            self._prefix = ""
        self._held = session, activity
        return self._held

    def _apply(self, session: Session, activity: Activity, step: Step) -> None:
        before_s = self._now_s
        self._now_s += step["seconds"]
        try:
            activity.act(step["action"], step["values"])
        except ClusterlabError:
            self._now_s = before_s
            raise
        session["steps"].append(step)

    def _say(self, text: str) -> None:
        self._report(f"{self._prefix}{text}".strip())


def _fits(step: Step, activity: Activity) -> bool:
    return step["frame"] == activity.frame().id or activity.still_fits(step["action"])


def _write_progress(file: Path, texts: Sequence[str]) -> None:
    """Start an empty progress file, beside others that are merged as they would be in `my-labs`."""
    for old in file.parent.iterdir():
        old.unlink()
    file.touch()
    for number, text in enumerate(texts):
        file.with_stem(f"progress-{number}").write_text(text, "utf-8", "replace")


@contextmanager
def _progress_in(folder: Path) -> Iterator[Path]:
    """Use a progress file in this folder, and never that of the person who builds the site."""
    folder.mkdir(exist_ok=True)
    before = os.environ.get(progress.VARIABLE)
    os.environ[progress.VARIABLE] = str(folder / progress.FILE)
    try:
        yield folder / progress.FILE
    finally:
        if before is None:
            del os.environ[progress.VARIABLE]
        else:
            os.environ[progress.VARIABLE] = before
