"""The web server for a room: one page, and a WebSocket for each browser.

The server runs in its own thread and stops when the process exits. It admits only requests that
include the room's code. The page's content security policy blocks all connections to other
servers.

The teacher's pages have their own token and their own port, which listens only on the loopback
interface. So neither the network nor a tunnel to the guests' port can reach them.
"""

import asyncio
import gzip
import json
import re
import secrets
import socket
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext, suppress
from functools import cache, lru_cache
from http import HTTPStatus
from typing import Any
from urllib.parse import SplitResult, urlsplit

from tornado.httpserver import HTTPServer
from tornado.ioloop import PeriodicCallback
from tornado.iostream import StreamClosedError
from tornado.web import Application, RequestHandler
from tornado.websocket import WebSocketClosedError, WebSocketHandler

from clusterlab._runtime.open_files import allow_open_files
from clusterlab.classroom.sharing.addresses import guest_address, own_addresses
from clusterlab.classroom.sharing.codes import Access, CodeCheck, is_same
from clusterlab.classroom.sharing.controls import PUBLIC_SCREENS_MAX, admit_screen, handle_request
from clusterlab.classroom.sharing.page_assets import plotly_script, policy_for, room_style
from clusterlab.classroom.sharing.room import GUESTS_MAX, Guest, Room, stage_of
from clusterlab.classroom.sharing.scene import FRAME_S, encode
from clusterlab.classroom.sharing.screens import Screen
from clusterlab.core.display.document import html_document
from clusterlab.core.display.markup import Markup, html
from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.views.page import script

START_S = 10.0
MESSAGE_BYTES_MAX = 20_000
"""The maximum size of a message from a page."""
UNSENT_MAX = 100
"""A page with more unsent messages than this is disconnected. It then reconnects and reloads."""
WAITING_MAX = 20
"""The number of a page's requests that may wait for the worker. Further ones are dropped."""
KEY_COOKIE = "clusterlab-room"
REFUSALS = {
    HTTPStatus.NOT_FOUND: (
        "Room not found",
        "This link is mistyped or old. Scan the QR code, or ask your teacher for the link again.",
    ),
    HTTPStatus.TOO_MANY_REQUESTS: (
        "Please try again in a minute",
        "There were too many wrong codes. If you can see the QR code, it works right away.",
    ),
}
NO_WEBSOCKETS = (
    "Your proxy doesn't pass WebSockets on, so guests can't join. Make it forward the headers "
    "Upgrade and Connection."
)


