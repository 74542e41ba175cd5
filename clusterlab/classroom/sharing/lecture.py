"""Gives a lecture in a room: shows the step that `steps` has arrived at, and runs the attacks.

All runs but an attack are recorded beforehand, so any step can be shown at any time.
"""

import math
import os
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from queue import Empty, SimpleQueue
from typing import Any, NoReturn

from clusterlab.classroom.sharing.lecture_file import Slide
from clusterlab.classroom.sharing.polls import LETTERS, Poll, giveaways
from clusterlab.classroom.sharing.room import Room, stage_of
from clusterlab.classroom.sharing.scene import Scene
from clusterlab.classroom.sharing.slides import Attack
from clusterlab.classroom.sharing.steps import DISCUSS, Kind, Route, Step
from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import ScenarioError
from clusterlab.core.rewinding import rewind_to_event
from clusterlab.sim import Simulation
from clusterlab.views.arrangements import AUTO
from clusterlab.views.cluster_view import ClusterView

ACTS, ACT_GAP_S = 3, 2.0
"""Each guest's number of faults in an attack, and the time for the class to see each one."""
SETTLE_MS = 1_000
"""How long a cluster runs after an attack, before the damage is counted."""
TRIAL_MS = 2_000
"""How long a simulated attack's cluster runs in its trial before the lecture."""
UNDO_RESTART_S = 60
"""How long Back can undo a jump to the first slide, and so return to a rehearsal's answers."""

PREVIEWS: dict[Kind, str] = {
    "slide": "Show more of this slide.",
    "vote": "Open the vote.",
    "results": "Close the vote.",
    "answer": "Reveal the answer.",
    "damage": "Repair the faults, and count the damage. Press Page Down, because Space and the "
    "arrow keys now control the cluster.",
}


