"""The state of a shared room: its guests, permissions and votes. Networking is in `server`."""

import os
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal, get_args
from urllib.parse import urlsplit

from clusterlab._runtime.locks import RLock
from clusterlab.classroom.sharing.polls import Poll, make_poll, votes_csv
from clusterlab.classroom.sharing.scene import Clock, Scene, Shareable, encode
from clusterlab.classroom.sharing.screens import Screens
from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import save_text
from clusterlab.views.arrangements import AUTO, LayoutName
from clusterlab.views.feeds.lab_game_feed import GameFeed

Permission = Literal["look", "vote", "act", "play"]
"""The permission levels of guests. `act` applies to a cluster, and `play` to a game."""
PERMISSIONS: tuple[Permission, ...] = get_args(Permission)
GUEST_ACTIONS = ("kill", "restart", "pause", "resume", "isolate", "partition", "heal")
"""The commands that guests with the `act` permission can send."""

GUESTS_MAX = 300
NAME_MAX = 30


@dataclass
class Guest:
    """A guest in the room. A browser that reconnects is recognized as the same guest."""

    number: int
    name: str = ""
    may: Permission | None = None
    """This guest's own permission level, or None to use the room's level."""
    acts: int = 0
    """The number of actions that the guest has taken since last being given permission to act."""
    vote: int | None = None
    send: Callable[[str], None] | None = None
    """Sends a JSON message to the guest's page. This is None while the guest has no page open."""

    def __str__(self) -> str:
        return self.name or f"guest {self.number}"