class RoomServer:
    """The web server of a room. The arguments and errors are those of `share`."""

    def __init__(
        self, room: Room, host: str, port: int, access: Access, public_url: str | None = None
    ) -> None:
        self.room, self.check = room, CodeCheck(access.code, access.key)
        self.public = _parse_public_url(public_url)
        self.teacher_token = access.teacher_token or secrets.token_urlsafe(16)
        allow_open_files()
        self._socket = _listen(host, port, access.port)
        self._teacher_socket = _listen("127.0.0.1", 0, access.teacher_port)
        port, teacher_port = self._socket.getsockname()[1], self._teacher_socket.getsockname()[1]
        code, key, screens = self.check.code, self.check.key, stage_of(room).screens
        if public_url:
            room.link = f"{self.public.geturl()}/{code}"
        else:
            (best, _), *others = own_addresses(host).items()
            room.link = f"http://{best}:{port}/{code}"
            screens.other_links = [f"http://{at}:{port}/{code} ({name})" for at, name in others]
        screens.qr_link = f"{room.link}?k={key}" if key else room.link
        screens.teacher_link = f"http://127.0.0.1:{teacher_port}/{self.teacher_token}"
        screens.access = Access(code, key, port, self.teacher_token, teacher_port)
        self.sockets: set[PageSocket] = set()
        self._worker = ThreadPoolExecutor(1, "clusterlab-room")
        self._guests_turn = asyncio.Lock()
        self._ready = threading.Event()
        self._thread = threading.Thread(target=self._run, name="clusterlab-share", daemon=True)
        self._thread.start()
        self._ready.wait(START_S)

    def close(self) -> None:
        """Stop the server, and disconnect all guests."""
        if self._thread.is_alive():
            self._loop.call_soon_threadsafe(self._is_closing.set)
            self._thread.join(START_S)
        self._worker.shutdown(wait=False, cancel_futures=True)

    async def in_turn(self, work: Callable[[], object], *, is_teacher: bool) -> None:
        """Do slow work in the worker thread.

        A guest's request starts only after the previous guest's reply has been written. So votes
        and the teacher's requests get through even while hundreds of histories are being sent.
        """
        async with nullcontext() if is_teacher else self._guests_turn:
            await self._loop.run_in_executor(self._worker, work)

    def _run(self) -> None:
        asyncio.run(self._serve())

    async def _serve(self) -> None:
        self._loop, self._is_closing = asyncio.get_running_loop(), asyncio.Event()
        servers = [
            self._serve_on(self._socket, is_teacher=False),
            self._serve_on(self._teacher_socket, is_teacher=True),
        ]
        clock = PeriodicCallback(stage_of(self.room).read_clock, 1000 * FRAME_S)
        clock.start()
        self._ready.set()
        await self._is_closing.wait()
        clock.stop()
        for page_socket in list(self.sockets):
            page_socket.close()
        for server in servers:
            server.stop()
            await server.close_all_connections()

    def _serve_on(self, listener: socket.socket, *, is_teacher: bool) -> HTTPServer:
        arguments = {"server": self, "is_teacher": is_teacher}
        # A proxy may or may not remove its own path.
        room = rf"(?:{re.escape(self.public.path)})?/([\w-]{{1,64}})"
        application = Application(
            [
                (f"{room}/socket", PageSocket, arguments),
                (rf"{room}/plotly\.js", PlotlyHandler, arguments),
                (f"{room}/slide", SlideHandler, arguments),
                (f"{room}/?", PageHandler, arguments),
            ],
            default_handler_class=RoomHandler,
            default_handler_args=arguments,
            websocket_ping_interval=20,
            websocket_max_message_size=MESSAGE_BYTES_MAX,
            log_function=lambda _: None,  # a mistyped link shouldn't clutter the teacher's screen
        )
        server = HTTPServer(application, max_body_size=MESSAGE_BYTES_MAX)
        server.add_socket(listener)
        return server


class RoomHandler(RequestHandler):
    """Refuses any request that lacks the room's code."""

    def initialize(self, server: RoomServer, is_teacher: bool) -> None:
        """Store the server, and which of its two ports has received the request."""
        self.server, self.is_teacher = server, is_teacher

    def prepare(self) -> None:
        """Check the code, and tell a visitor without it how to get the correct link."""
        code, check = next(iter(self.path_args), ""), self.server.check
        if self.is_teacher or not code:
            is_correct = is_same(code, self.server.teacher_token)
            status = HTTPStatus.OK if is_correct else HTTPStatus.NOT_FOUND
        else:
            keys = [self.get_query_argument("k", ""), self.get_cookie(KEY_COOKIE) or ""]
            forwarded = self.request.headers.get("X-Forwarded-For", "")
            guest = guest_address(
                str(self.request.remote_ip), forwarded, self.server.public.hostname
            )
            status = check.status(guest, code, keys, time.monotonic())
        if status != HTTPStatus.OK:
            title, advice = REFUSALS[status]
            body = html(t"<main><h1>{title}</h1><p>{advice}</p></main>")
            self.set_status(status)
            self.finish(html_document(title, body, "main { font-family: system-ui, sans-serif; }"))
        elif check.key and not self.is_teacher:
            self.set_cookie(KEY_COOKIE, check.key, httponly=True, samesite="Lax")

    async def send_text(self, text: str, kind: str) -> None:
        """Send a text that the whole class asks for at once. All replies share one copy of it."""
        is_zipped = "gzip" in self.request.headers.get("Accept-Encoding", "")
        content = _encoded(text, is_zipped=is_zipped)
        if is_zipped:
            self.set_header("Content-Encoding", "gzip")
        self.set_header("Content-Type", f"text/{kind}; charset=utf-8")
        self.set_header("Content-Length", len(content))
        with suppress(StreamClosedError):
            await self.flush()  # or Tornado would join the headers to a copy of the content
            await self.finish(content)


