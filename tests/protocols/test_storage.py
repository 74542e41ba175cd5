"""The file system, the parity blocks and the client caches."""

import pytest

from clusterlab import Cluster, Deliver, Get, Put, explore
from clusterlab.check.invariants.clients import BOTH_OPERATIONS_ANSWERED, linearizable
from clusterlab.core.effects import Send
from clusterlab.core.errors import BadValue, OperationFailed, ScenarioError
from clusterlab.core.node import step
from clusterlab.core.spec import KeyValue
from clusterlab.experiments.storage import data_loss, read_file
from clusterlab.experiments.storage.files import UNAVAILABLE
from clusterlab.protocols.storage import (
    CachingClient,
    ChunkServer,
    FileClient,
    FileServer,
    MetadataServer,
    Repairer,
    loss_probability,
    xor,
)
from clusterlab.protocols.storage.caching import Cacheable, Invalidate
from clusterlab.protocols.storage.messages import (
    CopyChunk,
    DeleteChunk,
    NewVersion,
    ReadChunk,
    Replica,
    Replicate,
    WriteChunk,
)

# --- the file system ---


def file_system(size=6, text="hello"):
    cluster = Cluster(MetadataServer.group(size), engine="sim", client=FileClient.for_servers)
    cluster.put("f", text)
    return cluster


def holders(cluster):
    live = [name for name in cluster.servers[1:] if cluster.health(name) == "up"]
    return [name for name in live if "f.0" in cluster.state(name)["chunks"]]


@pytest.mark.parametrize("length", [0, 15, 16, 17, 48])
def test_a_file_reads_back_exactly_even_if_it_replaces_a_longer_one(length):
    cluster = file_system(text="y" * 50)
    cluster.put("f", "x" * length)
    assert (cluster.get("f"), cluster.get("other")) == ("x" * length, None)


@pytest.mark.parametrize("value", [7, None, "x" * 401])
def test_a_value_that_is_not_a_short_string_is_refused_and_changes_nothing(value):
    cluster = file_system(3)
    with pytest.raises(OperationFailed, match="a string of up to 400"):
        cluster.put("f", value)
    assert cluster.get("f") == "hello"


def test_a_lost_replica_is_replaced_and_deleted_when_its_server_returns():
    cluster = file_system()
    victim = holders(cluster)[0]
    cluster.kill(victim)
    cluster.run(1500)
    replaced = holders(cluster)
    cluster.restart(victim)
    cluster.run(100)
    assert len(replaced) == 3
    assert holders(cluster) == replaced


def test_a_chunk_survives_a_rack_failure_and_spreads_out_again_afterward():
    cluster = file_system()
    for name in ("a1", "a2", "a3"):
        cluster.kill(name)
    cluster.run(1500)
    assert holders(cluster) == ["b1", "b2", "b3"]
    cluster.recover()
    cluster.run(1500)
    assert {name[0] for name in holders(cluster)} == {"a", "b"}


def test_a_replica_on_a_lost_disk_is_replaced():
    cluster = file_system()
    victim = holders(cluster)[0]
    cluster.kill(victim)
    cluster.restart(victim, disk="lose")
    cluster.run(1500)
    assert len(holders(cluster)) == 3


def test_the_metadata_server_relearns_the_locations_without_moving_any_chunk():
    cluster = file_system()
    cluster.kill("meta")
    assert read_file(cluster, "f") == UNAVAILABLE
    cluster.restart("meta")
    cluster.run(1000)
    assert (read_file(cluster, "f"), cluster.state("meta")["versions"]) == ("hello", {"f.0": 1})