class Room:
    """A cluster that guests watch in their browsers. Create one with `share`.

    `ask` starts a poll, `discuss` starts its second round, `close_vote` shows its results, `reveal`
    marks the correct option, `let` sets the guests' permissions, and `close` ends the session.
    """

    def __init__(self, may: Permission = "vote", acts: int = 10) -> None:
        _check_permission(may, None)
        self.votes: list[Poll] = []
        self.guests: dict[str, Guest] = {}
        self.link = ""
        self.may: Permission = may
        self.acts = acts
        self.on_change: Callable[[], None] = lambda: None
        """Called after each change, to redraw the teacher's panel."""
        self.on_close: Callable[[], None] = lambda: None
        self.show_panel: Callable[[], None] = lambda: None
        """Shows the teacher's panel in a notebook."""
        self._stage = Stage(self)

    # --- what the teacher does ---

    def show(
        self,
        cluster: Shareable,
        speed: float | None = None,
        layout: LayoutName = AUTO,
        *,
        hide: str | Iterable[str] = (),
    ) -> None:
        """Show this cluster, game or replay instead of the previous one. See `share`."""
        self._check_open()
        self._stage.set_scene(Scene(cluster, speed, layout, hide))
        if self._stage.poll is not None and self._stage.poll.open:
            self.pause()
        elif self._stage.poll is not None and self._stage.poll.revealed is not None:
            self._stage.set_poll(None)

    def pause(self) -> None:
        """Freeze the cluster on every screen. A simulation halts, but real processes go on."""
        if self._stage.scene is not None:
            self._stage.scene.pause()

    def resume(self) -> None:
        """Continue after `pause`, or let the cluster run while a poll is open."""
        if self._stage.scene is not None:
            self._stage.scene.resume()

    def let(self, may: Permission, who: str | None = None) -> None:
        """Set the guests' permissions, and reset their action counts.

        Args:
            may: The permission level. `"look"` lets guests watch, `"vote"` also lets them vote, and
                `"act"` also lets them inject faults. If the room shows a game, `"play"` lets one
                guest make its moves, and takes that permission from the previous player.
            who: The name or number of a single guest. The default is all guests.

        Raises:
            ScenarioError: There is no such guest, or `"play"` doesn't have a game and one guest.
        """
        _check_permission(may, who)
        self._check_open()
        if may == "play" and not self.has_game:
            raise ScenarioError("This room shows no game. Use `share(be_the_traitor(...))` first.")
        if may == "act":
            self.resume()
        with self._stage.changing():
            if who is None:
                self.may = may
                for guest in self.guests.values():
                    guest.may, guest.acts = None, 0
                return
            wanted = str(who).strip().casefold()
            found = [
                candidate
                for candidate in self.guests.values()
                if wanted
                in (candidate.name.casefold(), str(candidate).casefold(), str(candidate.number))
            ]
            if not found:
                here = ", ".join(map(str, self.guests.values())) or "none yet"
                raise ScenarioError(f"There is no guest named {who!r}. Guests: {here}.")
            if may == "play":
                if len(found) > 1:
                    numbers = " or ".join(str(guest.number) for guest in found)
                    raise ScenarioError(f"Several guests match {who!r}. Use a number: {numbers}.")
                self.choose_player(None)
            for guest in found:
                guest.may, guest.acts = may, 0

    def choose_player(self, guest: Guest | None) -> None:
        """Let this guest, or nobody, make the moves of the shared game."""
        with self._stage.changing():
            if (player := self.player) is not None:
                player.may = None
            if guest is not None:
                guest.may = "play"

    def ask(self, question: str, options: Sequence[str] = ()) -> None:
        """Start a poll, and pause the cluster until the vote is closed.

        Until then, guests get a replay only up to your position, or its start if you have none.
        If another poll is still open, it is closed first. If you ask the same question twice in a
        row, such as before and after a run, the results show both votes.

        Args:
            question: The name of a lab's question, such as `"00/leader-dies"`, or your own text.
                After `use_course`, the questions of your own course work too.
            options: If you write your own question, a list of 2 to 12 possible answers.

        Raises:
            ScenarioError: There is no such question, or the options are invalid.
        """
        self._check_open()
        self._stage.set_poll(make_poll(question, options))
        self.pause()

    def discuss(self) -> dict[str, int]:
        """Ask the guests to convince a neighbor and vote again. Return the first votes.

        The guests see neither vote until you close the second one.
        """
        self._check_open()
        first = self._latest_poll()
        if first.revealed is not None:
            raise ScenarioError("The class has already seen the answer. Ask another question.")
        self._stage.set_poll(first.second_round())
        self.pause()
        return dict(zip(first.options, first.counts, strict=True))

    def close_vote(self) -> dict[str, int]:
        """Close the poll, show its results to the guests, and return the votes per option."""
        with self._stage.changing():
            vote = self._latest_poll()
            was_open = vote.open
            self._stage.close_poll()
        if was_open:
            self.resume()
        return dict(zip(vote.options, vote.counts, strict=True))

    def reveal(self, answer: str | None = None, *, run: object = None) -> str:
        """Close the poll, mark the correct option on every screen, and return that option.

        Args:
            answer: The text of the correct option. For a lab's question, the default is the result
                of the run. If the run has none, it is the usual result, and the screens say so.
            run: What you would pass to `check_prediction`. The default is the run that is shown.

        Raises:
            ScenarioError: There is no poll, or the answer is missing or isn't one of the options.
        """
        self._check_open()
        vote = self._latest_poll()
        if run is None and self._stage.scene is not None:
            run = self._stage.scene.run
        correct, caveat = vote.decide(answer, run)
        self.close_vote()
        with self._stage.changing():
            vote.revealed, vote.caveat = correct, caveat
        return vote.options[correct]

    def save(self, path: str | os.PathLike[str] = "votes.csv") -> Path:
        """Write a CSV file with a row for each vote, and return its path.

        Raises:
            ScenarioError: Nobody has voted, or the file can't be written.
        """
        return save_text("the votes", Path(path), [self._stage.votes_csv()], encoding="utf-8-sig")

    def close(self) -> None:
        """Close the room and its server. The cluster keeps running.

        An open poll is closed first, so that its results stay on every screen.
        """
        if self._stage.is_closed:
            return
        with self._stage.changing():
            if self._stage.screens.lecture is None:  # a lecture's vote goes on after a restart
                self._stage.close_poll()
            self._stage.is_closed = True
        if self._stage.scene is not None:
            self._stage.scene.stop()
        self._stage.broadcast({"type": "closed"})
        self.on_close()
        self.on_change()

    @property
    def is_local_only(self) -> bool:
        """Whether the link works on this machine only."""
        return urlsplit(self.link).hostname in ("127.0.0.1", "::1", "localhost")

    @property
    def has_game(self) -> bool:
        """Whether the room shows a game, rather than a running cluster."""
        scene = None if self._stage.is_closed else self._stage.scene
        return scene is not None and isinstance(scene.feed, GameFeed)

    @property
    def player(self) -> Guest | None:
        """The guest who may make the game's moves, if there is one."""
        return next((guest for guest in list(self.guests.values()) if guest.may == "play"), None)

    @property
    def present(self) -> list[Guest]:
        """The guests whose page is open now."""
        return [guest for guest in list(self.guests.values()) if guest.send is not None]

    @property
    def voted(self) -> int:
        """How many guests have answered the newest question."""
        return sum(guest.vote is not None for guest in list(self.guests.values()))

    def _ipython_display_(self) -> None:
        self.show_panel()

    def __repr__(self) -> str:
        return f"{len(self.present)} guests at {self.link}" if self.link else "a closed room"

    # --- what guests do ---

    def enter(self, browser: str, send: Callable[[str], None]) -> Guest | None:
        """Register a guest whose page has opened, and return the guest.

        A returning guest is recognized instead of being added again. Return None if the room is
        full.
        """
        with self._stage.changing(()):
            guest = self.guests.get(browser)
            if guest is None:
                if len(self.guests) >= GUESTS_MAX:
                    return None
                guest = self.guests[browser] = Guest(len(self.guests) + 1)
            _send(guest, {"type": "replaced"})
            guest.send = send
            _send(guest, self._stage.state_for(guest))
            return guest

    def leave(self, guest: Guest, send: Callable[[str], None]) -> None:
        """Record that a guest's page was closed, unless the guest has since opened another page."""
        with self._stage.changing(()):
            if guest.send is send:
                guest.send = None

    def handle_message(self, guest: Guest, content: Mapping[str, Any]) -> None:
        """Handle a request from a guest's page, if the guest has permission."""
        scene, page = self._stage.scene, guest.send
        match content:
            case {"do": "name", "name": str(name)}:
                printable = "".join(filter(str.isprintable, " ".join(name.split())))
                with self._stage.changing(None if guest.may == "play" else [guest]):
                    guest.name = printable[:NAME_MAX]
            case {"do": "vote", "option": int(option)}:
                self._record_vote(guest, option, content.get("poll"))
            case {"do": str(action)} if scene and page and not self._stage.is_closed:
                if not scene.serve(page, content):
                    self._act(guest, scene, action, content)

    def _record_vote(self, guest: Guest, option: int, poll: object) -> None:
        with self._stage.changing([guest]):
            vote = self._stage.poll
            if vote is None or poll not in (None, self.votes.index(vote) + 1):
                return  # the next question was asked while this vote was in flight
            may = PERMISSIONS.index(guest.may or self.may) >= PERMISSIONS.index("vote")
            if may and vote.open and 0 <= option < len(vote.options):
                guest.vote = option

    def _act(self, guest: Guest, scene: Scene, action: str, content: Mapping[str, Any]) -> None:
        is_game = isinstance(scene.feed, GameFeed)
        if refusal := self._refusal(guest, action, scene):
            _send(guest, {"type": "error", "text": refusal})
        elif scene.act(content, lambda reply: _send(guest, reply)) and not is_game:
            with self._stage.changing([guest]):
                guest.acts += 1
            self._stage.next_act_s = time.monotonic() + self._stage.act_gap_s
            is_node = content.get("node") in getattr(scene.run, "servers", ())
            text = f"{guest}: {action}" + (f" {content['node']}" if is_node else "")
            for other in self.present:  # not the screens, which show no names
                _send(other, {"type": "notice", "text": text})

    def _refusal(self, guest: Guest, action: str, scene: Scene) -> str:
        """Return why a guest may not take an action, or "" if the guest may."""
        if isinstance(scene.feed, GameFeed):
            return "" if guest.may == "play" else "Only the chosen player can make moves."
        if (guest.may or self.may) != "act":
            return "You can only watch for now. Your teacher hasn't allowed faults yet."
        if action not in GUEST_ACTIONS:
            *others, last = GUEST_ACTIONS
            return f"In a shared cluster guests can {', '.join(others)} and {last}."
        if guest.acts >= self.acts:
            return f"You have used all {self.acts} of your faults. Let others have a turn."
        if scene.clock == "past":
            return "Nothing changed, because this is the past."
        is_early = time.monotonic() < self._stage.next_act_s
        return "A fault has just happened. Watch its effect, and try again." if is_early else ""

    def _check_open(self) -> None:
        if self._stage.is_closed:
            raise ScenarioError("This room is closed. Open a new one with `room = share(cluster)`.")

    def _latest_poll(self) -> Poll:
        if not self.votes:
            raise ScenarioError("There is no poll yet. Start one with room.ask(...).")
        return self._stage.poll or self.votes[-1]


