"""Gives a lecture in a room. Each press of the clicker moves to the next or the previous step.

All runs but an attack are recorded beforehand, so any step can be shown at any time.
"""

import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from html import escape
from queue import Empty, SimpleQueue
from typing import Any, Literal, NamedTuple, NoReturn

from clusterlab.classroom.sharing.lecture_file import Slide
from clusterlab.classroom.sharing.polls import LETTERS, Poll
from clusterlab.classroom.sharing.room import Room, stage_of
from clusterlab.classroom.sharing.scene import Scene
from clusterlab.classroom.sharing.slides import Attack, Demo, Vote, contents_of, view_of
from clusterlab.core.cluster import BaseCluster
from clusterlab.exercises.decisions import Decision
from clusterlab.views.arrangements import AUTO
from clusterlab.views.cluster_view import ClusterView
from clusterlab.views.plot_drawing import plot_html

ACTS, ACT_GAP_S = 3, 2.0
"""Each guest's number of faults in an attack, and the time for the class to see each one."""
SETTLE_MS = 1_000
"""How long a cluster runs after an attack, before the damage is counted."""

Kind = Literal["slide", "replay", "vote", "results", "answer", "attack", "damage"]
PREVIEWS: dict[Kind, str] = {
    "slide": "Show the chart.",
    "vote": "Open the vote.",
    "results": "Close the vote.",
    "answer": "Reveal the answer.",
    "damage": "Repair the faults, and count the damage.",
}


class Step(NamedTuple):
    """What the class sees after one press of the clicker."""

    kind: Kind
    view: ClusterView | None = None
    chapter: int | None = None
    body: str = ""
    heading: str = ""
    """A replacement for the slide's heading."""

    @property
    def caption(self) -> str:
        """The text of the chapter that is shown."""
        chapters = self.view._chapters if self.view else None
        return chapters[self.chapter].text if chapters and self.chapter is not None else ""


def _replay_steps(view: ClusterView, heading: str = "") -> list[Step]:
    chapters = range(len(view._chapters)) if view._chapters else [None]
    return [Step("replay", view, chapter, heading=heading) for chapter in chapters]


class _Part:
    """A slide's steps, and the state of its poll."""

    def __init__(self, slide: Slide) -> None:
        self.slide, content = slide, slide.content
        self.poll: Poll | None = None
        self.choice: int | None = None
        """The option whose run the lecturer has asked for."""
        self._before: list[Step] = []
        self._after: list[Step] = []
        if isinstance(content, Decision):
            self.poll = _decision_poll(content)
            self._before = _replay_steps(content.before.show())
            self._runs = [option.run.show() for option in content.options]
        elif isinstance(content, Vote):
            self.poll, run = contents_of(content)
            if isinstance(run, Demo):
                self._before = _replay_steps(view_of(run, 0))
                self._after = _replay_steps(view_of(run))[1:]
            elif run is not None:
                chart = f"{plot_html(run)}<p>{escape(run.caption)}</p>"
                self._after = [Step("slide", body=chart)]
        elif isinstance(content, Attack):
            self._before = [Step("attack"), Step("damage")]
        elif content is not None:
            self._before = _replay_steps(content)

    @property
    def steps(self) -> list[Step]:
        body, poll = self.slide.body, self.poll
        if poll is None:
            opening = [Step("slide", body=body)] if body or not self._before else []
            return [*opening, *self._before]
        # A slide's own text or figure introduces the question, and then the whole run waits.
        before, story = ([Step("slide", body=body)], self._before) if body else (self._before, [])
        beside = before[-1] if before else Step("slide")
        after = self._after
        if (option := self.shown_option) is not None:
            letter = LETTERS[option]
            has_won = any(poll.counts) and poll.counts[option] > sorted(poll.counts)[-2]
            heading = f"The class chose {letter}" if has_won else f"What if we choose {letter}?"
            after = _replay_steps(self._runs[option], heading)
        voting = [beside._replace(kind="vote"), beside._replace(kind="results")]
        answer = [] if poll.answer is None else [Step("answer")]
        return [*before, *voting, *story, *after, *answer]

    @property
    def shown_option(self) -> int | None:
        """The option of a node's decision whose run is shown. In a tie, a mistake teaches more."""
        poll = self.poll
        if poll is None or not isinstance(self.slide.content, Decision):
            return None
        counts = poll.counts or [0] * len(poll.options)
        popular = max(range(len(counts)), key=lambda i: (counts[i], i != poll.answer))
        return popular if self.choice is None else self.choice


def _decision_poll(decision: Decision) -> Poll:
    question = decision.question
    return Poll(
        question.question,
        tuple(question.options),
        answer=question.answer,
        explanation=question.because,
        hints={i: o.explanation for i, o in enumerate(decision.options) if not o.is_correct},
        situation=("\n".join(decision.state), decision.message),
    )


