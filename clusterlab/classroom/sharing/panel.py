"""The teacher's panel for a room in a notebook: the link, the question and the guests."""

from typing import Any
from uuid import uuid4

import ipywidgets as widgets
from IPython.display import display

from clusterlab.classroom.sharing.polls import Poll
from clusterlab.classroom.sharing.room import Room, stage_of
from clusterlab.classroom.sharing.screens import qr_svg
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.errors import ClusterlabError
from clusterlab.exercises.catalog import questions
from clusterlab.views.cluster_view import KeyGuard

NAMES_MAX = 30
BAR = "height: 10px; background: #0072b2"
COUNT = "padding: 0 10px; white-space: nowrap"
QR_STYLE = Markup("""<style>
.cl-qr {
  display: flex; flex-direction: column; align-items: center; justify-content: center;
  padding: 0; border: 0; background: none; color: inherit; font: inherit; cursor: zoom-in;
}
.cl-qr svg { width: min(360px, 80vw); shape-rendering: crispEdges; }
.cl-qr-large { width: 100vw; height: 100vh; padding: 0; border: 0; background: #fff; color: #000; }
.cl-qr-large .cl-qr { width: 100%; height: 100%; font: 28px/1.2 sans-serif; cursor: zoom-out; }
.cl-qr-large svg { width: min(100vw, 100vh - 70px); }
.cl-qr-large small { font-size: 14px; }
</style>""")
LOCAL_ONLY = html(
    t"""This link only works on this machine. To admit phones, share with host="0.0.0.0"."""
)
OTHER_LINKS = html(t"If phones can't connect, try these links, and pass the address as the host:")


def qr_code(link: str) -> Markup:
    """The link as a QR code, in HTML. A click enlarges the code until it fills the window."""
    svg = qr_svg(link)
    name = f"qr-{uuid4().hex}"
    button = html(t"<button class='cl-qr' popovertarget='{name}'>{svg}")
    return html(
        t"{QR_STYLE}{button}Click the code to enlarge it for a projector.</button>"
        t"<div popover id='{name}' class='cl-qr-large'>{button}{link}"
        t"<small>Click or press Escape to go back.</small></button></div>"
    )


def vote_chart(vote: Poll, voted: int) -> Markup:
    """The votes as an HTML bar chart.

    While the poll is open, only the total number of votes is shown. The panel may be on a
    projector, so the correct option isn't marked until it is revealed.
    """
    question = html(t'<p style="white-space: pre-wrap"><b>{vote.question}</b></p>')
    if vote.open:
        options = join_html(html(t"<li>{option}</li>") for option in vote.options)
        listed = html(t'<ol style="list-style: upper-alpha">{options}</ol>')
        return html(t"{question}{listed}<p>{voted} have answered. A poll pauses the cluster.</p>")
    highest = max(1, *vote.counts)
    rows = Markup()
    for position, (option, count) in enumerate(zip(vote.options, vote.counts, strict=True)):
        text = html(t"<b>✓ Correct: {option}</b>") if position == vote.revealed else option
        earlier = f"{vote.earlier_counts[position]} → " if vote.earlier_counts else ""
        rows += html(
            t'<tr><td style="text-align: left">{text}</td><td style="{COUNT}">{earlier}{count}</td>'
            t'<td><div style="width: {160 * count // highest}px; {BAR}"></div></td></tr>'
        )
    key = html(t"<p>Votes: previous poll → this poll</p>") if vote.earlier_counts else Markup()
    explanation = f"{vote.caveat} {vote.for_guests()['explanation']}"
    return html(t"{question}{key}<table>{rows}</table><p>{explanation}</p>")


def display_panel(room: Room) -> None:
    """Show the panel of `room` below the cell."""
    display(panel(room))  # type: ignore[no-untyped-call]


class PlayerMenu:
    """A menu of the guests, from which the teacher picks the player of a shared game."""

    def __init__(self, room: Room) -> None:
        self._room, self._is_drawing = room, False
        self.menu = widgets.Dropdown(description="Player")
        self.menu.observe(self._chosen, names="value")

    def draw(self) -> None:
        """List the current guests. The menu is hidden unless the room shows a game."""
        room, player = self._room, self._room.player
        self.menu.layout.display = None if room.has_game else "none"
        everyone = list(room.guests.values()) if room.has_game else []
        guests = [guest for guest in everyone if guest.send or guest is player]
        self._is_drawing = True
        self.menu.options = (("nobody", 0), *((str(guest), guest.number) for guest in guests))
        self.menu.value = player.number if player and guests else 0
        self._is_drawing = False

    def _chosen(self, change: Any) -> None:
        if not self._is_drawing:
            guests = list(self._room.guests.values())
            self._room.choose_player(next((g for g in guests if g.number == change.new), None))


def panel(room: Room) -> widgets.Widget:
    """A widget with the room's link as a QR code, and buttons to control the room."""
    screens = stage_of(room).screens
    link, own = room.link, screens.teacher_link
    others = join_html(html(t"<br>{other}") for other in screens.other_links)
    code = widgets.HTML(
        html(
            t'{qr_code(screens.qr_link)}<p><a href="{link}" target="_blank">{link}</a></p>'
            t'<p>Open <a href="{own}?screen" target="_blank"><u>the projector page</u></a>, or '
            t'<a href="{own}" target="_blank"><u>your private page</u></a> with the live votes.</p>'
            t"<p>{LOCAL_ONLY if room.is_local_only else ''}{others and OTHER_LINKS}{others}</p>"
        )
    )
    may = widgets.ToggleButtons(
        options=[("watch", "look"), ("vote", "vote"), ("inject faults", "act")],
        value=room.may,
        description="Guests may",
    )
    may.observe(lambda change: room.let(change.new), names="value")
    choice = widgets.Combobox(
        options=list(questions()), placeholder="00/leader-dies", description="Question"
    )
    labels = ("Ask", "Show votes", "Reveal answer", "Close room")
    buttons = [widgets.Button(description=text) for text in labels]
    ask, show, reveal, _ = buttons
    status = widgets.HTML()
    player = PlayerMenu(room)

    def draw() -> None:
        player.draw()
        here = room.present
        names = ", ".join(guest.name for guest in here[:NAMES_MAX] if guest.name)
        seen = html(t"<p>{len(here)} in the room{': ' if names else ''}{names}</p>")
        if not room.link:
            seen = html(t"<p>The room is closed. Run the cell again to open another.</p>")
            for control in (may, choice, *buttons):
                control.disabled = True
        markup = seen + (vote_chart(room.votes[-1], room.voted) if room.votes else Markup())
        if room.link:
            show.disabled = not (room.votes and room.votes[-1].open)
            reveal.disabled = not room.votes or room.votes[-1].revealed is not None
        if markup != status.value:
            status.value = markup
        if may.value != room.may:
            may.value = room.may

    def on_click(button: widgets.Button) -> None:
        try:
            if button is ask:
                room.ask(choice.value or choice.placeholder)
            elif button is show:
                room.close_vote()
            elif button is reveal:
                room.reveal()
            else:
                room.close()
        except ClusterlabError as error:
            draw()
            status.value += html(t'<p role="alert">{error}</p>')

    for button in buttons:
        button.on_click(on_click)
    room.on_change = draw
    draw()
    controls = [may, choice, widgets.HBox(buttons), status, player.menu]
    box = widgets.HBox(
        [code, widgets.VBox(controls), KeyGuard()], layout=widgets.Layout(flex_flow="row wrap")
    )
    box.add_class("clusterlab-room")
    return box
