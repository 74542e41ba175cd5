"""The TOML files of incidents, and the steps that progress files store."""

import re

import pytest

from clusterlab.core.files.content import ContentError
from clusterlab.exercises.catalog import COURSE
from clusterlab.interviews.incidents.incident import Incident
from clusterlab.interviews.incidents.play import IncidentAttempt, incidents, unfinished
from clusterlab.workspace import old_progress, progress

TEXT = (COURSE / "incidents" / "sold_twice.toml").read_text(encoding="utf-8")
ACTIONS = {name: f"does {name}" for name in re.findall(r'^action = "(\w+)"', TEXT, re.MULTILINE)}


def loaded(tmp_path, text, actions=ACTIONS):
    (tmp_path / "mine.toml").write_text(text, encoding="utf-8")
    return Incident.from_toml(tmp_path / "mine.py", actions=actions, scene=None, pager_ms=0)


def test_reordering_options_changes_neither_the_answer_nor_any_action(tmp_path):
    head, *fixes = re.split(r"^(?=\[fix\.options)", TEXT, flags=re.MULTILINE)
    before, after = loaded(tmp_path, TEXT), loaded(tmp_path, head + "".join(reversed(fixes)))
    assert after.fixes != before.fixes
    assert after.fixes[0] == before.fixes[0]
    assert set(after.fixes) == set(before.fixes)


@pytest.mark.parametrize(
    ("old", "new", "entry"),
    [
        ('answer = "stop-n1"', 'answer = "typo"', "first.answer"),
        ('answer = "split-brain"', 'answer = "typo"', "cause.answer"),
        ('answer = "synchronous-replication"', 'answer = "typo"', "fix.answer"),
        ('action = "heal_only"', 'action = "typo"', "fix.options.heal-only.action"),
    ],
)
def test_a_name_that_does_not_exist_is_rejected(tmp_path, old, new, entry):
    with pytest.raises(ContentError, match=f"mine.toml: {entry}: 'typo' does not exist"):
        loaded(tmp_path, TEXT.replace(old, new))


def test_an_unused_action_is_rejected(tmp_path):
    with pytest.raises(ContentError, match="no option uses the action 'spare'"):
        loaded(tmp_path, TEXT, {**ACTIONS, "spare": None})


def test_steps_saved_by_position_resume_with_the_same_choices():
    progress.add_record("incident", "half-fail", {"steps": ["first 0", "cause 2"], "over": False})
    play = IncidentAttempt("half-fail", unfinished()["half-fail"])
    assert play.steps == ["first drain-n3", "cause overload"]
    assert play.stage == "cure"


def test_every_option_that_old_progress_files_refer_to_still_exists():
    for name, stages in old_progress.tables()["incidents"].items():
        for stage, options in stages.items():
            assert set(options) <= set(incidents()[name].option_names[stage]), (name, stage)
