"""A container's startup, readiness and liveness probes, and their network checks."""

import socket
import time
from collections.abc import Callable
from contextlib import closing

from clusterlab.real.kubernetes.api import Object
from clusterlab.real.ports import HOST, NO_ANSWER, HttpConnection


class Probe:
    """A periodic check whose result changes after enough consecutive successes or failures.

    Args:
        spec: The probe, as written in the pod's spec.
        check: Runs the probe's action with a timeout in seconds, and returns whether it succeeded.
    """

    def __init__(self, spec: Object, check: Callable[[Object, float], bool]) -> None:
        self.spec, self._check = spec, check
        self.result: bool | None = None
        """None until the success or failure threshold is first reached."""
        self._due_s = time.monotonic() + spec.get("initialDelaySeconds", 0)
        self._successes = self._failures = 0

    def poll(self) -> bool | None:
        """Run the check if it is due, and return the current result."""
        if time.monotonic() >= self._due_s:
            self._due_s = time.monotonic() + self.spec.get("periodSeconds", 10)
            if self._check(self.spec, self.spec.get("timeoutSeconds", 1)):
                self._successes, self._failures = self._successes + 1, 0
            else:
                self._successes, self._failures = 0, self._failures + 1
            if self._successes >= self.spec.get("successThreshold", 1):
                self.result = True
            elif self._failures >= self.spec.get("failureThreshold", 3):
                self.result = False
        return self.result


def accepts_connections(port: int, timeout_s: float) -> bool:
    """The `tcpSocket` action: whether a connection can be opened."""
    try:
        socket.create_connection((HOST, port), timeout_s).close()
    except OSError:
        return False
    return True


def answers_http(port: int, action: Object, timeout_s: float) -> bool:
    """The `httpGet` action: whether the response has a status below 400."""
    headers = {header["name"]: header["value"] for header in action.get("httpHeaders", ())}
    path = "/" + action.get("path", "").removeprefix("/")
    try:
        with closing(HttpConnection(port)) as connection:
            connection.open(timeout_s)
            return connection.ask("GET", path, headers=headers)[0] < 400
    except (*NO_ANSWER, ValueError):  # ValueError: a header that can't be sent
        return False
