"""A teacher edits the exam's file, and checks students' answers."""

import re

import pytest

from clusterlab.cli import USAGE, main
from clusterlab.core.errors import ScenarioError
from clusterlab.interviews.questions import questions
from clusterlab.problems.exams.exam import generate
from clusterlab.problems.exams.exam_file import exam_toml, read_plan
from clusterlab.problems.exams.markdown import markdown_html
from clusterlab.problems.exams.pages import exam_page, key_page
from tests.problems.test_exams import files_in

EXAM = """\
title = "Final"
seed = "a long and secret seed"
edition = 2

[[problems]]
kind = "fencing"
points = 10

# A comment.
[[problems]]
kind = "paxos-counterexample"
difficulty = "easy"

[[problems]]
title = "Mine"
question = '''
  Is $\\alpha$ **<b>bold</b>**?

  [[problems]]
  points = 3
'''
marking = "It's '''not'''."
points = 6

[[problems]]
interview = "fencing"
"""


@pytest.fixture
def plan_of(tmp_path):
    def plan_of(text, encoding="utf-8", **options):
        (tmp_path / "exam.toml").write_bytes(text.encode(encoding))
        return read_plan(tmp_path / "exam.toml", options)

    return plan_of


def test_the_paper_has_the_points_and_questions_and_only_the_key_has_the_marking(plan_of):
    exam = generate(plan_of(EXAM))
    paper, key = exam_page(exam, 0), key_page(exam, 0)
    assert exam.items[0].shares == (3, 3, 4)
    assert [item.points for item in exam.items] == [10, 8, 6, 6]
    assert [s.count('class="room"') for s in paper.split("<section")[1:]] == [4, 4, 6, 6]
    assert "Is $\\alpha$ <strong>&lt;b&gt;bold&lt;/b&gt;</strong>?" in paper
    assert all(text in key and text not in paper for text in ("It&#x27;s", "STONITH"))


@pytest.mark.parametrize("source", [["--from", "exam.toml"], ["--seed=old", "--topics", "quorums"]])
def test_the_file_in_an_exams_folder_writes_the_same_exam(tmp_path, monkeypatch, source):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "exam.toml").write_text(EXAM, "utf-8")
    assert main(["exam", "first", *source]) == 0
    assert main(["exam", "second", "--from", "first/teachers/exam.toml"]) == 0
    first, second = (files_in(tmp_path / name) for name in ("first", "second"))
    assert {path.name for path in first if first[path] != second[path]} <= {"seed.txt"}


def test_replacing_or_removing_a_problem_leaves_the_others_alone(plan_of):
    exam = generate(plan_of('topics = ["09", "cap"]\nminutes = 30'))
    head, _, second, *rest = exam_toml(exam).split("\n[[problems]]")
    edited = "\n[[problems]]".join([head, second.replace("draw = 2", "draw = 77"), *rest])
    for before, after in zip(exam.variants, generate(plan_of(edited)).variants, strict=True):
        assert after[0] != before[1]
        assert after[1:] == before[2:]


def test_the_examples_in_the_file_work(plan_of):
    text = exam_toml(generate(plan_of('[[problems]]\nkind = "fencing"')))
    examples = re.findall(r"# \[\[problems\]\]\n(?:# .+\n)+", text)
    assert len(plan_of(re.sub("(?m)^# ", "", "".join(examples))).problems) == 2
    assert "#   fencing: What is fencing" in text


def test_topics_fill_the_remaining_time_and_options_take_precedence(plan_of):
    plan = plan_of(f'topics = ["core"]\n{EXAM}', minutes=90, variants=5)
    assert 86 <= sum(problem.minutes for problem in plan.problems) <= 90
    assert (plan.problems[-4:], plan.variants) == (plan_of(EXAM).problems, 5)


def test_every_interview_question_can_be_asked(plan_of):
    names = [*questions()]
    for half in (names[::2], names[1::2]):
        plan = plan_of("".join(f'[[problems]]\ninterview = "{name}"\n' for name in half))
        assert all(problem.points >= 2 for problem in plan.problems)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_a_file_from_windows_gives_the_same_plan(plan_of, encoding):
    text = EXAM.replace("Final", "Prüfung")
    assert plan_of(text.replace("\n", "\r\n"), encoding) == plan_of(text)


