"""Share a cluster with a class. Guests watch it on their phones, vote and inject faults."""

from typing import Any

from clusterlab._runtime.background import IN_BROWSER, NO_PROCESSES
from clusterlab.classroom.sharing.room import Permission, Room
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import EngineUnavailable
from clusterlab.notebook.games import Game
from clusterlab.views.arrangements import AUTO, LayoutName

__all__ = ["Room", "share"]

LOOPBACK = "127.0.0.1"
_open_rooms: dict[tuple[str, int], Room] = {}
"""The open rooms of this process, by host and port."""


def share(
    cluster: BaseCluster | Game[Any],
    host: str = LOOPBACK,
    port: int = 0,
    may: Permission = "vote",
    acts: int = 10,
    speed: float | None = None,
    layout: LayoutName = AUTO,
) -> Room:
    """Let other people watch this cluster in their browsers, through a link or a QR code.

    Guests don't need an account or any software. They see the view that `watch` shows, answer the
    questions that you ask with `room.ask`, and can inject faults if you allow it. If you share
    another cluster later, the same link shows the new cluster instead.

    Args:
        cluster: A cluster on any engine, or a game such as `be_the_traitor(...)`. To let a guest
            play the game while the others watch, call `room.let("play", name)`.
        host: The address to listen on. By default, only this machine can connect. With `"0.0.0.0"`,
            anyone on the network who has the link can connect.
        port: The port to listen on. The default is any free port.
        may: The guests' initial permission level: `"look"`, `"vote"` or `"act"`.
        acts: The number of actions that each guest may take.
        speed: The playback speed, as in `watch`.
        layout: The arrangement of the nodes, as in `watch`.

    Raises:
        EngineUnavailable: The server can't listen on that address, or this is JupyterLite.
    """
    if IN_BROWSER:
        raise EngineUnavailable(f"Can't share a cluster. {NO_PROCESSES}")
    from clusterlab.classroom.sharing.server import RoomServer  # noqa: PLC0415 - loads Tornado

    room = _open_rooms.get((host, port))
    if room is None:
        room = Room(may, acts)
        server = RoomServer(room, host, port)
        room.link = server.link

        def on_close() -> None:
            _open_rooms.pop((host, port), None)
            room.link = ""
            server.close()

        def display() -> None:
            from clusterlab.classroom.sharing.panel import display_panel  # noqa: PLC0415 - loads widgets

            display_panel(room)

        room.on_close, room.show_panel = on_close, display
        _open_rooms[host, port] = room
    else:
        room.acts = acts
        room.let(may)
    room.show(cluster, speed, layout)
    return room
