"""The shop's front: a page of seats in the notebook, and the same orders over HTTP."""

import threading
import weakref
from collections.abc import Mapping
from contextlib import suppress
from http import HTTPStatus
from typing import Any

import ipywidgets

from clusterlab._runtime.background import IN_BROWSER, BackgroundTask
from clusterlab._runtime.local_api import LocalApi
from clusterlab._runtime.locks import RLock
from clusterlab.core.cluster import BaseCluster, control_of
from clusterlab.core.display.markup import Markup, html
from clusterlab.core.display.shell import curl_command
from clusterlab.core.errors import ClusterlabError, ClusterStopped, OperationUnknown, ScenarioError
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Buy, Get
from clusterlab.core.trace import Trace
from clusterlab.protocols.client import Client
from clusterlab.views.panel import SavedPanel

SEATS, SEATS_PER_ROW = 12, 6
SEAT_MAX, NAME_MAX = 1_000_000, 40
CLIENT = "web"
GIVE_UP_MS = 3_000
REFRESH_S = 0.5
STOPPED = "This shop has been stopped. Start it again, and rerun this cell."
NO_ANSWER = (
    "The shop didn't answer, so the order may or may not go through. Is a majority of the "
    "servers up and connected?"
)


class Sales:
    """Follows who has each seat, from the sales of all clients. This adds nothing to the logs."""

    def __init__(self, cluster: BaseCluster) -> None:
        self._cluster: BaseCluster = weakref.proxy(cluster)
        self._start_over(None)

    def _start_over(self, trace: Trace | None) -> None:
        self._trace, self._events_read = trace, 0
        self._owners: dict[str, Any] = {}
        self._last_elected: NodeId | None = None
        self._has_committed = False
        """Until a new leader commits an entry of its own, it may not have applied every sale."""

    def owners(self) -> Mapping[str, Any]:
        """Return the owner of each seat that is sold, by the seat's key.

        The leader knows best, because an order can go through without an answer, and a ticket can
        be lost with the disks. Without a leader, only the tickets tell of new sales.
        """
        if (trace := self._cluster.trace) is not self._trace:  # the cluster was rewound
            self._start_over(trace)
        first, has_news = self._events_read, False
        for event in trace.events[first:]:
            self._events_read += 1
            if event.kind == "return":
                has_news = True
            elif event.kind == "note" and event.data["name"] == "leader":
                self._last_elected, self._has_committed = event.node, False
            elif event.kind == "note" and event.data["name"] == "commit":
                self._has_committed |= event.node == self._last_elected
                has_news = True
        if has_news:
            seats = self._seats_of_leader()
            self._owners = self._owners | self._tickets_since(first) if seats is None else seats
        return self._owners

    def _seats_of_leader(self) -> dict[str, Any] | None:
        leader = self._cluster.leader() if self._cluster.is_running else None
        if leader is None or leader != self._last_elected or not self._has_committed:
            return None
        seats = self._cluster.state(leader).get("machine")  # missing if it has just crashed
        return dict(seats) if isinstance(seats, Mapping) else None

    def _tickets_since(self, seq: int) -> dict[str, Any]:
        return {
            op.call.key: op.call.customer
            for op in self._cluster.history.ok()
            if isinstance(op.call, Buy) and op.value is True and (op.return_seq or 0) >= seq
        }


class Counter:
    """Takes the orders of the page and of the HTTP API, one at a time.

    It doesn't keep the cluster alive, so a cell that starts a new cluster ends the old one.
    """

    def __init__(self, cluster: BaseCluster) -> None:
        self._cluster, self._lock = weakref.ref(cluster), RLock()
        self.buttons: dict[int, ipywidgets.Button] = {}
        """The buttons that show who has a seat."""
        self._sales, self._refreshing = Sales(cluster), RLock()
        if CLIENT not in cluster.clients:
            client = Client(CLIENT, servers=cluster.servers, retry_ms=200, give_up_ms=GIVE_UP_MS)
            cluster.add_client(client)

    def buy(self, seat: int, customer: str) -> tuple[bool, str]:
        """Order a seat. Return whether it was sold to this order, and who has it now."""
        customer = customer.strip()
        if not (0 < len(customer) <= NAME_MAX and customer.isprintable()):
            raise ScenarioError(f"Give the customer's name, in at most {NAME_MAX} characters.")
        with self._lock:
            is_sold = bool(self._invoke(Buy(seat, customer)))
        owner = customer if is_sold else self.owner(seat)
        self.refresh()
        return is_sold, str(owner)

    def owner(self, seat: int) -> str | None:
        """Ask the cluster who has a seat."""
        with self._lock:
            owner: str | None = self._invoke(Get(Buy(seat, "").key))
        return owner

    def _invoke(self, operation: Message) -> Any:
        if (cluster := self._cluster()) is None:
            raise ScenarioError(STOPPED)
        try:
            return cluster.invoke(CLIENT, operation, 2 * GIVE_UP_MS)
        except OperationUnknown:
            raise OperationUnknown(NO_ANSWER) from None

    def refresh(self) -> bool:
        """Show the owner on each seat's button, and return whether the shop is still open."""
        if (cluster := self._cluster()) is None:
            return False
        with self._refreshing, suppress(ClusterlabError, OSError):  # the shop may be stopping
            owners = self._sales.owners()
            for seat, button in self.buttons.items():
                owner = owners.get(Buy(seat, "").key)
                button.description = str(seat) if owner is None else f"{seat} {owner}"
                button.button_style = "" if owner is None else "success"
        return cluster.is_running


