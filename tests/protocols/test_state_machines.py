"""Every protocol that replicates a `spec` accepts operations that depend on earlier ones."""

import pytest

from clusterlab import (
    Client,
    Cluster,
    Message,
    OperationFailed,
    Raft,
    check_linearizability,
)
from clusterlab.check.invariants import multi_paxos, raft_snapshots
from clusterlab.check.model.model import Model
from clusterlab.core.history import History
from clusterlab.core.spec import Add
from clusterlab.fuzz.run import runner_for
from clusterlab.histories import check_sequential
from clusterlab.protocols.byzantine import PBFT, PBFTClient
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.primary_backup import PrimaryBackup
from clusterlab.protocols.raft.production import ProductionRaft
from clusterlab.protocols.raft.reads import ReadIndex
from clusterlab.protocols.raft.sessions import SessionClient, Sessions


class OpenAccount(Message):
    account: str


class PayIn(Message):
    account: str
    amount: int


class MoveOneCoin(Message):
    source: str
    target: str


class ShowBalance(Message):
    account: str


class Bank:
    """Has only the methods that a replica needs."""

    def initial(self):
        return {}

    def apply(self, state, operation):
        match operation:
            case OpenAccount(account):
                return {account: 0, **state}, None
            case PayIn(account, amount):
                balance = state.get(account) + amount  # a TypeError if the account isn't open
                return {**state, account: balance}, balance
            case MoveOneCoin(source, target):  # in place, and it can fail halfway
                state[source] -= 1
                state[target] += 1
                return state, None
            case ShowBalance(account):
                return state, state[account]
        raise TypeError(f"no such operation: {operation!r}")


class CheckableBank(Bank):
    def part(self, operation):
        return None

    def is_read(self, operation):
        return isinstance(operation, ShowBalance)


def group(kind, size=3, client=Client, **options):
    return lambda spec: Cluster(
        kind.group(size, spec=spec, **options), engine="sim", client=client.for_servers
    )


CLUSTERS = {
    "raft": group(Raft),
    "read-index": group(ReadIndex),
    "sessions": group(Sessions, client=SessionClient),
    "snapshots": group(ProductionRaft, snapshot_entries=2),
    "multi-paxos": group(MultiPaxos, snapshot_every=2),
    "multi-paxos with a lease": group(MultiPaxos, lease_ms=300),
    "primary-backup": lambda spec: Cluster(PrimaryBackup.pair(spec=spec), engine="sim"),
    "pbft": group(PBFT, 4, PBFTClient),
}


@pytest.mark.parametrize("spec", [Bank(), CheckableBank()], ids=["minimal", "with reads"])
@pytest.mark.parametrize("name", CLUSTERS)
def test_operations_succeed_or_fail_depending_on_the_state(name, spec):
    cluster = CLUSTERS[name](spec)
    with pytest.raises(OperationFailed, match="KeyError: 'ada'"):
        cluster.invoke("c1", ShowBalance("ada"))
    cluster.invoke("c1", OpenAccount("ada"))
    assert cluster.invoke("c1", PayIn("ada", 5)) == 5
    with pytest.raises(OperationFailed, match=r"KeyError: 'bob'.*had no effect"):
        cluster.invoke("c1", MoveOneCoin("ada", "bob"))
    assert cluster.invoke("c2", ShowBalance("ada")) == 5
    cluster.kill(cluster.leader())
    assert cluster.invoke("c2", ShowBalance("ada")) == 5
    assert not cluster.trace.of("error")


@pytest.mark.parametrize("name", CLUSTERS)
def test_an_unknown_operation_gets_the_text_of_the_type_error(name):
    cluster, text = CLUSTERS[name](Bank()), "no such operation: Add(amount=1)"
    if name == "pbft":
        assert cluster.invoke("c1", Add()) == text
        return
    with pytest.raises(OperationFailed):
        cluster.invoke("c1", Add())
    assert [(op.outcome, op.value) for op in cluster.history] == [("fail", text)]


@pytest.mark.parametrize("name", ["raft", "snapshots", "multi-paxos"])
def test_a_rejected_operation_stays_rejected_when_it_is_retried_after_a_restart(name):
    cluster = CLUSTERS[name](Bank())
    leader = cluster.run_until_leader()
    cluster.invoke("c1", OpenAccount("ada"))
    for server in cluster.servers:
        cluster.link(server, "c1", block=True)
    cluster.submit("c1", PayIn("bob", 5))
    cluster.run(200)
    assert cluster.state(leader)["sessions"]["c1"][0] == 2
    cluster.invoke("c2", OpenAccount("bob"))
    for server in cluster.servers:
        cluster.kill(server)
    cluster.recover()
    cluster.run(3000)
    assert [op.outcome for op in cluster.history if op.client == "c1"] == ["ok", "fail"]
    assert cluster.invoke("c2", ShowBalance("bob")) == 0


def workload(serial):
    account = f"a{serial // 4}"
    return (PayIn(account, serial), ShowBalance(account), OpenAccount(account), PayIn(account, 1))[
        serial % 4
    ]


@pytest.mark.long
@pytest.mark.parametrize(
    ("servers", "properties"),
    [
        (
            lambda: ProductionRaft.group(3, spec=CheckableBank(), snapshot_entries=5),
            raft_snapshots.SAFETY,
        ),
        (lambda: MultiPaxos.group(3, spec=CheckableBank(), snapshot_every=5), multi_paxos.SAFETY),
    ],
    ids=["raft", "multi-paxos"],
)
def test_the_invariants_hold_under_faults(servers, properties):
    def clients(names, seed):
        return [
            Client(name, servers=names, workload=workload, operations=16) for name in ("c1", "c2")
        ]

    run = runner_for(
        Model(servers, clients=clients, properties=properties, spec=CheckableBank())
    ).run(seed=1)
    assert run.ok, run
    assert {"ok", "fail"} <= {op.outcome for op in History.of(run.trace)}


def test_a_history_is_checked_although_some_orders_are_invalid():
    cluster = CLUSTERS["raft"](CheckableBank())
    for name in ("w1", "w2", "w3"):
        cluster.add_client(Client(name, servers=cluster.servers, workload=workload, operations=12))
    cluster.run(3000)
    assert {op.outcome for op in cluster.history} == {"ok", "fail"}
    assert check_linearizability(cluster.history, CheckableBank()).ok
    assert check_sequential(cluster.history, CheckableBank()).ok
