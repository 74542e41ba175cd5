"""Nodes that each break one guarantee, whatever the timing of their messages."""

from itertools import count

from broadcast import Mesh
from kafka import LocalLog, StoredLog
from registers import LocalRegisters
from runtime import Node, error
from stateless import Echo, UniqueIds
from styles import KeyValueProxy, StoredBroadcast, StoredCounter, StoredDatabase

_turns = count(1)


def is_turn(every=5):
    """Return True on every fifth call."""
    return next(_turns) % every == 0


# --- echo and unique-ids ---


class ChangesEcho(Echo):
    def on_echo(self, body):
        return {"echo": body["echo"].upper() if is_turn() else body["echo"]}


class RefusesSomeEchoes(Echo):
    def on_echo(self, body):
        return error(11) if is_turn() else super().on_echo(body)


class IdsWithoutNode(UniqueIds):
    def on_generate(self, body):
        return {"id": next(self.numbers)}


class RefusesSomeIds(UniqueIds):
    def on_generate(self, body):
        return error(11) if is_turn() else super().on_generate(body)


# --- broadcast and g-set ---


class EditsReads(StoredBroadcast):
    def on_read(self, body):
        return self.edit((yield from super().on_read(body))["messages"] or [])


class LosesElement(EditsReads):
    def edit(self, messages):
        return {"messages": [message for message in messages if message != 3]}


class FirstNodeLosesElement(LosesElement):
    def edit(self, messages):
        return super().edit(messages) if self.id == "n0" else {"messages": messages}


class LastNodeLosesElement(LosesElement):
    def edit(self, messages):
        return super().edit(messages) if self.id == self.nodes[-1] else {"messages": messages}


class InventsElement(EditsReads):
    def edit(self, messages):
        return {"messages": [*messages, -1]}


class InventsMarkup(EditsReads):
    def edit(self, messages):
        return {"messages": [*messages, "<b>"]}


class GuessesElement(EditsReads):
    def edit(self, messages):
        return {"messages": list({*messages, 20})}


class RepeatsElement(EditsReads):
    def edit(self, messages):
        return {"messages": messages + messages[:1]}


class AddsExtraField(EditsReads):
    def edit(self, messages):
        is_first_read = next(_turns) == 1
        return {"messages": messages} | ({"debug": True} if is_first_read else {})


class NeverReads(EditsReads):
    def edit(self, messages):
        return error(11)


class FirstNodeNeverReads(EditsReads):
    def edit(self, messages):
        return error(11) if self.id == "n0" else {"messages": messages}


class RefusesButBroadcasts(StoredBroadcast):
    def on_broadcast(self, body):
        yield from super().on_broadcast(body)
        return error(11) if is_turn() else None


class ListAsSet(Node):
    def __init__(self):
        super().__init__()
        self.items = []

    def on_add(self, body):
        self.items.append(body["element"])

    def on_read(self, body):
        return {"value": self.items}


class RefusesButInserts(ListAsSet):
    def on_add(self, body):
        self.items = list({*self.items, body["element"]})
        return error(11) if is_turn() else None


