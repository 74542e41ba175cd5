"""The API client, tested against a small fake API server."""

import json
import socket
import ssl
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import pytest

from clusterlab.core.spec import Read
from clusterlab.real import programs
from clusterlab.real.clients import Refused
from clusterlab.real.etcd import make_certificate
from clusterlab.real.haproxy import WebSession
from clusterlab.real.kubernetes import Api, ApiError
from clusterlab.real.ports import HOST, HttpConnection

pytestmark = pytest.mark.skipif(
    bool(programs.missing("openssl")), reason="openssl is not installed: it makes certificates."
)


def pod(name: str) -> dict[str, Any]:
    return {"metadata": {"name": name}}


class Server(BaseHTTPRequestHandler):
    """A fake API server with one pod; a watch reports a new pod, then the end of the first."""

    protocol_version = "HTTP/1.1"
    connections = 0
    refusals = 0
    """How many watches are refused, as by a server that has just begun."""

    def setup(self) -> None:
        super().setup()
        type(self).connections += 1

    def do_GET(self) -> None:
        if "watch=1" in self.path and type(self).refusals:
            type(self).refusals -= 1
            self.send_response(403)
            self.send_header("Content-Length", "2")
            self.end_headers()
            self.wfile.write(b"{}")
            return
        if "watch=1" in self.path:
            self.send_response(200)
            self.send_header("Transfer-Encoding", "chunked")
            self.end_headers()
            for kind, name in (("ADDED", "b"), ("DELETED", "a")):
                line = json.dumps({"type": kind, "object": pod(name)}).encode() + b"\n"
                self.wfile.write(b"%x\r\n%s\r\n" % (len(line), line))
            self.wfile.write(b"0\r\n\r\n")
            return
        known = self.headers["Authorization"] == "Bearer secret"
        listing = {"items": [pod("a")], "metadata": {"resourceVersion": "7"}}
        text = json.dumps(listing if known else {"message": "who are you?"}).encode()
        self.send_response(200 if known else 401)
        self.send_header("Content-Length", str(len(text)))
        if self.path.startswith("/api/v1/nodes"):
            self.close_connection = True
        self.end_headers()
        self.wfile.write(text)

    def log_message(self, *_: object) -> None:
        """Print nothing."""


@pytest.fixture
def server(tmp_path: Path) -> Iterator[tuple[int, str]]:
    """The port and the certificate of a running fake API server."""
    make_certificate(programs.program("openssl"), tmp_path)
    keys = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    keys.load_cert_chain(tmp_path / "cert", tmp_path / "key")
    Server.connections = 0
    with ThreadingHTTPServer(("127.0.0.1", 0), Server) as here:
        here.daemon_threads = True
        here.socket = keys.wrap_socket(here.socket, server_side=True)
        threading.Thread(target=here.serve_forever, daemon=True).start()
        yield here.server_address[1], str(tmp_path / "cert")
        here.shutdown()


def test_a_connection_is_reused_until_the_server_closes_it(server: tuple[int, str]) -> None:
    api = Api(server[0], "secret", server[1])
    for _ in range(3):
        assert api.list("pods") == [pod("a")]
    assert Server.connections == 1
    for _ in range(2):
        assert api.list("nodes") == [pod("a")]
    assert Server.connections == 2
    api.close()


def test_a_refusal_includes_the_servers_message(server: tuple[int, str]) -> None:
    api = Api(server[0], "wrong", server[1])
    with pytest.raises(ApiError, match="who are you") as refused:
        api.list("pods")
    assert refused.value.status == 401
    api.close()


def test_a_failed_handshake_is_retried() -> None:
    with socket.create_server((HOST, 0)) as listener:
        threading.Thread(
            target=lambda: [listener.accept()[0].close() for _ in "12"], daemon=True
        ).start()
        line = HttpConnection(listener.getsockname()[1], ssl.create_default_context())
        for _ in range(2):
            with pytest.raises((ssl.SSLError, ConnectionError)):
                line.open(60)


@pytest.mark.long
def test_follow_yields_all_objects_after_each_change(server: tuple[int, str]) -> None:
    api = Api(server[0], "secret", server[1])
    seen = api.follow("pods")
    assert [sorted(next(seen)) for _ in range(4)] == [["a"], ["a", "b"], ["b"], ["a"]]
    Server.refusals = 1
    assert [sorted(next(seen)) for _ in range(3)] == [["a"], ["a", "b"], ["b"]]
    seen.close()
    api.close()


def test_a_pod_may_respond_with_a_nonstandard_status_code() -> None:
    class Pod(Server):
        def do_GET(self) -> None:
            self.send_response(599)
            self.end_headers()
            self.close_connection = True

    with ThreadingHTTPServer((HOST, 0), Pod) as here:
        threading.Thread(target=here.serve_forever, daemon=True).start()
        with pytest.raises(Refused, match=r"^599$"):
            WebSession(here.server_address[1]).execute(Read(), 10)
        here.shutdown()
