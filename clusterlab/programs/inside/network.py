"""A node's addresses and ports, and the routing of its packets.

The nodes have the addresses 10.0.0.1, 10.0.0.2 and so on, and their names resolve to those. Packets
for the node itself never leave the process, so no fault affects them.
"""

import errno
import os
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field
from random import Random

from clusterlab.programs.inside.clock import Clock
from clusterlab.programs.inside.tcp import Address, Connection
from clusterlab.programs.wire import Datagram, Packet, Segment

ANY, LOOPBACK = "0.0.0.0", "127.0.0.1"
ANY_IPV6 = "::"
"""Nothing arrives at a port with this address, because the network carries only IPv4."""
BROADCAST = ("255.255.255.255", "10.0.0.255")
EPHEMERAL_PORTS = range(32_768, 61_000)
DATAGRAMS_MAX = 256
"""Further datagrams are dropped until the program reads some."""


def os_error(code: int) -> OSError:
    """Return the exception that a system call raises for an error number."""
    return OSError(code, os.strerror(code))


def is_group(ip: str) -> bool:
    """Whether an address is a broadcast or multicast address."""
    return ip in BROADCAST or (ip != ANY_IPV6 and 224 <= int(ip.partition(".")[0]) < 240)


@dataclass(eq=False)
class Port:
    """A bound port, with the connections or the datagrams that wait for the program."""

    address: Address
    is_shared: bool = False
    """Whether other sockets may bind to the same address, if they allow it too."""
    is_reusable: bool = False
    """Whether the same holds as long as none of them listens (`SO_REUSEADDR`)."""
    is_listening: bool = False
    is_shut_down: bool = False
    error: int = 0
    """The error that the program hasn't been told yet."""
    arrivals: int = 0
    peer: Address | None = None
    """For UDP, the only address from which datagrams are accepted."""
    connections: deque[Connection] = field(default_factory=deque)
    datagrams: deque[tuple[Datagram, Address]] = field(default_factory=deque)

    def is_reachable_from(self, ip: str) -> bool:
        """Whether the port was bound to an interface on which packets from `ip` arrive."""
        own = self.address[0]
        if own == ANY_IPV6 or is_group(own):
            return False
        return not own.startswith("127.") or ip.startswith("127.")

    def conflicts_with(self, other: Port) -> bool:
        """Whether two ports with the same number can't both be bound."""
        ips = {self.address[0], other.address[0]}
        overlaps = len(ips) == 1 or (ANY in ips and ANY_IPV6 not in ips)
        is_reused = self.is_reusable and other.is_reusable and not other.is_listening
        return overlaps and not is_reused and not (self.is_shared and other.is_shared)


