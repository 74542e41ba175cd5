"""The notebook widget that shows a cluster's nodes, messages and space-time diagram."""

import os
import time
from base64 import b64encode
from collections.abc import Callable, Collection, Iterable, Sequence
from pathlib import Path
from typing import Any
from uuid import uuid4
from weakref import WeakSet, WeakValueDictionary

import anywidget
import traitlets

from clusterlab._runtime.background import BackgroundTask
from clusterlab._runtime.locks import RLock
from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.trace import Trace
from clusterlab.replay.drawings import Drawings
from clusterlab.views.arrangements import AUTO, LayoutName, Part, check_layout
from clusterlab.views.chapters import Chapter
from clusterlab.views.damage import describe_damage
from clusterlab.views.explanations import Explanations
from clusterlab.views.fallback import StaticFallback, after_each_cell, is_attended, when_run_again
from clusterlab.views.feeds.feed import Feed
from clusterlab.views.feeds.moving_view import MovingView
from clusterlab.views.feeds.subject import SubjectWatcher
from clusterlab.views.finding import ViolationDisplay
from clusterlab.views.hiding import Hidden
from clusterlab.views.loading import FIRST_EVENTS, batch
from clusterlab.views.moments import LOG_KINDS
from clusterlab.views.outlooks import Outlooks
from clusterlab.views.page import (
    captions_data,
    chapters_of,
    outlooks_of,
    replay_message,
    run_id,
    save,
    script,
    style,
)
from clusterlab.views.replaced import stop_if_replaced
from clusterlab.views.source import Source
from clusterlab.views.state import State, describe_state
from clusterlab.views.static.cluster_svg import cluster_svg
from clusterlab.views.values import FieldHistory

AUTO_SCROLL_S = 15.0
"""How many seconds a new view may scroll the page to keep itself in sight.

If the browser opens the view later than that, the notebook has been reopened and shouldn't scroll.
"""
before_display: list[Callable[[Trace], None]] = []
"""Functions to call with a view's trace, just before a notebook displays the view."""
newest_views: WeakValueDictionary[int, ClusterView] = WeakValueDictionary()
"""The newest open view of each running cluster, by the cluster's `id`."""
_open_views: WeakSet[ClusterView] = WeakSet()
"""Every open view of a cluster."""


class ResponsiveWidget(anywidget.AnyWidget):
    """A widget that uses the page's subshell to receive messages even while a cell is running.

    ipykernel 7.4 routes a widget's messages to the shell from which the widget last sent a message.
    Our widgets are created by cells, so by default their messages would wait in the main shell
    until every queued cell has finished.
    """

    _widget = traitlets.Unicode().tag(sync=True)
    """The widget's ID. It is part of the initial state, because a slow page may miss updates."""
    _opened = traitlets.Int().tag(sync=True)
    """The first widget that a page shows increases this number."""

    def __init__(self, **traits: Any) -> None:
        name = uuid4().hex
        super().__init__(model_id=name, _widget=name, **traits)
        self.observe(lambda _: StaticFallback.repeat_updates(), names="_opened")
        if hasattr(self.comm, "_reply_subshell_for"):
            self.comm._reply_subshell_for = lambda _, subshell: subshell


class KeyGuard(ResponsiveWidget):
    """An invisible widget that keeps a panel's key presses away from the notebook.

    Add it to a panel of standard widgets whose CSS class is listed in `js/focus.js`.
    """

    _esm = script("key_guard")
    _css = style("editors")


