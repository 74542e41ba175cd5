"""`clusterlab share`: a class votes on an experiment's outcome and then watches it run."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from math import ceil

import segno
from rich.console import Console

from clusterlab.classroom.sharing import Address, open_room
from clusterlab.classroom.sharing.codes import Access, short_code
from clusterlab.classroom.sharing.polls import LETTERS
from clusterlab.classroom.sharing.room import Permission, Room, stage_of
from clusterlab.cluster import on_engine
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.experiments import known
from clusterlab.experiments.base import Comparison, Experiment, Outcome, cluster_scope
from clusterlab.sim import Simulation
from clusterlab.sim.pace import SlowMotion
from clusterlab.sim.simulation import player_of

_DEFAULT_SPEED = 0.2
_LONGEST_S = 300
"""A run that would take longer than this to watch is sped up, or gets a warning."""


def run(
    name: str,
    host: str,
    port: int,
    may: Permission,
    seed: int = 0,
    speed: float = _DEFAULT_SPEED,
    engine: str | None = None,
    *,
    code: str | None = None,
    public_url: str | None = None,
) -> None:
    """Poll the class, run the experiment, reveal the answer, and let the guests inject faults.

    Raises:
        ScenarioError: The experiment needs real servers, or has no cluster.
    """
    check_name(name, known(), "experiment")
    selected = known()[name]()
    _check_can_be_shared(selected)
    console = Console(highlight=False, markup=False)

    def try_engine(chosen: str) -> str:
        with _parts(known()[name](), chosen)[0].start(
            chosen, seed, speed=speed, progress=console.print
        ):
            return chosen

    if any(map(_is_recorded, _parts(known()[name](), "sim"))):
        engine = "sim"  # any other engine would start the real servers
    engine = on_engine(engine or selected.engine, try_engine)
    room = open_room(Address(host, port, code, public_url), Room(may), Access(short_code()))
    demo = _Demo(room, console, selected)
    try:
        stage_of(room).set_slide(heading="What will happen?")
        room.ask(name)
        invite(console, room)
        parts = _parts(known()[name](), engine)
        duration_ms = sum(part.run(engine="sim", seed=seed).duration_ms for part in parts)
        speed = _speed_for_a_class(console, engine, speed, duration_ms)
        demo.take_vote()
        demo.reveal(demo.play(engine, seed, speed, parts))
        if demo.keep_running() and may != "look":
            room.let("act")
            console.print("Guests can now inject faults.", end=" ")
        _wait(console, "Press Enter to close the room.")
    finally:
        if (poll := stage_of(room).poll) and poll.open:  # closing would show the votes
            stage_of(room).set_poll(None)
        room.close()
        demo.stop()


class _Demo:
    """Shows each run of an experiment in a room, and keeps the last cluster running."""

    def __init__(self, room: Room, console: Console, experiment: Experiment) -> None:
        self._room, self._console, self._experiment = room, console, experiment
        self._stage = stage_of(room)
        self._cluster: BaseCluster | None = None
        self._heading = ""
        self._shown = self._runs = 0

    def take_vote(self) -> None:
        """Wait until the teacher ends the vote, which may have a second round."""
        room, console = self._room, self._console
        console.print(f"\n{room.votes[-1].question}")
        for letter, option in zip(LETTERS, room.votes[-1].options, strict=False):
            console.print(f"  {letter}. {option}")
        if console.is_terminal:
            room.on_change = self._print_turnout
        prompt = "Press Enter to run the experiment, or d and Enter to discuss and vote again.\n"
        while _wait(console, prompt).strip().lower() == "d":
            self._print_votes(room.discuss())
        room.on_change = lambda: None
        self._print_votes(room.close_vote())

    def _print_turnout(self) -> None:
        self._console.file.write(f"\r{self._room.voted:4} voted. ")
        self._console.file.flush()

    def _print_votes(self, votes: dict[str, int]) -> None:
        for option, count in votes.items():
            self._console.print(f"{count:4} {option}")

    def play(self, engine: str, seed: int, speed: float, parts: Sequence[Experiment]) -> Outcome:
        """Run the experiment in front of the class."""
        recorded = [part.name for part in parts if _is_recorded(part)]
        self._runs = len(parts) - len(recorded)
        token = cluster_scope.set(self._showing)
        try:
            outcome = self._experiment.run(
                engine=engine, seed=seed, say=self._say, speed=speed, record=True
            )
        finally:
            cluster_scope.reset(token)
        for name in recorded:
            _wait(self._console, f"Press Enter for the recording of {name}.")
            self._stage.set_slide(heading=f"Recorded on real servers: {name}")
            self._room.show(outcome.traces[name])
        return outcome

    @contextmanager
    def _showing(self, part: Experiment, cluster: BaseCluster) -> Iterator[BaseCluster]:
        self._cluster = cluster
        self._shown += 1
        is_compared = self._runs > 1
        self._heading = (
            f"Run {self._shown} of {self._runs}: {part.name}" if is_compared else "The run"
        )
        if isinstance(cluster, Simulation):
            player_of(cluster).slow_motion = SlowMotion(cluster.speed)
        self._stage.set_slide(heading=self._heading)
        self._room.show(cluster)
        yield cluster
        if isinstance(cluster, Simulation):
            player_of(cluster).slow_motion = None
        if self._shown < self._runs:
            cluster.stop()
            _wait(self._console, "Press Enter for the next run.")

    def _say(self, text: str) -> None:
        self._console.print(f"  {text}")
        self._stage.set_slide(heading=self._heading, caption=text.strip())

    def reveal(self, outcome: Outcome) -> None:
        """Mark the answer that the runs have shown."""
        room, console = self._room, self._console
        console.print(outcome.findings)
        if room.votes[-1].shown_by(outcome) is None:
            self._say("This run had an unusual result, so no option is marked as correct.")
        else:
            console.print(f"Correct answer: {room.reveal(run=outcome)}")
        if self._runs > 1:  # the last run alone may seem to contradict the answer
            self._stage.set_scene(None)
            self._stage.set_slide(heading="What the runs showed", body=_results_html(outcome))
            _wait(console, "Press Enter to return to the last cluster.")
            self._stage.set_slide(heading=self._heading)

    def keep_running(self) -> bool:
        """Let the last cluster run on, and return whether it does."""
        if self._cluster is None or not self._cluster.is_running:
            return False
        if self._stage.scene is None:
            self._room.show(self._cluster)
        elif isinstance(self._cluster, Simulation):
            self._cluster.play()
        return True

    def stop(self) -> None:
        """Stop the latest cluster."""
        if self._cluster is not None:
            self._cluster.stop()


def _results_html(outcome: Outcome) -> Markup:
    """List the checks that compare the runs. If there are none, list each run's own checks."""
    prefixes = tuple(f"{name}: " for name in outcome.traces)
    lines = outcome.findings.splitlines()
    comparing = [line for line in lines if not line.startswith(prefixes)]
    items = join_html(html(t"<li>{line}</li>") for line in comparing or lines)
    return html(t"<ul>{items}</ul>")