@pytest.mark.parametrize(
    "message",
    [
        pytest.param(ReadChunk(1, "f.0", 3), id="a read of a newer version"),
        pytest.param(WriteChunk(1, "f.0", 2, "x"), id="a write without a lease"),
        pytest.param(Replicate("f.0", Replica(1, 9, "x")), id="a write from an old primary"),
        pytest.param(NewVersion("f.0", 3, 4, ("a1",), ()), id="a new version for a stale replica"),
        pytest.param(CopyChunk("f.0", Replica(2, 0, "x")), id="a duplicate of a copy"),
        pytest.param(DeleteChunk("f.0", 1), id="a deletion of an older replica"),
    ],
)
def test_a_chunk_server_ignores_stale_and_misdirected_messages(message):
    server = ChunkServer("a1")
    server.chunks = {"f.0": Replica(2, 1, "data")}
    after, effects = step(server, Deliver("other", message))
    assert (after.state(), effects) == (server.state(), ())


# --- placement ---


def test_the_loss_formula_is_exact_for_one_copyset():
    assert loss_probability(servers=5, failed=3, copysets=1) == pytest.approx(1 / 10)
    assert loss_probability(servers=5, failed=2, copysets=10) == 0


@pytest.mark.long
@pytest.mark.parametrize("placement", ["random", "rack-aware", "copysets"])
def test_the_measured_loss_is_close_to_the_formula(placement):
    plot = data_loss(placement, 1000)
    assert dict(plot.dots["Measured"]) == pytest.approx(dict(plot.lines["Formula"]), abs=5)


@pytest.mark.parametrize(("placement", "chunks"), [("rack", 10), ("random", 0), ("random", 10**9)])
def test_an_unknown_placement_or_size_is_refused(placement, chunks):
    with pytest.raises(ScenarioError, match="Use 1 to 100,000 chunks"):
        data_loss(placement, chunks)


# --- invalid arguments ---


@pytest.mark.parametrize(
    "call",
    [
        lambda: xor(b"a", b"ab"),
        lambda: xor(b"a", None),
        lambda: FileServer.group(policy="lease"),
        lambda: MetadataServer.group(3, racks=0),
    ],
)
def test_invalid_arguments_are_refused(call):
    with pytest.raises(BadValue):
        call()


@pytest.mark.parametrize(("lost", "block"), [(("d2",), b"data"), (("d2", "p"), None)])
def test_parity_restores_one_lost_block_but_not_two(lost, block):
    cluster = Cluster(Repairer.group(5), engine="sim")
    cluster.run(10)
    for name in lost:
        cluster.kill(name)
    cluster.run(1000)
    cluster.recover()
    cluster.run(1500)
    assert cluster.state("d2")["block"] == block


# --- caches ---


def test_a_lease_delays_a_write_until_it_expires_even_if_the_server_restarts():
    cluster = Cluster(FileServer.group(), engine="sim", client=CachingClient.for_servers)
    cluster.get("x", client="alice")
    cluster.isolate("alice")
    cluster.kill("files")
    cluster.restart("files")
    cluster.put("x", 1, client="bob")
    assert 1000 < cluster.now_ms < 1100


def test_a_reply_that_its_invalidation_has_overtaken_is_not_cached():
    client = CachingClient("c1", servers=("files",))
    client.serial, client.operation = 1, Get("x")
    client, effects = step(client, Deliver("files", Invalidate("x", 1)))
    assert any(isinstance(effect, Send) for effect in effects)
    client, _ = step(client, Deliver("files", Cacheable(1, "old", None)))
    assert (client.operation, client.cache) == (None, {})


@pytest.mark.parametrize(("policy", "verdict"), [("callbacks", "holds"), ("ttl", "violated")])
def test_callbacks_are_linearizable_in_every_interleaving_and_a_ttl_is_not(policy, verdict):
    work = {"alice": (Get("x"), Get("x")), "bob": (Put("x", 1),)}
    clients = [CachingClient(c, servers=("files",), workload=work[c], every_ms=1) for c in work]
    report = explore(
        [*FileServer.group(policy=policy), *clients],
        properties=(linearizable(KeyValue()), BOTH_OPERATIONS_ANSWERED),
        timers={"AnswerOverdue": 0, "GiveUp": 0},
        ticks=0,
    )
    assert report.verdict == verdict
