"""Incidents: only the correct fix works, the text matches the simulation, and both UIs work."""

import os
import re

import pytest

from clusterlab import interview
from clusterlab.core.errors import ScenarioError
from clusterlab.core.trace import FAULT_KINDS
from clusterlab.interviews.incidents.play import IncidentAttempt, incidents, unfinished
from clusterlab.interviews.incidents.widgets import IncidentPanel
from clusterlab.interviews.questions import questions
from clusterlab.workspace import progress

SEEDS = range(5 if os.environ.get("CLUSTERLAB_THOROUGH") else 1)


@pytest.mark.extra(except_for=["every-release-0"])
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("name", incidents())
def test_the_correct_first_action_helps_most_and_only_the_correct_fix_holds(name, seed):
    incident = incidents()[name]
    alarm = IncidentAttempt(name, seed=seed).scene
    (before, after), *others = [
        incident.mitigate(alarm.fork(), move) for move in incident.mitigations
    ]
    assert (after.incorrect, -after.share) < (before.incorrect, -before.share), (before, after)
    assert all(
        (after.incorrect, -after.share) < (counts.incorrect, -counts.share) for _, counts in others
    ), others
    incident.mitigate(alarm, incident.mitigations[0])
    results = [incident.apply_fix(alarm.fork(), move) for move in incident.fixes]
    assert [incident.is_fixed(counts) for counts in results] == [True] + [False] * (
        len(results) - 1
    ), results


def test_every_incident_has_its_question_its_lab_and_its_source():
    for name, incident in incidents().items():
        assert incident.question in questions(), name
        assert re.fullmatch(r"\d\d", incident.lab), name
        assert incident.postmortem.url.startswith("https://"), name
        assert min(len(incident.mitigations), len(incident.causes), len(incident.fixes)) >= 3, name
        for text in (
            incident.alert,
            incident.system,
            incident.explanation,
            incident.postmortem.summary,
        ):
            assert re.match(r"^\w.*\.$", text), text


def test_every_incident_explains_its_key_terms_and_how_it_differs_from_its_source():
    for name, incident in incidents().items():
        assert len(incident.terms) >= 3, name
        assert [
            term for term in incident.terms if term.lower() not in incident.explanation.lower()
        ] == []
        assert incident.differences, name


@pytest.mark.parametrize(
    "name", [name for name, incident in incidents().items() if "%" in incident.alert]
)
def test_the_failure_rate_in_an_alert_matches_the_simulation(name):
    play = IncidentAttempt(name)
    end_ms = play.scene.now_ms - play.incident.within_ms
    measured = 1 - play.incident.served(play.scene, end_ms - 3_000, end_ms).share
    claimed = int(re.search(r"(\d+)%", play.incident.alert)[1]) / 100
    assert measured == pytest.approx(claimed, rel=0.2)


@pytest.mark.long
def test_the_terminal_ignores_bad_input_and_resumes_after_quitting(typed):
    def steps():
        return progress.latest_values("incident")["half-fail"]["steps"]

    command = "incident half-fail"
    output = typed(command, "users", "x", "", "99", "[/]", "machines", "n1", "messages")
    for word in ("p99", "500 Internal Server Error", "started", "CheckHealth", "Progress saved"):
        assert word in output
    assert steps() == ["users", "machines", "n1", "messages"]
    right = IncidentAttempt("half-fail").options.index(
        incidents()["half-fail"].mitigations[0].label
    )
    assert "Resuming" in typed(command, str(right + 1))
    assert steps()[-1] == "first drain-n3"
    assert "half-fail in progress" in typed("incident")
    with pytest.raises(ScenarioError, match="Did you mean 'half-fail'"):
        IncidentAttempt("half-fial")


@pytest.mark.long
def test_in_a_notebook_a_double_click_chooses_once_and_the_debrief_links_to_the_source():
    panel = IncidentPanel("every-release")
    for look in panel.checks.children[:4]:
        look.click()
        assert panel.output.children
    assert not panel.play.scene.record_messages(100).of(*FAULT_KINDS), "symptoms only"
    incident = panel.play.incident
    for right in (incident.mitigations[0].label, incident.causes[0], incident.fixes[0].label):
        (button,) = [child for child in panel.choices.children if child.description == right]
        button.click()
        button.click()
    assert [*panel.play.tries.values()] == [1, 1, 1]
    assert incident.postmortem.url in panel.choices.children[0].value
    assert incident.terms[0] in panel.choices.children[0].value
    assert not unfinished()
    assert "solved" in repr(interview.incidents())


def test_invalid_saved_steps_are_ignored():
    for value in (None, 3, {"steps": 7}):
        progress.add_record("incident", "up-and-silent", value)
        assert not unfinished()
    odd = ["nonsense", "cure 0", "first 9", 7, "users"]
    progress.add_record("incident", "up-and-silent", {"steps": odd})
    assert IncidentAttempt("up-and-silent", unfinished()["up-and-silent"]).steps == ["users"]


def test_the_longest_option_is_not_usually_the_correct_one():
    cases = incidents().values()
    causes = [case.causes for case in cases]
    fixes = [[move.label for move in case.fixes] for case in cases]
    for lists in (causes, fixes):
        assert sum(max(some, key=len) == some[0] for some in lists) <= len(cases) / 2
