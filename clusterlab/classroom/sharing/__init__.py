"""Share a cluster with a class. Guests watch it on their phones, vote and inject faults."""

from collections.abc import Iterable
from typing import NamedTuple

from clusterlab._runtime.background import IN_BROWSER, NO_PROCESSES
from clusterlab.classroom.sharing.codes import Access
from clusterlab.classroom.sharing.room import Permission, Room
from clusterlab.classroom.sharing.scene import Shareable
from clusterlab.core.errors import EngineUnavailable
from clusterlab.views.arrangements import AUTO, LayoutName

__all__ = ["Room", "share"]

LOOPBACK = "127.0.0.1"
LASTING_PORT = 8642
"""The default port of a room whose link has to stay the same."""


class Address(NamedTuple):
    """Where guests find a room. The fields are arguments of `share`."""

    host: str = LOOPBACK
    port: int = 0
    code: str | None = None
    public_url: str | None = None

    def fits(self, other: Address) -> bool:
        """Whether every field that isn't left at its default agrees with `other`."""
        fields = zip(self, Address(), other, strict=True)
        return all(own in (default, theirs) for own, default, theirs in fields)


_open_rooms: dict[Room, Address] = {}
"""The open rooms of this process, oldest first."""


def share(
    cluster: Shareable,
    host: str = LOOPBACK,
    port: int = 0,
    may: Permission = "vote",
    acts: int = 10,
    speed: float | None = None,
    layout: LayoutName = AUTO,
    *,
    hide: str | Iterable[str] = (),
    code: str | None = None,
    public_url: str | None = None,
) -> Room:
    """Let other people watch this cluster in their browsers, through a link or a QR code.

    Guests don't need an account or any software. They see the view that `watch` shows, answer the
    questions that you ask with `room.ask`, and can inject faults if you allow it. If you share
    another cluster later, the same link shows the new cluster instead. The room stays open until
    you close it or Python exits, and up to ten other computers can show its projector page.
    A guest who loses the connection rejoins automatically, and keeps their vote.

    Args:
        cluster: A cluster on any engine, a puzzle, a trace, a counterexample, or the view that
            `watch` or `show` has returned. Guests follow that view's position and hidden details.
            A replay includes its latest 20,000 events.
            To let a guest play a puzzle while the others watch, call `room.let("play", name)`.
        host: The address to listen on. By default, only this machine can connect. With `"0.0.0.0"`,
            anyone on the network who has the link can connect. The link then has the address of the
            default route, and the room's controls list the others.
        port: The port to listen on. The default is any free port, or 8642 with `code` or
            `public_url`.
        may: The guests' initial permission level: `"look"`, `"vote"` or `"act"`.
        acts: The number of actions that each guest may take.
        speed: The playback speed, as in `watch`.
        layout: The arrangement of the nodes, as in `watch`.
        hide: Words to leave out of the guests' view, as in `watch`.
        code: The last part of the link, if you want to keep one link for the term. It has 6 to 32
            letters, digits or hyphens. The default is a long random code. An address may try 60
            wrong codes per minute, and all addresses together 1,200. Beyond that, only the QR code
            and browsers that have already joined get in.
        public_url: The address of your own proxy or tunnel, which forwards to `port`. Its header
            `X-Forwarded-For` is trusted if it connects from this machine, or from the IP address in
            this URL.

    Raises:
        EngineUnavailable: The server can't listen on that address, or this is JupyterLite.
        ScenarioError: An argument is invalid.
    """
    address = Address(host, port, code, public_url)
    known = next((room for room, at in reversed(_open_rooms.items()) if address.fits(at)), None)
    room = known or open_room(address, Room(may))
    try:
        room.show(cluster, speed, layout, hide=hide)
    except BaseException:
        if known is None:
            room.close()
        raise
    room.acts = acts
    room.let(may)
    return room


def open_room(address: Address, room: Room | None = None, access: Access | None = None) -> Room:
    """Start the server of a room, by default a new one. `access` fills the gaps in `address`."""
    if IN_BROWSER:
        raise EngineUnavailable(f"Can't share a cluster. {NO_PROCESSES}")
    from clusterlab.classroom.sharing.server import RoomServer  # noqa: PLC0415 - loads Tornado

    host, port, code, public_url = address
    port = port or (LASTING_PORT if code or public_url else 0)
    room, access = room or Room(), access or Access()
    access = access if code is None else access._replace(code=code)
    server = RoomServer(room, host, port, access, public_url)

    def on_close() -> None:
        _open_rooms.pop(room, None)
        room.link = ""
        server.close()

    def display() -> None:
        from clusterlab.classroom.sharing.panel import display_panel  # noqa: PLC0415 - loads widgets

        display_panel(room)

    room.on_close, room.show_panel = on_close, display
    _open_rooms[room] = address._replace(port=port)
    return room
