"""Asymmetric partition: a node that can send but not receive keeps forcing elections."""

from clusterlab.core.faults import Heal, Kill, Link, Restart
from clusterlab.core.network import Network
from clusterlab.interviews.incidents.building_blocks import both, change, customers, restart
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.scene import Scene
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.check_quorum import CheckQuorum
from clusterlab.protocols.raft.prevote import PreVote

SERVERS = ("n1", "n2", "n3")
SHORT_TIMEOUT_MS, LONG_TIMEOUT_MS = (150, 300), (600, 900)
"""Election timeouts. n3 starts with the longer one, so that another node becomes the leader."""
SHORT_TIMEOUTS = change(*SERVERS, election_timeout_ms=(75, 150))


class StableRaft(PreVote, CheckQuorum):
    """Raft with PreVote and CheckQuorum."""


def break_switch(scene: Scene) -> None:
    """Block messages to n3, but not messages from it."""
    scene.change("n3", election_timeout_ms=SHORT_TIMEOUT_MS)
    for name in ("n1", "n2"):
        scene.do(Link(name, "n3", block=True))


def scene(seed: int) -> Scene:
    servers = [
        Raft(
            name,
            members=SERVERS,
            election_timeout_ms=LONG_TIMEOUT_MS if name == "n3" else SHORT_TIMEOUT_MS,
        )
        for name in SERVERS
    ]
    users = customers("c", SERVERS, count=4, every_ms=(60, 100))
    return Scene(servers, users, [(3_000, break_switch)], Network(delay_ms=(2, 6)), seed)


def heal_network(scene: Scene) -> None:
    scene.do(Heal())
    scene.do(Restart("n3"))


def restart_leader(scene: Scene) -> None:
    restart(scene.cluster.leader() or "n1")(scene)


INCIDENT = Incident.from_toml(
    __file__,
    scene=scene,
    pager_ms=8_000,
    actions={
        "stop_n3": Kill("n3"),
        "restart_leader": restart_leader,
        "shorter_election_timeout": SHORT_TIMEOUTS,
        "pre_vote": both(heal_network, change(*SERVERS, kind=StableRaft)),
        "repair_with_shorter_election_timeout": both(heal_network, SHORT_TIMEOUTS),
        "replace_switch_only": heal_network,
    },
    recurrence=((2_000, break_switch),),
    within_ms=100,
)
