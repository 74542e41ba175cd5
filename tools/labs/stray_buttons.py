"""The buttons of a live view, as the commands that the browser sends for them."""

import re
from collections.abc import Iterator
from random import Random
from typing import Any, TypeAlias

from clusterlab.core.cluster import BaseCluster
from clusterlab.views.feeds.commands import COMMANDS

Button: TypeAlias = dict[str, Any]
HEAL: Button = {"do": "heal"}
UNDO = {"dead": "restart", "paused": "resume"}
TAGS = ("click:", "terminal", "cut", "split", "heal", "ahead:", "slow:", "try:", "timed:")
"""The tags with which a cell asks for a click. `walkthrough` explains them."""


def press(cluster: BaseCluster, button: Button) -> None:
    """Do what the kernel does when it gets a view's command."""
    for fault in COMMANDS[button["do"]](button):
        cluster.apply(fault)


def choose(cluster: BaseCluster, random: Random) -> Button:
    """Choose one of the buttons that the view offers now."""
    nodes = [*cluster.servers, *cluster.clients]
    node = random.choice([random.choice(nodes), random.choice(nodes), _leader(cluster)])
    src, dst = random.sample(nodes, 2)
    offered = [HEAL, {"do": "link", "src": src, "dst": dst, "both": True, "loss": 0.5}]
    offered += 3 * _repairs(cluster, nodes)[:2]
    if len(cluster.servers) > 1:
        offered += [_split(cluster, with_leader=True), _split(cluster, with_leader=False)]
    if cluster.health(node) == "up":
        offered += [{"do": do, "node": node} for do in ("kill", "kill", "kill", "pause", "isolate")]
        offered += [{"do": "skew", "node": node, "offset_ms": 500}] * (random.random() < 0.3)
    elif cluster.health(node) == "dead" and node in cluster.servers:
        offered.append({"do": "restart", "node": node, "disk": "lose"})
    return random.choice(offered)


def undo(cluster: BaseCluster) -> Button | None:
    """Return the button that undoes the latest fault, or None if the latest action was a repair."""
    network = ("partition", "isolate", "link")
    events = cluster.trace.of("kill", "pause", "restart", "resume", "heal", *network)
    if not events:
        return None
    if events[-1].kind in network:
        return HEAL
    repair = {"kill": "restart", "pause": "resume"}.get(events[-1].kind)
    return {"do": repair, "node": events[-1].node} if repair else None


def asked_for(cell: dict[str, Any]) -> list[str]:
    """Return the tags of a cell that ask for a click."""
    return [tag for tag in cell["metadata"].get("tags", ()) if tag.startswith(TAGS)]


def presses_for(tag: str, cluster: BaseCluster) -> Iterator[Button]:
    """Yield the buttons that a tag asks for. Let time pass after each."""
    action, _, argument = tag.partition(":")
    leader = _leader(cluster)
    if action in ("click", "terminal"):
        node = leader if argument in ("leader", "") else argument
        yield {"do": UNDO.get(cluster.health(node), "kill"), "node": node}
    elif action in ("cut", "split"):
        yield _split(cluster, with_leader=action == "split")
    elif action == "heal":
        yield HEAL
    elif action == "slow":
        src, dst = argument.split(":")
        yield {"do": "link", "src": src, "dst": dst, "both": True, "delay_ms": [400, 400]}
    elif action == "ahead":
        yield {"do": "skew", "node": argument, "offset_ms": 500}
    elif argument == "majority-leader":
        yield _split(cluster, with_leader=False)
        yield HEAL
    elif argument == "three-dead":
        victims = [node for node in cluster.servers if node != leader][:3]
        yield from ({"do": "kill", "node": node} for node in victims)
        yield from ({"do": "restart", "node": node} for node in victims)
    else:
        yield from ({"do": do, "node": leader} for do in ("pause", "resume"))


def advised_in(message: str, cluster: BaseCluster) -> list[Button]:
    """Return the buttons that a message tells the learner to press."""
    nodes = [*cluster.servers, *cluster.clients]
    named = re.findall(r"(?:Restart|Resume|Bring back) ((?:[\w-]+(?:, | and )?)+)", message)
    buttons = _repairs(cluster, [n for n in nodes if n in re.findall(r"[\w-]+", " ".join(named))])
    if "up and connected" in message:
        buttons += [*_repairs(cluster, cluster.servers), HEAL]
    if re.search("[Hh]eal the network|Press Heal", message):
        buttons.append(HEAL)
    buttons += [{"do": "kill", "node": n} for n in re.findall(r'\.kill\("(.+?)"\)', message)]
    for node in re.findall(r"Reset the clock of ([\w-]+)", message):
        buttons.append({"do": "skew", "node": node})
    return buttons


def _repairs(cluster: BaseCluster, nodes: list[str] | tuple[str, ...]) -> list[Button]:
    return [{"do": UNDO[health], "node": n} for n in nodes if (health := cluster.health(n)) in UNDO]


def _leader(cluster: BaseCluster) -> str:
    return cluster.leader() or cluster.servers[0]


def _split(cluster: BaseCluster, *, with_leader: bool) -> Button:
    """Split off a minority, as `sidesFor` in `panels/controls.js` does."""
    servers = cluster.servers
    size = len(servers) // 2
    start = servers.index(_leader(cluster)) + (0 if with_leader else (len(servers) - size + 2) // 2)
    few = {servers[(start + i) % len(servers)] for i in range(size)}
    sides = [[node for node in servers if (node in few) == is_few] for is_few in (True, False)]
    return {"do": "partition", "groups": sides}
