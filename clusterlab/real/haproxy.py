"""HAProxy in front of web servers, to show how a failure affects clients (docs.haproxy.org/2.8)."""

import csv
import shlex
import socket
import sys
from http.client import OK, responses
from typing import Any, ClassVar

from clusterlab.core.display.shell import curl_command
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Read
from clusterlab.real import web
from clusterlab.real.clients import Caller, Refused, Session
from clusterlab.real.cluster import Access, ServerCluster
from clusterlab.real.ports import HOST, NO_ANSWER, free_port, get
from clusterlab.real.programs import program

BALANCER: NodeId = "lb"


class WebSession(Session):
    """An HTTP client that opens a new connection for each request, as many simple clients do."""

    def __init__(self, port: int) -> None:
        self._port = port

    def execute(self, operation: Message, limit_s: float) -> str:
        """Run a Read and return the responding server's name. An HTTP error counts as refused."""
        if not isinstance(operation, Read):
            raise Refused(f"this client has no operation {operation!r}")
        try:
            status, text = get(self._port, limit_s=limit_s)
        except NO_ANSWER as error:
            raise Refused(f"no answer: {error}") from error
        if status != OK:
            raise Refused(f"{status} {responses.get(status, '')}".strip())
        return text


class HaproxyCluster(ServerCluster):
    """A load balancer named lb, and web servers named w1, w2, ...

    It also takes the arguments of `ServerCluster`.

    Args:
        size: The number of web servers.
        check: The health check settings for each server, in HAProxy's syntax.
        options: Extra lines for the backend configuration, such as `option redispatch 1`.
    """

    system: ClassVar[str] = "haproxy"
    # A proxy would accept connections for a crashed server, which would fool the health checks.
    network_faults_error: ClassVar[str] = (
        "Network faults aren't supported between HAProxy and its servers. Instead, kill a server "
        "(connections are refused) or pause it (connections hang)."
    )

    def __init__(
        self,
        size: int = 3,
        *,
        check: str = "inter 2s fall 3 rise 2",
        options: tuple[str, ...] = (),
        **common: Any,
    ) -> None:
        self.webs = tuple(f"w{i}" for i in range(1, size + 1))
        self._check, self._options = check, options
        self._port = {name: free_port() for name in (BALANCER, *self.webs)}
        super().__init__((BALANCER, *self.webs), **common)

    def _check_installed(self) -> None:
        self._program = program("haproxy", self.programs)

    def _tiers(self) -> list[list[NodeId]]:
        return [[BALANCER], [*self.webs]]

    def _start_all(self) -> None:
        self._launch((*self.webs, BALANCER))

    def _start(self, name: NodeId) -> None:
        if name != BALANCER:
            named = {"POD_NAME": name, "PORT": str(self._port[name])}
            self.members.start(name, [sys.executable, "-I", "-S", web.__file__], named)
            return
        servers = [f"server {n} {HOST}:{self._port[n]} check {self._check}" for n in self.webs]
        lines = [
            "global",
            "stats socket unix@admin.sock",
            "defaults",
            "mode http",
            "retries 3",
            "timeout connect 1s",
            "timeout client 10s",
            "timeout server 2s",
            "frontend all",
            f"bind {HOST}:{self._port[name]}",
            "default_backend web",
            "backend web",
            *self._options,
            *servers,
        ]
        (self.members.folder[name] / "haproxy.cfg").write_text("\n".join(lines) + "\n")
        self.members.start(name, [self._program, "-db", "-f", "haproxy.cfg"])

    def server_health(self) -> dict[NodeId, str]:
        """Return HAProxy's view of each server's health, such as `UP`, `UP 2/3` or `DOWN`."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(1)
            connection.connect(str(self.members.folder[BALANCER] / "admin.sock"))
            connection.sendall(b"show stat\n")
            output = b"".join(iter(lambda: connection.recv(65536), b"")).decode()
        rows = csv.DictReader(output.removeprefix("# ").splitlines())
        return {row["svname"]: row["status"] for row in rows if row["svname"] in self.webs}

    def _access_to(self, name: NodeId | None) -> Access:
        check_name(name := BALANCER if name is None else name, self.servers)
        url = f"http://{HOST}:{self._port[name]}"
        return Access(url, shlex.split(curl_command(url)))

    def _status(self, name: NodeId) -> dict[str, Any]:
        seen = self.server_health()
        if name == BALANCER:
            up = sum(status.startswith("UP") for status in seen.values())
            return {"role": "balancer", "epoch": 0, "label": f"{up} of {len(seen)} up"}
        return {"role": "server", "epoch": 0, "label": f"marked {seen[name].lower()}"}

    def is_ready(self) -> bool:
        """Return whether every web server responds through the load balancer.

        :meta private:
        """
        session = WebSession(self._port[BALANCER])
        return {session.execute(Read(), 1) for _ in self.webs} == set(self.webs)

    def _session(self, client: Caller) -> WebSession:
        at = client.at or BALANCER
        return WebSession(self.proxies.open(at, self._port[at], client.id))
