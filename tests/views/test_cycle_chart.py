"""The diagram of a dependency cycle."""

from xml.etree import ElementTree as ET

from clusterlab.histories import check_isolation
from clusterlab.views import show
from tests.histories.isolation.notation import WRITE_SKEW, concurrent


def texts(verdict):
    root = ET.fromstring(show(verdict).svg())
    return root, [element.text for element in root.iterfind("{*}text")]


def test_each_edge_is_labeled_in_the_drawing_and_in_the_alt_text():
    verdict = check_isolation(WRITE_SKEW)
    root, lines = texts(verdict)
    assert {"rw (anti-dependency) on x", "rw (anti-dependency) on y"} <= set(lines)
    assert root.get("role") == "img"
    assert all(edge.reason in root.get("aria-label") for edge in verdict.cycle)


def test_a_verdict_draws_itself_in_a_notebook():
    verdict = check_isolation(WRITE_SKEW)
    bundle = verdict._repr_mimebundle_()
    assert bundle["text/html"] == show(verdict).svg()
    assert bundle["text/plain"] == show(verdict).text() == verdict.explain()


def test_names_from_the_history_stay_text():
    history = [{**entry, "name": "<b>\x00&"} for entry in WRITE_SKEW]
    assert "<b> &, process 0" in texts(check_isolation(history))[1]


def test_a_long_cycle_is_abbreviated():
    ring = concurrent(*(f"r {key} [], append {(key + 1) % 40} 1" for key in range(40)))
    assert "... and 28 more" in texts(check_isolation(ring))[1]
