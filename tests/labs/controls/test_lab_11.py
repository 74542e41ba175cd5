"""Lab 11's runs end differently without the rule that the text credits, and its ABD is safe.

`test_replication_story.py` has the controls for the quorum sizes, read repair, the counter and the
siblings, which the lab itself shows with and without the rule.
"""

from unittest.mock import Mock

import pytest

from clusterlab import Client, Cluster, Get, KeyValue, Put, check_linearizability, fuzz_model
from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.protocols.dynamo import QuorumStore
from tests.labs.one_page import page11
from tests.labs.test_lab_rules import text_of
from tools.labs.reader import Reader


@pytest.fixture
def lab(monkeypatch):
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")
    lab = Reader("11")
    lab.run_imports()
    lab._names["charts"] = Mock()
    return lab


@pytest.mark.parametrize(("w", "goes_on"), [(2, True), (3, False)])
def test_the_shop_survives_a_crash_because_two_replicas_are_a_quorum(lab, w, goes_on):
    lab.run(lab.source_with("watch(shop)").replace("w=2", f"w={w}"))
    before = len(lab.shop.history.ok())
    lab.run(lab.source_with("shop.ensure"))
    assert (len(lab.shop.history.ok()) > before + len(lab.CONCERTS)) == goes_on


@pytest.mark.parametrize("is_sloppy", [True, False])
def test_only_a_sloppy_quorum_acknowledges_the_write_that_west_misses(lab, is_sloppy):
    lab.run(lab.source_with("watch(canteen)").replace("sloppy=True", f"sloppy={is_sloppy}"))
    printed = lab.run(lab.source_with("canteen.partition")).printed
    assert ("'fish') was acknowledged" in printed) == is_sloppy


class KeepsHints(QuorumStore):
    def on_hints_due(self, t):
        pass


@pytest.mark.parametrize(("store", "menu"), [(QuorumStore, "fish"), (KeepsHints, "soup")])
def test_only_the_handoff_brings_the_new_menu_to_the_home_replicas(lab, store, menu):
    lab._names["QuorumStore"] = store
    lab.skip_to("watch(canteen)")
    assert menu in lab.run_through("canteen.heal()").printed


def test_the_earlier_write_wins_only_because_its_clock_is_ahead(lab):
    code = lab.source_with("prices.skew")
    assert "clock, east reads 50" in lab.run(code).printed
    assert "clock, east reads 60" in lab.run(code.replace('prices.skew("n1", 500)', "")).printed


# --- ABD, as the text describes it ---


def test_the_lab_has_the_text_that_is_checked():
    assert [words for words in page11.PASSAGES if words not in text_of("11", "markdown")] == []


@pytest.mark.long
@pytest.mark.parametrize(
    "seeds", [10, pytest.param(200, marks=pytest.mark.extra(release_only=True))]
)
def test_abd_is_linearizable_as_written(seeds):
    fuzz_model(page11.model(), range(seeds)).require()


@pytest.mark.long
@pytest.mark.parametrize(
    "model",
    [
        pytest.param(page11.model(page11.Overwrites), id="overwrites"),
        pytest.param(page11.model(page11.ForgetsVersion), id="no-disk"),
        pytest.param(page11.model(retries=True), id="retries"),
        pytest.param(
            page11.model(page11.SkipsWriteBack),
            id="no-write-back",
            marks=pytest.mark.extra(release_only=True),
        ),
    ],
)
def test_the_search_notices_a_broken_rule(model):
    assert fuzz_model(model, range(200), until_violation=True).violation.property == "linearizable"


@pytest.mark.parametrize(
    ("server", "is_safe"), [(page11.Server, True), (page11.BreaksTiesByClient, False)]
)
def test_a_clients_name_cant_break_the_tie_with_its_own_abandoned_write(server, is_safe):
    cluster = Cluster([server(name) for name in ("n0", *page11.SERVERS)], engine="sim")
    cluster.add_client(Client("west", servers=("n0",), give_up_ms=200, retry_ms=1_000))
    cluster.submit("west", Put("x", "abandoned"))
    cluster.run_until(lambda: bool(cluster.state("n0")["storing"]))
    cluster.partition(["n0", "n1"], ["n2", "n3"])
    cluster.run(300)
    cluster.partition(["n1"], ["n0", "n2", "n3"])
    cluster.invoke("west", Put("x", "acknowledged"))
    cluster.heal()
    for _ in range(10):
        cluster.invoke("west", Get("x"))
    assert check_linearizability(cluster.history, KeyValue()).ok == is_safe
