"""A quiz about the logs of four clusters: which machine is faulty, and what is its fault?"""

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from functools import cache

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.logs import Log
from clusterlab.core.network import Network
from clusterlab.core.node import Node, NodeId
from clusterlab.exercises.exercise import Quiz
from clusterlab.exercises.labeling import LabelingQuiz
from clusterlab.protocols.load_balancing import Users, behind_balancer
from clusterlab.protocols.raft import Raft
from clusterlab.sim import Simulation

MACHINES = ("n1", "n2", "n3", "n4", "n5")
FAULTS = (
    "is slow",
    "crashes",
    "loses outgoing messages",
    "loses incoming messages",
    "returns errors",
)
LABELS = tuple(f"{node} {what}" for node in MACHINES for what in FAULTS)
SKEWS_MS = (-40, 130, -210, 75, 20)
"""Each machine's clock offset from the true time."""
BEGIN_MS, END_MS = 1_000, 6_000
IN_FLIGHT_MS = 400
"""A message sent this close to the end of the log may still be in flight.

The value includes a margin for clock skew.
"""


def _shop(inject_faults: Callable[[BaseCluster], None], speeds: tuple[float, ...] = ()) -> Log:
    """Run five servers behind a load balancer without health checks, and return the log."""
    nodes = behind_balancer(servers=len(MACHINES), service_ms=(20, 60), speeds=speeds)
    users = Users("users", to=("lb",), requests_per_s=40)
    return _log_of(nodes, users, inject_faults, Network(delay_ms=(5, 10)))


def _log_of(
    nodes: list[Node],
    users: Node | None,
    inject_faults: Callable[[BaseCluster], None],
    network: Network,
) -> Log:
    cluster = Simulation(nodes, seed=19, network=network)
    for node, offset_ms in zip(MACHINES, SKEWS_MS, strict=True):
        cluster.skew(node, offset_ms)
    if users is not None:
        cluster.add_client(users)
    cluster.run(BEGIN_MS)
    inject_faults(cluster)
    cluster.run(until_ms=END_MS)
    return Log.of(cluster.trace)


def _crashes() -> Log:
    def inject_faults(cluster: BaseCluster) -> None:
        for _ in range(4):
            cluster.kill("n4")
            cluster.run(300)
            cluster.restart("n4")
            cluster.run(700)

    return _shop(inject_faults)


def _is_slow() -> Log:
    return _shop(lambda _: None, speeds=(1.0, 0.02))


def _loses_outgoing() -> Log:
    def inject_faults(cluster: BaseCluster) -> None:
        cluster.link("n5", "lb", block=True)

    return _shop(inject_faults)


def _loses_incoming() -> Log:
    """Return the log of a Raft run in which n3 receives nothing and keeps starting elections."""

    def inject_faults(cluster: BaseCluster) -> None:
        leader = cluster.leader()
        for node in MACHINES:
            if node != "n3":
                cluster.link(node, "n3", block=True)
        assert leader != "n3"

    return _log_of([*Raft.group(len(MACHINES))], None, inject_faults, Network(delay_ms=(5, 10)))


SCENARIOS: dict[str, tuple[str, str, Callable[[], Log]]] = {
    "A": ("an online store where some requests get no response", "n4 crashes", _crashes),
    "B": ("an online store where some requests get no response", "n2 is slow", _is_slow),
    "C": (
        "an online store where some requests get no response",
        "n5 loses outgoing messages",
        _loses_outgoing,
    ),
    "D": (
        "a five-server Raft cluster whose leader keeps changing",
        "n3 loses incoming messages",
        _loses_incoming,
    ),
}


class Logs(Mapping[str, Log]):
    """The logs by name. Each one is generated on first use."""

    def __getitem__(self, name: str) -> Log:
        return _cached_log(name)

    def __iter__(self) -> Iterator[str]:
        return iter(SCENARIOS)

    def __len__(self) -> int:
        return len(SCENARIOS)

    def __repr__(self) -> str:
        return "\n".join(
            f"{name}  {about}, {len(self[name]):,} lines"
            for name, (about, _, _) in SCENARIOS.items()
        )


@cache
def _cached_log(name: str) -> Log:
    return SCENARIOS[name][2]()


def evidence(log: Log, node: NodeId) -> str:
    """Summarize in one sentence what the logs show about a machine."""
    own = [line for line in log if line.node == node]
    others = [line for line in log if line.node != node]
    end_ms = max(line.clock_ms for line in log) - IN_FLIGHT_MS
    old = [line for line in log if line.sent and line.clock_ms < end_ms]
    addressed = {line.sent for line in old if line.text.endswith(f" to {node}")}
    got = {line.received for line in own if line.received}
    delivered = {line.received for line in others}
    sent = [line for line in old if line.node == node]
    lost = Counter(line.text.split()[-1] for line in sent if line.sent not in delivered)
    missing = ", ".join(f"{count} to {to}" for to, count in sorted(lost.items()))
    starts = sum(line.text == "starts" for line in own)
    return (
        f"{node} started {'once' if starts == 1 else f'{starts} times'}, received "
        f"{len(addressed & got)} of the {len(addressed)} messages sent to it, and sent "
        f"{len(sent)}, "
        f"{f'some of which did not arrive ({missing})' if missing else 'all of which arrived'}"
    )


def _check_label(log: Log, label: str) -> tuple[str, None] | None:
    """If the answer is wrong for this log, return an explanation. Otherwise return None."""
    truth = next(right for name, (_, right, _) in SCENARIOS.items() if _cached_log(name) is log)
    if label == truth:
        return None
    node = label.partition(" ")[0]
    return f"does not show that {label}. According to the logs, {evidence(log, node)}.", None


OLD_FAULT_NAMES = {
    "is not heard": "loses outgoing messages",
    "hears nothing": "loses incoming messages",
    "answers errors": "returns errors",
}
OLD_LABELS = {
    f"{node} {old}": f"{node} {new}" for node in MACHINES for old, new in OLD_FAULT_NAMES.items()
}
"""The labels of earlier releases, which learners' saved answers still contain."""

LOGS = Logs()
FORM = f"a machine ({MACHINES[0]} to {MACHINES[-1]}) followed by its fault ({', '.join(FAULTS)})"
LABELING = LabelingQuiz(
    "19/faults", LOGS, "fault", LABELS, _check_label, "shows that", FORM, OLD_LABELS
)
QUIZ = Quiz(LABELING.name, lambda: LOGS, LABELING.check)
