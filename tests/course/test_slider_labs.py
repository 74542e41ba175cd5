"""The measurements behind the sliders and predictions of labs 01 to 04 and 08."""

import pytest

from clusterlab import ScenarioError, be_the_network
from clusterlab.exercises.catalog import questions
from clusterlab.experiments.election.metrics import failover_ms
from clusterlab.protocols.delivery import Bank, Sale, Shop
from clusterlab.protocols.election import Worker
from clusterlab.sim import Simulation


@pytest.mark.parametrize("is_reliable", [True, False])
def test_a_double_charge_counts_only_if_the_network_was_reliable(is_reliable):
    def sell(cluster):
        cluster.submit("shop", Sale(5))
        cluster.run(0)

    game = be_the_network([Shop("shop"), Bank("bank")], setup=sell)
    if is_reliable:
        game.fire("shop")
    else:
        game.duplicate("shop", "bank")
    game.deliver("shop", "bank")
    game.deliver("shop", "bank")
    question = questions("03")["03/reliable"]
    assert question.shown_by(game.trace) == (question.answer if is_reliable else None)


def test_failover_time_needs_a_new_leader():
    cluster = Simulation(Worker.group(3))
    cluster.run_until_leader()
    cluster.kill("store")
    cluster.run(2500)
    with pytest.raises(ScenarioError, match="crash the server with the crown"):
        failover_ms(cluster.trace)
