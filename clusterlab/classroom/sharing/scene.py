"""The cluster, game or replay that a room shows, and the pages that have asked to see it.

However many pages watch, the feed sees a single view, and each message is encoded once. A page that
joins gets the latest history, followed by the batches that have been sent since.
"""

import json
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Literal, TypeAlias

from clusterlab._runtime.locks import RLock
from clusterlab.classroom.sharing.excerpt import Excerpt, captions_of, extent_at
from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.errors import ScenarioError
from clusterlab.core.trace import Trace
from clusterlab.notebook.playing.games import Game
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import player_of
from clusterlab.views import show
from clusterlab.views.arrangements import AUTO, LayoutName, check_layout
from clusterlab.views.cluster_view import ClusterView, newest_views
from clusterlab.views.feeds.commander import Send, start_background_run
from clusterlab.views.feeds.feed import Feed
from clusterlab.views.feeds.lab_game_feed import GameFeed, make_move
from clusterlab.views.finding import HasViolation
from clusterlab.views.hiding import Hidden
from clusterlab.views.moments import KINDS
from clusterlab.views.page import HISTORY_LIMIT, replay_message

Shareable: TypeAlias = BaseCluster | Game[Any] | ClusterView | Trace | HasViolation
Page: TypeAlias = Callable[[str], None]
"""Sends a JSON message to one page."""
Clock: TypeAlias = Literal["", "paused", "past"]
"""Why the pages of a running cluster don't move on with it, or "" if they do."""

FRAME_S = 0.2
"""The interval at which new events are sent."""
PAST_LIMIT = 2_000
"""The number of recent events in a history. It is low because hundreds of pages may ask at once."""
BACKLOG_MAX = 20
"""After this many batches, the next page that joins gets a new history."""
_START = {"at_ms": 0, "seq": -1}
"""The position before a replay's first event."""


def encode(content: Mapping[str, Any]) -> str:
    """Return a message as compact JSON."""
    return json.dumps(content, separators=(",", ":"))


class _ReplayFeed:
    """Like `Feed`, but for the recorded run of a view."""

    def __init__(self, view: ClusterView, layout: LayoutName, send: Send) -> None:
        self._send, self._values = send, view.values
        self._past = replay_message(
            view.shown_trace, HISTORY_LIMIT, view.finding, layout, chapters=view.chapters
        )
        self._trace, self._layout = view.shown_trace, layout

    def excerpt_at(self, position: object, current: Excerpt | None) -> Excerpt | None:
        """Return the replay up to a position, or None if that is all of it."""
        captions = captions_of(self._past)
        extent = extent_at(position, self._trace, captions)
        if extent == (len(self._trace), len(captions)):
            return None
        is_same = current is not None and current.extent == extent
        return current if is_same else Excerpt(self._trace, captions, extent, self._layout)

    def handle_message(self, content: Mapping[str, Any]) -> None:
        is_ready = content["do"] == "ready"
        self._send({**self._past, "to": "room"} if is_ready else self._values.answer(content))

    def leave(self, view: str) -> None:
        """Do nothing, because a replay keeps no list of its views."""

    def stop(self) -> None:
        """Do nothing, because a replay only answers requests."""


