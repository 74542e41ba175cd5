"""What the game shows besides attacks: the second job and the changed code."""

import pytest

from clusterlab.course.game_levels import GAME
from clusterlab.workspace.lab_list import lab_groups
from tools.game.diffs import diff_of


def test_the_two_jobs_of_the_cap_level_have_opposite_answers():
    verdicts = {fix: GAME.try_fix("cap", fix, [])["verdict"] for fix in ("guess", "wait", "warn")}
    assert [(v["kind"], v["second_job"]["is_done"]) for v in verdicts.values()] == [
        ("broken", False),
        ("useless", True),
        ("correct", False),
    ]
    assert verdicts["wait"]["title"] == "Consistent, but unavailable"


@pytest.mark.parametrize("level", GAME.levels.values(), ids=GAME.levels)
def test_the_stored_diffs_are_those_of_the_code_that_runs(level):
    for fix in level.fixes:
        answer = GAME.answers[level.id][fix.id]
        assert answer["diff"] == diff_of(level.nodes(), fix.nodes()), (
            "Run `make tool ARGS='game crash'`."
        )
        assert answer["diff"] or answer["verdict"] != "correct"


@pytest.mark.parametrize(
    ("level", "fix", "diff"),
    [
        ("crash", "disk", ["-log = volatile(())", "+log = durable(())"]),
        ("quorums", "overlap", ["-QuorumStore(r=1)", "+QuorumStore(r=2)"]),
        (
            "figure-8",
            "own-term",
            [
                " def may_commit(self, index):",
                "-    return True",
                "+    return self.term_at(index) == self.current_term",
            ],
        ),
    ],
)
def test_a_diff_shows_a_changed_field_option_or_method(level, fix, diff):
    assert GAME.try_fix(level, fix, [])["verdict"]["diff"] == diff


def test_each_chapter_leads_to_a_lab_of_the_core_course():
    core = [{"folder": lab.path.parent.name, "title": lab.title} for lab in lab_groups()[0].labs]
    assert [chapter.title for chapter in GAME.chapters if chapter.lab not in core] == []