class NeverRetries(Mesh):
    """Sends each value once. Every message also has a counter that overlaps with the values."""

    def on_broadcast(self, body):
        self.seen.add(body["message"])
        for peer in self.peers:
            self.send(
                peer, {"type": "tell", "value": body["message"], "round": len(self.seen) // 3}
            )

    def on_tell(self, body):
        self.seen.add(body["value"])


class NeverTells(Mesh):
    """Keeps its values to itself, and sends only heartbeats with a round number."""

    def on_broadcast(self, body):
        self.seen.add(body["message"])
        for peer in self.peers:
            self.send(peer, {"type": "beat", "round": next(_turns) // 3})

    def on_beat(self, body):
        pass


class IgnoresOneValue(NeverRetries):
    def on_tell(self, body):
        if body["value"] != 3:
            super().on_tell(body)


class IgnoresAllValues(NeverRetries):
    def on_tell(self, body):
        pass


# --- counters ---


class LosesAdds(StoredCounter):
    def on_add(self, body):
        return None if is_turn() else super().on_add(body)


class OvershootsAtFirst(StoredCounter):
    def on_read(self, body):
        return {"value": 10_000} if next(_turns) == 1 else super().on_read(body)


class FirstNodeNeverCounts(StoredCounter):
    def on_read(self, body):
        return error(11) if self.id == "n0" else super().on_read(body)


class RefusesButAdds(StoredCounter):
    def on_add(self, body):
        yield from super().on_add(body)
        return error(11) if is_turn(2) else None


class WritesWithoutCas(StoredCounter):
    """Adds to the total that it read at the end of its previous add."""

    total = 0

    def on_add(self, body):
        yield "lin-kv", {"type": "write", "key": "total", "value": self.total + body["delta"]}
        self.total = yield from self.read("total")


# --- lin-kv ---


class Mute(Node):
    def handle(self, src, body):
        if body["type"] == "init":
            super().handle(src, body)


class CachesReads(KeyValueProxy):
    def __init__(self):
        super().__init__()
        self.cache = {}

    def on_read(self, body):
        if "value" not in self.cache.get(body["key"], {}):
            self.cache[body["key"]] = yield from self.forward(body)
        return self.cache[body["key"]]


class ReadsNull(KeyValueProxy):
    def on_read(self, body):
        return {"value": None} if is_turn() else self.forward(body)


class ReadDeniesKey(KeyValueProxy):
    def on_read(self, body):
        return error(20) if is_turn() else self.forward(body)


class CasDeniesKey(KeyValueProxy):
    def on_cas(self, body):
        reply = yield from self.forward(body)
        return error(20) if reply.get("code") == 22 else reply


class CasDeniesMatch(KeyValueProxy):
    def on_cas(self, body):
        return error(22) if is_turn(2) else self.forward(body)


# --- kafka ---


class EditsPolls(LocalLog):
    def on_poll(self, body):
        return {"msgs": {k: self.edit(log) for k, log in super().on_poll(body)["msgs"].items()}}


class HidesMessage(EditsPolls):
    def edit(self, log):
        return [entry for entry in log if entry[0] != 0]


class SkipsMessage(EditsPolls):
    def edit(self, log):
        return log[:1] + log[2:] if len(log) > 2 else log


class ReversesPolls(EditsPolls):
    def edit(self, log):
        return log[::-1]


class AppendsTwice(LocalLog):
    def on_send(self, body):
        if is_turn():
            super().on_send(body)
        return super().on_send(body)


class InventsMessage(LocalLog):
    def on_send(self, body):
        self.logs.setdefault(body["key"], [[0, -1]])
        return super().on_send(body)


class StartsLate(LocalLog):
    """Treats offset 0 as if the client had seen it, unless the poll has many keys."""

    def on_poll(self, body):
        if len(body["offsets"]) == 1:
            body["offsets"] = {key: at or 1 for key, at in body["offsets"].items()}
        return super().on_poll(body)


class SecondNodeHidesKey(StoredLog):
    def on_poll(self, body):
        if self.id == "n1":
            body["offsets"].pop("9", None)
        return super().on_poll(body)


class InventsCommits(LocalLog):
    def on_list_committed_offsets(self, body):
        return {"offsets": dict.fromkeys(body["keys"], 999)}


class DropsCommits(LocalLog):
    def on_commit_offsets(self, body):
        pass


class KeepsFirstCommit(LocalLog):
    def on_commit_offsets(self, body):
        self.committed = body["offsets"] | self.committed


class LocalCommits(StoredLog):
    on_commit_offsets = LocalLog.on_commit_offsets
    on_list_committed_offsets = LocalLog.on_list_committed_offsets

    def __init__(self):
        super().__init__()
        self.committed = {}


class SecondNodeNeverLists(StoredLog):
    def on_list_committed_offsets(self, body):
        return error(11) if self.id == "n1" else super().on_list_committed_offsets(body)


# --- transactions ---


class NoReplication(LocalRegisters):
    pass


class PrefersOwnWrites(StoredDatabase):
    """Every write reaches every node, but a node never lets another node overwrite its value."""

    def execute(self, step, values):
        f, key, value = step
        if f == "w":
            values[f"{key}"] = values[f"{key} on {self.id}"] = value
        step[2] = values.get(f"{key} on {self.id}", values.get(f"{key}"))


class ReadsBeforeWriting(LocalRegisters):
    def on_txn(self, body):
        before = dict(self.values)
        steps = super().on_txn(body)["txn"]
        return {"txn": [[f, key, before.get(key) if f == "r" else v] for f, key, v in steps]}


class WritesBeforeReading(LocalRegisters):
    def on_txn(self, body):
        self.values |= {key: value for f, key, value in body["txn"] if f == "w"}
        return super().on_txn(body)


class ReadsZero(LocalRegisters):
    def on_txn(self, body):
        return {"txn": [[f, key, v or 0] for f, key, v in super().on_txn(body)["txn"]]}


class ReplicatedZeros(ReadsZero):
    def on_txn(self, body):
        for peer in self.peers:
            self.send(peer, {"type": "topology"})
        return super().on_txn(body)


class OmitsWrites(LocalRegisters):
    def on_txn(self, body):
        return {"txn": [step for step in super().on_txn(body)["txn"] if step[0] == "r"]}


class KeepsFirstWrite(LocalRegisters):
    """Other transactions see a transaction's first write to a key instead of its last."""

    def on_txn(self, body):
        reply = super().on_txn(body)
        self.values |= {key: value for f, key, value in body["txn"][::-1] if f == "w"}
        return reply


class AbortsButWrites(LocalRegisters):
    def on_txn(self, body):
        reply = super().on_txn(body)
        return error(30) if any(f == "w" for f, _, _ in body["txn"]) and is_turn(2) else reply


class SecondNodeRefusesKey(StoredDatabase):
    def on_txn(self, body):
        is_refused = self.id == "n1" and ["r", 9, None] in body["txn"]
        return error(11) if is_refused else super().on_txn(body)
