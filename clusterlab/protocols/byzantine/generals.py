"""The Byzantine generals: a commander sends an order, and the loyal lieutenants must agree on it.

Source: Lamport, Shostak and Pease, "The Byzantine Generals Problem", 1982. `OralGeneral` is the
algorithm OM(m) of section 3, which needs more than 3m generals to tolerate m traitors.
`SignedGeneral` is SM(m) of section 4, which works with any number of generals.

Both algorithms assume a synchronous system: a loyal general's message always arrives within one
round, so a missing message can be detected. They run for m + 1 rounds.

Unlike in the paper, a lieutenant reports an order as soon as it arrives, and timeouts end the
rounds.
"""

from itertools import permutations
from typing import Any, Literal, Self, TypeAlias

from clusterlab.core.display import draw
from clusterlab.core.errors import ScenarioError
from clusterlab.core.message import Tag
from clusterlab.core.node import Message, Node, NodeId, Timer, volatile
from clusterlab.protocols.byzantine.signatures import Signed, signatures_in

Plan: TypeAlias = Literal["attack", "retreat"]
Path: TypeAlias = tuple[NodeId, ...]
"""The generals through whom an order has passed, starting with the commander."""

ATTACK: Plan = "attack"
RETREAT: Plan = "retreat"
NAMES = ("commander", "ada", "bob", "cleo", "dan", "eve", "finn")


class Order(Message, says="I order you to {plan}"):
    """The commander's order."""

    plan: Plan
    value_field_in_views = "plan"


def _report(m: Report) -> str:
    if len(m.via) == 1:
        return f"The {m.via[0]} ordered me to {m.plan}"
    return f"By way of {' and then '.join(m.via[1:])}, I got the order to {m.plan}"


class Report(Message, says=_report):
    """An oral message: the sender claims to have received `plan` along the path `via`."""

    plan: Plan
    via: Path = ("commander",)
    value_field_in_views = "plan"


def _signed_report(m: SignedReport) -> str:
    chain = [*signatures_in(m)]
    signers = " and ".join(link.signer for link in reversed(chain))
    return f"Here is an order to {chain[-1].message.plan} with the signature of {signers}"


class SignedReport(Message, says=_signed_report):
    """A signed message: the sender forwards an `Order` or `SignedReport` that it has received."""

    received: Signed

    def tag_in_views(self) -> Tag:
        """Name the plan, and who has signed it."""
        chain = [*signatures_in(self)][::-1]
        signers = " and ".join(link.signer for link in chain)
        kind = "Forged order:" if any(link.forged for link in chain) else "Signed order:"
        return Tag(kind, chain[0].message.plan, f"by {signers}")


class RoundEnds(Timer, says="End the round"):
    """The deadline for the messages of the current round."""


class General(Node):
    """The part that both algorithms share: the commander's order, and the rounds.

    Args:
        generals: The IDs of all generals. The first one is the commander.
        plan: The order that the commander gives.
        traitors: The number of traitors to tolerate, which the paper calls m.
        round_ms: The length of a round.
    """

    generals: tuple[NodeId, ...]
    plan: Plan = ATTACK
    traitors: int = 1
    round_ms: int = 400

    round: int = volatile(1)
    decision: Plan | None = volatile(None)

    @classmethod
    def group(cls, size: int = 4, **options: Any) -> list[Self]:
        """Create a commander and the lieutenants ada, bob and so on, `size` generals in all."""
        if not 2 <= size <= len(NAMES):
            raise ScenarioError(f"Can't create {size} generals. Use 2 to {len(NAMES)}.")
        return [cls(name, generals=NAMES[:size], **options) for name in NAMES[:size]]

    @property
    def commander(self) -> NodeId:
        """The general who gives the order."""
        return self.generals[0]

    def others(self, path: Path) -> list[NodeId]:
        """Return the other generals who are not on a path."""
        return [name for name in self.generals if name != self.id and name not in path]

    def is_path(self, path: Path) -> bool:
        """Whether an order could have reached this lieutenant along a path."""
        lieutenants = set(path[1:]) & set(self.others((self.commander,)))
        return path[0] == self.commander and len(lieutenants) == len(path) - 1 <= self.traitors

    def on_start(self) -> None:
        """Give the order, or wait for it."""
        if self.id == self.commander:
            self.decision = self.plan
            self.broadcast(Order(self.plan), self.others(()))
        else:
            self.set_timer(RoundEnds(), self.round_ms)

    def on_message(self, src: NodeId, m: Message) -> None:
        """Ignore all messages after the decision."""
        if self.decision is None:
            super().on_message(src, m)

    def on_round_ends(self, t: RoundEnds) -> None:
        """Finish a round, and start the next one unless this general has decided."""
        self.finish_round()
        if self.decision is None:
            self.round += 1
            self.set_timer(RoundEnds(), self.round_ms)

    def finish_round(self) -> None:
        """Act on the messages that are still missing at the end of a round."""
        raise NotImplementedError

    def decide(self, plan: Plan) -> None:
        """Commit to a plan."""
        self.decision = plan
        self.cancel_timer(RoundEnds())

    def status(self) -> dict[str, Any]:
        label = f"{self.decision}s" if self.decision else "undecided"
        return {"role": "loyal general", "epoch": 0, "label": label}

    def describe_change(self, name: str, before: Self) -> str:
        if name == "decision" and self.decision != before.decision:
            return f"decides to {self.decision}"
        return ""