class Scene:
    """Sends a run to the pages that watch it. The arguments are those of `share`."""

    def __init__(
        self, shown: Shareable, speed: float | None, layout: LayoutName, hide: str | Iterable[str]
    ) -> None:
        self._hidden = Hidden.of(hide)
        self._lock = RLock()
        """Protects the viewers and the backlog. The feed takes its own lock before this one."""
        self._viewers: dict[Page, str] = {}
        self._backlog: list[str] = []
        self._asker: Page | None = None
        self._histories = 0
        self._position: Any = None
        self._guests: set[Page] = set()
        """The viewers that were opened with the guests' link."""
        self._is_withheld = False
        self._excerpt: Excerpt | None = None
        """What guests get instead of a replay whose rest is withheld."""
        self._guests_position: object = None
        self._halted_speed: float | None = None
        self._owns_playback = False
        self.is_paused = False
        self.is_stepwise = False
        """Whether a replay's captions are a lecture's steps, which guests get one at a time."""
        self.run: object = shown
        self._leader: ClusterView | None = None
        """The teacher's own view of the run, which the pages follow."""
        if isinstance(shown, ClusterView):
            self._leader, self.run = shown, shown.feed.cluster if shown.feed else shown.shown_trace
        elif isinstance(shown, BaseCluster) and shown.is_running:
            self._leader = newest_views.get(id(shown))
        if self._leader is not None and layout == AUTO:
            layout = self._leader.node_layout
        self.feed = self._open_feed(speed, layout)

    def _open_feed(self, speed: float | None, layout: LayoutName) -> Feed | GameFeed | _ReplayFeed:
        run: Any = self.run
        if isinstance(run, Game):
            self._hidden = Hidden(self._hidden.words | Hidden.of(run.hide).words)
            return GameFeed(run, self._publish)
        if isinstance(run, BaseCluster) and run.is_running:
            check_layout(layout, run.servers)
            if isinstance(run, Simulation) and (slow_motion := player_of(run).slow_motion):
                speed = slow_motion.speed
            else:
                pacer = control_of(run).pacer
                self._owns_playback = pacer is None
                speed = start_background_run(run, pacer.speed if pacer and speed is None else speed)
            return Feed(run, self._publish, speed, layout, (), FRAME_S, PAST_LIMIT, slow=KINDS)
        if not isinstance(run, Trace) and not hasattr(run, "trace"):
            raise ScenarioError(
                f"Can't share a {type(run).__name__}. Pass a cluster, a puzzle, a trace, a "
                "counterexample, or the result of `watch` or `show`."
            )
        recorded = run.trace if isinstance(run, BaseCluster) else run
        return _ReplayFeed(self._leader or show(recorded, layout=layout), layout, self._publish)

    # --- following the teacher ---

    def start(self) -> None:
        """Start following the teacher's view, if there is one."""
        if self._leader is not None:
            self._leader.observe(self._follow, ["position", "hidden"])
            self._leader.leads = True
            self.move_to(self._leader.position)

    def stop(self, successor: Scene | None = None) -> None:
        """Stop sending. A simulation that ran only for this scene is halted if another follows."""
        with self._lock:
            self._viewers.clear()
        self.feed.stop()
        if self._leader is not None:
            self._leader.unobserve(self._follow, ["position", "hidden"])
            self._leader.leads = False
        if successor is not None and successor.run is self.run:
            successor._owns_playback = self._owns_playback
        elif successor is None or not self._owns_playback or id(self.run) in newest_views:
            self.resume()
        elif isinstance(self.run, Simulation):
            self.run.halt()

    def _follow(self, change: Any) -> None:
        if change.name == "position":
            self.move_to(change.new)
            return
        with self._lock:
            self._backlog = []
            if self._excerpt is not None:
                self._excerpt.encoded = ""
            for page in self._viewers:
                page(encode({"type": "again"}))

    def move_to(self, position: object, sender: Page | None = None) -> None:
        """Make the pages show this moment (see js/position.js), or the present if it is None."""
        text = _position_message(position)
        with self._lock:
            self._position = position
            pages = self._viewers.keys() - {sender}
            if self._is_withheld and _is_playing(position):
                pages -= self._guests  # they catch up at the next stop, with one new excerpt
            else:
                self._guests_position = position
                pages -= self._renew_excerpt()
            for page in pages:
                page(text)

    def withhold_rest(self, is_withheld: bool) -> None:
        """Stop a replay and give guests only what the teacher has shown of it, or undo that."""
        if is_withheld == self._is_withheld or not isinstance(self.feed, _ReplayFeed):
            return
        self._is_withheld, position = is_withheld, self._position
        if not is_withheld:
            self.move_to(None if position is _START else position)
        elif _is_playing(position):
            self.move_to({"at_ms": position.get("at_ms")})
        else:
            self.move_to(position or _START)

    def _renew_excerpt(self) -> set[Page]:
        """Cut the replay at the guests' position. Return the pages that have to load it again."""
        old, new = self._excerpt, None
        if self._is_withheld and isinstance(self.feed, _ReplayFeed):
            new = self.feed.excerpt_at(self._guests_position, old)
        self._excerpt = new
        outdated = set() if new is old else self._viewers.keys() & self._guests
        for page in outdated:
            del self._viewers[page]
            page(encode({"type": "again"}))
        return outdated

    @property
    def clock(self) -> Clock:
        """The state of a running cluster's clock. Reading it waits for no lock."""
        if not isinstance(self.feed, Feed) or not self.feed.cluster.is_running:
            return ""
        if self._position is not None:
            return "past"
        cluster = self.feed.cluster
        if (pacer := control_of(cluster).pacer) is None:
            return "paused" if isinstance(cluster, Simulation) else ""
        return "paused" if pacer.is_paused or control_of(cluster).demand.is_resting else ""

    def pause(self) -> None:
        """Halt a simulation. Real processes keep running, but the pages stay at this moment."""
        if self.is_paused or not isinstance(self.feed, Feed):
            return
        self.is_paused = True
        if isinstance(self.run, Simulation) and (pacer := player_of(self.run).pacer):
            self._halted_speed = pacer.speed
            self.run.halt()
        else:
            self.move_to({"at_ms": self.feed.cluster.now_ms})

    def resume(self) -> None:
        """Undo `pause`."""
        if isinstance(self.run, Simulation) and self._halted_speed and self.run.is_running:
            self.run.play(self._halted_speed)
        elif self.is_paused:
            self.move_to(None)
        self.is_paused, self._halted_speed = False, None

    def act(self, content: Mapping[str, Any], reply: Send) -> bool:
        """Make a move or inject a fault, and return whether that changed anything."""
        if isinstance(self.feed, GameFeed):
            return make_move(self.feed.game, content, reply)
        if not isinstance(self.feed, Feed):
            return False
        return (self.feed.handle_message if "shown" in content else self.feed.command)(
            content, reply
        )

    # --- the pages that watch ---

    def serve(self, page: Page, content: Mapping[str, Any], *, is_teacher: bool = False) -> bool:
        """Answer a request that any page may make, and return whether it was one.

        Only one thread at a time may call this.
        """
        excerpt = None if is_teacher else self._excerpt
        match content:
            case {"do": "ready", "view": str(view)} if excerpt:
                self._admit_to(excerpt, page, view)
            case {"do": "ready", "view": str(view)}:
                self._admit(page, view, is_teacher=is_teacher)
            case {"do": "bye"}:
                with self._lock:
                    self._viewers.pop(page, None)
                    self._guests.discard(page)
                if not self._viewers and isinstance(self.feed, Feed):
                    self.feed.leave(str(self._histories))
                    self._backlog = []
            case {"do": "values", "view": str(), "from": int(), "until": int()}:
                if excerpt:
                    page(encode(excerpt.values.answer(content)))
                else:
                    self._asker = page
                    self.feed.handle_message(content)
            case _:
                return False
        return True

    def _admit(self, page: Page, view: str, *, is_teacher: bool) -> None:
        is_new = self._viewers.get(page) != view
        if is_new and not self._backlog:
            self._histories += 1
            self.feed.handle_message({"do": "ready", "view": str(self._histories)})
            self.feed.leave(str(self._histories - 1))
        elif isinstance(self.feed, Feed):
            self.feed.open(str(self._histories))  # a keepalive
        with self._lock:
            # Otherwise, a new page repeats its request.
            if is_new and self._backlog and (is_teacher or self._excerpt is None):
                self._start_viewer(page, view, self._backlog, is_teacher=is_teacher)

    def _admit_to(self, excerpt: Excerpt, page: Page, view: str) -> None:
        history = excerpt.encoded = excerpt.encoded or encode(self._for_pages(excerpt.history()))
        with self._lock:
            if self._viewers.get(page) != view and excerpt is self._excerpt:
                self._start_viewer(page, view, [history], is_teacher=False)

    def _start_viewer(self, page: Page, view: str, texts: list[str], *, is_teacher: bool) -> None:
        """Send a new view its history, the later batches and the position. Hold the lock."""
        self._viewers[page] = view
        if not is_teacher:
            self._guests.add(page)
        history, *batches = texts
        for text in (_addressed(history, view), *batches):
            page(text)
        if position := self._position if is_teacher else self._guests_position:
            page(_position_message(position))

    def _for_pages(self, content: dict[str, Any]) -> dict[str, Any]:
        """Return a message without the hidden details."""
        hidden = self._hidden
        if self._leader is not None:
            theirs = self._leader.hidden
            hidden = Hidden(hidden.words | theirs.words, theirs.revealed)
        return {**hidden.message(content), "interval_ms": FRAME_S * 1000}

    def _publish(self, content: dict[str, Any]) -> None:
        if content["type"] == "values" and self._asker is not None:
            self._asker(encode(content))
            return
        content = self._for_pages(content)
        is_for_all = content.pop("to", None) is None
        text = encode(content)
        with self._lock:
            if content["type"] == "past":
                self._backlog, text = [text], _addressed(text, None)
            else:
                is_recent = 0 < len(self._backlog) <= BACKLOG_MAX
                self._backlog = [*self._backlog, text] if is_recent else []
            for page in self._viewers if is_for_all else ():
                page(text)


def _position_message(position: object) -> str:
    return encode({"type": "position", "position": position})


def _is_playing(position: object) -> bool:
    return isinstance(position, dict) and "rate" in position


def _addressed(history: str, view: str | None) -> str:
    """Add the receiver to a message without encoding the message again."""
    return f'{{"to":{json.dumps(view)},{history[1:]}'