def _check_can_be_shared(experiment: Experiment) -> None:
    if experiment.engine == "real":
        reason = "needs real servers"
    elif type(experiment).execute not in (Experiment.execute, Comparison.execute):
        reason = "has no cluster to watch"
    else:
        return
    raise ScenarioError(
        f"{experiment.name} {reason}, so it can't be shared. Run it with "
        f"`clusterlab run {experiment.name}`, or share an experiment such as raft-failover."
    )


def _is_recorded(part: Experiment) -> bool:
    return getattr(part, "kind", None) == "real"


def _parts(experiment: Experiment, engine: str) -> Sequence[Experiment]:
    """Return a comparison's parts, sized for the engine, or else the experiment itself."""
    if not isinstance(experiment, Comparison):
        return [experiment]
    experiment.live = engine == "live"
    return experiment.parts()


def _speed_for_a_class(console: Console, engine: str, speed: float, duration_ms: float) -> float:
    """Return the speed to use, with a warning if the experiment is too long for a class."""
    watching_s = duration_ms / 1000 / speed
    if watching_s <= _LONGEST_S:
        return speed
    faster = ceil(10 * duration_ms / 1000 / _LONGEST_S) / 10
    too_long = f"At speed {speed:g}, this experiment takes about {watching_s / 60:,.0f} minutes"
    if speed == _DEFAULT_SPEED and engine == "sim":
        console.print(f"{too_long}, so it will play at speed {faster:g}. Use --speed to change it.")
        return faster
    console.print(f"{too_long}. To shorten it, start again with --engine sim --speed {faster:g}.")
    return speed


def invite(console: Console, room: Room, *, with_qr_code: bool = True) -> None:
    """Print the links for the class, the projector and the teacher."""
    screens = stage_of(room).screens
    if room.is_local_only:
        console.print("This link only works on this machine. To admit phones, add --host 0.0.0.0.")
    elif with_qr_code and console.is_terminal:
        code = segno.make(screens.qr_link, error="l")
        width, height = code.symbol_size()
        # The normal form is twice as large as the compact one, with two characters per square.
        code.terminal(compact=console.width < 2 * width or console.height < height + 3)
    console.print(f"Join at {room.link}", soft_wrap=True)
    if screens.other_links:
        console.print("If phones can't connect, try these links, and pass the address to --host:")
        console.print("\n".join(f"  {link}" for link in screens.other_links), soft_wrap=True)
    console.print(f"Projector page: {screens.teacher_link}?screen", soft_wrap=True)
    console.print(f"Your private page: {screens.teacher_link}", soft_wrap=True)


def _wait(console: Console, text: str) -> str:
    with suppress(EOFError):
        return console.input(f"{text} ")
    return ""
