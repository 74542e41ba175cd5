"""Lab 27's runs come out differently without the rule that explains them."""

import pytest

from clusterlab import explore
from clusterlab.experiments.storage import durability, files
from clusterlab.protocols.storage import ChunkServer, MetadataServer
from clusterlab.protocols.storage.messages import ReadChunk
from tests.labs.controls.cells import Cells, start_demo
from tests.labs.one_page import page27


class IgnoresVersions(MetadataServer):
    def up_to_date_servers(self, chunk):
        return {server for server, report in self.reports.items() if chunk in report}


class ServesAnyVersion(ChunkServer):
    def on_read_chunk(self, src, m):
        super().on_read_chunk(src, ReadChunk(m.serial, m.chunk, 1))


class IgnoresRacks(MetadataServer):
    def place_replicas(self, holders, candidates, count):
        return candidates[:count]

    def is_in_one_rack(self, servers):
        return False


def test_the_read_times_out_only_because_versions_are_compared():
    lab = Cells("27")
    lab.cell("menu = Cluster(")
    assert lab.printed.strip() == files.UNAVAILABLE
    lab = Cells("27", MetadataServer=IgnoresVersions, ServesAnyVersion=ServesAnyVersion)
    lab.cell("menu = Cluster(")
    assert lab.printed.strip() == files.UNAVAILABLE  # the chunk server compares too
    edits = {"group(3)": "group(3, chunk_server=ServesAnyVersion)"}
    lab.cell("menu = Cluster(", edits)
    assert lab.printed.strip() == "soup"


def chunks_lost_with_rack_a(server, at_ms):
    cluster = start_demo("27/placement", server)
    cluster.run(at_ms)
    kept = {chunk for node in ("b1", "b2", "b3") for chunk in cluster.state(node)["chunks"]}
    return cluster.state("meta")["versions"].keys() - kept


@pytest.mark.parametrize("at_ms", [1000, 8000])
def test_rack_b_has_every_chunk_only_because_of_rack_aware_placement(at_ms):
    lab = Cells("27")
    lab.cell("class MyPlacement")
    assert not chunks_lost_with_rack_a(lab.MyPlacement, at_ms)
    assert chunks_lost_with_rack_a(IgnoresRacks, at_ms)


@pytest.mark.long
def test_only_fewer_copysets_make_losses_rare_and_the_expected_loss_stays_the_same():
    random, racks, fixed = (durability.measure_losses(p, 10_000) for p in durability.PLACEMENTS)
    assert min(random.outages[6], racks.outages[6]) > 0.95 * durability.OUTAGES
    assert fixed.outages[6] < 0.02 * durability.OUTAGES
    assert fixed.chunks[6] == pytest.approx(random.chunks[6], rel=0.3)


# --- The algorithms that the lab gives in words ---


def test_the_lab_states_the_rules_that_are_checked():
    lab = Cells("27")
    for rule in page27.RULES:
        assert lab.source_with(rule)


@pytest.mark.long
@pytest.mark.parametrize(
    "meta", [page27.Meta, page27.ReusesNumbers, page27.GoesOnWithoutConfirmation]
)
def test_versions_reveal_every_stale_replica_only_with_all_stated_rules(meta):
    report = explore(page27.versions(meta), progress=False)
    if meta is page27.Meta:
        report.require()
    else:
        assert report.violation.property == "UpToDateMeansComplete"
