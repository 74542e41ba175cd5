"""The repairs that heal a cluster."""

from clusterlab import Node
from clusterlab.core.faults import Heal, Restart, Resume, Skew
from clusterlab.core.healing import repairs
from clusterlab.sim import Simulation


def broken_cluster():
    sim = Simulation([Node(name) for name in "abcd"])
    sim.kill("a")
    sim.pause("b")
    sim.skew("c", rate=2)
    sim.skew("d", offset_ms=5)
    sim.skew("d")
    return sim


def test_the_network_is_healed_first_and_the_servers_last():
    sim = broken_cluster()
    found = repairs(sim.servers, sim.health, sim.trace, reset_clocks=True)
    assert list(found) == [Heal(), Skew("c"), Restart("a"), Resume("b")]


def test_clocks_and_unlisted_servers_are_left_alone():
    sim = broken_cluster()
    assert list(repairs(["b"], sim.health, sim.trace)) == [Heal(), Resume("b")]


def test_a_server_that_crashes_as_it_resumes_is_restarted():
    health = iter(["paused", "dead"])
    assert list(repairs(["a"], lambda _: next(health))) == [Heal(), Resume("a"), Restart("a")]
