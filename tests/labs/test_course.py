"""The tables in `labs/README.md` agree with the labs, and the plans agree with both."""

import itertools
import math
import re
import shlex
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree as ET

import pytest

from clusterlab.cli import parser
from clusterlab.course.game_levels import GAME
from clusterlab.exercises.catalog import COURSE
from clusterlab.interviews.challenges.challenge import find_challenge
from clusterlab.interviews.cheat_sheets import CheatSheets
from clusterlab.interviews.questions import ESSENTIALS, STANDARD_TOPICS, questions, topics
from clusterlab.workspace.lab_list import lab_groups, listed_labs, next_step
from clusterlab.workspace.lab_tasks import DESIGN_CHALLENGES
from clusterlab.workspace.my_labs import lab_names
from tests.learner import closing_link, texts_of

ROOT = Path(__file__).parents[2]
GROUPS = lab_groups()
CORE = [lab.number for lab in GROUPS[0].labs]
ORDER = [lab.number for group in GROUPS for lab in group.labs]
LABS = {lab.number: lab for lab in listed_labs()}
LENGTHS = {
    r"(?:two sessions of|Each part takes) about (\d+) minutes": "2 × {}",
    r"takes about (\d+) minutes": "{}",
    r"about an hour|one-hour lab": "60",
    r"half-hour lab": "30",
}
"""The ways in which a lab states its length, each with the README's notation."""
PLANS = "docs/interviews.md"
SUBJECTS = {"sharding", "quorums", "idempotency", "overload", "replication", "split brain"}
SUBJECTS |= {"CAP", "consensus", "caches"}


def minutes_of(number):
    return math.prod(map(int, LABS[number].minutes.split("×")))


def section(page, heading):
    text = (ROOT / page).read_text(encoding="utf-8")
    return text.split(f"\n## {heading}\n")[1].split("\n## ")[0]


def test_every_lab_is_in_exactly_one_group():
    assert sorted(ORDER) == [name[:2] for name in lab_names()]


def test_every_lab_comes_after_its_prerequisites():
    for position, number in enumerate(ORDER):
        assert set(LABS[number].builds_on) <= set(ORDER[:position]), number


def test_the_readme_gives_the_length_that_each_lab_states():
    for lab in LABS.values():
        matches = (
            (re.search(pattern, texts_of(lab)[0]), form) for pattern, form in LENGTHS.items()
        )
        stated = next((form.format(*match.groups()) for match, form in matches if match), None)
        assert stated == lab.minutes, lab.number
    hours = round(sum(map(minutes_of, CORE)) / 30) / 2
    assert f"about {hours:g} hours" in section("labs/README.md", "Core course")


def test_a_core_lab_calls_every_elective_that_it_mentions_an_elective():
    for number in CORE:
        text = "\n".join(texts_of(LABS[number])).partition("## Next steps")[0]
        for marked, other in re.findall(r"(elective )?\[?\b[Ll]abs? (\d\d)", text):
            assert bool(marked) == (other not in CORE), f"lab {number} mentions lab {other}"


def test_a_core_lab_states_its_step_and_leads_from_its_open_failure_to_the_next():
    for step, (number, following) in enumerate(itertools.pairwise(CORE), 1):
        texts = texts_of(LABS[number])
        assert step == 1 or f"step {step} of the core course" in texts[0], number
        ending = "\n".join(texts).partition("## Summary")[2].partition("## Asked in interviews")[0]
        assert f"(../{LABS[following].path.as_posix()})" in ending, number


def test_a_core_lab_has_at_most_ten_key_terms():
    for number in CORE:
        terms = re.search(r"\*\*Key terms:\*\* (.*)", "\n".join(texts_of(LABS[number])))[1]
        assert len(terms.split(", ")) <= 10, number


def test_each_lab_links_to_the_next_of_its_group_and_the_map_agrees():
    for group in GROUPS:
        for lab, following in zip(group.labs, group.labs[1:], strict=False):
            assert closing_link(lab) == following.path
            assert next_step(GROUPS, {lab.number: "done"}, lab.number) == following
    for group in GROUPS[1:]:
        assert closing_link(group.labs[-1]) is None
        assert group.labs[0].path.as_posix() in texts_of(LABS[CORE[-1]])[-1]


def test_the_readme_reaches_the_first_lab_within_a_screen():
    before = (ROOT / "labs" / "README.md").read_text(encoding="utf-8").partition("\n| [00 ")[0]
    assert len(before.split()) < 150
    assert "![" not in before


def test_the_readme_has_an_image_of_its_tables():
    readme = (ROOT / "labs" / "README.md").read_text(encoding="utf-8")
    image = re.search(r"!\[.*\]\((.*)\)", readme)[1]
    lists = ET.parse(ROOT / "labs" / image).iterfind(".//{*}ol")
    drawn = {one.get("aria-label"): [item.get("data-lab") for item in one] for one in lists}
    assert drawn == {group.title: [lab.number for lab in group.labs] for group in GROUPS}


