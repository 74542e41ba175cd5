"""A tiny web server that responds with its name. It runs behind HAProxy and as the default pod.

It handles one request per connection, and is kept small because many instances run at once.

| variable | meaning |
|---|---|
| `POD_NAME`, `PORT` | the response body, and the port to listen on |
| `START_S` | the number of seconds after startup during which requests get a 503 |
| `WORK_MS` | the processing time per request |
| `DATABASE` | a loopback port that `/healthy` checks before it responds |
"""

import os
import socket
import threading
import time
from contextlib import suppress

HOST = "127.0.0.1"
READY_AT = time.monotonic() + float(os.environ.get("START_S", "0"))


def is_database_up() -> bool:
    """Return whether the database responds within half a second."""
    try:
        with socket.create_connection((HOST, int(os.environ["DATABASE"])), 0.5) as connection:
            connection.settimeout(0.5)
            connection.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return bool(connection.recv(1))
    except OSError:
        return False


def handle_request(connection: socket.socket) -> None:
    """Handle one request."""
    with suppress(OSError), connection:  # a TCP health check connects without sending a request
        path = (connection.recv(4096).split() or [b"", b""])[1:2]
        healthy = time.monotonic() >= READY_AT
        if path == [b"/healthy"]:
            healthy = "DATABASE" not in os.environ or is_database_up()
        elif healthy:
            time.sleep(float(os.environ.get("WORK_MS", "0")) / 1000)
        text = os.environ.get("POD_NAME", "").encode() if healthy else b"not now"
        head = b"200 OK" if healthy else b"503 Service Unavailable"
        connection.sendall(b"HTTP/1.0 %s\r\nContent-Length: %d\r\n\r\n%s" % (head, len(text), text))


def serve() -> None:
    """Serve requests until the process is killed."""
    with socket.create_server((HOST, int(os.environ["PORT"])), backlog=128) as listener:
        while True:
            connection, _ = listener.accept()
            connection.settimeout(5)
            threading.Thread(target=handle_request, args=(connection,), daemon=True).start()


if __name__ == "__main__":
    serve()