@pytest.mark.parametrize(
    ("old", "new", "line", "remedy"),
    [
        ('"Final"', "Final", 1, "straight quotes"),
        ('"Final"', "\u201cFinal\u201d", 1, "straight quotes"),
        ("edition = 2", "edition = 7", 3, "update clusterlab"),
        ("edition = 2", "edition = 1", 6, "Use edition 2"),
        ("edition = 2", "variants = 0", 3, "from 1 to 500"),
        ("edition = 2", "varients = 2", 3, "The keys are"),
        ("edition = 2", 'topics = ["rafts"]', 3, "Did you mean raft"),
        ("edition = 2", 'minutes = "90"', 3, "whole number"),
        ('kind = "fencing"', 'kind = "fensing"', 6, "Did you mean fencing"),
        ('kind = "fencing"', 'kind = "raft"', 6, "one of its kinds: raft-election"),
        ('kind = "fencing"\n', "", 5, "Add a kind"),
        ("points = 10", "points = 1", 7, "such as 7 or [2, 2, 3]"),
        ("points = 10", "points = [5, 5]", 7, "such as 7 or [2, 2, 3]"),
        ("points = 10", "points = 2.5", 7, "whole number"),
        ("points = 10", "points = 10\npoints = 9", 8, "Remove or rename"),
        ('"easy"', '"tough"', 12, "easy, medium, hard"),
        ('"easy"', '"easy"\nquestion = "Why?"', 13, "another problem with a [[problems]] line"),
        ("points = 3\n'''", "points = 3", 16, "between ''' and '''"),
        ("**<b>bold</b>**", "![a](https://example.org/a.png)", 16, "code block"),
        ("It's '''not'''.", "\\beta", 22, "backslashes"),
        ("points = 6\n", "", 14, "points = 10"),
        ("points = 6", "pionts = 6", 23, "The keys are"),
        ('interview = "fencing"', 'interview = "fenceing"', 26, "Did you mean fencing"),
        (EXAM, '[problems]\nkind = "fencing"', 1, "double brackets"),
    ],
)
def test_a_mistake_gets_its_line_and_a_remedy(plan_of, old, new, line, remedy):
    with pytest.raises(ScenarioError, match=rf"exam.toml, line {line}: .*{re.escape(remedy)}"):
        plan_of(EXAM.replace(old, new))


def test_markdown_has_lists_tables_and_code_but_no_markup_of_its_own():
    text = "3. a\n4. [b](https://b.org)\n\n|x|\n|-|\n|`<y>`|\n\n<script>\nz</script>"
    assert markdown_html(text) == (
        '<ol start="3"><li>a</li><li>b (https://b.org)</li></ol><table><thead><tr><th>x</th></tr>'
        "</thead><tbody><tr><td><code>&lt;y&gt;</code></td></tr></tbody></table>"
        "<p>&lt;script&gt;<br>z&lt;/script&gt;</p>"
    )


def test_a_students_run_is_checked_against_the_exam_that_was_printed(tmp_path, plan_of, capsys):
    (run,) = generate(plan_of(EXAM)).variants[1][1].parts[0].accepted
    exam = ["exam", str(tmp_path / "final")]
    assert main([*exam, "--from", str(tmp_path / "exam.toml")]) == 0
    assert main([*exam, "--check", "2", "2", *run]) == 0
    assert main([*exam, "--check", "2", "2", ", ".join(run[:-1])]) == 1
    assert "nothing goes wrong" in capsys.readouterr().out
    for request in ("3 2 A", "1 9 A", "1 3 A", "1 1 r1", "1 1a what", "1"):
        assert main([*exam, "--check", *request.split()]) == USAGE
    saved = tmp_path / "final/teachers/exam.toml"
    saved.write_text(saved.read_text("utf-8").replace("draw = 1", "draw = 2"), "utf-8")
    assert main([*exam, "--check", "2", "2", *run]) == USAGE
    assert "has been edited" in " ".join(capsys.readouterr().err.split())
