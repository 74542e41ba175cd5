"""A teacher edits the exam's file, and checks students' answers."""

import re
from html import unescape
from io import BytesIO
from xml.etree.ElementTree import fromstring
from zipfile import ZipFile

import pytest

from clusterlab.cli import USAGE, main
from clusterlab.core.errors import ScenarioError
from clusterlab.interviews.questions import questions
from clusterlab.problems.exams.canvas import canvas_zip
from clusterlab.problems.exams.exam import generate
from clusterlab.problems.exams.exam_file import exam_toml, read_plan
from clusterlab.problems.exams.markdown import markdown_html
from clusterlab.problems.exams.moodle import moodle_backup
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


@pytest.mark.long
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


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_from_windows_gives_the_same_plan(plan_of, encoding):
    text = EXAM.replace("Final", "Prüfung")
    assert plan_of(text.replace("\n", "\r\n"), encoding) == plan_of(text)


@pytest.mark.parametrize(
    ("old", "new", "place", "remedy"),
    [
        ('"Final"', "Final", "line 1", "straight quotes"),
        ('"Final"', "\u201cFinal\u201d", "line 1", "straight quotes"),
        ("edition = 2", "edition = 7", "edition", "update clusterlab"),
        ("edition = 2", "edition = 1", "problems #1.kind", "Use edition 2"),
        ("edition = 2", "variants = 0", "variants", "from 1 to 500"),
        ("edition = 2", "varients = 2", "'varients'", "The keys are"),
        ("edition = 2", 'topics = ["rafts"]', "topics", "Did you mean raft"),
        ("edition = 2", 'minutes = "90"', "minutes", "whole number"),
        ('kind = "fencing"', 'kind = "fensing"', "problems #1.kind", "Did you mean fencing"),
        (
            'kind = "fencing"',
            'kind = "raft"',
            "problems #1.kind",
            "one of its kinds: raft-election",
        ),
        ('kind = "fencing"\n', "", "problems #1", "Add a kind"),
        ("points = 10", "points = 1", "problems #1.points", "such as 7 or [2, 2, 3]"),
        ("points = 10", "points = [5, 5]", "problems #1.points", "such as 7 or [2, 2, 3]"),
        ("points = 10", "points = 2.5", "problems #1.points", "whole number"),
        ("points = 10", "points = 10\npoints = 9", "line 8", "Remove or rename"),
        ('"easy"', '"tough"', "problems #2.difficulty", "easy, medium, hard"),
        (
            '"easy"',
            '"easy"\nquestion = "Why?"',
            "problems #2.question",
            "another problem with a [[problems]] line",
        ),
        ("points = 3\n'''", "points = 3", "line 21", "between ''' and '''"),
        (
            "**<b>bold</b>**",
            "![a](https://example.org/a.png)",
            "problems #3.question",
            "code block",
        ),
        ("It's '''not'''.", "\\beta", "line 22", "backslashes"),
        ("**<b>bold</b>**", "\n\n  |a|\n  |-|\n  |x|y|", "problems #3.question", "more cells"),
        ("points = 10", 'pin = "12"', "problems #1.pin", "delete the line"),
        ("points = 6\n", "", "problems #3", "points = 10"),
        ("points = 6", "pionts = 6", "problems #3", "The keys are"),
        (
            'interview = "fencing"',
            'interview = "fenceing"',
            "problems #4.interview",
            "Did you mean fencing",
        ),
        (EXAM, '[problems]\nkind = "fencing"', "problems", "double brackets"),
    ],
)
def test_a_mistake_gets_its_place_and_a_remedy(plan_of, old, new, place, remedy):
    with pytest.raises(ScenarioError, match=rf"exam.toml.*{place}.*{re.escape(remedy)}"):
        plan_of(EXAM.replace(old, new))


def test_markdown_has_lists_tables_and_code_but_no_markup_of_its_own():
    text = "3. a\n4. [b](https://b.org)\n\n|x|\n|-|\n|`<y>`|\n\n<script>\nz</script>"
    assert markdown_html(text) == (
        '<ol start="3"><li>a</li><li>b (https://b.org)</li></ol><table><thead><tr><th>x</th></tr>'
        "</thead><tbody><tr><td><code>&lt;y&gt;</code></td></tr></tbody></table>"
        "<p>&lt;script&gt;<br>z&lt;/script&gt;</p>"
    )


