"""Helpers for cases that run both on the real system and in a simulated node.

A case is a function whose name starts with `case_`, and which returns what it has observed. No
result may depend on timing, so a case waits for each event and checks only minimum durations.
"""

import errno
import select
import socket
import time

SHORT_S = 0.01
LOOPBACK = ("127.0.0.1", 0)


def outcome(function, *arguments, **options):
    """Return a call's result, or the name of its error."""
    try:
        return function(*arguments, **options)
    except Exception as error:  # noqa: BLE001 - the type is the result
        return errno.errorcode.get(getattr(error, "errno", None)) or type(error).__name__


def timed(function, *arguments, **options):
    """Return a call's outcome, and whether it took about `SHORT_S` or longer."""
    start = time.monotonic()
    return outcome(function, *arguments, **options), time.monotonic() - start > 0.9 * SHORT_S


def pair():
    """Return both ends of a TCP connection."""
    with socket.create_server(LOOPBACK) as listener:
        client = socket.create_connection(listener.getsockname())
        return client, listener.accept()[0]


def udp():
    s = socket.socket(type=socket.SOCK_DGRAM)
    s.bind(LOOPBACK)
    return s


def wait_until(file, mask=select.POLLIN):
    poll = select.poll()
    poll.register(file, mask)
    poll.poll()


def fill(s):
    """Send until the buffers are full, and return the number of bytes."""
    s.setblocking(False)
    total = 0
    while isinstance(sent := outcome(s.send, bytes(100_000)), int):
        total += sent
    return total