class PageHandler(RoomHandler):
    """Serves the page."""

    async def get(self, _: str) -> None:
        """Send the page, with headers that forbid other connections and caching."""
        hosts = filter(None, (self.request.host, self.server.public.netloc))
        sockets = " ".join(f"ws://{host} wss://{host}" for host in hosts)
        policy = policy_for(script("guest")).replace("script-src", "script-src 'self'")
        self.set_header("Content-Security-Policy", f"{policy}; connect-src 'self' {sockets}")
        self.set_header("Referrer-Policy", "no-referrer")  # the address contains the code
        self.set_header("Cache-Control", "no-store")
        await self.send_text(page("teacher" if self.is_teacher else "guest"), "html")


class SlideHandler(RoomHandler):
    """Serves the body of the slide that is on the projector, and no other."""

    async def get(self, _: str) -> None:
        """Send the HTML as plain text, because only the room's page may draw it."""
        self.set_header("Cache-Control", "no-store")
        self.set_header("X-Content-Type-Options", "nosniff")
        await self.send_text(stage_of(self.server.room).screens.slide.get("body", ""), "plain")


class PlotlyHandler(RoomHandler):
    """Serves the installed copy of Plotly's script, for a slide with a figure."""

    async def get(self, _: str) -> None:
        """Send the script."""
        await self.send_text(plotly_script(), "javascript")


@cache
def page(reader: str = "guest") -> Markup:
    """The HTML page for a `guest` or the `teacher`. With `?screen`, it draws the projector."""
    body = html(t"""<main id="clusterlab" data-reader="{reader}">
<h1 class="cl-spoken">Shared cluster</h1></main>
<noscript>This page needs JavaScript to draw the running cluster.</noscript>
<script type="module">{script("guest")}</script>""")
    css = room_style()
    return html_document("clusterlab: shared cluster", body, css, policy=None)


@lru_cache(maxsize=8)
def _encoded(text: str, *, is_zipped: bool) -> bytes:
    return gzip.compress(text.encode(), compresslevel=6) if is_zipped else text.encode()


