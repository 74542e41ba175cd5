"""Lab 35's drills, which crash a zone or a region in the simulator and measure the damage."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from statistics import median
from typing import NamedTuple

from clusterlab.core.display.tables import Metrics, Table
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.course.lab_35_disaster_recovery.shop import ORDERS_PER_S, Customers, at_shop_speed
from clusterlab.design import AppServers, Design, Users
from clusterlab.design.regions import (
    LOCAL_DELAY_MS,
    REGION_DELAY_MS,
    RegionalNetwork,
    distances_between,
)
from clusterlab.protocols.failover.manager import FailoverManager, StandbySilent, SwitchOver
from clusterlab.protocols.replication import Asynchronous, Synchronous
from clusterlab.protocols.ticket_shop import BoxOffice
from clusterlab.sim import Simulation

__all__ = ["failback_drill", "region_drill", "with_load"]

LOST = "tickets lost"
CRASH_MS, RETURN_MS, FAILBACK_MS, END_MS = 2_000, 6_000, 8_000, 11_000
"""The schedule of a region drill."""
LAG_MS = 500
MANAGER = {"failure_timeout_ms": 1_000, "heartbeat_ms": 100}
REGIONS = ("us", "eu")
STORES = {"async": Asynchronous, "sync": Synchronous}

Plan = tuple[str, Sequence[str], Sequence[str]]


class _AsyncManager(FailoverManager):
    """A manager for a primary that waits for no standby."""

    def on_standby_silent(self, t: StandbySilent) -> None:
        """Leave the primary alone. A new epoch would stop it for a round trip to the manager."""


class _Sale(NamedTuple):
    at_ms: float
    latency_ms: float
    is_lost: bool


def with_load(design: Design) -> Design:
    """Give a design the orders and the app servers' speed that the lab's challenge assumes."""
    parts = [at_shop_speed(part) if isinstance(part, AppServers) else part for part in design.parts]
    for at, part in enumerate(parts):
        if isinstance(part, Users):
            parts[at] = replace(part, requests_per_s=ORDERS_PER_S, writes=1, node=Customers)
    return Design(*parts, zones=design.zones)


def _start_database(office: str, replication: str, regions: Sequence[str], seed: int) -> Simulation:
    """Start one database with its box office. The manager is in a third region."""
    check_name(replication, STORES, "kind of replication")
    if [*regions] not in (["us"], ["eu"], ["us", "eu"], ["eu", "us"]):
        raise ScenarioError(
            f"A database can't be in {regions!r}. Use ['us'], ['eu'], ['us', 'eu'] or ['eu', 'us']."
        )
    manager, lag_ms = (_AsyncManager, LAG_MS) if replication == "async" else (FailoverManager, 0)
    nodes = STORES[replication].group(len(regions), manager, MANAGER, lag_ms=lag_ms)
    servers = tuple(node.id for node in nodes[:-1])
    network = RegionalNetwork(
        LOCAL_DELAY_MS,
        regions=(*zip(servers, regions, strict=True), ("office", office), ("m", "third")),
        distances=distances_between((*REGIONS, "third"), REGION_DELAY_MS),
    )
    sim = Simulation(nodes, network=network, seed=seed)
    sim.add_client(BoxOffice("office", servers=servers))
    return sim


def _lose(
    failed: str, office: str, replication: str, regions: Sequence[str], seed: int
) -> Simulation:
    """Run a database until a region has failed, returned and caught up."""
    sim = _start_database(office, replication, regions, seed)
    sim.run(CRASH_MS - sim.now_ms)
    if failed in regions:
        sim.kill(sim.servers[regions.index(failed)])
    sim.run(RETURN_MS - sim.now_ms)
    sim.recover()
    sim.run(FAILBACK_MS - sim.now_ms)
    return sim


def _sales(sim: Simulation) -> list[_Sale]:
    """Compare the tickets that the customers hold with the primary's log."""
    kept = {record.operation for record in sim.state(sim.run_until_leader())["log"]}
    return [
        _Sale(order.returned_ms or 0, order.latency_ms or 0, order.call not in kept)
        for order in sim.history.ok()
        if order.value
    ]


def _longest_pause_s(sales: Sequence[_Sale], since_ms: float) -> float:
    pauses = (b.at_ms - a.at_ms for a, b in pairwise(sales) if b.at_ms > since_ms)
    return round(max(pauses) / 1000, 1)


def region_drill(plans: Mapping[str, Plan], *, seed: int = 0) -> Table:
    """Crash each region for four seconds in a run of its own, and return a column for each plan.

    Args:
        plans: For each plan's name, its replication ("async" or "sync"), the regions of the
            American customers' database, and those of the European one. The primary is first.
        seed: The seed for the network's delays.
    """
    rows: dict[str, dict[str, float]] = {}
    for name, plan in plans.items():
        if len(plan) != 3:
            raise ScenarioError(f"Write the plan {name!r} like ('async', ['us', 'eu'], ['eu']).")
        column: dict[str, float] = {}
        for failed in REGIONS:
            us, eu = (
                _sales(_lose(failed, office, plan[0], regions, seed))
                for office, regions in zip(REGIONS, plan[1:], strict=True)
            )
            for office, sales in zip(REGIONS, (us, eu), strict=True):
                usual_ms = median(sale.latency_ms for sale in sales if sale.at_ms < CRASH_MS)
                column[f"latency in {office} (ms)"] = round(usual_ms)
            for name_of_row, value in _damage(us, eu).items():
                column[f"{failed} fails, {name_of_row}"] = value
        column["cost (database servers)"] = len(plan[1]) + len(plan[2])
        for key, value in column.items():
            rows.setdefault(key, {})[name] = value
    return Table(rows)


def _damage(us: Sequence[_Sale], eu: Sequence[_Sale]) -> dict[str, float]:
    lost_ms = [sale.at_ms for sale in (*us, *eu) if sale.is_lost]
    return {
        LOST: len(lost_ms),
        "RPO: data lost (s)": round((CRASH_MS - min(lost_ms, default=CRASH_MS)) / 1000, 1),
        "RTO: pause in us (s)": _longest_pause_s(us, CRASH_MS),
        "RTO: pause in eu (s)": _longest_pause_s(eu, CRASH_MS),
    }


def failback_drill(*, seed: int = 0) -> Table:
    """Move the American database's primary back to `us` after an outage, in two ways."""
    rows: dict[str, Metrics] = {}
    for method in ("stop the eu primary", "switchover"):
        sim = _lose("us", "us", "async", REGIONS, seed)
        if method == "switchover":
            sim.invoke("m", SwitchOver("n1"))
        else:
            sim.kill("n2")
        sim.run(END_MS - sim.now_ms)
        sales = _sales(sim)
        lost_ms = [sale.at_ms for sale in sales if sale.is_lost]
        rows[method] = {
            "primary": "us" if sim.leader() == "n1" else "eu",
            "lost in the outage": sum(ms < RETURN_MS for ms in lost_ms),
            "lost in the failback": sum(ms >= RETURN_MS for ms in lost_ms),
            "pause (s)": _longest_pause_s(sales, FAILBACK_MS),
        }
    return Table(rows)
