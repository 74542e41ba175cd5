"""The settings of a test. Their names and defaults follow Maelstrom's command line."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, fields

from clusterlab.core.delays import Exponential
from clusterlab.core.errors import ScenarioError
from clusterlab.core.network import Network

WORKLOADS = (
    *("echo", "unique-ids", "broadcast", "g-set", "g-counter", "pn-counter", "lin-kv", "kafka"),
    *("txn-list-append", "txn-rw-register"),
)
TOPOLOGIES = ("grid", "line", "total", "tree", "tree2", "tree3", "tree4")
DISTRIBUTIONS = ("constant", "uniform", "exponential")
NEMESES = ("partition", "kill", "pause")
TARGETS = {"3d": (30, 400, 600), "3e": (20, 1000, 2000)}
"""The Gossip Glomers limits on messages per operation, and median and maximum latency in ms."""
MAX_NODES, MAX_CLIENTS = 100, 2_000

_POSITIVE = (
    *("time_limit", "nemesis_interval", "key_count", "max_txn_length", "max_writes_per_key"),
    *("init_timeout", "request_timeout", "operation_count", "max_message_rate"),
)


@dataclass(frozen=True)
class Options:
    """The settings of a test. Each field is also a flag of `clusterlab maelstrom test`.

    Times are in seconds, except for `latency`, which is in ms.

    Raises:
        ScenarioError: A setting is invalid.
    """

    workload: str = "lin-kv"
    nodes: Sequence[str] = ("n1", "n2", "n3", "n4", "n5")
    node_count: int | None = None
    """If given, the nodes are n0, n1, and so on, instead of `nodes`."""
    time_limit: float = 60
    rate: float = 5
    """The number of operations per second, across all clients."""
    concurrency: int | str | None = None
    """The number of clients, or a multiple of the number of nodes such as `"2n"`."""
    latency: float = 0
    latency_dist: str = "constant"
    nemesis: Sequence[str] = ()
    nemesis_interval: float = 10
    topology: str = "grid"
    availability: float | None = None
    """The fraction of operations that must succeed."""
    consistency_models: Sequence[str] = ("strict-serializable",)
    key_count: int = 10
    max_txn_length: int = 4
    max_writes_per_key: int = 16
    log_stderr: bool = False
    log_net_send: bool = False
    log_net_recv: bool = False

    # Maelstrom doesn't have the remaining settings.
    loss: float = 0
    duplicate: float = 0
    targets: str | None = None
    init_timeout: float = 10
    request_timeout: float | None = None
    recovery_time: float = 10
    operation_count: int | None = None
    max_message_rate: int = 20_000

    def __post_init__(self) -> None:
        for name in ("nodes", "nemesis", "consistency_models"):
            names = getattr(self, name)
            names = re.findall(r"[^,\s]+", names) if isinstance(names, str) else names
            object.__setattr__(self, name, tuple(names or ()))
        _check_choice("workload", self.workload, WORKLOADS)
        _check_choice("topology", self.topology, TOPOLOGIES)
        _check_choice("latency_dist", self.latency_dist, DISTRIBUTIONS)
        for fault in self.nemesis:
            _check_choice("nemesis", fault, NEMESES)
        for name in (*_POSITIVE, "rate", "latency", "recovery_time"):
            value = getattr(self, name)
            if value is not None and not (
                0 < value < 1e9 or (value == 0 and name not in _POSITIVE)
            ):
                lowest = "greater than 0" if name in _POSITIVE else "at least 0"
                raise ScenarioError(f"{flag_of(name)} must be {lowest} and below 1e9, not {value}.")
        for name in ("availability", "loss", "duplicate"):
            if not 0 <= (getattr(self, name) or 0) <= 1:
                raise ScenarioError(f"{flag_of(name)} must be a number from 0 to 1.")
        if self.targets is not None:
            _check_choice("targets", self.targets, tuple(TARGETS))
            if self.workload != "broadcast":
                raise ScenarioError("--targets applies only to -w broadcast.")
        self._check_sizes()

    def _check_sizes(self) -> None:
        size = len(self.nodes) if self.node_count is None else self.node_count
        if not 1 <= size <= MAX_NODES:
            raise ScenarioError(f"--node-count must be from 1 to {MAX_NODES}, not {size}.")
        for name in self.node_ids:
            is_taken = re.fullmatch(r"c\d+|(lin|seq|lww)-kv|lin-tso|world", name)
            if is_taken or self.node_ids.count(name) > 1 or not re.fullmatch(r"\w[\w.-]*", name):
                raise ScenarioError(
                    f"{name!r} can't be the name of a node. Use distinct names such as n1 and n2."
                )
        if not 1 <= self.client_count <= MAX_CLIENTS:
            raise ScenarioError(f"--concurrency must give from 1 to {MAX_CLIENTS:,} clients.")
        if self.workload == "lin-kv" and self.client_count % (2 * size):
            raise ScenarioError(
                f"lin-kv uses {2 * size} clients for each key, two per node. Use --concurrency 2n "
                "or a multiple of it."
            )

    @property
    def node_ids(self) -> list[str]:
        """The names of the nodes."""
        if self.node_count is None:
            return list(self.nodes)
        return [f"n{number}" for number in range(self.node_count)]

    @property
    def client_count(self) -> int:
        """The number of clients."""
        default = "2n" if self.workload == "lin-kv" else "1n"
        concurrency = default if self.concurrency is None else str(self.concurrency)
        if not (match := re.fullmatch(r"(\d{1,9})(n?)", concurrency)):
            raise ScenarioError(
                f"--concurrency must be a number such as 10, or a multiple of the number of nodes "
                f"such as 2n, not {concurrency!r}."
            )
        return int(match[1]) * (len(self.node_ids) if match[2] else 1)

    @property
    def timeout_s(self) -> float:
        """How long a client waits for a reply."""
        usual = max(1, self.latency / 100) if self.workload == "lin-kv" else 5
        return self.request_timeout or usual

    @property
    def network(self) -> Network:
        """The conditions of the links between nodes."""
        mean = self.latency
        if self.latency_dist == "exponential" and mean:
            return Network(Exponential(mean), self.loss, self.duplicate)
        delay_ms = (0, 2 * mean) if self.latency_dist == "uniform" else (mean, mean)
        return Network(delay_ms, self.loss, self.duplicate)


def flags_for(options: Options) -> list[str]:
    """Return the command-line arguments for the settings that don't have their default values."""
    arguments = ["-w", options.workload]
    for field in fields(options)[1:]:
        value = getattr(options, field.name)
        if value != field.default:
            text = ",".join(value) if isinstance(value, tuple) else str(value).removesuffix(".0")
            text = "total" if (field.name, value) == ("availability", 1) else text
            arguments += [flag_of(field.name)] if value is True else [flag_of(field.name), text]
    return arguments


def flag_of(name: str) -> str:
    """Return the command-line flag for a setting."""
    return f"--{name.replace('_', '-')}"


def _check_choice(name: str, value: str, choices: Sequence[str]) -> None:
    if value not in choices:
        raise ScenarioError(
            f"{flag_of(name)} can't be {value!r}. Choose from: {', '.join(choices)}."
        )