@pytest.mark.long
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


# --- Editing one problem changes no other ---

CROWDED = 'seed = "crowded"\nedition = 2\nvariants = 6\n' + '[[problems]]\nkind = "quorums"\n' * 5
"""Its entries are equal, so all but the first must skip problems that have appeared before."""
NEW = '[[problems]]\nkind = "quorums"\n'


def problems_of(exam):
    return [item.problems for item in exam.items]


@pytest.mark.parametrize(
    ("edit", "origins"),
    [
        pytest.param(lambda t: t[1:], [1, 2, 3, 4], id="delete"),
        pytest.param(lambda t: t[::-1], [4, 3, 2, 1, 0], id="reorder"),
        pytest.param(lambda t: [NEW, *t], [None, 0, 1, 2, 3, 4], id="insert"),
        pytest.param(lambda t: [t[0], *t], [0, None, 1, 2, 3, 4], id="copy"),
        *(
            pytest.param(
                lambda t, change=change: [t[0].replace(*change), *t[1:]],
                [first, 1, 2, 3, 4],
                id=change[1],
            )
            for *change, first in [
                ("draw = 1", "draw = 2", None),
                ('"medium"', '"hard"', None),
                ('"quorums"', '"majority"', None),
                ("points = 6", "points = 60", 0),
            ]
        ),
    ],
)
def test_an_edit_changes_no_other_problem_and_repeats_none(plan_of, edit, origins):
    exam = generate(plan_of(CROWDED))
    head, *tables = re.split(r"(?m)^(?=\[\[problems]])", exam_toml(exam))
    assert edit(tables) != tables
    edited = generate(plan_of("".join([head, *edit(tables)])))
    before = problems_of(exam)
    assert [before.index(p) if p in before else None for p in problems_of(edited)] == origins
    for variant in edited.variants:
        assert all(variant.count(problem) == 1 for problem in variant)
    assert generate(plan_of(exam_toml(edited))).variants == edited.variants


@pytest.mark.parametrize("options", [{"variants": 2}, {"variants": 9}, {"seed": "next year"}])
def test_pins_make_no_difference_to_other_options(plan_of, options):
    written = exam_toml(generate(plan_of(CROWDED)))
    pinned, unpinned = (generate(plan_of(text, **options)) for text in (written, CROWDED))
    assert pinned.variants == unpinned.variants


def test_the_command_says_if_a_file_has_problems_without_pins(tmp_path, monkeypatch, command):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "own.toml").write_text(f'seed = "pasted\u200b"\n{NEW}', "utf-8")
    printed = command("exam", "first", "--from", "own.toml")
    assert "Another edit to own.toml" in printed
    assert "check the seed. It contains the character U+200B" in printed
    assert "Another edit" not in command("exam", "second", "--from", "first/teachers/exam.toml")


# --- The exam prints what was typed ---

FORMULAS = r"""
\(R + W > N\)
\[ \sum_{i} a_{i} * b_{i} \]
$Q = \{a, b\}$ and $a\_b \, c\%$
$\mathit{log}_{i} = \mathit{log}_{j}$
$ \mathit{log}_{i} = \mathit{log}_{j} $
$$x^* \\ *y* `z` $$
\begin{align*} a &= b \\ c &= *d* \end{align*}
2*f+1 or 3*f+1
2**n or 3**n
(a+b)*(c+d)*(e+f)
(a)*-1 and (b)*-1
COUNT(*) and COUNT(*)
N'*x and y*-z
a.*, b.*, *.txt and (*.py)
x^* and y^*
f(*args, **kwargs) and g(*args, **kwargs)
(x)_i + (y)_j and __init__
a~~b~~c
\{n1, n2\}, 99\%, \|x\|, a\.b and \\server\share
log[i](x) and n![k](x)
&lt; &#42; and a&b;
<term:3> and <n1@t3>
``one'' and ``two''
http://a.org/_b_/c
""".strip().splitlines()


def text_of(html):
    return unescape(re.sub("<[^>]+>", "", html))


@pytest.mark.parametrize("around", ["{}", "Is **{} true** *now*?", "- a\n- {}", "|a|\n|-|\n|{}|"])
def test_a_formula_is_printed_as_typed(around):
    for formula in FORMULAS:
        html = markdown_html(around.format(formula))
        wanted = formula.replace(r"\|", "|") if "|" in around else formula
        assert wanted in text_of(html)
        assert ("<strong>" in html) == ("<em>" in html) == ("**" in around), html