class ClusterView(ResponsiveWidget):
    """The notebook widget that `watch` and `show` return.

    The widget reads trace events and turns clicks into faults. It is independent of any protocol:
    roles and message types are just names, each with a color and a shape.
    """

    _esm = script()
    _css = style()
    _subject = traitlets.Dict({"is_subject": True, "report": 0}).tag(sync=True)
    """Whether the notebook is about this cluster now. A repeated report has a new number."""
    leads = traitlets.Bool(False).tag(sync=True)
    """Whether a class follows this view. If so, the browser keeps `position` up to date."""
    position = traitlets.Any().tag(sync=True)
    hidden = traitlets.Instance(Hidden)

    def __init__(
        self,
        trace: Trace,
        cluster: BaseCluster | None = None,
        speed: float = 1.0,
        finding: ViolationDisplay | None = None,
        layout: LayoutName = AUTO,
        unfold: Sequence[Part] = (),
        chapters: Sequence[Chapter] | None = None,
        hide: str | Iterable[str] = (),
        *,
        slow: Collection[str] = (),
    ) -> None:
        super().__init__()
        check_layout(layout, trace.meta.get("servers") or State.of(trace).servers)
        self._shown_at = -AUTO_SCROLL_S
        self.hidden = Hidden.of(hide)
        self._slow = slow
        self.node_layout = layout
        self._unfold = unfold
        self.finding = finding
        self.chapters = chapters
        self._lock = RLock()
        self._answered: set[str] = set()
        """The views that have received the run. They repeat their request while they wait."""
        self._explained: Explanations | None = None
        self._foreseen: Outlooks | None = None
        self._moving: MovingView | None = None
        self.feed: Feed | None = None
        if cluster is not None:
            self.feed = Feed(
                cluster,
                self._publish,
                speed,
                layout,
                unfold,
                may_rewind=True,
                flow_control=True,
                shows_processes=True,
                slow=self._narrated(),
            )
        self._set_trace(trace)
        self._fallback = StaticFallback(
            self._repr_mimebundle_, self._static_html, text=self._static_text
        )
        self._cleanups: list[Callable[[], None]] = []
        if cluster is not None:
            self._cleanups += [after_each_cell(self._refresh_fallback), when_run_again(self._end)]
            control_of(cluster).at_stop(self._cleanups[0])
            control_of(cluster).at_stop(self._refresh_fallback)
            watcher = SubjectWatcher(
                (cluster, self),
                lambda: run_id(self._given),
                self._set_subject,
                self._before_use,
            )
            self._cleanups.append(watcher.stop)
            control_of(cluster).at_stop(watcher.stop)
            newest_views[id(cluster)] = self
            _open_views.add(self)
        self.on_msg(self._receive)

    def _set_trace(self, trace: Trace) -> None:
        """Start showing `trace`, and discard everything computed from the previous trace."""
        with self._lock:
            self._given = trace
            self._state = State(trace.meta.get("servers", ()), trace.meta.get("clients", ()))
            self._past: dict[str, Any] | None = None
            self.values = FieldHistory(trace)
            shared = None if self.feed is None else self.feed.drawings
            self._drawings = shared if shared and shared.trace is trace else Drawings(trace)

    @property
    def running(self) -> bool:
        """Whether events are being sent to an open view."""
        return self.feed is not None and self.feed.running

    def summary(self) -> str:
        """Describe the cluster's current state in one sentence."""
        with self._lock:
            return describe_state(self._state_after(self.shown_trace))

    def svg(self) -> Markup:
        """Return a drawing of the cluster's current state as SVG."""
        with self._lock:
            trace = self.shown_trace
            return cluster_svg(
                self._state_after(trace),
                self.node_layout,
                trace,
                self._drawings,
                hidden=self.hidden,
            )

    def reveal(self, *words: str) -> None:
        """Show details that the argument `hide` left out. Without words, show all of them.

        The words `pid`, `disk` and `index` also add marks that otherwise need the Details switch.
        The word `code` adds a row that counts the decisions of the methods that you wrote.
        """
        self._set_hidden(self.hidden.revealing(words))

    def hide(self, *words: str) -> None:
        """Leave out the details that mention these words, until you call `reveal`."""
        self._set_hidden(self.hidden.hiding(words))

    def _set_hidden(self, hidden: Hidden) -> None:
        self.hidden, self._foreseen = hidden, None
        if self.feed is not None:
            self.feed.narrate(self._narrated())
            self.feed.resend()
        elif self._past is not None:
            self._publish({**self._past, "to": None})

    def _narrated(self) -> list[str]:
        """Return the kinds of moments to play slowly, except those about a hidden log."""
        return [kind for kind in self._slow if not (kind in LOG_KINDS and self.hidden.hides("log"))]

    def _before_use(self) -> None:
        """Return to the present, because a cell is about to use the cluster."""
        if self.feed is not None:
            self.feed.playback.expect_moments()
        self.send({"type": "present"})

    def _publish(self, content: dict[str, Any]) -> None:
        """Send a message to the browser, without the hidden details."""
        if content["type"] in ("past", "records"):
            end = len(self._given) if self.feed is None else self.feed.sent
            counts = "code" in self.hidden.revealed
            content = self._explanations.accompany(content, end, counts_decisions=counts)
        if content["type"] == "past" and self._outlooks.can_answer:
            content = {**content, "outlook": True}
        self.send(self.hidden.message(content))

    @property
    def _explanations(self) -> Explanations:
        """What answers "Why?" about the run that the browser has."""
        feed = self.feed
        drawings, values = (feed.drawings, feed.values) if feed else (self._drawings, self.values)
        if self._explained is None or self._explained.drawings is not drawings:
            self._explained = Explanations(drawings, values)
        return self._explained

    @property
    def _outlooks(self) -> Outlooks:
        """What answers "What can still happen?" about the run that the browser has."""
        drawings = self._explanations.drawings
        if self._foreseen is None or self._foreseen.drawings is not drawings:
            self._foreseen = outlooks_of(drawings, self.node_layout, self.hidden)
        return self._foreseen

    def _search(self, request: dict[str, Any]) -> None:
        """Answer in the background, so that no click has to wait for the search."""
        outlooks = self._outlooks

        def answer() -> bool:
            self.send(outlooks.answer(request))
            return False

        BackgroundTask(answer, 0, "clusterlab-outlook")

    def save_html(self, path: str | os.PathLike[str], *, source: bool = False) -> Path:
        """Write the run so far to one HTML file that plays without a kernel or a network.

        The page's answers to "Why?" quote your own code only if `source` is true.
        """
        return save(
            self.shown_trace,
            path,
            self.finding,
            self.node_layout,
            chapters=self.chapters,
            hidden=self.hidden,
            source=source,
        )

    def close(self) -> None:
        """Remove the view and stop its updates. The cluster keeps running."""
        while self._cleanups:
            self._cleanups.pop()()
        if self.feed is not None:
            self.feed.stop()
            _open_views.discard(self)
            if newest_views.get(id(self.feed.cluster)) is self:
                del newest_views[id(self.feed.cluster)]
            self._given, self.feed = self.shown_trace, None
        super().close()

    def _end(self) -> None:
        """Close the view of a cell that runs again, and stop its cluster if that is replaced."""
        if self.feed is not None and control_of(self.feed.cluster).has_processes:
            stop_if_replaced(self.feed.cluster, _open_views)
        self.close()

    @property
    def shown_trace(self) -> Trace:
        """The trace to draw. For a running cluster, this is its current trace."""
        if self.feed is not None and (trace := self.feed.cluster.trace) is not self._given:
            self._set_trace(trace)  # the cluster was rewound
        return self._given

    def _refresh_fallback(self) -> None:
        if self.feed is not None and control_of(self.feed.cluster).can_rewind:
            self._given = self.shown_trace  # follow a rewind; real servers may be slow to ask
        self._fallback.refresh()

    def _state_after(self, trace: Trace) -> State:
        """Return the state at the end of `trace`, applying only the events that are new."""
        self._state.add_nodes(trace.meta.get("servers", ()), trace.meta.get("clients", ()))
        return self._state.add_all(trace.events[self._state.count :])

    def _recorded(self, *, in_batches: bool = False) -> dict[str, Any]:
        message = replay_message(
            self.shown_trace,
            finding=self.finding,
            layout=self.node_layout,
            drawings=self._drawings,
            chapters=self.chapters,
            in_batches=in_batches,
        )
        unfold = [*message["unfold"], *self._unfold]
        return {**message, "run": run_id(self.shown_trace), "unfold": unfold}

    def _receive(self, _: Any, content: dict[str, Any], __: Any) -> None:
        if content.get("do") == "ready":
            content["fresh"] = time.monotonic() - self._shown_at < AUTO_SCROLL_S
        if content.get("do") == "why":
            self._publish(self._explanations.answer(content, self._publish))
        elif content.get("do") == "outlook":
            self._search(content)
        elif self.feed is not None:
            has_acted = self.feed.handle_message(content)
            if content.get("panel") is False and content["view"] not in self._answered:
                self._move_to(content["view"], self.feed.cluster)
            if has_acted or content.get("fresh") is False:  # an open view repeats its "ready"
                self._refresh_fallback()
        elif content.get("do") == "ready" and content["view"] not in self._answered:
            self._answered.add(content["view"])
            self._past = self._past or self._recorded(in_batches=True)
            self._publish({**self._past, "to": content["view"], "fresh": content["fresh"]})
        elif content.get("do") == "values":
            self._publish(self.values.answer(content))
        elif content.get("do") == "batch":
            answer = batch(content, self._drawings, self.values)
            if answer["loaded"]:  # the captions' evidence depends on the figures
                chapters, _ = chapters_of(self.shown_trace, self.chapters, self.finding)
                start = int(content["start"])
                answer["captions"] = captions_data(self._drawings, chapters, self.finding, start)
            self._publish(answer)
            if answer["prepared"]:
                self._fallback.refresh()  # the static image can now include the figures

    def _set_subject(self, is_subject: bool) -> None:
        self._subject = {"is_subject": is_subject, "report": self._subject["report"] + 1}

    def _move_to(self, view: str, cluster: BaseCluster) -> None:
        """Close the other views in an editor without a side panel, and start moving with cells."""
        self._answered.add(view)
        self.send({"type": "moved", "to": view})
        if self._moving is None and cluster.is_running:
            self._moving = MovingView(
                self._repr_mimebundle_, lambda: bool(self._subject["is_subject"])
            )
            self._cleanups.append(self._moving.remove)
            control_of(cluster).at_stop(self._moving.stop)

    def __repr__(self) -> str:
        return self.summary()

    def _ipython_display_(self) -> None:
        """Display the widget, followed by a static image for the saved notebook."""
        for call in before_display:
            call(self.shown_trace)
        SubjectWatcher.note_shown(run_id(self.shown_trace))
        self._shown_at = time.monotonic()
        self._fallback.show()

    def _repr_mimebundle_(self, **kwargs: Any) -> tuple[dict[str, Any], dict[str, Any]] | None:
        """Return the widget's MIME bundle, with a one-sentence summary as its plain text."""
        bundle = super()._repr_mimebundle_(**kwargs)
        if bundle is None:
            return None
        data, metadata = bundle
        return {**data, "text/plain": self.summary()}, metadata

    def _static_text(self) -> str:
        with self._lock:
            return describe_state(self._state_after(self._given))

    def _static_html(self) -> Markup:
        """Return the static fallback as HTML."""
        with self._lock:
            state = self._state_after(self._given)
            damage = (f"{headline}." for headline, _ in describe_damage(self._given))
            verdict = [self.finding.story.end] if self.finding else []
            summary = " ".join([*verdict, describe_state(state), *damage])
            is_loading = self.feed is None and len(self._given) > FIRST_EVENTS and is_attended()
            budget_s = 0.0 if is_loading else 1.0  # nobody should wait for an image that is hidden
            still = cluster_svg(
                state, self.node_layout, self._given, self._drawings, budget_s, hidden=self.hidden
            )
            svg = b64encode(still.encode()).decode()
        captions = join_html(html(t"<li>{chapter.text}</li>") for chapter in self.chapters or ())
        return html(
            t'<img alt="{summary}" src="data:image/svg+xml;base64,{svg}" style="max-width: 100%">'
            t"<p>{Source.of(self._given).recorded}. {summary} "
            t"This is a static image. Run the cell again for the interactive view.</p>"
        ) + (html(t"<ol>{captions}</ol>") if captions else Markup())
