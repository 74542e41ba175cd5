"""The addresses at which phones may reach this machine, and the address that a guest has."""

import ipaddress
import re
import socket
from contextlib import suppress

import psutil

_ELSEWHERE = ("192.0.2.1", 9)
"""An address that is reserved for documentation, so only the default route leads there."""


def own_addresses(host: str) -> dict[str, str]:
    """Return the addresses of a server on `host` with their adapters' names, the best one first."""
    if not ipaddress.ip_address(socket.gethostbyname(host)).is_unspecified:
        return {host: ""}
    found = {}
    # Connecting a UDP socket only chooses a route, and sends nothing. There may be no such route.
    with suppress(OSError), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.connect(_ELSEWHERE)
        found[probe.getsockname()[0]] = ""
    down = {name for name, stats in psutil.net_if_stats().items() if not stats.isup}
    for name, entries in psutil.net_if_addrs().items():
        own = [ipaddress.ip_address(e.address) for e in entries if e.family == socket.AF_INET]
        # On WSL, the loopback adapter also has the address 10.255.255.254.
        if name not in down and not any(address.is_loopback for address in own):
            found |= {str(address): name for address in own if not address.is_link_local}
    found.pop("0.0.0.0", None)  # Windows may not have chosen yet
    return found or {socket.gethostname(): ""}


def guest_address(peer: str, forwarded_for: str, proxy: str | None) -> str:
    """Return the address from which a request has really come.

    Anybody can send `X-Forwarded-For`, so it counts only if there is a `proxy`, and the peer is
    this machine or has the address `proxy`. Only its last entry was written by the proxy.
    """
    with suppress(ValueError):
        if proxy and (peer == proxy or ipaddress.ip_address(peer).is_loopback):
            last = forwarded_for.rpartition(",")[2].strip()
            without_port = re.sub(r"^\[(.*)\](?::\d+)?$|^([\d.]+):\d+$", r"\1\2", last)
            return str(ipaddress.ip_address(without_port))
    return peer
