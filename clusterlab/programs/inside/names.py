"""Name resolution, which knows only the nodes of the cluster and `localhost`."""

import _socket
from collections.abc import Callable
from functools import partial
from ipaddress import IPv6Address
from typing import Any

from clusterlab.programs.inside.network import ANY, ANY_IPV6, BROADCAST, LOOPBACK, Network
from clusterlab.programs.inside.tcp import Address

_SPECIAL = {"": ANY, "localhost": LOOPBACK, "<broadcast>": BROADCAST[0]}
_PROTOCOLS = {_socket.SOCK_STREAM: _socket.IPPROTO_TCP, _socket.SOCK_DGRAM: _socket.IPPROTO_UDP}


def resolve(network: Network, host: str | bytes) -> str:
    """Return the IP address of a host."""
    name = host.decode() if isinstance(host, bytes) else host
    try:
        known = network.ip_of.get(name) or _SPECIAL.get(name)
        return known or _socket.inet_ntoa(_socket.inet_aton(name))
    except OSError:
        raise _socket.gaierror(_socket.EAI_NONAME, "Name or service not known") from None


def _parse_ipv6(host: str | bytes | None) -> IPv6Address | None:
    try:
        return IPv6Address(host.decode() if isinstance(host, bytes) else host)
    except ValueError:
        return None


def in_family(family: int, address: Address) -> Any:
    """Return an address as a socket reports it. IPv6 uses IPv4-mapped addresses (RFC 3493, 3.7)."""
    if family != _socket.AF_INET6:
        return "" if family == _socket.AF_UNIX else address  # a socket pair has no names
    ip, port = address
    return ANY_IPV6 if ip in (ANY, ANY_IPV6) else f"::ffff:{ip}", port, 0, 0


def resolve_address(network: Network, family: int, address: Any) -> Address | None:
    """Return the IPv4 address for the argument of `bind` or `connect`, or None if it has none."""
    if family == _socket.AF_INET6 and isinstance(address, tuple) and 2 <= len(address) <= 4:
        ip = _parse_ipv6(address[0])
        if ip is not None and ip.ipv4_mapped is None and not ip.is_unspecified:
            return None
        address = (address[0] if ip is None else str(ip.ipv4_mapped or ANY), address[1])
    if not isinstance(address, tuple) or len(address) != 2 or not isinstance(address[1], int):
        raise TypeError(f"AF_INET address must be a pair (host, port), not {address!r}")
    if not 0 <= address[1] <= 65_535:
        raise OverflowError("port must be 0-65535.")
    return resolve(network, address[0]), address[1]


def _port_number(port: str | bytes | int | None) -> int:
    name = port.decode() if isinstance(port, bytes) else port or 0
    try:
        is_service = isinstance(name, str) and not name.isdigit()
        return _socket.getservbyname(str(name)) if is_service else int(name)
    except OSError:
        raise _socket.gaierror(_socket.EAI_SERVICE, "Unknown service") from None


def _getaddrinfo(
    network: Network,
    host: str | bytes | None,
    port: str | bytes | int | None,
    family: int = 0,
    kind: int = 0,
    proto: int = 0,
    flags: int = 0,
) -> list[tuple[int, int, int, str, tuple[Any, ...]]]:
    if family not in (_socket.AF_UNSPEC, _socket.AF_INET, _socket.AF_INET6):
        raise _socket.gaierror(_socket.EAI_FAMILY, "ai_family not supported")
    name = host.decode() if isinstance(host, bytes) else host
    if host is None and port is None:
        raise _socket.gaierror(_socket.EAI_NONAME, "Name or service not known")
    address: tuple[Any, ...]
    if family != _socket.AF_INET and _parse_ipv6(name) is not None:
        family, address = _socket.AF_INET6, (name, _port_number(port), 0, 0)
    else:
        needs_ipv6 = name and family == _socket.AF_INET6 and not flags & _socket.AI_V4MAPPED
        is_name = name in network.ip_of or name in _SPECIAL
        if needs_ipv6 or (is_name and flags & _socket.AI_NUMERICHOST):
            raise _socket.gaierror(_socket.EAI_NONAME, "Name or service not known")
        default = ANY if flags & _socket.AI_PASSIVE else LOOPBACK
        ip = default if name is None else resolve(network, name)
        family, address = family or _socket.AF_INET, in_family(family, (ip, _port_number(port)))
    kinds = [kind] if kind else [each for each in _PROTOCOLS if proto in (0, _PROTOCOLS[each])]
    return [(family, each, _PROTOCOLS.get(each, 0), "", address) for each in kinds]


def _host_entry(network: Network, host: str) -> tuple[str, list[str], list[str]]:
    ip = resolve(network, host)
    return network.name_of.get(ip, "localhost"), [], [ip]


def resolvers(network: Network) -> dict[str, Callable[..., Any]]:
    """Return the replacements for the functions of `_socket` that look up names."""
    return {
        "gethostname": lambda: network.name,
        "gethostbyname": partial(resolve, network),
        "gethostbyname_ex": partial(_host_entry, network),
        "gethostbyaddr": partial(_host_entry, network),
        "getaddrinfo": partial(_getaddrinfo, network),
        "getnameinfo": lambda address, _flags: (address[0], str(address[1])),
    }