class Lecture:
    """Shows slides in a room, and follows the commands from the lecturer's pages."""

    def __init__(self, slides: Sequence[Slide], room: Room) -> None:
        self.route, self.room = Route(slides), room
        self.began_s: float | None = None
        self._stage = stage_of(room)
        self._view: ClusterView | None = None
        self._cluster: BaseCluster | None = None
        self._attacked_slide, self._damage = 0, Markup()
        self._before_repair: tuple[int, float] | None = None
        """After an attack's repair, the number of events and the time before it."""
        self._has_jumped, self._restarted_s = False, -math.inf
        self._earlier_began_s: float | None = None
        self._commands: SimpleQueue[Mapping[str, Any]] = SimpleQueue()
        room.acts, self._stage.act_gap_s = ACTS, ACT_GAP_S
        questions = [part.question for part in self.route.parts if part.question]
        self._stage.screens.warnings += giveaways(questions)
        self._stage.screens.on_step = self._commands.put
        self.show()

    def try_attacks(self) -> list[str]:
        """Try each attack once, so that Ray is up if one needs it. Return what has failed."""
        failures = []
        for slide in (part.slide for part in self.route.parts):
            if isinstance(slide.content, Attack):
                try:
                    with _start(slide.content) as cluster:
                        if isinstance(cluster, Simulation):
                            cluster.run(TRIAL_MS)
                            slide.content.report(cluster)
                    if cluster.engine == "live":
                        from clusterlab.live.session import connect  # noqa: PLC0415 - loads Ray

                        connect()  # or Ray would stop after a minute
                except Exception as error:  # noqa: BLE001 - the other slides can still be shown
                    failures.append(f"The attack on the slide {slide.heading!r} fails. {error}")
        return failures

    def serve(self, save: Callable[[], None]) -> NoReturn:
        """Carry out commands until the program is interrupted. Ray needs the main thread."""
        while True:
            save()
            with suppress(Empty):  # without a timeout, Ctrl-C wouldn't work on Windows
                self.command(self._commands.get(timeout=0.5))

    def command(self, content: Mapping[str, Any]) -> None:
        """Carry out one command, or ignore it if it doesn't apply to this step."""
        route, origin = self.route, self.route.place.slide
        if time.monotonic() - self._restarted_s > UNDO_RESTART_S:
            route.forget_rehearsal()
        if not route.press(content):
            return
        slide, is_undo = route.place.slide, content["do"] == "back"
        if origin and not slide:
            self._earlier_began_s, self.began_s = self.began_s, None
            self._restarted_s = self._restarted_s if is_undo else time.monotonic()
        elif slide and not self.began_s:
            self.began_s = (self._earlier_began_s if is_undo else None) or time.time()
        # An attack survives one press too many in either direction, and a jump that is undone.
        was_jump, self._has_jumped = self._has_jumped, content["do"] == "jump"
        distance = abs(slide - self._attacked_slide)
        has_left = was_jump and not is_undo and origin != self._attacked_slide
        if has_left or (distance == 0 if self._has_jumped else distance > 1):
            self.stop()
        self.show()

    def show(self) -> None:
        """Put the present step on all pages."""
        route, part = self.route, self.route.part
        if route.step_at(route.place).kind == "damage" and self._cluster is None:
            route.place = route.place._replace(step=route.place.step - 1)
        place, step = route.place, route.step_at(route.place)
        self._stage.permit("vote")
        self._show_replay(step)
        if isinstance(self._cluster, Simulation):
            self._cluster.halt()
        poll = part.poll(place.round) if place.step >= part.vote_step else None
        self._show_poll(poll, step)
        self._stage.screens.lecture = self._notes()
        shown = {"heading": part.heading_at(place), "kind": step.kind, "body": step.body}
        shown["close_up"] = step.close_up
        if not shown["heading"]:
            shown |= {"heading": part.slide.heading, "heading_html": part.slide.heading_html}
        if step.kind == "answer" and poll and place.choice in poll.hints:
            option = place.choice or 0
            shown["remark"] = f"Why not {LETTERS[option]}? {poll.hints[option]}"
        if isinstance(part.slide.content, Attack) and step.kind != "slide":
            self._run_attack(part.slide.content, shown)
        else:
            invites = place.slide == 0 and not poll and not step.close_up  # with a large QR code
            self._stage.set_slide(**shown, caption=step.caption, invites=invites)

    def _show_replay(self, step: Step) -> None:
        position = None if step.chapter is None else {"chapter": step.chapter}
        if step.view is not None and step.view is self._view and self._stage.scene is not None:
            self._stage.scene.move_to(position)
        else:
            scene = None if step.view is None else Scene(step.view, None, AUTO, ())
            if scene is not None:
                scene.is_stepwise = position is not None
            self._stage.set_scene(scene, position)
        self._view = step.view

    def _show_poll(self, poll: Poll | None, step: Step) -> None:
        with self._stage.changing():
            self._stage.close_poll()
            if poll is not None:
                poll.open, poll.counts = step.kind == "vote", poll.tally()
                poll.revealed = poll.answer if step.kind == "answer" else None
                self.route.part.note_shown(self.route.place)
            self._stage.set_poll(poll)
            if poll is not None:
                poll.earlier_counts = self._earlier_counts(poll)

    def _earlier_counts(self, poll: Poll) -> list[int]:
        """Return the votes before the discussion, or on the previous question if it is the same."""
        place, part = self.route.place, self.route.part
        if place.round.endswith(DISCUSS):
            return part.poll(place.round.removesuffix(DISCUSS)).tally()
        asked = [each for each in self.route.parts[: place.slide] if each.question]
        last = asked[-1].poll(asked[-1].round_from(place)) if asked else None
        is_same = last and last.content == poll.content and last.answer in (None, poll.answer)
        return last.tally() if last and is_same else []

    def _run_attack(self, attack: Attack, shown: dict[str, Any]) -> None:
        try:
            if self._cluster is None or self._attacked_slide != self.route.place.slide:
                self.stop()
                self._stage.set_slide(**shown, caption="The cluster is starting …")
                self._cluster, self._attacked_slide = _start(attack), self.route.place.slide
                self._damage, self._before_repair = Markup(), None
                self.room.let("vote")  # only a new cluster comes with new faults
            if shown["kind"] == "attack":
                self._undo_repair(shown)
                self.room.show(self._cluster, hide=attack.hide)
                self._stage.permit("act")
                self._stage.set_slide(**shown)
            else:
                if not self._damage:
                    self._stage.set_slide(**shown, caption="Repairing all faults …")
                    self._before_repair = len(self._cluster.trace), self._cluster.now_ms
                    self._cluster.recover()
                    self._cluster.run(SETTLE_MS)
                    report = str(attack.report(self._cluster)).splitlines()
                    self._damage = join_html(html(t"<p>{line}</p>") for line in report)
                self._stage.set_slide(heading="The damage", kind="damage", body=self._damage)
        except Exception as error:  # noqa: BLE001 - the lecture must go on, and keep its votes
            self._stage.set_slide(**shown, caption=f"This step failed, but you can go on. {error}")
        while not isinstance(self._cluster, Simulation) and not self._commands.empty():
            self._commands.get()  # real processes take a while, and impatient presses would skip

    def _undo_repair(self, shown: dict[str, Any]) -> None:
        """Bring the class's faults back. Real processes can't be rewound, so they stay repaired."""
        if self._before_repair and isinstance(self._cluster, Simulation):
            self._stage.set_slide(**shown, caption="Undoing the repair …")
            with suppress(ScenarioError):  # neither can nodes that aren't deterministic
                rewind_to_event(control_of(self._cluster), *self._before_repair)
        self._damage, self._before_repair = Markup(), None

    def _notes(self) -> dict[str, Any]:
        """Return what only the lecturer sees."""
        route, place = self.route, self.route.place
        slides, preview = [part.slide for part in route.parts], ""
        if (following := route.target({"do": "next"})) and following.slide == place.slide:
            step = route.step_at(following)
            preview = PREVIEWS.get(step.kind) or step.caption or "Start the run."
            if step.kind == "results" and place.step < route.part.vote_step:
                preview = "Show the earlier votes."
        elif following:
            preview = slides[following.slide].heading or "The next slide."
        return {
            "headings": [slide.heading for slide in slides],
            "minutes": [slide.minutes for slide in slides],
            "slide": place.slide,
            "step": place.step,
            "notes": route.part.slide.notes,
            "next": preview,
            "began_s": self.began_s,
            "is_afresh": place.slide == 0 and bool(place.first_round),
            "has_runs": bool(route.part.runs),
            "may_go_back": route.target({"do": "back"}) != place,
        }

    def stop(self) -> None:
        """Stop the cluster of an attack, if one is running."""
        cluster, self._cluster = self._cluster, None
        if cluster is not None:
            cluster.stop()


def _start(attack: Attack) -> BaseCluster:
    """Start an attack's cluster. The default engine is the simulator, for which nobody waits."""
    if os.environ.get(ENGINE_VARIABLE):
        return attack.start()
    os.environ[ENGINE_VARIABLE] = "sim"
    try:
        return attack.start()
    finally:
        del os.environ[ENGINE_VARIABLE]
