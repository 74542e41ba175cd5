"""What a cell of a lecture can put on its slide: a demonstration, a vote or a cluster to attack."""

from collections.abc import Callable, Iterable, Sequence
from copy import copy
from dataclasses import dataclass, replace
from typing import Any

from clusterlab.check.outcomes import what_can_happen
from clusterlab.classroom.sharing.polls import LETTERS, Poll, make_poll
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.created import note_created
from clusterlab.core.display.draw import Evidence
from clusterlab.core.display.markup import Markup, html
from clusterlab.core.display.plot import Plot
from clusterlab.core.errors import ScenarioError
from clusterlab.core.trace import Trace
from clusterlab.notebook.playing.games import Game
from clusterlab.views.chapters import Chapter, find_chapters
from clusterlab.views.claims import check_claims
from clusterlab.views.close_up import cluster_close_up
from clusterlab.views.cluster_view import ClusterView
from clusterlab.views.page import trace_snapshot
from clusterlab.views.plot_drawing import plot_html

__all__ = ["Attack", "Demo", "Vote"]


class Demo:
    """A run that the class watches one caption at a time. It ends at the last caption.

    Args:
        run: A simulated cluster or a puzzle. Drive it as usual, and call `caption` along the way.
        hide: Words to leave out of the view, as in `watch`.
        close_up: Instead of the diagram, show the nodes' states and the two newest messages in
            flight in large type, with every field. A vote always shows the states in this way,
            unless a link is faulty or a node draws more than a log, values and quorums.
    """

    def __init__(
        self,
        run: BaseCluster | Game[Any],
        *,
        hide: str | Iterable[str] = (),
        close_up: bool = False,
    ) -> None:
        self._run, self._is_close_up = run, close_up
        self._hide = hide or getattr(run, "hide", ())
        self._chapters: list[Chapter] = []
        self._views: list[ClusterView] = []
        """For each caption, a replay that knows nothing of what happens later."""
        self._has_ended = False
        note_created(self)

    def caption(self, text: str, claim: str = "", evidence: Evidence | None = None) -> Demo:
        """Make the present moment of the run a step of the lecture, and return this demo.

        Args:
            text: The caption.
            claim: The facts on which the caption relies, such as `"n1: crashed; n2: leader"`.
            evidence: The messages to draw, such as `draw.Evidence(["Reply to:west"])`. The default
                is those of the run's last step, which after `run` is often just a heartbeat.

        Raises:
            TraceError: The claim is false, or a message of the evidence hasn't been sent.
        """
        return self._add(trace_snapshot(self._run.trace), text, claim, evidence)

    def future(
        self, outcome: str, text: str, claim: str = "", evidence: Evidence | None = None
    ) -> Demo:
        """End this demo with a possible future, without changing the run, and return the demo.

        `outcome` is one of those that `what_can_happen` lists. The other arguments are as in
        `caption`, and describe the end of that future.

        Raises:
            ScenarioError: No future leads to this outcome.
        """
        prospect = what_can_happen(self._run, only=[outcome])[outcome]
        if prospect.trace is None:
            raise ScenarioError(
                f"There is no future to show, so choose another outcome. {prospect}"
            )
        self._add(prospect.trace, f"One possible future: {text}", claim, evidence)
        self._has_ended = True
        return self

    def _add(self, trace: Trace, text: str, claim: str, evidence: Evidence | None) -> Demo:
        if self._has_ended:
            raise ScenarioError("This demo has ended with a future. Start a new Demo to go on.")
        seq = len(trace) - 1
        if evidence is not None:
            evidence = find_chapters(trace, [(lambda e: e.seq == seq, text, evidence)])[0].evidence
        chapter = Chapter(seq, text, claim, evidence)
        if claim:
            check_claims(trace, [chapter])
        self._chapters = [*self._chapters, chapter]
        layout = getattr(self._run, "layout", "auto")
        view = ClusterView(trace, layout=layout, chapters=self._chapters, hide=self._hide)
        self._views = [*self._views, view]
        return self

    def _ipython_display_(self) -> None:
        view_of(self)._ipython_display_()


class Vote:
    """A question for the class, and the run that answers it.

    If the slide has text above the question, the whole run is postponed until after the vote. Text
    below the question follows the answer. A vote shows the nodes' states in large type, whereas a
    `decision` shows only what its node knows.

    Args:
        question: The name of a lab's question, or your own text.
        run: A demo or a plot. The class sees only a demo's first caption before it votes. For a
            lab's question, the answer is read from this run.
        options: For your own question, 2 to 12 possible answers.
        answer: For your own question, the letter or the text of the correct option, if any.
            If it could be either, as in `options=["C", "A", "P"], answer="A"`, it is the text.
        explanation: The text that appears with the answer.

    Raises:
        ScenarioError: The options or the answer are invalid, or the run shows none of the options.
    """

    def __init__(
        self,
        question: str,
        run: Demo | Plot | None = None,
        *,
        options: Sequence[str] = (),
        answer: str | None = None,
        explanation: str = "",
    ) -> None:
        if not isinstance(run, Demo | Plot | None):
            raise ScenarioError("A vote's run must be a Demo or a Plot. Pass options by keyword.")
        if isinstance(run, Demo):
            view_of(run)  # raises an error if it is empty
        self._run, self._poll = copy(run), make_poll(question, options)
        poll, usual = self._poll, self._poll.answer
        letters = list(LETTERS[: len(poll.options)])
        self._is_ambiguous = False
        if answer is not None:
            names = poll.options if str(answer) in poll.options else letters
            if str(answer) not in names:
                raise ScenarioError(
                    f"The answer must be an option, or one of the letters {', '.join(letters)}."
                )
            poll.answer = names.index(str(answer))
            self._is_ambiguous = answer in letters and answer != letters[poll.answer]
        elif poll.name and run is not None:
            poll.answer = poll.shown_by(run._run if isinstance(run, Demo) else run)
            if poll.answer is None:
                raise ScenarioError(
                    f"This run doesn't show an answer to {question}. The answer can be read only "
                    "from the lab's own experiment, with its protocol and faults, once it has run "
                    "for long enough. For any other run, also pass the correct option as `answer`."
                )
        poll.explanation = explanation or (poll.explanation if poll.answer == usual else "")
        note_created(self)

    def __repr__(self) -> str:
        poll = self._poll
        options = (
            f"{'✓' if place == poll.answer else ' '} {LETTERS[place]}. {option}"
            for place, option in enumerate(poll.options)
        )
        return "\n".join([poll.question, *options])


