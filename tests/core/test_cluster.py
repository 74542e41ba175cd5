"""The cluster's public methods, and their errors for invalid arguments."""

from collections.abc import Callable
from typing import Any

import pytest

from clusterlab import Client, Node, Raft, durable
from clusterlab.core import faults
from clusterlab.core.errors import BadFault, OperationUnknown, ScenarioError, UnknownName
from clusterlab.sim import Simulation
from tests.insides import engine_of

Act = Callable[[Any], object]


class Plain(Node):
    kept: tuple[int, ...] = durable(())


class RecordingCluster(Simulation):
    """A cluster that records faults instead of injecting them."""

    def __init__(self, **options: Any) -> None:
        super().__init__([Plain(name) for name in ("n1", "n2", "n3")], **options)
        self.faults: list[faults.Fault] = []
        engine_of(self).apply = self._record

    def _record(self, fault: faults.Fault) -> bool:
        self.faults.append(fault)
        return True


FAULT_METHODS: list[tuple[Act, faults.Fault]] = [
    (lambda c: c.kill("n1"), faults.Kill("n1")),
    (lambda c: c.kill("n1", effects=2), faults.Kill("n1", 2)),
    (lambda c: c.restart("n1", disk="lose"), faults.Restart("n1", "lose")),
    (lambda c: c.pause("n1"), faults.Pause("n1")),
    (lambda c: c.resume("n1"), faults.Resume("n1")),
    (lambda c: c.partition(["n1"], ("n2", "n3")), faults.Partition((("n1",), ("n2", "n3")))),
    (lambda c: c.isolate("n2"), faults.Isolate("n2")),
    (lambda c: c.heal(), faults.Heal()),
    (
        lambda c: c.link("n1", "n2", loss=0.5, delay_ms=(1, 2)),
        faults.Link("n1", "n2", loss=0.5, delay_ms=(1, 2)),
    ),
    (lambda c: c.skew("n3", offset_ms=100, rate=1.5), faults.Skew("n3", 100, 1.5)),
    (lambda c: c.disk_lies("n1"), faults.DiskLies("n1")),
    (lambda c: c.corrupt_disk("n1", "kept", 3), faults.CorruptDisk("n1", "kept", 3)),
    (lambda c: c.hold_message(7), faults.HoldMessage(7)),
    (lambda c: c.release_message(7), faults.ReleaseMessage(7)),
    (lambda c: c.drop_message(7), faults.DropMessage(7)),
    (lambda c: c.duplicate_message(7), faults.DuplicateMessage(7)),
]


def test_each_fault_method_applies_its_fault() -> None:
    cluster = RecordingCluster()
    for call, _ in FAULT_METHODS:
        assert call(cluster)
    assert cluster.faults == [fault for _, fault in FAULT_METHODS]


def test_invalid_faults_do_not_reach_the_engine() -> None:
    cluster = RecordingCluster()
    with pytest.raises(UnknownName):
        cluster.kill("n9")
    with pytest.raises(UnknownName):
        cluster.corrupt_disk("n1", "kpet")
    with pytest.raises(BadFault):
        cluster.partition("n1", "n2")
    assert cluster.faults == []


def test_put_get_and_compare_and_set_are_operations_of_a_client() -> None:
    cluster = Simulation(Raft.group(1), client=Client.for_servers)
    cluster.put("x", 7)
    assert cluster.get("x", client="c2") == 7
    assert cluster.compare_and_set("x", 7, 8) is True
    assert cluster.compare_and_set("x", 7, 9) is False
    assert cluster.trace.meta["clients"] == list(cluster.clients) == ["c1", "c2"]
    cluster.kill("n1")
    with pytest.raises(OperationUnknown, match=r"no reply.* may or may not have taken effect"):
        cluster.put("x", 1)


@pytest.mark.parametrize(
    ("act", "message"),
    [
        (lambda: Simulation([]), "needs at least one node"),
        (lambda: Simulation([Plain("n1"), Plain("n1")]), "Two nodes have the ID n1"),
        (lambda: Simulation(["n1"]), "'n1' is not a node.* Node subclass"),  # type: ignore[list-item]
        (lambda: Simulation([Plain("")]), "has the ID ''.* nonempty string"),
        (lambda: Simulation([Plain(7)]), "has the ID 7.* string"),  # type: ignore[arg-type]
        (lambda: RecordingCluster(speed=0), "^speed must be greater than 0"),
        (lambda: RecordingCluster().run(), r"Write run\(500\) or run\(until_ms=2000\)"),
        (
            lambda: RecordingCluster().run(5, until_ms=5),
            r"Write run\(500\) or run\(until_ms=2000\)",
        ),
        (lambda: RecordingCluster().run(-1), "can't move time backward"),
        (lambda: RecordingCluster().put("x", 1), "no client 'c1'.* n1, n2, n3"),
        (lambda: RecordingCluster().add_client(Plain("n1")), "ID n1 already exists"),
    ],
)
def test_misuse_raises_a_clear_error(act: Callable[[], object], message: str) -> None:
    with pytest.raises(ScenarioError, match=message):
        act()
