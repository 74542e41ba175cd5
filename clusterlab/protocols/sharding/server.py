"""A server that owns some of the slots, and can hand them off while clients are writing.

A slot's deduplication table moves along with its data, because a client that got no reply may retry
at the new owner. Section 6.3 of Ongaro's dissertation describes this table.

Source: lab 5 of MIT 6.5840 (Spring 2025), with FreezeShard, InstallShard and the configuration
number that fences both operations. There are two differences. First, the old owner keeps its unused
copy of the data, which DeleteShard would free. Second, a single server represents a whole replica
group.
"""

from typing import Any, ClassVar, Self

from clusterlab.core.display import draw
from clusterlab.core.node import Message, Node, NodeId, durable
from clusterlab.core.spec import KeyValue, Spec, try_apply
from clusterlab.protocols.client import Request, reply_with
from clusterlab.protocols.sharding.messages import (
    Answers,
    Freeze,
    Frozen,
    Install,
    Installed,
    Moved,
    Outdated,
    Pairs,
)
from clusterlab.protocols.sharding.slots import slot_of


class SlotServer(Node):
    """One server in a sharded store.

    Args:
        owners: The owner of each slot in the initial configuration, indexed by slot number.
        spec: The state machine that executes operations on each slot's data.

    >>> [sorted(server.owners).count(server.id) for server in SlotServer.group(4, serving=3)]
    [4, 4, 4, 0]
    """

    only_answers: ClassVar[bool] = True

    owners: tuple[NodeId, ...]
    spec: Spec = KeyValue()

    serving: set[int] = durable(set())
    newest: dict[int, int] = durable({})  # slot -> the highest configuration number seen
    values: dict[int, Pairs] = durable({})
    answers: dict[int, Answers] = durable({})
    went_to: dict[int, NodeId] = durable({})

    @classmethod
    def group(
        cls, size: int, *, slots: int = 12, serving: int | None = None, **more: Any
    ) -> list[Self]:
        """Create servers n1, n2, ..., and divide the slots among the first `serving` of them."""
        names = tuple(f"n{i}" for i in range(1, size + 1))
        share = serving or size
        owners = tuple(names[slot * share // slots] for slot in range(slots))
        return [cls(name, owners=owners, **more) for name in names]

    def on_start(self) -> None:
        """On the first start, take ownership of this server's slots in configuration 1."""
        if not self.newest:
            slots = range(len(self.owners))
            self.newest = dict.fromkeys(slots, 1)
            self.values, self.answers = dict.fromkeys(slots, ()), dict.fromkeys(slots, ())
            self.serving = {slot for slot in slots if self.owners[slot] == self.id}

    def on_message(self, src: NodeId, m: Message) -> None:
        """Handle the message. If it freezes a slot, record the new owner for client redirects."""
        super().on_message(src, m)
        if isinstance(m, Freeze) and m.slot not in self.serving and m.number >= self.newest[m.slot]:
            self.went_to[m.slot] = m.to

    # --- Client requests -------------------------------------------------------------------------

    def on_request(self, src: NodeId, m: Request) -> None:
        """Execute a request at most once, or redirect the client to the slot's owner."""
        slot = slot_of(getattr(m.operation, "key", ""), len(self.owners))
        if slot not in self.serving:
            owner = self.went_to.get(slot, self.owners[slot])
            self.send(src, Moved(m.serial, slot, owner))
            return
        answers = {client: (serial, result) for client, serial, result in self.answers[slot]}
        serial, result = answers.get(src, (0, None))
        if m.serial > serial:
            values, result = try_apply(self.spec, dict(self.values[slot]), m.operation)
            self.values[slot] = tuple(sorted(values.items()))
            answers[src] = (m.serial, result)
            self.answers[slot] = tuple(sorted((name, *rest) for name, rest in answers.items()))
        if m.serial >= serial:
            self.send(src, reply_with(m.serial, result))

    # --- Slot migration --------------------------------------------------------------------------

    def on_freeze(self, src: NodeId, m: Freeze) -> None:
        """Stop serving the slot, and send its data to the mover."""
        if m.number < self.newest[m.slot]:
            self.reject_outdated(src, m)
            return
        self.newest[m.slot] = m.number
        self.serving.discard(m.slot)
        self.send(src, Frozen(m.number, m.slot, self.values[m.slot], self.answers[m.slot]))

    def on_install(self, src: NodeId, m: Install) -> None:
        """Start serving the slot. A duplicate `Install` changes nothing."""
        if m.number < self.newest[m.slot]:
            self.reject_outdated(src, m)
            return
        if m.number > self.newest[m.slot]:
            self.newest[m.slot] = m.number
            self.values[m.slot], self.answers[m.slot] = m.values, m.answers
            self.serving.add(m.slot)
        self.send(src, Installed(m.number, m.slot))

    def reject_outdated(self, src: NodeId, m: Freeze | Install) -> None:
        """Reject a command from a mover whose configuration is outdated."""
        self.send(src, Outdated(m.number, m.slot))

    # --- Display ---------------------------------------------------------------------------------

    def status(self) -> dict[str, Any]:
        slots = " ".join(map(str, sorted(self.serving)))
        label = f"slots {slots}" if " " in slots else f"slot {slots}" if slots else "no slot"
        return {"role": "server", "epoch": 0, "label": label}

    def describe_change(self, name: str, before: Self) -> str | None:
        if name == "serving":
            lost, gained = before.serving - self.serving, self.serving - before.serving
            phrases = [f"stops serving slot {slot}" for slot in sorted(lost)]
            return " and ".join([*phrases, *(f"serves slot {slot}" for slot in sorted(gained))])
        if name == "values" and self.values != before.values:
            changed = [slot for slot in self.values if self.values[slot] != before.values.get(slot)]
            held = (f"{key}={value!r}" for slot in changed for key, value in self.values[slot])
            return f"holds {', '.join(held) or 'nothing'} in slot {changed[0]}"
        return ""

    def drawing(self) -> list[draw.Figure]:
        frozen = sorted(self.went_to.keys() - self.serving)
        if len(self.owners) > 1:
            return [draw.Ranges("slots", self.serving, size=len(self.owners), moving=frozen)]
        # A store with a single slot has room to show that slot's data.
        data = [f"{key}={value}" for key, value in self.values.get(0, ())] or ["empty"]
        if self.serving:
            return [draw.Items("slot 0", [draw.Item(text, note="serving") for text in data])]
        copy = [draw.Item(text, "pending", note="frozen") for text in data]
        return [draw.Items("slot 0", copy if frozen else [])]