class Network:
    """The network stack of one node."""

    def __init__(self, clock: Clock, hosts: Sequence[str]) -> None:
        self._clock = clock
        self.ip_of = {name: f"10.0.0.{number}" for number, name in enumerate(hosts, 1)}
        self.name_of = {ip: name for name, ip in self.ip_of.items()}
        self.name, self.ip = "localhost", LOOPBACK
        self._random = Random(0)
        self.tcp_ports: dict[int, list[Port]] = {}
        self.udp_ports: dict[int, list[Port]] = {}
        self._connections: dict[tuple[int, Address, int], Connection] = {}
        self._time_wait: dict[int, Connection] = {}
        self._outbox: list[Packet] = []
        self._local: deque[tuple[str, Segment | Datagram]] = deque()

    def boot(self, name: str, seed: int) -> None:
        """Become a particular node."""
        self.name, self.ip, self._random = name, self.ip_of[name], Random(f"network {seed}")

    def is_local(self, ip: str) -> bool:
        """Whether an address is one of this node's."""
        return ip in (self.ip, ANY) or ip.startswith("127.")

    def source_for(self, ip: str) -> str:
        """Return the address from which packets for `ip` are sent."""
        return LOOPBACK if ip.startswith("127.") else self.ip

    def bind(
        self, ports: dict[int, list[Port]], address: Address, *, is_shared: bool, is_reusable: bool
    ) -> Port:
        """Reserve a port, or any free one if its number is 0."""
        ip, number = address
        if not (self.is_local(ip) or is_group(ip) or ip == ANY_IPV6):
            raise os_error(errno.EADDRNOTAVAIL)
        if not number:
            while ports.get(number := self._random.choice(EPHEMERAL_PORTS)):
                pass
        port, others = Port((ip, number), is_shared, is_reusable), ports.get(number, [])
        if address[1] and ports is self.tcp_ports:
            others = others + self._held_by_connections(number)
        if any(map(port.conflicts_with, others)):
            raise os_error(errno.EADDRINUSE)
        ports.setdefault(number, []).append(port)
        return port

    def _held_by_connections(self, number: int) -> list[Port]:
        """Return a port for each connection that uses a number, even after its listener's end."""
        return [
            Port(each.local, is_reusable=each.is_reusable)
            for each in (*self._connections.values(), *self._time_wait.values())
            if each.local[1] == number
            and (each.state != "closed" or each.time_wait_end_ns > self._clock.now_ns)
        ]

    def listen(self, port: Port) -> None:
        """Start to accept connections."""
        others = self.tcp_ports[port.address[1]]
        if any(port.conflicts_with(other) for other in others if other is not port):
            raise os_error(errno.EADDRINUSE)
        port.is_listening = True

    def connect(self, port: int, remote: Address) -> Connection:
        """Start a TCP handshake."""
        if not self.is_local(remote[0]) and remote[0] not in self.name_of:
            raise os_error(errno.ENETUNREACH)
        return self._open(port, remote, (self._new_number(), 0))

    def send_datagram(self, ip: str, datagram: Datagram) -> None:
        """Send a datagram to one node, or to all of them."""
        if is_group(ip):
            for target in self.name_of:
                self._emit(target, datagram._replace(group=ip))
        else:
            self._emit(ip, datagram)
        self.deliver_locally()

    def _new_number(self) -> int:
        return self._random.randrange(1, 2**32)

    def _open(self, port: int, remote: Address, number: tuple[int, int]) -> Connection:
        local = (self.source_for(remote[0]), port)
        connection = Connection(self._clock, self._emit, (local, remote), number)
        self._connections[port, remote, number[0]] = connection
        return connection

    def _emit(self, ip: str, content: Segment | Datagram) -> None:
        if self.is_local(ip):
            self._local.append((self.source_for(ip), content))
        elif ip in self.name_of:
            self._outbox.append(Packet(self.name_of[ip], content))

    def receive(self, ip: str, content: Segment | Datagram) -> None:
        """Hand a packet from `ip` to its connection or port."""
        if isinstance(content, Segment):
            self._receive_segment((ip, content.src_port), content)
            return
        source, bound = (ip, content.src_port), self.udp_ports.get(content.dst_port, ())
        ports = [port for port in bound if port.peer in (None, source)]
        if content.group:
            ports = [port for port in ports if port.address[0] in (ANY, content.group)]
        else:
            ports = [best] if (best := self._best_match(ports, ip)) else []
            if not ports and self.is_local(ip):
                self._report_closed_port(content)
        for port in ports:
            if len(port.datagrams) < DATAGRAMS_MAX:
                port.datagrams.append((content, source))
                port.arrivals += 1

    def _report_closed_port(self, datagram: Datagram) -> None:
        """Tell a connected sender on this node. ICMP doesn't pass between nodes."""
        for port in self.udp_ports.get(datagram.src_port, ()):
            if port.peer and port.peer[1] == datagram.dst_port and self.is_local(port.peer[0]):
                port.error = errno.ECONNREFUSED

    def _best_match(self, ports: list[Port], ip: str) -> Port | None:
        """Return the most specific port for a packet from `ip`, and the newest among equals."""
        return max(
            (port for port in reversed(ports) if port.is_reachable_from(ip)),
            key=lambda port: (port.peer is not None, port.address[0] == self.source_for(ip)),
            default=None,
        )

    def _receive_segment(self, source: Address, segment: Segment) -> None:
        bound = self.tcp_ports.get(segment.dst_port, ())
        port = self._best_match([each for each in bound if each.is_listening], source[0])
        connection = self._connections.get((segment.dst_port, source, segment.connection[0]))
        if connection is not None and connection.state != "closed" and connection.accepts(segment):
            was_accepting = connection.state == "accepting"
            connection.receive(segment)
            if was_accepting and connection.was_open:
                if port is None:
                    connection.reset()
                else:
                    port.connections.append(connection)
                    port.arrivals += 1
        elif segment.flag == "SYN" and port is not None:
            self._open(segment.dst_port, source, (segment.connection[0], self._new_number()))
        elif segment.flag != "RST":
            reset = Segment("RST", segment.dst_port, segment.src_port, segment.connection)
            self._emit(source[0], reset)

    def deliver_locally(self) -> None:
        """Exchange packets between this node's own sockets until none are left."""
        while True:
            for connection in list(self._connections.values()):
                if self.is_local(connection.remote[0]):
                    connection.transmit()
            if not self._local:
                return
            while self._local:
                self.receive(*self._local.popleft())

    def take_packets(self) -> tuple[Packet, ...]:
        """Return the packets for other nodes. Writes since the last call share segments."""
        for key, connection in list(self._connections.items()):
            connection.transmit()
            if connection.state == "closed":
                del self._connections[key]
                if connection.time_wait_end_ns:
                    self._time_wait[connection.local[1]] = connection
        packets, self._outbox = tuple(self._outbox), []
        return packets

    def deadlines_ns(self) -> list[int]:
        """Return the times at which the connections' timers are due."""
        deadlines = (connection.deadline_ns() for connection in self._connections.values())
        return [deadline for deadline in deadlines if deadline is not None]

    def run_timers(self) -> None:
        """Handle the timers that are due."""
        for connection in self._connections.values():
            deadline = connection.deadline_ns()
            if deadline is not None and deadline <= self._clock.now_ns:
                connection.on_timer()
        self.deliver_locally()
