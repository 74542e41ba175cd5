"""The game in which the learner makes a store lose a write that it has acknowledged."""

from collections.abc import Sequence
from typing import Any

from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.errors import OperationUnknown, ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.network import Network
from clusterlab.core.node import Message, NodeId
from clusterlab.core.spec import Buy, Put
from clusterlab.course.lab_20_real_systems.stores import (
    SERVERS,
    STORES,
    CutOff,
    CutOffPair,
    Reconnect,
    Sell,
    SetClock,
    Setting,
    Transfer,
    Wait,
)
from clusterlab.experiments.real.attacks import SKEW_MS
from clusterlab.notebook.playing.operator_game import OperatorGame
from clusterlab.protocols.client import Client
from clusterlab.protocols.dynamo.messages import ReplicaWrite
from clusterlab.sim import Simulation
from clusterlab.views.damage import mark_lost

MOVES_MAX = 5
DELAY_MS, SETTLE_MS, GIVE_UP_MS, CATCH_UP_MS, WAIT_MS = 10, 100, 1_000, 15_000, 30_000
CUSTOMERS = ("Ada", "Bob", "Cy", "Dee", "Eve", "Flo")
OFFICES = {"n1": "west", "n3": "east"}
"""Cassandra's clients, by their coordinators."""
UNLIKE_REDIS = " Real Redis would refuse a replica that has never synced with its master."


