"""The game in which the learner makes a store lose a write that it has acknowledged."""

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
from clusterlab.fuzz.monitor import MonitoredSimulation
from clusterlab.notebook.operator_game import OperatorGame
from clusterlab.protocols.client import Client

MOVES_MAX = 5
DELAY_MS, SETTLE_MS, GIVE_UP_MS, CATCH_UP_MS, WAIT_MS = 10, 100, 1_000, 15_000, 30_000
CUSTOMERS = ("Ada", "Bob", "Cy", "Dee", "Eve", "Flo")
OFFICES = {"n1": "west", "n3": "east"}
"""Cassandra's clients, by their coordinators."""


class AttackGame(OperatorGame):
    """An attack on one store with one setting. Ada has already bought seat 1."""

    def __init__(self, store: str, setting: Setting) -> None:
        check_name(store, STORES, "store")
        self._name, self._store, self._setting = store, STORES[store], setting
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
        """Return the commands that are available now. There is one partition at a time."""
        cuts = [*map(CutOff, SERVERS), *(CutOffPair("n1", other) for other in SERVERS[1:])]
        faults = [*([Reconnect()] if self._cut_off else cuts), Wait()]
        if self._name == "cassandra":
            return [*map(Transfer, OFFICES), *faults, *map(SetClock, SERVERS)]
        return [Sell(), *faults]

    def position(self) -> dict[str, Any]:
        """Return the goal and the available commands as JSON."""
        position = super().position()
        welcome = "You are the attacker. Time stands still until you run a command."
        return {**position, "outcome": position["outcome"] or welcome}

    def _start(self) -> MonitoredSimulation:
        network = Network(delay_ms=(DELAY_MS, DELAY_MS))
        sim = MonitoredSimulation(self._store.nodes(self._setting), seed=0, network=network)
        self._sim = sim
        self._cut_off: tuple[NodeId, ...] = ()
        self._writes: list[tuple[str, str, bool]] = []  # the seat, its owner and whether it was ok
        once: dict[str, Any] = {"give_up_ms": GIVE_UP_MS, "retry_ms": 2 * GIVE_UP_MS}
        if self._name == "cassandra":
            for node, office in OFFICES.items():
                sim.add_client(Client(office, servers=(node,), **once))
        else:
            sim.add_client(Client("shop", servers=SERVERS, **once))
        if self._name == "mongodb":
            sim.fire("n1", "ElectionTimeout")
        sim.run(SETTLE_MS)
        self._write(self.commands()[0])
        return sim

    def _carry_out(self, command: Message) -> list[str]:
        sim, leaders = self._sim, self._leaders()
        match command:
            case Sell() | Transfer():
                return [self._write(command)]
            case CutOff(node):
                self._partition(node)
            case CutOffPair(node, other):
                self._partition(node, other)
            case SetClock(node):
                sim.skew(node, SKEW_MS)
            case Reconnect():
                self._cut_off = ()
                sim.heal()
                sim.run(CATCH_UP_MS)
            case Wait():
                sim.run(WAIT_MS)
        changes = [f"{node} was promoted." for node in self._leaders() - leaders]
        changes += [f"{node} stepped down." for node in sorted(leaders - self._leaders())]
        if leaders and not changes and isinstance(command, Wait):
            return ["There was no failover."]
        return changes

    def _partition(self, *nodes: NodeId) -> None:
        self._cut_off = nodes
        self._sim.partition(nodes, [node for node in self._sim.servers if node not in nodes])

    def _leaders(self) -> set[NodeId]:
        return {node for node in SERVERS if self._sim.status(node)["role"] in ("master", "leader")}

    def _write(self, command: Message) -> str:
        customer = CUSTOMERS[len(self._writes)]
        write: Buy | Put = Buy(len(self._writes) + 1, customer)
        client, acknowledged = "shop", True
        if isinstance(command, Transfer):
            client, write = OFFICES[command.node], Put("seat 1", customer)
        try:
            self._sim.invoke(client, write)
        except OperationUnknown:
            acknowledged = False
        self._sim.run(SETTLE_MS)
        self._writes.append((write.key, customer, acknowledged))
        holders = [node for node in SERVERS if self._owner(node, write.key) == customer]
        result = "was acknowledged" if acknowledged else "was not acknowledged"
        place = join_with_and(holders) if holders else "no server"
        return f"{customer}'s ticket for {write.key} {result}. It is stored on {place}."

    def _owner(self, node: NodeId, seat: str) -> str | None:
        server: Any = self._sim.node(node)
        return dict(server.latest()).get(seat)

    def _achievement(self) -> str:
        for number, (seat, customer, acknowledged) in enumerate(self._writes):
            valid = CUSTOMERS[number:]  # a later write may replace this one
            if acknowledged and not any(self._owner(node, seat) in valid for node in SERVERS):
                return f"{customer}'s ticket for {seat} was acknowledged, but no server has it."
        return ""

    def _harm(self) -> str:
        is_over = len(self.moves) >= MOVES_MAX and not self._achievement()
        return "You are out of moves, and no acknowledged write has been lost." if is_over else ""

    def _situation(self) -> str:
        left = pluralize(MOVES_MAX - len(self.moves), "move")
        return f"You have {left} left. Clients can reach a server even if it is cut off."

    def _real_command(self, command: Message) -> str:
        if isinstance(command, Transfer):
            return "UPDATE … IF …" if self._setting == "LWT" else f"CONSISTENCY {self._setting}"
        return self._store.settings[self._setting] if isinstance(command, Sell) else ""
