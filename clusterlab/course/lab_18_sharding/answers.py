"""Correct answers to the exercises in lab 18. `answers.toml` derives known mistakes from them."""

from collections import Counter
from dataclasses import dataclass

from clusterlab.core.node import durable
from clusterlab.protocols.sharding import Planner, SlotServer
from clusterlab.protocols.sharding.messages import Frozen, Installed

# --- migrating a slot ----------------------------------------------------------------------------


class MigrationSolution(SlotServer):
    def on_freeze(self, src, m):
        if m.number < self.newest[m.slot]:
            return self.reject_outdated(src, m)
        self.remember(m)
        content = self.values[m.slot], self.answers[m.slot]
        self.serving.discard(m.slot)
        return self.send(src, Frozen(m.number, m.slot, *content))

    def on_install(self, src, m):
        if m.number < self.newest[m.slot]:
            return self.reject_outdated(src, m)
        is_new = m.number > self.newest[m.slot]
        if is_new:
            self.remember(m)
            self.values[m.slot] = m.values
            self.answers[m.slot] = m.answers
            self.serving.add(m.slot)
        return self.send(src, Installed(m.number, m.slot))

    def remember(self, m):
        self.newest[m.slot] = m.number


@dataclass
class _Slot:
    number: int = 1
    is_here: bool = False


class KeepsRecords(SlotServer):
    slots: dict[int, _Slot] = durable({})

    def on_freeze(self, src, m):
        if m.number < self.newest[m.slot]:
            self.reject_outdated(src, m)
            return
        self.slots[m.slot] = _Slot(m.number)
        self.newest[m.slot] = m.number
        self.serving.discard(m.slot)
        self.send(src, Frozen(m.number, m.slot, self.values[m.slot], self.answers[m.slot]))

    def on_install(self, src, m):
        if m.number < self.newest[m.slot]:
            self.reject_outdated(src, m)
            return
        slot = self.slots.setdefault(m.slot, _Slot())
        if not slot.is_here or slot.number < m.number:
            slot.number, slot.is_here = m.number, True
            self.newest[m.slot] = m.number
            self.values[m.slot], self.answers[m.slot] = m.values, m.answers
            self.serving.add(m.slot)
        self.send(src, Installed(m.number, m.slot))


# --- planning a rebalance ------------------------------------------------------------------------


def _slots_of(owners, servers):
    held = {server: [] for server in servers}
    for slot, server in owners.items():
        held[server].append(slot)
    return held


class PlannerSolution(Planner):
    """Repeatedly moves a slot from the fullest server to the emptiest one."""

    def plan(self, owners, servers):
        after = dict(owners)
        for _ in owners:
            have = list(after.values())
            rich, poor = max(servers, key=have.count), min(servers, key=have.count)
            if have.count(rich) > have.count(poor) + 1:
                after[next(slot for slot in after if after[slot] == rich)] = poor
        return after


class FillsQuotas(Planner):
    """Computes each server's quota, then gives surplus slots to the servers below their quota."""

    def plan(self, owners, servers):
        held = _slots_of(owners, servers)
        least, more = divmod(len(owners), len(servers))
        order = sorted(servers, key=lambda one: -len(held[one]))
        share = {server: least + (place < more) for place, server in enumerate(order)}
        left = [slot for one in servers for slot in held[one][share[one] :]]
        plan = {slot: one for one in servers for slot in held[one][: share[one]]}
        for one in servers:
            while list(plan.values()).count(one) < share[one]:
                plan[left.pop()] = one
        return plan


class Recursive(Planner):
    def plan(self, owners, servers):
        have = list(owners.values())
        rich, poor = max(servers, key=have.count), min(servers, key=have.count)
        if have.count(rich) < have.count(poor) + 2:
            return dict(owners)
        slot = max(slot for slot in owners if owners[slot] == rich)
        return self.plan({**owners, slot: poor}, servers)


RIGHT = {
    "18/hand-over": (MigrationSolution, KeepsRecords),
    "18/plan": (PlannerSolution, FillsQuotas, Recursive),
}
