from clusterlab.core.display.tables import Table

ROWS = {
    "raft": {"reads, ms": 12.0, "linearizable": True, "it ...": "waits for a majority, always."},
    "<b>crdt": {"reads, ms": 3.0, "linearizable": None, "it ...": "answers."},
}


def test_long_strings_are_printed_below_a_text_table():
    head, raft, crdt, *text = repr(Table(ROWS)).splitlines()
    assert raft.split() == ["raft", "12", "yes"]
    assert crdt.split() == ["<b>crdt", "3", "unknown"]
    assert len(head) == len(raft) == len(crdt)
    assert text == ["raft     waits for a majority, always.", "<b>crdt  answers."]


def test_cells_are_html_escaped():
    html = Table(ROWS)._repr_mimebundle_()["text/html"]
    assert html.count("<tr>") == 3
    assert "<b>" not in html
    assert "&lt;b&gt;crdt" in html


def test_a_missing_cell_is_left_empty():
    table = Table({"a": {"x": 1}, "b": {"y": 2}})
    assert (table.columns, table.column("y")) == (("x", "y"), [None, 2])
    assert repr(table).splitlines()[1].rstrip() == "a  1"
