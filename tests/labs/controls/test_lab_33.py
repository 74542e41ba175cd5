"""Lab 33's runs come out differently without the rule that explains them."""

import pytest

from clusterlab import Raft, volatile
from tests.labs.controls.cells import Cells
from tests.labs.test_core_story import last_ms, sellers


class KeepsItsLogInMemory(Raft):
    def on_start(self):
        self.truncate(0)
        super().on_start()


class CommitsAlone(Raft):
    def on_heartbeat_due(self, t):
        super().on_heartbeat_due(t)
        if self.last_log_index > self.commit_index:
            self.commit(self.last_log_index)


def open_shop(server):
    lab = Cells("33", MyRaft=server)
    for cell in ("shop = Cluster(", "open_shop(shop)"):
        lab.cell(cell)
    return lab


@pytest.mark.parametrize(("server", "owner"), [(Raft, "Zoe"), (KeepsItsLogInMemory, "None")])
def test_zoe_keeps_her_seat_only_because_the_logs_are_on_disk(server, owner):
    lab = open_shop(server)
    lab.cell('Buy(100, "Zoe")')
    lab.cell("Seat 100 belongs to")
    assert lab.printed.split()[-1] == owner


@pytest.mark.long
@pytest.mark.parametrize(("server", "sells"), [(Raft, False), (CommitsAlone, True)])
def test_the_isolated_leader_issues_no_ticket_only_because_it_needs_a_majority(server, sells):
    lab = open_shop(server)
    lab.cell("shop.partition(", until="shop.heal()")
    assert (lab.leader in sellers(lab.shop, last_ms(lab.shop, "partition"))) == sells
