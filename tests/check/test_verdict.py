"""A verdict speaks of safety and of progress separately, and claims only what was searched."""

from dataclasses import replace

import pytest

from clusterlab import Faults, Model, Node, always, deep_search, eventually, explore, fuzz_model
from clusterlab.check.verdict import ONLY_PROGRESS, Claim, Evidence, progress_line

SAFE, DONE = always("Safe", lambda _: True), eventually("Done", lambda _: True)
NEVER = eventually("Never", lambda _: False, within_ms=100)
RELIABLE = Faults(links="reliable", failures="none", fault_phase_ms=50)
MODEL = Model([Node("a"), Node("b")], properties=(SAFE, DONE), faults=RELIABLE)
SEARCHES = {
    "explore": explore,
    "fuzz": lambda model: fuzz_model(model, range(2)),
    "deep": lambda model: deep_search(model, runs=2),
}


@pytest.mark.parametrize("search", SEARCHES.values(), ids=SEARCHES)
def test_every_search_keeps_safety_and_progress_apart(search):
    safety, progress, *_ = str(search(MODEL)).splitlines()
    assert safety.startswith("Safety H")
    assert safety.endswith("Assumptions: reliable links, no crashes, asynchronous.")
    assert progress.startswith("Progress: no ")
    assert progress.endswith("Assumptions: partially synchronous, and otherwise the same.")

    assert "rogress wasn't checked" in str(search(replace(MODEL, properties=SAFE)))

    stalled = str(search(replace(MODEL, properties=(SAFE, NEVER)))).splitlines()
    assert stalled[0].startswith("VIOLATED")
    assert stalled[0].endswith("Assumptions: reliable links, no crashes, partially synchronous.")
    assert ONLY_PROGRESS in stalled


def test_progress_names_only_the_system_models_in_which_it_was_checked():
    lossy = replace(MODEL, properties=SAFE, faults=Faults(failures="none", fault_phase_ms=50))
    report = fuzz_model((lossy, MODEL), range(2))
    assert "fair-loss" in report.safety.assumptions
    assert str(report).splitlines()[1] == (
        "Progress: no stall in 1 run (sampled). That is no proof. "
        "Assumptions: reliable links, no crashes, partially synchronous."
    )


def test_a_stall_leaves_the_evidence_for_safety():
    result = fuzz_model(replace(MODEL, properties=(SAFE, NEVER)), range(2)).as_json()
    assert result["progress"]["result"] == "violated"
    assert result["safety"]["result"] == "no violation found"
    assert result["safety"]["searched"][0]["number"] == 2


@pytest.mark.parametrize(
    ("sought", "extent", "is_proof"),
    [
        ("fair loop", "complete", True),
        ("fair loop", "up to a limit", False),
        ("deadlock", "complete", False),
    ],
)
def test_only_a_complete_search_for_loops_settles_progress(sought, extent, is_proof):
    evidence = [Evidence(sought, extent, 9, "state")]
    claims = (Claim.of(kind, "synchronous", evidence) for kind in ("progress", "safety"))
    line = progress_line(*claims)
    assert ("That is no proof." not in line) == is_proof
    assert line.endswith("Assumptions: synchronous, and otherwise the same.")
    mixed = Claim.of("progress", "", [*evidence, Evidence("stall", "sampled", 1, "run")])
    assert "That is no proof." in progress_line(mixed, mixed)