class Stage:
    """Holds what a room is showing, and keeps the pages up to date.

    Teachers use only the `Room`. The server, lectures and the terminal also use its stage.
    """

    def __init__(self, room: Room) -> None:
        self._room = room
        self.scene: Scene | None = None
        self.poll: Poll | None = None
        """The poll that is on the screens."""
        self._clock: Clock = ""
        """The state of the scene's clock that the pages have been told."""
        self.screens = Screens()
        self.is_closed = False
        self.act_gap_s = self.next_act_s = 0.0
        """The shortest time between two guests' faults, and the time when the next is allowed."""
        self.lock = RLock()
        """The server's thread waits for this lock, so do nothing slow while holding it."""

    def set_scene(self, scene: Scene | None, position: object = None) -> None:
        """Replace the cluster, game or replay on every page."""
        if self.scene is not None:
            self.scene.stop(scene)
        if scene is not None:
            scene.start()
            if position is not None:
                scene.move_to(position)
        with self.changing():
            self._withhold_future(scene)  # before any page can ask for it
            self.scene = scene
            self._room.choose_player(None)
        self.broadcast({"type": "again"})

    def read_clock(self) -> None:
        """Tell the pages about a pause or its end, which any view or cell can cause."""
        clock = "" if (scene := self.scene) is None else scene.clock
        if clock != self._clock and not self.is_closed:
            with self.changing():
                self._clock = clock

    def permit(self, may: Permission) -> None:
        """Set the guests' permission level. Unlike `Room.let`, this gives them no new faults."""
        with self.changing():
            self._room.may = may

    def set_slide(self, **slide: Any) -> None:
        """Replace the text around the scene. `Screens.slide` describes the arguments."""
        with self.changing():
            self.screens.slide = slide

    def set_poll(self, poll: Poll | None) -> None:
        """Replace the poll on the screens. One that was asked before gets its votes back."""
        with self.changing():
            if poll is self.poll:
                return
            self.close_poll()
            if poll is not None and poll not in self._room.votes:
                for last in [self.poll] if self.poll else self._room.votes[-1:]:
                    if last.content == poll.content:
                        poll.earlier_counts = last.counts
                self._room.votes.append(poll)
            self.poll = poll
            for guest in self._room.guests.values():
                guest.vote = poll.choices.get(guest.number) if poll else None

    def _count(self, poll: Poll) -> list[int]:
        """Bring an open poll's choices up to date, and return the votes per option."""
        if poll.open:
            poll.choices = {
                g.number: g.vote for g in self._room.guests.values() if g.vote is not None
            }
        return poll.tally()

    def close_poll(self) -> None:
        """Count the votes, and accept no more."""
        if self.poll is not None:
            self.poll.counts = self._count(self.poll)
            self.poll.open = False

    def votes_csv(self) -> str:
        """Return the votes of all polls as CSV."""
        with self.lock:
            return votes_csv(
                self._room.votes, {g.number: g.name for g in self._room.guests.values()}
            )

    @contextmanager
    def changing(self, affected: Sequence[Guest] | None = None) -> Iterator[None]:
        """Lock the room for a change, then notify the screens and the guests (by default, all)."""
        with self.lock:
            guests = self._room.present if affected is None else affected
            before = [self.state_for(guest) for guest in guests]
            yield
            self._withhold_future(self.scene)
            for guest, old in zip(guests, before, strict=True):
                if (new := self.state_for(guest)) != old:
                    _send(guest, new)
            self._update_screens()
        self._room.on_change()

    def _withhold_future(self, scene: Scene | None) -> None:
        if scene is not None:
            scene.withhold_rest(scene.is_stepwise or (self.poll is not None and self.poll.open))

    def _update_screens(self) -> None:
        poll = self.poll
        public = {
            "scene": self.scene is not None,
            "clock": self._clock,
            "question": poll and poll.for_guests(),
            "present": len(self._room.present),
            "voted": self._room.voted,
        }
        tally = poll and {
            "counts": self._count(poll),
            "earlier": poll.earlier_counts,
            "answer": poll.answer,
        }
        self.screens.update(public, tally)

    def state_for(self, guest: Guest) -> dict[str, Any]:
        """Return what a guest's page should show."""
        vote, slide = self.poll, self.screens.slide
        body = slide.get("body", "")
        return {
            "type": "room",
            "may": guest.may or self._room.may,
            "faults_left": max(0, self._room.acts - guest.acts),
            "name": guest.name,
            "kind": slide.get("kind", ""),
            "heading": slide.get("heading", ""),
            "heading_html": slide.get("heading_html", ""),
            "caption": slide.get("caption", ""),
            # A body's images can be large, so a page fetches it only when this changes.
            "body_version": body and str(hash(body)),
            "close_up": slide.get("close_up", ""),
            "scene": self.scene is not None,
            "clock": self._clock,
            "game": {"player": str(self._room.player or "")} if self._room.has_game else None,
            "question": None
            if vote is None
            else {**vote.for_guests(guest.vote), "number": self._room.votes.index(vote) + 1},
        }

    def broadcast(self, content: Mapping[str, Any]) -> None:
        """Send a message to every open page."""
        with self.lock:
            for page in (*(guest.send for guest in self._room.present), *self.screens.open):
                if page is not None:
                    page(encode(content))


def stage_of(room: Room) -> Stage:
    """Return the stage of a room."""
    return room._stage


def _send(guest: Guest, content: Mapping[str, Any]) -> None:
    if (page := guest.send) is not None:
        page(encode(content))


def _check_permission(may: str, who: str | None) -> None:
    if may == "play" and who is None:
        raise ScenarioError('Only one guest can play. Name one, as in room.let("play", "Ada").')
    if may not in PERMISSIONS:
        raise ScenarioError(f"Unknown permission {may!r}. Choose one of {', '.join(PERMISSIONS)}.")