def test_the_lesson_plans_follow_the_core_course():
    def labs_in(text):
        return re.findall(r"\b\d\d\b", text)

    weeks = re.findall(r"core: .* \| (.*) \|", section("docs/teach.md", "A syllabus"))
    assert labs_in(" ".join(weeks)) == CORE
    day = labs_in(section("docs/lesson-plans.md", "A one-day workshop").partition(".")[0])
    assert day == [number for number in CORE if number in day]
    assert round(sum(map(minutes_of, day)) / 60) == 5
    tips = section("docs/lesson-plans.md", "Suggestions for each lab").split("###")[1]
    assert re.findall(r"(?m)^\| (\d\d) ", tips) == CORE


class Step(NamedTuple):
    day: str
    minutes: int
    subject: str
    task: str


def steps_of(plan):
    rows = re.findall(r"(?m)^(?:\| (\d?) ?)?\| (\d+) \| (.*) \| (.*) \|$", section(PLANS, plan))
    steps, today = [], ""
    for day, minutes, subject, task in rows:
        today = day or today
        steps.append(Step(today, int(minutes), subject, task))
    return steps


def test_the_week_covers_the_subjects():
    steps = steps_of("One week")
    assert {subject for step in steps for subject in step.subject.split(", ")} >= SUBJECTS


def test_the_evening_asks_about_every_standard_topic_that_it_lists():
    lists = re.findall(r"(?m)^- \*\*.*\*\* (.*)\.$", section(PLANS, "One evening"))
    listed = ", ".join(lists).split(", ")
    assert sorted(listed) == sorted(STANDARD_TOPICS)
    assert len({*STANDARD_TOPICS.values()}) == 15
    assert any(f"`clusterlab interview {ESSENTIALS} " in s.task for s in steps_of("One evening"))
    for topic, name in STANDARD_TOPICS.items():
        question = questions()[name]
        text = " ".join((topics()[question.topic], question.text, *question.points)).lower()
        for word in {*topic.lower().split()} - {"versus"}:
            assert word.removesuffix("ing") in text, topic


def test_the_evening_needs_no_code_and_day_seven_has_another_design():
    def designs(steps):
        return {*re.findall(r"--(?:design|challenge) ([\w-]+)", " ".join(s.task for s in steps))}

    evening = designs(steps_of("One evening"))
    assert len(evening) == 2
    assert not any(find_challenge(name).is_audited for name in evening)
    assert evening.isdisjoint(designs(step for step in steps_of("One week") if step.day == "7"))


@pytest.mark.parametrize(
    ("plan", "days", "minutes"), [("One evening", 1, 180), ("One week", 7, 90)]
)
def test_an_interview_plan_takes_the_time_that_it_states(plan, days, minutes):
    steps = steps_of(plan)
    totals = [
        sum(step.minutes for step in steps if step.day == day)
        for day in {step.day for step in steps}
    ]
    assert totals == [minutes] * days


@pytest.mark.parametrize("plan", ["One evening", "One week"])
def test_everything_that_an_interview_plan_names_exists(plan):
    for step in steps_of(plan):
        if lab := re.fullmatch(
            r"\[Lab (\d\d)\]\(\.\./labs/(\S+)\)(?:, through \*(.+)\*)?", step.task
        ):
            check_lab(step, *lab.groups())
        elif page := re.match(r"Read \[.*\]\((.*)\)", step.task):
            title = (ROOT / "docs" / page[1]).read_text(encoding="utf-8").partition("\n")[0]
            assert title.endswith("in ten minutes"), step
        else:
            command = re.search(r"`clusterlab ([^`>]+)", step.task)[1]
            check_command(step, shlex.split(command))


def check_lab(step, number, path, heading):
    assert LABS[number].path.as_posix() == path
    if heading:
        assert f"## {heading}" in "\n".join(texts_of(LABS[number])).splitlines(), step
        is_past_the_main_path = heading.endswith("(optional)")
        assert step.minutes != minutes_of(number), step
        assert (step.minutes > minutes_of(number)) == is_past_the_main_path, step
    else:
        assert step.minutes == minutes_of(number), step


def check_command(step, words):
    options = parser().parse_args(words)
    match words:
        case ["play", number]:
            levels = [
                (chapter.title, position)
                for chapter in GAME.chapters
                for position, level in enumerate(chapter.levels)
                if not level.is_puzzle
            ]
            assert levels[int(number) - 1] == (step.task.split('"')[1], 0), step
        case ["interview", "--challenge", name, "--save"]:
            assert name in DESIGN_CHALLENGES, step
        case ["interview", "--design", name, *_]:
            assert name in DESIGN_CHALLENGES, step
            assert (options.minutes or 45) == step.minutes, step
        case ["interview", *_]:
            assert set(options.topics) <= {ESSENTIALS, *topics()}, step
            assert options.minutes == step.minutes, step
        case ["incident", name]:
            assert (COURSE / "incidents" / f"{name.replace('-', '_')}.toml").exists(), step
        case _:
            assert words[0] == "cheat-sheet", step
            assert CheatSheets(options.topics).names, step