class ShopApi(LocalApi):
    """`POST /seats/7` with a name buys that seat, and `GET /seats/7` says who has it."""

    def __init__(self, counter: Counter) -> None:
        super().__init__(0)
        self._counter = counter
        self.example = curl_command("-d", "Bob", f"{self.url}/seats/7")

    def respond(self, method: str, path: list[str], body: str) -> tuple[HTTPStatus, Any]:
        """Sell or look up a seat."""
        match method, path:
            case "GET", ["seats", seat]:
                return HTTPStatus.OK, {"owner": self._counter.owner(_number_of(seat))}
            case "POST", ["seats", seat]:
                is_sold, owner = self._counter.buy(_number_of(seat), body)
                status = HTTPStatus.OK if is_sold else HTTPStatus.CONFLICT
                return status, {"ticket": is_sold, "owner": owner}
        return HTTPStatus.NOT_FOUND, {"error": "No such request.", "try": self.example}

    def close(self) -> None:
        """Stop listening."""
        self.shutdown()
        self.server_close()


def _number_of(seat: str) -> int:
    if not (seat.isascii() and seat.isdecimal() and len(seat) < 10 and 0 < int(seat) <= SEAT_MAX):
        raise ScenarioError(f"A seat is a number from 1 to {SEAT_MAX:,}, as in /seats/7.")
    return int(seat)


def _serve(cluster: BaseCluster, counter: Counter) -> Markup:
    """Serve the HTTP API until the cluster stops, and return the instructions as HTML."""
    if IN_BROWSER:
        return html(t"On your own computer, you could also buy tickets with <code>curl</code>.")
    api = ShopApi(counter)
    threading.Thread(target=api.serve_forever, name="clusterlab-shop", daemon=True).start()
    control_of(cluster).at_stop(api.close)
    return html(t"Or, in a terminal:<br><code>{api.example}</code>")


class _Command(ipywidgets.HTML):  # type: ignore[misc]
    def static_html(self) -> Markup:
        """Save nothing, because the address works only while the cluster runs."""
        return Markup()


def open_shop(cluster: BaseCluster) -> ipywidgets.VBox:
    """Return a page on which you can buy seats from a cluster, and accept orders over HTTP too.

    The page shows who has each seat, also if another client bought it. It has a `curl` command with
    the address, which is on this machine's loopback interface, and is open until the cluster stops.
    """
    counter = Counter(cluster)
    name = ipywidgets.Text("Ada", description="Customer")
    answer = ipywidgets.HTML(_status("Click a seat to buy it."))

    def order(seat: int) -> None:
        answer.value = _status(f"Ordering seat {seat}…")
        try:
            is_sold, owner = counter.buy(seat, name.value)
            text = f"{owner} has the ticket for seat {seat}."
            text = text if is_sold else f"Refused: {owner} already has seat {seat}."
        except ClusterStopped:
            text = STOPPED
        except ClusterlabError as error:
            text = str(error)
        answer.value = _status(text)

    for seat in range(1, SEATS + 1):
        button = ipywidgets.Button(description=str(seat), layout={"width": "auto"})
        button.on_click(lambda _, seat=seat: order(seat))
        counter.buttons[seat] = button
    counter.refresh()
    BackgroundTask(counter.refresh, REFRESH_S, "clusterlab-seats")
    columns = f"repeat({SEATS_PER_ROW}, minmax(0, 90px))"
    seats = ipywidgets.GridBox(
        [*counter.buttons.values()], layout={"grid_template_columns": columns}
    )
    command = _Command(_serve(cluster, counter))
    summary = "The shop's sales page appears here when you run the lab."
    page = SavedPanel([name, seats, answer, command], summary)
    page.add_class("clusterlab-shop")
    return page


def _status(text: str) -> Markup:
    return html(t'<b role="status">{text}</b>')
