"""The web server of `clusterlab play`. It listens on the loopback interface only.

| request | response |
|---|---|
| `GET /` | the page, with the player's progress |
| `POST /respond` | the game's response to a request (see `frames.py`) |
| `POST /progress` | saves the result of a level in the learner's progress file |
"""

import json
from contextlib import suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import urlsplit

from clusterlab._runtime import windows
from clusterlab.core.errors import EngineUnavailable
from clusterlab.game.game import REQUEST_LENGTH_MAX, Game
from clusterlab.game.page import game_page
from clusterlab.game.site_page import project_url
from clusterlab.workspace import progress

HOST = "127.0.0.1"
USUAL_PORT = 8642
"""Using the same port every time keeps bookmarks, open tabs and shared links working."""


class GameServer(ThreadingHTTPServer):
    """Serves a game. Raises EngineUnavailable if it can't listen on the port."""

    allow_reuse_address = windows.REUSES_ADDRESSES

    def __init__(self, game: Game, port: int) -> None:
        try:
            super().__init__((HOST, port), _Handler)
        except (OSError, OverflowError) as error:
            raise EngineUnavailable(
                f"Can't listen on port {port} ({error}). Choose another one with --port."
            ) from error
        self.game = game
        self.url = f"http://{HOST}:{self.server_address[1]}/"

    def page(self) -> str:
        """Return the page with the player's current progress."""
        results = progress.latest_values("level")
        return game_page(
            {"catalog": self.game.catalog(), "progress": results, "home": project_url()}
        )

    def save(self, text: str) -> str:
        """Add a level's result to the progress file, and return the response as JSON."""
        try:
            result = json.loads(text)
        except ValueError, RecursionError:
            result = None
        match result:
            case {"level": str(level), "moves": int(moves), "fixed": bool(fixed)} if (
                level in self.game.levels and moves > 0
            ):
                value = {"moves": moves, "fixed": fixed}
                if value != progress.latest_value("level", level):
                    progress.add_record("level", level, value)
                return json.dumps({"error": progress.save_pending()})
        return json.dumps({"error": "This result can't be saved. Reload the page."})


def open_server(game: Game, port: int | None = None) -> GameServer:
    """Listen on a port. By default, use the usual one or, if that is taken, any free one."""
    if port is None:
        with suppress(EngineUnavailable):
            return GameServer(game, USUAL_PORT)
    return GameServer(game, port or 0)


class _Handler(BaseHTTPRequestHandler):
    server: GameServer

    def handle(self) -> None:
        with suppress(ConnectionError):  # the player has left the page
            super().handle()

    def log_message(self, *_: Any) -> None:
        """Print nothing."""

    def do_GET(self) -> None:
        if not self._is_local():
            self.send_error(HTTPStatus.FORBIDDEN, explain=f"Open {self.server.url} instead")
        elif urlsplit(self.path).path != "/":
            self.send_error(HTTPStatus.NOT_FOUND, explain=f"The game is at {self.server.url}")
        else:
            self._send("text/html", self.server.page())

    def do_POST(self) -> None:
        routes = {"/respond": self.server.game.respond_json, "/progress": self.server.save}
        length = self.headers.get("Content-Length", "")
        # A browser doesn't let pages from other sites send JSON here.
        if not self._is_local() or self.headers.get_content_type() != "application/json":
            self.send_error(HTTPStatus.FORBIDDEN)
        elif self.path not in routes:
            self.send_error(HTTPStatus.NOT_FOUND)
        elif not length.isdecimal() or int(length) > REQUEST_LENGTH_MAX:
            error = "This is too long for the game. If it is a link, check that you copied only it."
            self._send("application/json", json.dumps({"error": error}))
        else:
            text = self.rfile.read(int(length)).decode(errors="replace")
            self._send("application/json", routes[self.path](text))

    def _is_local(self) -> bool:
        """Refuse other host names, which another site could point at this machine."""
        return self.headers.get("Host", "").partition(":")[0] in (HOST, "localhost")

    def _send(self, content_type: str, text: str) -> None:
        body = text.encode()
        self.send_response(HTTPStatus.OK)
        self.send_header("Content-Type", f"{content_type}; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Cache-Control", "no-store")
        self.end_headers()
        self.wfile.write(body)
