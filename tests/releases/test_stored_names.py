"""Traces and progress files that contain names which have since changed."""

import json
import pkgutil

import pytest

from clusterlab import predict
from clusterlab.core.trace import Trace
from clusterlab.core.values.former_names import FORMER_NAMES, former_names
from clusterlab.exercises.catalog import questions
from clusterlab.experiments import known
from clusterlab.fuzz.scenario import play_scenario
from clusterlab.protocols.membership import HeartbeatDetector, Swim
from clusterlab.protocols.primary_backup import PrimaryBackup
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from clusterlab.workspace import progress
from clusterlab.workspace.old_progress import NEW_QUESTION_NAMES


@pytest.mark.parametrize(
    ("make", "renamed"),
    [
        (lambda: Swim.group(3), {"News": "MemberUpdate", "AnswerLate": "PingTimeout"}),
        (PrimaryBackup.pair, {"Copy": "Replicate", "Copied": "ReplicateAck"}),
    ],
)
def test_a_trace_with_old_message_names_replays(make, renamed):
    sim = Simulation(make())
    sim.run(300)
    sim.kill(sim.servers[0])
    sim.run(1500)
    sim.trace.has_origins = False
    text = "\n".join(sim.trace.lines())
    for old, new in renamed.items():
        assert f'"{new}"' in text
        text = text.replace(f'"{new}"', f'"{old}"')
    loaded = Trace.parse(text.split("\n"))
    assert loaded.digest() == sim.trace.digest()
    assert replay(loaded, make()).ok


def test_every_former_name_belongs_to_a_class():
    assert all(former_names(pkgutil.resolve_name(origin)) for origin in FORMER_NAMES)


def test_a_scenario_with_an_old_timer_name_plays():
    def steps(timer):
        scenario = f"nodes n1 n2\nfire n1 {timer}\ndeliver n1 n2\n"
        return play_scenario(scenario, HeartbeatDetector.group(2), []).trace.digest()

    assert steps("BeatDue") == steps("HeartbeatDue")


def test_a_prediction_stored_under_an_old_name_still_counts(tmp_path, monkeypatch):
    record = {"at": "2026-12-25T12:00:00", "did": "guessed", "name": "slow-accuser", "value": 1}
    (path := tmp_path / "progress.jsonl").write_text(json.dumps(record) + "\n")
    monkeypatch.setenv(progress.VARIABLE, str(path))
    assert progress.chosen_options("guessed") == {"slow-detector": "one-or-two"}
    assert predict("slow-detector").chosen >= 0


def test_no_old_question_name_is_in_use():
    listed = [*questions(), *known()]
    assert not NEW_QUESTION_NAMES.keys() & set(listed)


def test_progress_on_a_renamed_question_still_counts(tmp_path, monkeypatch):
    options = questions("14")["14/second-proposal"].option_names
    records = [
        {"did": "guessed", "name": "14/second-wish", "value": options[1]},
        {"did": "saw", "name": "12/after-the-cut", "value": 0},  # an older release stored positions
        {"did": "answered", "name": "poisonous-request", "value": [2, 3]},
    ]
    (path := tmp_path / "progress.jsonl").write_text("".join(json.dumps(r) + "\n" for r in records))
    monkeypatch.setenv(progress.VARIABLE, str(path))
    assert progress.chosen_options("guessed") == {"14/second-proposal": options[1]}
    assert list(progress.chosen_options("saw")) == ["12/after-healing"]
    assert predict("14/second-proposal").chosen >= 0
    # This interview question has the old name of an experiment, and Anki knows it by that name.
    assert progress.latest_values("answered") == {"poisonous-request": [2, 3]}
    assert progress.latest_value("answered", "poisonous-request") == [2, 3]
