"""Tables, charts and progress lines display labels, while the stored keys stay the same."""

from clusterlab.experiments import compare
from clusterlab.experiments.base import Check, Comparison, Experiment
from clusterlab.protocols.raft import Raft
from clusterlab.views import charts


class Part(Experiment):
    name = "row key"
    group = Raft.group(1)
    labels = {"column key": "Column", "value key": "Value"}

    def script(self, cluster, context):
        yield Check("ran", True, "")
        yield {"column key": 7, "kind": "value key"}


class Whole(Comparison):
    name = "whole"
    compared = (Part(),)
    labels = {"row key": "Row"}


def test_stored_keys_are_not_replaced_by_labels():
    outcome = Whole().run()
    figures = {"row key": {"column key": 7, "kind": "value key"}}
    assert outcome.as_json()["figures"] == outcome.table.rows == figures
    assert list(outcome.traces) == ["row key"]


def test_tables_and_progress_lines_display_labels():
    lines = []
    outcome = Whole().run(say=lines.append)
    assert lines == ["Row:"]
    assert outcome.checks[0].name == "Row: ran"
    for table in (outcome.table, compare(outcome)):
        assert repr(table).split() == ["Column", "kind", "Row", "7", "Value"]
        assert "key" not in table._repr_mimebundle_()["text/html"]


def test_a_column_can_be_selected_by_key_or_by_label():
    table = Whole().run().table
    for name in ("column key", "Column"):
        assert table.column(name) == [7]
        assert charts.bars(table, [name]).layout.xaxis.title.text == "Column"
        assert charts.scatter(table, name, name, "kind").data[0].name == "Value"
