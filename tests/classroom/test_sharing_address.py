"""The link to a shared cluster has an address that other devices can reach."""

import socket
from types import SimpleNamespace
from unittest.mock import MagicMock

import psutil
import pytest

from clusterlab.classroom.sharing.addresses import guest_address, own_addresses

ADAPTERS = {
    "lo": ["127.0.0.1", "10.255.255.254"],  # as on WSL
    "Ethernet 2": ["192.168.56.1"],
    "unplugged": ["198.51.100.3"],
    "eth1": ["169.254.3.4"],
    "Wi-Fi": ["192.0.2.7"],
}


@pytest.mark.parametrize(
    ("route", "order"),
    [(None, ["Wi-Fi", "Ethernet 2"]), (OSError("no default route"), ["Ethernet 2", "Wi-Fi"])],
)
def test_the_default_route_comes_first_and_nothing_is_sent(monkeypatch, route, order):
    addresses = {
        name: [SimpleNamespace(family=socket.AF_INET, address=address) for address in found]
        for name, found in ADAPTERS.items()
    }
    stats = {name: SimpleNamespace(isup=name != "unplugged") for name in ADAPTERS}
    monkeypatch.setattr(psutil, "net_if_addrs", lambda: addresses)
    monkeypatch.setattr(psutil, "net_if_stats", lambda: stats)
    opened, probe = MagicMock(), MagicMock(spec=["connect", "getsockname"])
    probe.connect.side_effect, probe.getsockname.return_value = route, ("192.0.2.7", 50000)
    opened.return_value.__enter__.return_value = probe
    monkeypatch.setattr(socket, "socket", opened)
    assert list(own_addresses("0.0.0.0").items()) == [(ADAPTERS[name][0], name) for name in order]
    opened.assert_called_once_with(socket.AF_INET, socket.SOCK_DGRAM)


@pytest.mark.parametrize(
    ("peer", "header", "proxy", "guest"),
    [
        ("127.0.0.1", "192.0.2.5, 192.0.2.6", "example.edu", "192.0.2.6"),
        ("127.0.0.1", "192.0.2.6:4711", "example.edu", "192.0.2.6"),
        ("192.0.2.9", "[2001:db8::1]:4711", "192.0.2.9", "2001:db8::1"),
        ("127.0.0.1", "unknown", "example.edu", "127.0.0.1"),
        ("127.0.0.1", "192.0.2.6", None, "127.0.0.1"),
        ("192.0.2.8", "192.0.2.6", "example.edu", "192.0.2.8"),
    ],
)
def test_only_a_declared_proxy_may_name_a_guests_address(peer, header, proxy, guest):
    assert guest_address(peer, header, proxy) == guest