@pytest.mark.parametrize(
    "text", ["R + W\n> N", "n = 2f\n+ 1", ">= 3", "# of nodes", "[x]: 5", "[1]: https://a.org"]
)
def test_the_start_of_a_line_is_kept(text):
    assert text_of(markdown_html(text)) == text.replace("\n", " ")


@pytest.mark.parametrize(
    ("text", "html"),
    [
        ("$5 or **more**, not $6", "$5 or <strong>more</strong>, not $6"),
        ("***a** b* (_c d_)", "<em><strong>a</strong> b</em> (<em>c d</em>)"),
        ("the *n*th, non-*empty*", "the <em>n</em>th, non-<em>empty</em>"),
        ("3*f* + 1 '*a*'", "3<em>f</em> + 1 &#x27;<em>a</em>&#x27;"),
        ("|a|*b*|\n|-|-|", "<th><em>b</em></th>"),
        ("*is 2*f+1 odd*", "<em>is 2*f+1 odd</em>"),
        ("**$a*b$**: ~~no~~", "<strong>$a*b$</strong>: <s>no</s>"),
        ("これは**重要 1**です", "これは<strong>重要 1</strong>です"),
        (r"\*a\* \\(b\\) \$", r"*a* \(b\) $"),
        ("`$a` *b* `c$`", "<code>$a</code> <em>b</em> <code>c$</code>"),
        ("$$\na\n- b\n$$", "$$<br>a<br>- b<br>$$"),
        ("Note:\n- a", "<li>a</li>"),
        ("-\xa0a\n-\xa0b", "<li>a</li><li>b</li>"),
        ("1. a\n1. b\n5. c", '<li>a</li><li>b</li><li value="5">c</li>'),
        ("|a|b|\n|-|-|\n|$|S|$|`x|y`|", "<td>$|S|$</td><td><code>x|y</code></td>"),
        ("```\n$$a\n\\b$$ *c*\n```", "<pre>$$a\n\\b$$ *c*\n</pre>"),
    ],
)
def test_markdown_works_beside_formulas(text, html):
    assert html in markdown_html(text)


def test_every_field_keeps_its_formulas_in_every_format(plan_of):
    line = " ".join(FORMULAS)
    keys = ("title", "instructions", "[[problems]]\ntitle", "question", "marking")
    text = "".join(f"{key} = '''{n} {line}'''\n" for n, key in enumerate(keys)) + "points = 2"
    exam = generate(plan_of(exam_toml(generate(plan_of(text)))))
    quiz = fromstring(ZipFile(BytesIO(canvas_zip(exam))).read("quiz.xml"))
    moodle = fromstring(ZipFile(BytesIO(moodle_backup(exam))).read("questions.xml"))
    canvas = [text_of(e.text or "") + e.get("title", "") for e in quiz.iter()]
    for printed, fields in [
        (text_of(exam_page(exam, 0)), "0123"),
        (text_of(key_page(exam, 0)), "0234"),
        (text_of("".join(moodle.itertext())), "134"),  # it shortens titles
        ("".join(canvas), "01234"),
    ]:
        assert "".join(n for n in "01234" if f"{n} {line}" in printed) == fields


@pytest.mark.parametrize("text", [r"2 \times f", r"a \neq b", r"$\nu$", r"$a \to b$", r"\frac12"])
def test_latex_in_double_quotes_is_refused(plan_of, text):
    with pytest.raises(ScenarioError, match=r"line 1: In double quotes, \\[a-z]+ would lose"):
        plan_of(EXAM.replace("Final", text))


def test_escapes_in_double_quotes_still_work(plan_of):
    plan = plan_of(r'instructions = "d) $2 \\times f$\ne) none\nnu"' + f"\n{NEW}")
    assert plan.instructions == "d) $2 \\times f$\ne) none\nnu"


def test_names_may_have_pasted_characters(plan_of):
    text = f'topics = ["split-brain"]\ndifficulty = "easy"\n{EXAM}'
    pasted = (
        text.replace("-", "\u2011").replace('easy"', 'easy\u200b"').replace('"fen', '"\ufefffen')
    )
    assert plan_of(pasted) == plan_of(text)
