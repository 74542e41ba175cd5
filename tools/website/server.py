"""A static file server on the loopback interface, for building and testing the site."""

import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any


class Handler(SimpleHTTPRequestHandler):
    """Serves files without logging, and counts the bytes that it sends."""

    protocol_version = "HTTP/1.1"
    sent = 0
    counting = threading.Lock()
    refused = ""

    def do_GET(self) -> None:
        """Serve a file, or close the connection if `refusing` applies to it."""
        if self.refused and self.refused in self.path:
            self.close_connection = True
        else:
            super().do_GET()

    def handle(self) -> None:
        """Answer a connection's requests, until the browser closes it or leaves the page."""
        with suppress(ConnectionError):
            super().handle()

    def log_message(self, *_: Any) -> None:
        """Print nothing."""

    def copyfile(self, source: Any, outputfile: Any) -> None:
        """Send a file, and count its size."""
        with self.counting:  # each connection has its own thread
            Handler.sent += Path(self.translate_path(self.path)).stat().st_size
        super().copyfile(source, outputfile)


@contextmanager
def refusing(part_of_path: str) -> Iterator[None]:
    """Make the downloads of matching paths fail for the duration of the context."""
    Handler.refused = part_of_path
    try:
        yield
    finally:
        Handler.refused = ""


@contextmanager
def served(site: Path, handler: type[Handler] = Handler) -> Iterator[str]:
    """Serve a folder for the duration of the context, and yield its URL."""
    server = ThreadingHTTPServer(("127.0.0.1", 0), partial(handler, directory=str(site)))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield f"http://127.0.0.1:{server.server_address[1]}"
    finally:
        server.shutdown()
        server.server_close()
