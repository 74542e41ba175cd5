"""Client sessions, which are opened and expired through the log and saved in snapshots."""

import pytest

from clusterlab.core.errors import OperationUnknown
from clusterlab.core.node import NodeId
from clusterlab.protocols.client import Refused, Reply, Request
from clusterlab.protocols.raft import ElectionTimeout
from clusterlab.protocols.raft.sessions import (
    InSession,
    OpenSession,
    SessionClient,
    SessionExpired,
    Sessions,
)
from clusterlab.protocols.raft.snapshots import Snapshots
from clusterlab.sim import Simulation
from tests.protocols.bench import Bench, put


class SessionSnapshots(Sessions, Snapshots):
    """Raft with client sessions and snapshots."""


def single_server(**options: int) -> Bench:
    """The leader of a cluster of one, which commits at once."""
    return Bench(SessionSnapshots("n1", members=("n1",), **options)).fire(ElectionTimeout())


def opened(bench: Bench, client: NodeId, serial: int = 1) -> int:
    """Open a session for `client`; returns its number."""
    bench.receive(client, Request(serial, OpenSession()))
    session: int = bench.only(Reply).result
    return session


def test_an_operation_is_applied_once_within_a_session() -> None:
    bench = single_server().receive("c1", Request(1, put(1)))
    assert "SessionClient" in bench.only(Refused).reason, "it has none"
    assert [opened(bench, "c1"), opened(bench, "c2")] == [2, 3], "the index of the entry"
    assert opened(bench, "c1") == 2, "asked again, answered again"
    for _ in range(2):
        assert bench.receive("c1", Request(2, InSession(2, put(7)))).only(Reply) == Reply(2, None)
    assert (bench.node.machine, bench.node.last_log_index) == ({"x": 7}, 4)


def test_the_least_recently_used_session_expires() -> None:
    """An upper bound on the number of sessions, and the least recently used goes. [dissertation,
    section 6.3]
    """
    bench = single_server(sessions_max=2)
    first, second = opened(bench, "c1"), opened(bench, "c2")
    bench.receive("c1", Request(2, InSession(first, put(1))))
    opened(bench, "c3")
    assert sorted(bench.node.sessions) == ["c1", "c3"]
    bench.receive("c2", Request(2, InSession(second, put(2))))
    assert bench.only(SessionExpired) == SessionExpired(2)
    assert bench.node.machine == {"x": 1}


def test_a_request_from_an_earlier_session_is_not_applied_in_the_current_one() -> None:
    """Else what came late or twice would be done twice."""
    bench = single_server(sessions_max=1)
    request = Request(2, InSession(opened(bench, "c1"), put(1)))
    bench.receive("c1", request)
    opened(bench, "c2")
    opened(bench, "c1")  # the request that opened the first session comes once more
    bench.receive("c1", request)
    assert bench.only(SessionExpired) == SessionExpired(2)


def test_sessions_survive_in_snapshots() -> None:
    bench = single_server(snapshot_entries=1)
    session = opened(bench, "c1")
    bench.receive("c1", Request(2, InSession(session, put(7)))).restart().fire(ElectionTimeout())
    assert (bench.node.opened, bench.node.used) == ({"c1": session}, {"c1": 3})
    bench.receive("c1", Request(2, InSession(session, put(7))))
    assert bench.only(Reply) == Reply(2, None)


def test_a_client_opens_a_new_session_when_its_session_expires() -> None:
    servers = SessionSnapshots.group(3, sessions_max=1, snapshot_entries=5)
    sim = Simulation(servers, client=SessionClient.for_servers, seed=3)
    sim.put("x", 1, client="c1")
    first = sim.state("c1")["session"]
    sim.put("y", 2, client="c2")
    with pytest.raises(OperationUnknown):
        sim.put("x", 3, client="c1")
    sim.put("x", 4, client="c1")
    assert sim.state("c1")["session"] > first
    assert sim.state(sim.run_until_leader())["machine"] == {"x": 4, "y": 2}