class Lecture:
    """Shows slides in a room, and follows the commands from the lecturer's pages."""

    def __init__(self, slides: Sequence[Slide], room: Room) -> None:
        self._parts, self._room = [_Part(slide) for slide in slides], room
        self._stage = stage_of(room)
        self._slide = self._step = 0
        self._view: ClusterView | None = None
        self._cluster: BaseCluster | None = None
        self._began_s: float | None = None
        self._commands: SimpleQueue[Mapping[str, Any]] = SimpleQueue()
        room.acts, self._stage.act_gap_s = ACTS, ACT_GAP_S
        self._stage.screens.on_step = self._commands.put
        self._show()

    def serve(self) -> NoReturn:
        """Carry out commands until the program is interrupted. Ray needs the main thread."""
        while True:
            with suppress(Empty):  # without a timeout, Ctrl-C wouldn't work on Windows
                self.command(self._commands.get(timeout=0.5))

    def command(self, content: Mapping[str, Any]) -> None:
        """Carry out one command, or ignore it if it doesn't apply to this step."""
        part, before = self._parts[self._slide], (self._slide, self._step)
        kinds, poll = [step.kind for step in part.steps], part.poll
        match content:
            case {"do": "next" | "back" as action}:
                self._move(1 if action == "next" else -1)
                if (self._slide, self._step) == before:
                    return
            case {"do": "jump", "slide": int(slide)} if 0 <= slide < len(self._parts):
                self._slide, self._step = slide, 0
            case {"do": "discuss"} if poll and poll is self._stage.poll and _may_discuss(poll):
                part.poll, self._step = poll.second_round(), kinds.index("vote")
            case {"do": "choose", "option": int(option)} if (
                poll and part.shown_option is not None and 0 <= option < len(poll.options)
            ):
                part.choice, self._step = option, kinds.index("results") + 1
            case _:
                return
        self._began_s = (self._began_s or time.time()) if self._slide else None
        self._show()

    def _move(self, by: int) -> None:
        steps = self._parts[self._slide].steps
        if 0 <= self._step + by < len(steps):
            self._step += by
        elif 0 <= self._slide + by < len(self._parts):
            self._slide += by
            steps = self._parts[self._slide].steps
            is_attack = steps[-1].kind == "damage"  # its cluster has stopped
            self._step = 0 if by > 0 or is_attack else len(steps) - 1
        else:
            return
        poll = self._parts[self._slide].poll
        is_by_hands = poll and not (self._room.voted or any(poll.counts + poll.earlier_counts))
        if steps[self._step].kind == "results" and is_by_hands:
            self._move(by)

    def _show(self) -> None:
        room, part = self._room, self._parts[self._slide]
        step, slide = part.steps[self._step], part.slide
        room.let("vote")
        if step.kind != "damage":
            self._show_replay(step)
            self.stop()
        self._show_poll(part, step)
        self._stage.screens.lecture = self._notes(part)
        shown = {"heading": step.heading or slide.heading, "kind": step.kind, "body": step.body}
        if step.kind == "answer" and part.poll and part.shown_option in part.poll.hints:
            option = part.shown_option or 0
            shown["remark"] = f"Why not {LETTERS[option]}? {part.poll.hints[option]}"
        if isinstance(slide.content, Attack) and step.kind != "slide":
            self._run_attack(slide.content, shown)
        else:
            self._stage.set_slide(**shown, caption=step.caption, invites=self._slide == 0)

    def _show_replay(self, step: Step) -> None:
        position = None if step.chapter is None else {"chapter": step.chapter}
        if step.view is not None and step.view is self._view and self._stage.scene is not None:
            self._stage.scene.move_to(position)
        else:
            self._stage.set_scene(step.view and Scene(step.view, None, AUTO, ()), position)
        self._view = step.view

    def _show_poll(self, part: _Part, step: Step) -> None:
        is_asked = any(earlier.kind == "vote" for earlier in part.steps[: self._step + 1])
        poll = part.poll if is_asked else None
        with self._stage.changing():
            self._stage.set_poll(poll)
            self._stage.close_poll()
            if poll is not None and step.kind == "vote":
                poll.open = poll.revealed is None
            elif poll is not None and step.kind == "answer":
                poll.revealed = poll.answer

    def _run_attack(self, attack: Attack, shown: dict[str, Any]) -> None:
        room = self._room
        try:
            if shown["kind"] == "attack":
                self._stage.set_slide(**shown, caption="The cluster is starting …")
                self._cluster = attack.start()
                room.show(self._cluster, hide=attack.hide)
                room.let("act")
                self._stage.set_slide(**shown)
            elif self._cluster is not None:
                self._stage.set_slide(**shown, caption="Repairing all faults …")
                self._cluster.recover()
                self._cluster.run(SETTLE_MS)
                report = str(attack.report(self._cluster))
                self._stage.set_scene(None)
                lines = "".join(f"<p>{escape(line)}</p>" for line in report.splitlines())
                self._stage.set_slide(heading="The damage", kind="damage", body=lines)
                self.stop()
        except Exception as error:  # noqa: BLE001 - the lecture must go on, and keep its votes
            self._stage.set_slide(**shown, caption=f"This step failed, but you can go on. {error}")
        while not self._commands.empty():  # impatient presses would skip this step
            self._commands.get()

    def _notes(self, part: _Part) -> dict[str, Any]:
        """Return what only the lecturer sees."""
        slides = [each.slide for each in self._parts]
        previews = [
            *(PREVIEWS.get(s.kind) or s.caption or "Start the run." for s in part.steps),
            *(slide.heading for slide in slides[self._slide + 1 :]),
            "",
        ]
        return {
            "headings": [slide.heading for slide in slides],
            "minutes": [slide.minutes for slide in slides],
            "slide": self._slide,
            "step": self._step,
            "notes": part.slide.notes,
            "next": previews[self._step + 1],
            "began_s": self._began_s,
            "has_runs": part.shown_option is not None,
        }

    def stop(self) -> None:
        """Stop the cluster of an attack, if one is running."""
        cluster, self._cluster = self._cluster, None
        if cluster is not None:
            cluster.stop()


def _may_discuss(poll: Poll) -> bool:
    return poll.revealed is None and not poll.is_discussed
