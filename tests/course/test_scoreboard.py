"""The finale's scoreboard agrees with the servers' own data, and praises no shop that failed."""

from xml.etree import ElementTree as ET

import pytest

from clusterlab import Raft
from clusterlab.core.errors import ScenarioError
from clusterlab.course.lab_33_your_own_raft import scoreboard
from clusterlab.course.lab_33_your_own_raft.attacks import (
    ATTACKS,
    EARLIER_SHOPS,
    Shop,
    measure,
    run_attack,
)
from clusterlab.course.lab_33_your_own_raft.finale import compare_shops


class Correct(Raft):
    def is_up_to_date(self, m):
        return super().is_up_to_date(m)


class NeverVotes(Raft):
    def on_request_vote(self, src, m):
        pass


class WaitsForAll(Raft):
    def advance_commit_index(self):
        if (index := min(self.match_index.values())) > self.commit_index:
            self.commit(index)


class SellsAlone(Raft):
    def advance_commit_index(self):
        if self.last_log_index > self.commit_index:
            self.commit(self.last_log_index)

    def truncate(self, last):
        self.commit_index = min(self.commit_index, last)
        super().truncate(last)


class Unfinished(Raft):
    def is_up_to_date(self, m):
        raise NotImplementedError("<script>")


@pytest.mark.long
@pytest.mark.parametrize(
    ("server", "headline"),
    [
        (Correct, "Only your Raft survived all three attacks."),
        (Raft, "Only this Raft survived all three attacks."),
        (NeverVotes, "Your Raft didn't keep the shop open."),
        (WaitsForAll, "Your Raft didn't keep the shop open."),
        (SellsAlone, "Your Raft broke the shop's rules."),
        (Unfinished, "Your Raft raised an exception."),
    ],
    ids=["correct", "ours", "never-votes", "waits-for-all", "sells-alone", "unfinished"],
)
def test_the_headline_follows_from_the_runs(server, headline, monkeypatch):
    monkeypatch.setattr(scoreboard, "EARLIER_SHOPS", EARLIER_SHOPS[:1])
    picture = ET.fromstring(compare_shops(server).svg())
    texts = [text.text for text in picture.iterfind(".//{*}text")]
    assert {headline, f"{int(server is not Raft)} of 6 methods yours"} <= {*texts}
    assert ("?" in texts) == (server is Unfinished)


def test_only_a_raft_class_is_accepted():
    with pytest.raises(ScenarioError, match=r"compare_shops\(MyRaft\)"):
        compare_shops(Raft.group(5))


def seats_on(cluster, node):
    state = cluster.state(node)
    if "payload" in state:
        return {(seat, one.value) for seat, versions in state["payload"] for one in versions}
    return {*dict(state["machine"] or {}).items()}


@pytest.mark.long
@pytest.mark.parametrize(
    "shop",
    [*EARLIER_SHOPS, Shop("Raft", "", lambda: Raft.group(5))],
    ids=lambda shop: shop.name.replace(" ", "-"),
)
def test_the_counts_agree_with_the_seats_that_the_servers_end_up_with(shop):
    for attack in ATTACKS:
        cluster, damage = run_attack(shop, attack, 0), measure(shop, attack, 0)
        servers = [cluster.leader()] if cluster.leader() else cluster.servers
        kept = {seat for node in servers for seat in seats_on(cluster, node)}
        answered = cluster.history.ok()
        tickets = {(op.call.key, op.call.customer) for op in answered if op.value}
        assert len(damage.sales) == len(tickets) > 0
        assert damage.lost == len(tickets - kept)
        assert damage.sold_twice == len(tickets) - len(dict(tickets))
        assert damage.stayed_open == (damage.closed_ms < 2000)