class PageSocket(RoomHandler, WebSocketHandler):
    """The WebSocket connection to one page."""

    async def get(self, *args: Any, **kwargs: Any) -> None:
        """Open the WebSocket, or tell the teacher that a proxy has made it an ordinary request."""
        stage, headers = stage_of(self.server.room), self.request.headers
        is_upgrade = "Upgrade" in headers and "upgrade" in headers.get("Connection", "").lower()
        is_known = NO_WEBSOCKETS in stage.screens.warnings
        if self.server.public.hostname and not (is_upgrade or is_known):
            with stage.changing(()):
                stage.screens.warnings.append(NO_WEBSOCKETS)
        await super().get(*args, **kwargs)

    def check_origin(self, origin: str) -> bool:
        """Accept the public URL too, because a proxy may have replaced the Host header."""
        public = self.server.public.hostname
        return bool(public and urlsplit(origin).hostname == public) or super().check_origin(origin)

    def get_compression_options(self) -> dict[str, Any]:
        """Compress messages. Events are so repetitive that they shrink to under a tenth.

        Each page has its own compressor, so this is most of a full room's work. Level 3 is the
        highest that uses zlib's fast method, and a smaller hash table is quicker to maintain.
        """
        return {"compression_level": 3, "mem_level": 6}

    def open(self, *_: str, **__: str) -> None:
        """Register the new connection. The page's first message says what it is."""
        self._room, self._loop = self.server.room, asyncio.get_running_loop()
        self._guest: Guest | None = None
        self._unsent = 0
        self._waiting: dict[asyncio.Task[None], dict[str, Any]] = {}
        # The room compares this by identity, and each access to a method creates a new object.
        self._page = self._send_soon
        self.set_nodelay(True)
        self.server.sockets.add(self)

    def on_message(self, message: str | bytes) -> None:
        """Handle a vote at once, and leave anything slow to the worker thread."""
        try:
            content = json.loads(message)
        except ValueError, RecursionError:
            return
        if not isinstance(content, dict):
            return
        action = content.get("do")
        if self._guest is None and self._page not in stage_of(self._room).screens.open:
            if action == "hello":
                self._enter(content)
        elif self._guest is not None and action in ("vote", "name"):
            self._room.handle_message(self._guest, content)
        elif len(self._waiting) < WAITING_MAX:
            is_repeated = action == "ready" and content in self._waiting.values()
            if not is_repeated:
                self._queue(content)

    def _enter(self, hello: dict[str, Any]) -> None:
        is_projector = bool(hello.get("screen"))
        if self.is_teacher or is_projector:
            screen = Screen(self.is_teacher, is_private=self.is_teacher and not is_projector)
            is_admitted = admit_screen(self._room, self._page, screen)
            limit = f"{PUBLIC_SCREENS_MAX} projector pages. Close another one, and reload."
        else:
            self._guest = self._room.enter(str(hello.get("browser"))[:64], self._page)
            is_admitted = self._guest is not None
            limit = f"{GUESTS_MAX} guests. Follow the projector, and vote with a neighbor."
        if not is_admitted:
            self._send(encode({"type": "full", "text": f"This room is full. It holds {limit}"}))
            self.close()

    def _queue(self, content: dict[str, Any]) -> None:
        work = self.server.in_turn(lambda: self._handle(content), is_teacher=self.is_teacher)
        task = asyncio.create_task(work)
        self._waiting[task] = content
        task.add_done_callback(self._waiting.pop)

    def _handle(self, content: dict[str, Any]) -> None:
        if self._guest is not None and self._guest.send is self._page:
            self._room.handle_message(self._guest, content)
        else:
            handle_request(self._room, self._page, content)

    def on_close(self) -> None:
        """Remove the connection, and tell the room that the page was closed."""
        if self not in self.server.sockets:
            return
        self.server.sockets.remove(self)
        if self._guest is not None:
            self._room.leave(self._guest, self._page)
        stage = stage_of(self._room)
        with stage.lock:
            stage.screens.open.pop(self._page, None)
        if not stage.is_closed:
            self._queue({"do": "bye"})

    def _send_soon(self, text: str) -> None:
        with suppress(RuntimeError):  # the server has stopped
            self._loop.call_soon_threadsafe(self._send, text)

    def _send(self, text: str) -> None:
        if self._unsent > UNSENT_MAX:
            self.close()
            return
        try:
            sent = asyncio.ensure_future(self.write_message(text))
        except WebSocketClosedError:
            return
        self._unsent += 1
        sent.add_done_callback(self._sent)

    def _sent(self, done: asyncio.Future[None]) -> None:
        self._unsent -= 1
        if not done.cancelled():
            done.exception()  # retrieve the error, or asyncio would log it


def _listen(host: str, port: int, preferred: int = 0) -> socket.socket:
    """Listen on `port`. If that is 0, use the preferred port, or else any that is free."""
    if preferred and not port:
        with suppress(EngineUnavailable):
            return _listen(host, preferred)
    try:
        listener = socket.create_server((host, port), backlog=2 * GUESTS_MAX)
    except (OSError, OverflowError) as error:
        raise EngineUnavailable(
            f"Can't listen on {host}:{port} ({error}). Close any room that uses this port or try "
            "another port, and check that the host is an address of this machine."
        ) from error
    listener.setblocking(False)
    return listener


def _parse_public_url(url: str | None) -> SplitResult:
    if url is not None and not re.fullmatch(r"https?://[\w.:-]+(/[\w./~%@-]*)?", url, re.ASCII):
        raise ScenarioError(
            f"{url!r} can't be a room's public URL. Give the address of your proxy or tunnel, "
            'such as "https://example.edu/class".'
        )
    return urlsplit((url or "").rstrip("/"))
