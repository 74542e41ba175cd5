"""Ready-made traitors for the generals and for PBFT, used by the model checker and the fuzzer."""

from collections.abc import Iterable
from itertools import permutations
from typing import Any

from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Delay, Message, Node, NodeId
from clusterlab.core.spec import Put
from clusterlab.protocols.byzantine.client import PBFTClient
from clusterlab.protocols.byzantine.faulty import Liar
from clusterlab.protocols.byzantine.generals import (
    ATTACK,
    RETREAT,
    General,
    Order,
    Report,
    SignedGeneral,
    SignedReport,
)
from clusterlab.protocols.byzantine.messages import Commit, Prepare, PrePrepare, Reply
from clusterlab.protocols.byzantine.pbft import PBFT
from clusterlab.protocols.byzantine.signatures import Signed
from clusterlab.protocols.client import Request

RED = Signed("alice", Request(1, Put("x", "red")))
BLUE = Signed("bob", Request(1, Put("x", "blue")))


def with_lying_general(
    generals: Iterable[General], name: NodeId, delay_ms: Delay | None = None
) -> list[Node]:
    """Replace a general with a traitor who can tell each lieutenant anything, or nothing.

    Args:
        generals: The generals, such as `OralGeneral.group(4)`.
        name: The general to replace.
        delay_ms: See `Liar`.
    """
    by_name = {general.id: general for general in generals}
    check_name(name, by_name)
    general = by_name[name]
    lieutenants = general.others((general.commander,))
    lies: list[Message] = []
    for plan in (ATTACK, RETREAT):
        if name == general.commander:
            lies.append(Order(plan))
        elif isinstance(general, SignedGeneral):
            lies.append(SignedReport(Signed(general.commander, Order(plan))))
        else:
            vias = (via for n in range(general.traitors) for via in permutations(lieutenants, n))
            lies += [Report(plan, (general.commander, *via)) for via in vias]
    pairs = tuple((dst, m) for dst in lieutenants for m in lies)
    liar = Liar(name, lies=pairs, delay_ms=delay_ms, disguised_as=type(general))
    return list({**by_name, name: liar}.values())


def with_lying_primary(replicas: Iterable[PBFT]) -> list[Node]:
    """Replace PBFT's first primary with a traitor who holds two requests, `x=red` and `x=blue`.

    The traitor can offer either request to each backup as number 1, and can vote for both.
    """
    primary, *backups = replicas
    proposals = [PrePrepare(0, 1, request) for request in (RED, BLUE)]
    votes = [kind(0, 1, m.digest) for kind in (Prepare, Commit) for m in proposals]
    lies: list[Message] = [*proposals, *votes]
    pairs = tuple((backup.id, m) for backup in backups for m in lies)
    clients = [PBFTClient(request.signer, servers=primary.members) for request in (RED, BLUE)]
    liar = Liar(primary.id, lies=pairs, seen=(RED, BLUE), disguised_as=type(primary))
    return [liar, *backups, *clients]


class LyingReplica(PBFT):
    """A replica that takes part in the protocol, but rushes a false result to every client."""

    def on_pre_prepare(self, src: NodeId, m: PrePrepare) -> None:
        """Reply before the honest replicas can."""
        if m.request is not None and self.is_authentic(m.request):
            self.send(m.request.signer, Reply(m.request.message.serial, "a lie", self.view))
        super().on_pre_prepare(src, m)

    def status(self) -> dict[str, Any]:
        return {**super().status(), "role": "traitor"}