@dataclass(frozen=True)
class Attack:
    """A running cluster in which the class injects faults.

    Args:
        start: Creates the cluster with its clients, once as a trial before the lecture, and again
            for this slide. Unless it names an engine, or `CLUSTERLAB_ENGINE` does, the cluster is
            simulated, and the trial also runs it briefly without faults and calls `report`.
        report: Describes the damage, after the faults have been repaired.
        hide: Words to leave out of the view, as in `watch`.

    Example:
        A `Client` needs servers that answer a `Request`, such as Raft's. Other nodes, such as the
        coordinator of two-phase commit, take operations from `submit`, or from a node like this:

        >>> from clusterlab import Cluster, Invoke, Node, Timer, durable
        >>> from clusterlab.classroom.sharing.slides import Attack
        >>> from clusterlab.protocols.two_phase_commit import Book, Participant
        >>> class Due(Timer):
        ...     pass
        >>> class Traveler(Node):
        ...     trips: int = durable(0)
        ...
        ...     def on_start(self):
        ...         self.set_timer(Due(), 300)
        ...
        ...     def on_due(self, t):
        ...         self.trips += 1
        ...         self.send("desk", Invoke(Book(f"trip {self.trips}")))
        ...         self.set_timer(Due(), 300)
        >>> def start():
        ...     nodes = [*Participant.group(2, capacity=999), Traveler("ada")]
        ...     return Cluster(nodes, engine="sim", speed=0.2)
        >>> def report(cluster):
        ...     return f"n1 has {len(cluster.state('n1')['booked'])} bookings."
        >>> attack = Attack(start, report)
        >>> trial = attack.start()
        >>> trial.run(1000)
        >>> attack.report(trial)
        'n1 has 3 bookings.'
    """

    start: Callable[[], BaseCluster]
    report: Callable[[BaseCluster], object]
    hide: str | Iterable[str] = ()

    def __post_init__(self) -> None:
        note_created(self)


def view_of(demo: Demo, index: int = -1) -> ClusterView:
    """Return the replay of a demo up to one of its captions, by default the last."""
    if not demo._views:
        raise ScenarioError('This demo has no steps. Add one with demo.caption("...").')
    return demo._views[index]


def close_up_of(demo: Demo, index: int) -> Markup:
    """Return a caption and the state at that moment as HTML, or "" if it takes a diagram."""
    view = view_of(demo, index)
    states = cluster_close_up(view.shown_trace, view.hidden, has_messages=demo._is_close_up)
    return states and html(t'<p class="cl-said">{demo._chapters[index].text}</p>{states}')


def close_ups_of(demo: Demo) -> list[Markup]:
    """Return the close-up of each caption, if the lecturer has asked for them."""
    return [close_up_of(demo, i) for i in range(len(demo._views)) if demo._is_close_up]


def unshown_captions(demo: Demo, shown: Sequence[object]) -> list[str] | None:
    """Return the captions that come after every shown replay, or None if the demo has none."""
    start = max((i + 1 for i, view in enumerate(demo._views) if view in shown), default=0)
    return [chapter.text for chapter in demo._chapters[start:]] if demo._views else None


def unshown_endings(shown: Sequence[object]) -> list[str]:
    """Return the last caption of each run that has gone on since then, given a cell's outputs.

    A vote's run may go on just to confirm the answer, so it counts only if it has a single caption.
    """
    demos = (each._run if isinstance(each, Vote) else each for each in shown)
    latest = {id(d._run): d for d in demos if isinstance(d, Demo) and d._views}
    return [
        demo._chapters[-1].text
        for demo in latest.values()
        if len(demo._run.trace) > len(view_of(demo).shown_trace)
        and (demo in shown or len(demo._views) == 1)
    ]


def is_ambiguous(vote: Vote) -> bool:
    """Whether a vote's answer was given as an option's text that is another option's letter."""
    return vote._is_ambiguous


def poll_of(vote: Vote) -> Poll:
    """Return a vote's own poll, from which each round is copied."""
    return vote._poll


def is_run_of(vote: Vote, shown: object) -> bool:
    """Whether `shown` is a replay of the demo that answers a vote."""
    return isinstance(vote._run, Demo) and shown in vote._run._views


def figure_of(plot: Plot) -> Markup:
    """Return a plot and its caption as HTML."""
    return html(t"{plot_html(plot)}<p>{plot.caption}</p>")


def contents_of(vote: Vote) -> tuple[Poll, Demo | Plot | None]:
    """Return a fresh copy of a vote's poll, and the run that answers it."""
    return replace(vote._poll), vote._run