class OralGeneral(General):
    """A general who passes orders on by word of mouth, so a traitor can misquote them.

    Args:
        on_tie: What to do without a majority: "retreat" as in the paper, or "obey" the commander.
    """

    on_tie: Literal["retreat", "obey"] = "retreat"

    heard: dict[Path, Plan] = volatile({})

    def on_order(self, src: NodeId, m: Order) -> None:
        """Record the commander's order."""
        self.record_order((src,), m.plan)

    def on_report(self, src: NodeId, m: Report) -> None:
        """Record what another lieutenant claims to have heard."""
        self.record_order((*m.via, src), m.plan)

    def record_order(self, path: Path, plan: Plan) -> None:
        """Keep the first plan that arrives along each path, and report it to the others."""
        if not self.is_path(path) or path in self.heard:
            return
        self.heard[path] = plan = ATTACK if plan == ATTACK else RETREAT
        # OM(m), step 2: each lieutenant acts as the commander in OM(m - 1).
        if len(path) <= self.traitors:
            self.broadcast(Report(plan, path), self.others(path))
        if not any(self.missing_paths(length) for length in range(1, self.traitors + 2)):
            self.decide(self.majority((self.commander,)))

    def missing_paths(self, length: int) -> list[Path]:
        """Return the paths of this length along which nothing has arrived."""
        rests = permutations(self.others((self.commander,)), length - 1)
        return [path for rest in rests if (path := (self.commander, *rest)) not in self.heard]

    def finish_round(self) -> None:
        """Treat each missing message as an order to retreat."""
        for path in self.missing_paths(self.round):
            self.record_order(path, RETREAT)

    def majority(self, path: Path) -> Plan:
        """Work out which plan the last general on a path has passed on (OM(m), step 3)."""
        plans = [self.heard[path]]
        if len(path) <= self.traitors:
            plans += [self.majority((*path, other)) for other in self.others(path)]
        if plans.count(ATTACK) == plans.count(RETREAT):
            return self.heard[path] if self.on_tie == "obey" else RETREAT
        return max(ATTACK, RETREAT, key=plans.count)

    def drawing(self) -> list[draw.Figure]:
        if self.id == self.commander:
            return []
        paths = [(self.commander,), *((self.commander, n) for n in self.others((self.commander,)))]
        return [draw.Value(f"{path[-1]} says", self.heard.get(path)) for path in paths]

    def describe_change(self, name: str, before: Self) -> str:
        if name != "decision":  # describe both fields at once, to put the cause first
            return ""
        new = sorted(self.heard.keys() - before.heard.keys())
        votes = [f"counts “{self.heard[path]}” from {path[-1]}" for path in new]
        decides = super().describe_change(name, before)
        if decides and self._is_decided_by_tie():
            rule = "obey the commander" if self.on_tie == "obey" else "retreat"
            decides += f", because the rule for a tie is to {rule}"
        return " and ".join(filter(None, (*votes, decides)))

    def _is_decided_by_tie(self) -> bool:
        plans = list(self.heard.values())
        if self.traitors != 1 or self.id == self.commander:
            return False  # with more traitors, the votes are themselves majorities
        by_rule = self.heard.get((self.commander,)) if self.on_tie == "obey" else RETREAT
        return plans.count(ATTACK) == plans.count(RETREAT) and self.decision == by_rule


class SignedGeneral(General):
    """A general who forwards signed orders, which a traitor can withhold but can't alter."""

    orders: set[Plan] = volatile(set())  # the plans that the commander is known to have signed

    def on_order(self, src: NodeId, m: Order) -> None:
        """Verify the commander's order."""
        self.receive(Signed(src, m))

    def on_signed_report(self, src: NodeId, m: SignedReport) -> None:
        """Verify a forwarded order."""
        self.receive(Signed(src, m))

    def receive(self, signed: Signed) -> None:
        """Accept a new order if its chain of signatures is valid, and forward it (SM, step 2)."""
        chain = [signed]
        while chain[0].is_valid(SignedReport):
            chain.insert(0, chain[0].message.received)
        path = tuple(link.signer for link in chain)
        if not chain[0].is_valid(Order) or not self.is_path(path):
            self.note("rejects", "the order doesn't have the commander's signature")
        elif not self.is_in_time(path):
            self.note("rejects", "the order has arrived too late")
        elif (plan := chain[0].message.plan) not in self.orders:
            self.orders.add(plan)
            if len(path) <= self.traitors:
                self.broadcast(SignedReport(signed), self.others(path))

    def is_in_time(self, path: Path) -> bool:
        """Whether there are enough rounds left to pass an order on to the other lieutenants."""
        return len(path) >= self.round

    def finish_round(self) -> None:
        """Decide after the last round. Two signed orders prove that the commander is a traitor."""
        if self.round > self.traitors:
            self.decide(ATTACK if self.orders == {ATTACK} else RETREAT)

    def drawing(self) -> list[draw.Figure]:
        if self.id == self.commander:
            return []
        orders = " + ".join(sorted(self.orders)) or None
        return [draw.Value("signed orders", orders, compare=False)]

    def describe_change(self, name: str, before: Self) -> str:
        if name == "orders" and (new := self.orders - before.orders):
            return f"accepts the signed order to {' and to '.join(sorted(new))}"
        return super().describe_change(name, before)