class AttackGame(OperatorGame):
    """An attack on one store with one setting. Ada has already bought seat 1."""

    def __init__(self, store: str, setting: Setting) -> None:
        check_name(store, STORES, "store")
        self.store_name, self._store, self._setting = store, STORES[store], setting
        if type(setting) not in (int, str) or setting not in self._store.settings:
            choices = ", ".join(map(repr, self._store.settings))
            raise ScenarioError(
                f"{setting!r} isn't a setting of this {self._store.title} model. "
                f"Choose one of these: {choices}."
            )
        label = self._store.settings[setting]
        super().__init__(f"Make {self._store.title} lose a write acknowledged with {label}.")
        self.hide = ("epoch", "term", "timeout", "timer")

    def commands(self) -> list[Message]:
        """Return the commands that are available now. A new partition replaces the old one."""
        cuts = [*map(CutOff, SERVERS), *(CutOffPair("n1", other) for other in SERVERS[1:])]
        faults = [*(cut for cut in cuts if cut != self._cut), Wait()]
        faults += [Reconnect()] if self._cut else []
        if self.store_name == "cassandra":
            return [*map(Transfer, OFFICES), *faults, *map(SetClock, SERVERS)]
        return [Sell(), *faults]

    def position(self) -> dict[str, Any]:
        """Return the goal and the available commands as JSON."""
        position = super().position()
        welcome = "You are the attacker. Time stands still until you run a command."
        return {**position, "outcome": position["outcome"] or welcome}

    def _start(self) -> Simulation:
        network = Network(delay_ms=(DELAY_MS, DELAY_MS))
        sim = Simulation(self._store.nodes(self._setting), seed=0, network=network)
        self._sim = sim
        self._cut: Message | None = None
        self._majority: Sequence[NodeId] = SERVERS  # the servers on the larger side
        self.writes: list[tuple[str, str, bool]] = []  # the seat, its owner and whether it was ok
        once: dict[str, Any] = {"give_up_ms": GIVE_UP_MS, "retry_ms": 2 * GIVE_UP_MS}
        if self.store_name == "cassandra":
            for node, office in OFFICES.items():
                sim.add_client(Client(office, servers=(node,), **once))
        else:
            sim.add_client(Client("shop", servers=SERVERS, **once))
        if self.store_name == "mongodb":
            sim.fire("n1", "ElectionTimeout")
        sim.run(SETTLE_MS)
        self._write(self.commands()[0])
        return sim

    def _carry_out(self, command: Message) -> list[str]:
        sim, leaders = self._sim, self._leaders()
        changes = []
        match command:
            case Sell() | Transfer():
                return [self._write(command)]
            case CutOff(node):
                self._partition(command, node)
            case CutOffPair(node, other):
                self._partition(command, node, other)
            case SetClock(node):
                sim.skew(node, SKEW_MS)
            case Reconnect():
                self._cut, self._majority = None, SERVERS
                sim.heal()
                sim.run(CATCH_UP_MS)
                changes.append(f"{CATCH_UP_MS // 1000} seconds passed.")
            case Wait():
                end_ms = sim.now_ms + WAIT_MS
                if self.store_name == "mongodb" and leaders.keys().isdisjoint(self._majority):
                    changes += self._let_stale_member_run()
                sim.run(end_ms - sim.now_ms)
        for node, _ in sorted(self._leaders().items() - leaders.items()):
            again = f"{node} stepped down, and was promoted again."
            again += UNLIKE_REDIS if self.store_name == "redis" else ""
            changes.append(again if node in leaders else f"{node} was promoted.")
        changes += [f"{node} stepped down." for node in leaders if node not in self._leaders()]
        if leaders and not changes and isinstance(command, Wait):
            return ["There was no failover."]
        return changes

    def _let_stale_member_run(self) -> list[str]:
        """Give the attacker the luckiest election: the member that is behind times out first."""
        sim = self._sim
        logs = {node: sim.state(node)["log"] for node in self._majority}
        positions = {node: (log[-1].term, len(log)) for node, log in logs.items()}
        stale, *_, voter = sorted(positions, key=lambda node: positions[node])
        if positions[stale] == positions[voter]:
            return []
        # Until its own timeout could expire, the voter would refuse any candidate.
        sim.run_until(lambda: not sim.state(voter)["in_contact"])
        sim.fire(stale, "ElectionTimeout")
        sim.run(SETTLE_MS)
        if not sim.state(stale)["refused_by"]:
            return []
        return [f"{stale} ran for primary, but {voter} refused, because {stale} is behind."]

    def _partition(self, cut: Message, *nodes: NodeId) -> None:
        self._cut = cut
        self._majority = max(nodes, [node for node in SERVERS if node not in nodes], key=len)
        self._sim.partition(nodes, [node for node in self._sim.servers if node not in nodes])

    def _leaders(self) -> dict[NodeId, int]:
        """Return the epoch of each server that considers itself the leader."""
        statuses = {node: self._sim.status(node) for node in SERVERS}
        return {node: one["epoch"] for node, one in statuses.items() if one["role"] == "leader"}

    def _write(self, command: Message) -> str:
        customer = CUSTOMERS[len(self.writes)]
        write: Buy | Put = Buy(len(self.writes) + 1, customer)
        client, acknowledged = "shop", True
        if isinstance(command, Transfer):
            client, write = OFFICES[command.node], Put("seat 1", customer)
        try:
            self._sim.invoke(client, write)
        except OperationUnknown:
            acknowledged = False
        self._sim.run(SETTLE_MS)
        self.writes.append((write.key, customer, acknowledged))
        holders = [node for node in SERVERS if self._owner(node, write.key) == customer]
        result = "was acknowledged" if acknowledged else "was not acknowledged"
        place = join_with_and(holders) if holders else "no server"
        return f"{customer}'s ticket for {write.key} {result}. It is stored on {place}."

    def _owner(self, node: NodeId, seat: str) -> str | None:
        server: Any = self._world.node(node)
        return dict(server.latest()).get(seat)

    def _lost_write(self) -> int | None:
        """Return the number of the first write that was acknowledged, and that no server has."""
        for number, (seat, _, acknowledged) in enumerate(self.writes):
            valid = CUSTOMERS[number:]  # a later write may replace this one
            if acknowledged and not any(self._owner(node, seat) in valid for node in SERVERS):
                return number
        return None

    def achievement(self) -> str:
        """Describe how the goal was reached, or return "" if it wasn't."""
        if (number := self._lost_write()) is None:
            return ""
        seat, customer, _ = self.writes[number]
        loss = f"{customer}'s ticket for {seat} was acknowledged, but no server has it."
        return f"{loss} {self._lost_to(customer)}" if self.store_name == "cassandra" else loss

    def _lost_to(self, customer: str) -> str:
        """Compare the timestamps of a lost transfer and of the one that Cassandra has kept."""
        server: Any = self._world.node("n1")
        sent = (event.data["msg"] for event in self.trace.of("send"))
        versions = {v.value: v for m in sent if isinstance(m, ReplicaWrite) for v in m.versions}
        winner = max(versions.values(), key=lambda version: version.tag)
        return (
            f"{customer}'s write was stamped {server.timestamp(versions[customer])}, so it lost to "
            f"{winner.value}'s earlier write, stamped {server.timestamp(winner)}."
        )

    def _make(self, command: Message) -> None:
        super()._make(command)
        if self.store_name == "cassandra" and (number := self._lost_write()) is not None:
            write = [*self._sim.history][number]
            mark_lost(self.trace, write, self._lost_to(CUSTOMERS[number]))

    def _harm(self) -> str:
        is_over = len(self.moves) >= MOVES_MAX and not self.achievement()
        return "You are out of moves, and no acknowledged write has been lost." if is_over else ""

    def _situation(self) -> str:
        if self.reached:
            return ""
        left = pluralize(MOVES_MAX - len(self.moves), "move")
        return f"You have {left} left. Clients can reach a server even if it is cut off."

    def _real_command(self, command: Message) -> str:
        if isinstance(command, Transfer):
            return "UPDATE … IF …" if self._setting == "LWT" else f"CONSISTENCY {self._setting}"
        return self._store.settings[self._setting] if isinstance(command, Sell) else ""
