"""One end of a TCP connection, over a network that loses, duplicates and reorders segments.

This follows RFC 9293 as far as a program can observe it: a three-way handshake, an ordered stream
without duplicates, flow control, half-closed connections, resets, keepalive, and retransmission
with exponential backoff until a timeout. The timeouts are Linux's defaults. Congestion control is
reduced to slow start, and the TIME-WAIT state only keeps a port from being bound again.
"""

import errno
from collections.abc import Callable
from typing import Any, Literal, NamedTuple

from clusterlab.programs.inside.clock import Clock
from clusterlab.programs.wire import Segment

SEGMENT_BYTES_MAX = 1_460
BUFFER_BYTES = 128 * 1024
INITIAL_FLIGHT_BYTES = 10 * SEGMENT_BYTES_MAX
HANDSHAKE_TIMEOUT_S, RETRANSMISSION_TIMEOUT_S, BACKOFF_MAX_S = 1.0, 0.2, 120.0
HANDSHAKE_RETRIES, DATA_RETRIES = 6, 15
TIME_WAIT_S = 60

Address = tuple[str, int]


class Keepalive(NamedTuple):
    """When to probe an idle connection, and how many probes may go unanswered."""

    idle_s: float
    interval_s: float
    probes: int


class Connection:
    """The state of one end. The network calls `receive`, `on_timer` and `transmit`."""

    def __init__(
        self,
        clock: Clock,
        emit: Callable[[str, Segment], None],
        addresses: tuple[Address, Address],
        number: tuple[int, int],
    ) -> None:
        self._clock, self._emit_to = clock, emit
        self.local, self.remote = addresses
        self.number = number
        self.state: Literal["connecting", "accepting", "open", "closed"]
        self.state = "accepting" if number[1] else "connecting"
        self.error = 0
        """The error that the program hasn't been told yet."""
        self.was_open = False
        self.is_abandoned = False
        """Whether the program has closed its socket."""
        self.keepalive: Keepalive | None = None
        self.user_timeout_s = 0.0
        """How long data may stay unacknowledged (`TCP_USER_TIMEOUT`), or 0 for the default."""
        self.is_reusable = False
        """Whether a socket with `SO_REUSEADDR` may bind to this connection's port."""
        self.time_wait_end_ns = 0

        self.outgoing = bytearray()
        """The bytes that the other end hasn't acknowledged."""
        self.is_shut_down = self._is_fin_acked = self._has_closed_first = False
        self._acked = self._sent = self._window_end = 0
        self._flight_max = INITIAL_FLIGHT_BYTES

        self.incoming = bytearray()
        self.has_ended = False
        """Whether the other end's FIN has arrived, after all of its data."""
        self._received = self._offered_window_end = 0
        self._early: dict[int, Segment] = {}
        self._owes_ack = False

        self._retry_ns: int | None = None
        self._backoffs = self._unanswered = 0
        self._heard_ns = self._waiting_since_ns = clock.now_ns

    # --- Sending ---

    def transmit(self) -> None:
        """Send whatever is due, and start the retransmission timer if a reply is expected."""
        if self.state == "closed":
            return
        if self.state == "open":
            self._transmit_stream()
        elif self._retry_ns is None:
            self._emit("SYN" if self.state == "connecting" else "SYN-ACK")
        if self.has_ended and self._is_fin_acked:
            self.state = "closed"
            self.time_wait_end_ns = self._clock.after(TIME_WAIT_S) if self._has_closed_first else 0
        elif self._retry_ns is None and self._awaits_ack():
            if not self._backoffs:
                self._waiting_since_ns = self._clock.now_ns
            first_s = RETRANSMISSION_TIMEOUT_S if self.was_open else HANDSHAKE_TIMEOUT_S
            self._retry_ns = self._clock.after(min(BACKOFF_MAX_S, first_s * 2**self._backoffs))

    def _transmit_data(self) -> None:
        limit = min(self._window_end, self._acked + min(len(self.outgoing), self._flight_max))
        while (size := min(SEGMENT_BYTES_MAX, limit - self._sent)) > 0:
            start = self._sent - self._acked
            self._emit("ACK", bytes(self.outgoing[start : start + size]))
            self._sent += size

    def _transmit_stream(self) -> None:
        self._transmit_data()
        end = self._acked + len(self.outgoing)
        if self.is_shut_down and self._sent == end and not self._is_fin_acked:
            self._has_closed_first |= not self.has_ended
            self._emit("FIN")
            self._sent += 1
        has_new_room = self._own_window_end() - self._offered_window_end >= BUFFER_BYTES // 2
        if self._owes_ack or has_new_room:
            self._emit("ACK")

    def _awaits_ack(self) -> bool:
        awaits_fin_ack = self.is_shut_down and not self._is_fin_acked
        return self.state != "open" or bool(self.outgoing) or awaits_fin_ack

    def _own_window_end(self) -> int:
        return self._received + BUFFER_BYTES - len(self.incoming)

    def _emit(self, flag: Any, data: bytes = b"") -> None:
        self._owes_ack, self._offered_window_end = False, self._own_window_end()
        ports, counts = (self.local[1], self.remote[1]), (self._sent, self._received)
        segment = Segment(flag, *ports, self.number, *counts, self._offered_window_end, data)
        self._emit_to(self.remote[0], segment)

    def reset(self, error: int = 0) -> None:
        """End the connection at once, and tell the other end."""
        if self.state == "open":
            self._transmit_data()  # a real kernel would have sent these bytes during `send`
        if self.state != "closed":
            self._emit("RST")
            self._fail(error)

    def _fail(self, error: int) -> None:
        self.state, self.error = "closed", error
        self.outgoing.clear()

    # --- Receiving ---

    @property
    def arrivals(self) -> int:
        """A count that grows whenever something new can be read."""
        return self._received

    def accepts(self, segment: Segment) -> bool:
        """Whether a segment belongs to this connection, and not to an earlier attempt."""
        if self.state == "connecting":
            return segment.flag in ("SYN-ACK", "RST")
        return segment.flag == "SYN" or segment.connection == self.number

    def receive(self, segment: Segment) -> None:
        """Handle a segment that `accepts` has approved."""
        if segment.flag == "SYN":  # a duplicate
            return
        self._heard_ns, self._unanswered = self._clock.now_ns, 0
        if segment.flag == "RST":
            self._on_reset()
            return
        if self.state != "open":
            self.state, self.was_open, self.number = "open", True, segment.connection
            self._retry_ns, self._backoffs = None, 0
        self._window_end = max(self._window_end, segment.window_end)
        if segment.ack > self._acked:
            self._on_progress(segment.ack)
        self._owes_ack |= segment.flag != "ACK" or bool(segment.data)
        is_new = segment.seq + len(segment.data) > self._received
        if segment.data and is_new and self.is_abandoned:
            self.reset()
        elif segment.data or segment.flag == "FIN":
            self._early[segment.seq] = segment
            self._deliver_in_order()

    def _on_reset(self) -> None:
        if self.state == "connecting":
            self._fail(errno.ECONNREFUSED)
        elif not self.has_ended:
            self._fail(errno.ECONNRESET)
        else:
            self._fail(0 if self.is_shut_down else errno.EPIPE)

    def _on_progress(self, ack: int) -> None:
        count = ack - self._acked
        self._is_fin_acked = count > len(self.outgoing)
        del self.outgoing[:count]
        self._acked, self._sent = ack, max(self._sent, ack)
        self._flight_max += count
        self._retry_ns, self._backoffs = None, 0

    def _deliver_in_order(self) -> None:
        while self._early and (seq := min(self._early)) <= self._received:
            segment = self._early.pop(seq)
            new = segment.data[self._received - seq :]  # a retransmission may overlap
            self.incoming += new
            self._received += len(new)
            if segment.flag == "FIN" and not self.has_ended:
                self.has_ended = True
                self._received += 1

    # --- Timers ---

    def deadline_ns(self) -> int | None:
        """Return the time at which `on_timer` is due."""
        if self.state == "closed":
            return None
        if self._retry_ns is not None:
            return min(self._retry_ns, self._give_up_ns() or self._retry_ns)
        if self.keepalive is None:
            return None
        idle_s = self.keepalive.idle_s + self._unanswered * self.keepalive.interval_s
        return self._heard_ns + round(idle_s * 1e9)

    def _give_up_ns(self) -> int | None:
        since_ns = self._heard_ns if self._retry_ns is None else self._waiting_since_ns
        return since_ns + round(self.user_timeout_s * 1e9) if self.user_timeout_s else None

    def on_timer(self) -> None:
        """Retransmit or probe, or give up if the other end has been silent for too long."""
        retries = DATA_RETRIES if self.was_open else HANDSHAKE_RETRIES
        is_idle = self._retry_ns is None
        tries = self.keepalive.probes if is_idle and self.keepalive else retries
        if (give_up_ns := self._give_up_ns()) is None:
            is_over = self._unanswered >= tries
        else:
            is_over = self._clock.now_ns >= give_up_ns and (self._unanswered > 0 or not is_idle)
        if is_over:
            self._fail(errno.ETIMEDOUT)
            return
        self._unanswered += 1
        if self.was_open and (is_idle or self._window_end <= self._acked):
            self._emit("PROBE")
        if not is_idle:
            self._retry_ns, self._backoffs = None, min(self._backoffs + 1, DATA_RETRIES)
            self._sent, self._flight_max = self._acked, 2 * SEGMENT_BYTES_MAX
