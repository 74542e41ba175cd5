"""A teacher's homework, as students and the grader get it."""

import csv
import json
import shutil

import pytest

from clusterlab import (
    Cluster,
    Network,
    NodeError,
    check_exercise,
    predict,
    run_answer,
    use_course,
    watch,
)
from clusterlab._authoring import handout
from clusterlab._authoring.release import release
from clusterlab.classroom.grading.checkers.exercise import check_answer
from clusterlab.classroom.grading.checkers.mentions import mentions_in_source, reachable
from clusterlab.classroom.grading.grades import StudentWork
from clusterlab.classroom.grading.scoring import _for_student
from clusterlab.classroom.grading.submissions.cells import read_cells
from clusterlab.classroom.grading.tasks.exercise import ExerciseTask
from clusterlab.classroom.grading.tasks.written import WrittenTask
from clusterlab.cli import main
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises import catalog, courses
from clusterlab.exercises.feedback import Feedback, Grading
from clusterlab.exercises.hints import hints, with_help
from clusterlab.exercises.source.answer_code import find_attempts
from clusterlab.notebook.prediction import check_prediction
from tests.own_course import forgetting_courses, new_course
from tools.sample_class import notebook

PARTS = """
from clusterlab import volatile
from ds101.mutex import Grant, Mutex

class First(Mutex):
    def on_request(self, src, m):
        if self.mode == "inside" or (self.mode == "waiting" and {first}):
            self.deferred.append(src)
        else:
            self.send(src, Grant())

class Second(First):
    def release(self):
        self.broadcast(Grant(), {second})
        self.deferred.clear()
"""
FIRST = {True: "(m.stamp, src) > (self.stamp, self.id)", False: "m.stamp > self.stamp"}
SECOND = {True: "self.deferred", False: "self.deferred[:1]"}

DICE = """
from clusterlab import Message, Node, durable

class Roll(Message):
    total: int

def bonus():
    # BEGIN SOLUTION
    return 1
    # END SOLUTION

class Dice(Node):
    peer: str
    # BEGIN SOLUTION
    secret_total: int = durable(0)
    # END SOLUTION

    def on_start(self):
        self.send(self.peer, Roll(0))

    def on_roll(self, src, m):
        if m.total < 30:
            self.send(src, Roll(self.add(m.total)))

    def add(self, total):
        # BEGIN SOLUTION
        self.secret_total += self.choose([1, 2, 3])
        return total + {"": self.secret_total}[""] // (total != -1)
        # END SOLUTION

def pair(kind=Dice):
    return [kind("n1", peer="n2"), kind("n2", peer="n1")]
"""
CALLS_A_PRIVATE_FUNCTION = """
class Lucky(Dice):
    def on_start(self):
        self.note("bonus", bonus())

cluster = Cluster(pair(Lucky))
cluster.run(10)
"""
START = "from clusterlab import *\nuse_course()\nfrom ds101.dice import *"


@pytest.fixture
def course(tmp_path):
    with forgetting_courses():
        yield new_course(tmp_path, "60")


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    course = new_course(tmp_path_factory.mktemp("course"), "60")
    with forgetting_courses():
        assert handout.build(use_course(course), course / "handout") == []
    return course / "handout"


def write_lab(course, *cells):
    """Replace the example with a lab about `Dice`, and return the lab's folder."""
    shutil.rmtree(course / "ds101" / "lab_60_mutex")
    (course / "ds101" / "dice.py").write_text(DICE)
    lab = course / "solutions" / "60_mutex"
    content = notebook(START, *cells)
    content = json.loads(content) if isinstance(content, str | bytes) else content
    for cell in content["cells"]:
        cell.setdefault("metadata", {})
    (lab / "60_mutex.ipynb").write_text(json.dumps(content))
    return lab


def second_class(code):
    exec(code, names := {})  # noqa: S102
    return names["Second"]


def grade(code, exercise):
    (attempt,) = find_attempts([("cell", f'{code}\ncheck_exercise("{exercise}", Second)')])[
        exercise
    ]
    return check_answer({"exercise": exercise, "source": attempt.source}, print)


@pytest.mark.long
def test_students_see_the_correct_protocol_without_its_source(built):
    text = "".join(path.read_text() for path in built.rglob("*") if path.suffix not in ("", ".pyc"))
    assert [
        word for word in ("goes_first", "self.deferred = []", "waits forever") if word in text
    ] == []
    with forgetting_courses():
        use_course(built)
        from ds101.mutex import Mutex, group

        cluster = Cluster(group(Mutex, 3), network=Network(delay_ms=(20, 40)))
        watch(cluster)
        assert len(cluster.trace.of("send")) == 12
        with pytest.raises(NodeError, match=r"don't have the code of Mutex\.on_request"):
            Cluster(group(Mutex, 4)).run(600)


@pytest.mark.long
def test_a_student_is_told_when_part_1_may_be_why_part_2_fails(built):
    with forgetting_courses():
        use_course(built)
        code = PARTS.format(first=FIRST[True], second=SECOND[True])
        twice = "extend([src] * (1 if self.mode == 'inside' else 2))"  # harmless until `release`
        answer = second_class(code.replace("append(src)", twice))
        assert check_exercise("60/request", answer.__base__).ok
        assert "your answer to 60/request" in check_exercise("60/release", answer).sentence


@pytest.mark.ray
@pytest.mark.long
def test_an_answer_runs_on_ray_after_a_recorded_run(built):
    with forgetting_courses():
        use_course(built)
        from ds101.mutex import Mutex, group

        watch(Cluster(group(Mutex, 3), network=Network(delay_ms=(20, 40))))
        answer = second_class(PARTS.format(first=FIRST[True], second=SECOND[True]))
        with run_answer("60/release", answer, engine="live").cluster as cluster:
            cluster.run_until(lambda c: c.state("n1")["entries"], 120_000)


@pytest.mark.long
def test_the_check_that_an_answer_runs_in_may_be_hidden(course):
    path = course / "ds101/lab_60_mutex/exercises.py"
    hint = 'waiting for a Grant?",\n        ),\n'
    hidden = (
        "# BEGIN HIDDEN TESTS\n"
        "FuzzCheck('more nodes', lambda a: Model(group(a, 3), properties=(MUTUAL_EXCLUSION,), "
        "faults=FAULTS), range(1)),\n"
        "# END HIDDEN TESTS\n"
    )
    text = path.read_text("utf-8").replace(hint, hint + hidden)
    path.write_text(text.replace("    ModelCheck,", "    FuzzCheck, ModelCheck,"), "utf-8")
    assert "more nodes" in text
    assert handout.build(use_course(course), course / "handout") == []


OWN_FLAG = """
from clusterlab import volatile
from ds101.mutex import Grant, Mutex

class First(Mutex):
    owed: list = volatile([])

    def on_request(self, src, m):
        if self.mode == "inside" or (
            self.mode == "waiting" and (m.stamp, src) > (self.stamp, self.id)
        ):
            self.deferred.append(src)
            if src in self.owed:
                self.send(src, Grant())
            self.owed.append(src)
        else:
            self.send(src, Grant())

class Second(First):
    def release(self):
        self.broadcast(Grant(), self.deferred)
        self.deferred, self.owed = [], []
"""


@pytest.mark.long
def test_each_part_is_graded_and_reported_on_its_own(course, monkeypatch):
    path = course / "ds101/lab_60_mutex/exercises.py"
    text = path.read_text("utf-8")
    start, end = (text.rindex(f"# {word} HIDDEN TESTS") for word in ("BEGIN", "END"))
    hidden = "ModelCheck('whole runs', lambda answer: two_nodes(answer, ALL_FINISH)),"
    path.write_text(f"{text[:start]}# BEGIN HIDDEN TESTS\n{hidden}\n{text[end:]}", "utf-8")
    correct = PARTS.format(first=FIRST[True], second=SECOND[True])
    answers = {
        "flag": OWN_FLAG,
        "colon": correct.replace("else:", "else"),
        "wrong": correct + "        if self.id == 'n1':\n            self.send('n2', Grant())\n",
    }
    answers["both"] = answers["wrong"].replace(FIRST[True], FIRST[False])
    answers["entangled"] = (
        OWN_FLAG.replace("if src in self.owed", "if False")
        .replace("Grant(), self.deferred", "Grant(), self.owed")
        .replace(FIRST[True], FIRST[False])
    )
    (folder := course.parent / "in").mkdir()
    for name, code in answers.items():
        first, second = code.split("class Second")
        text = notebook(
            f"{first}check_exercise('60/request', First)",
            f"class Second{second}check_exercise('60/release', Second)",
        )
        (folder / f"{name}.ipynb").write_text(text, "utf-8")
    monkeypatch.chdir(course)
    main(["grade", str(folder), "--lab", "60"])
    with (course / "graded/grades.csv").open(encoding="utf-8-sig") as file:
        rows = {
            row["learner"]: (row["60/request"], row["60/release"]) for row in csv.DictReader(file)
        }
    passed = {name: [points != "0" for points in row] for name, row in rows.items()}
    expected = {"flag": [True, True], "colon": [False, True], "wrong": [True, False]}
    assert expected.items() <= passed.items()
    assert (course / "graded/flag.html").read_text("utf-8").count("class Second") == 2
    report = (course / "graded/wrong.html").read_text("utf-8")
    assert "breaks the rule that at most one node" in report  # impossible with an empty part 1
    assert "with the teacher" in report
    assert "your answer to 60/request" not in report
    assert "self.deferred = []" not in report
    assert rows["both"] == ("0", "0")
    assert rows["entangled"] == ("0", "not graded")
    with (course / "graded/marks.csv").open(encoding="utf-8-sig") as file:
        groups = {(row["task"], row["learner"]): row["group"] for row in csv.DictReader(file)}
    assert groups["60/release", "both"] == groups["60/release", "wrong"]


@pytest.mark.long
@pytest.mark.parametrize("exercise", ["60/request", "60/release"])
@pytest.mark.parametrize("first", [True, False])
def test_a_mistake_costs_only_its_own_part(course, exercise, first):
    use_course(course)
    code = PARTS.format(first=FIRST[first], second=SECOND[not first])
    expected = first == (exercise == "60/request")
    assert check_exercise(exercise, second_class(code)).ok == expected
    assert grade(code, exercise).ok == expected


@pytest.mark.long
def test_part_2_is_not_blamed_for_a_mistake_that_the_checks_of_part_1_miss(course):
    use_course(course)
    code = OWN_FLAG.replace("if src in self.owed", "if False")
    code = code.replace("Grant(), self.deferred", "Grant(), self.owed")
    code = code.replace("append(src)", "extend([src] * (1 if self.mode == 'inside' else 2))")
    assert "the answer to 60/request" in grade(code, "60/release").grading.doubt


HELPER_PARTS = """
from clusterlab import Deliver
from clusterlab.exercises import *
from ds101.dice import Dice, Roll

def case(total, expected):
    node = lambda answer: answer("n1", peer="n2")
    return UnitTest("it adds", node, (Deliver("n2", Roll(total)),), (sends("n2", Roll(expected)),))

EXERCISES = (
    Exercise("60/add", Dice, ("add",), (case(5, 6),), (), ""),
    Exercise("60/roll", Dice, ("on_roll",), (case(5, 9),), (), ""),
)
"""
CALLS_A_HELPER = """
from ds101.dice import Dice, Roll

class First(Dice):
    def add(self, total):
        return 0

class Second(First):
    def on_roll(self, src, m):
        self.send(src, Roll(self.add(total=self.add(ARGUMENT)) + 1))
"""


@pytest.mark.long
@pytest.mark.parametrize("argument", ["m.total", "-1"])
def test_part_2_can_call_the_teachers_part_1_but_never_reads_it(course, argument):
    write_lab(course)
    (lab := course / "ds101" / "lab_60_dice").mkdir()
    (lab / "exercises.py").write_text(HELPER_PARTS)
    use_course(course)
    verdict = grade(CALLS_A_HELPER.replace("ARGUMENT", argument), "60/roll")
    assert verdict.ok == (argument == "m.total"), verdict.sentence
    assert verdict.ok or "ZeroDivisionError" in verdict.sentence
    assert "secret_total" not in json.dumps(verdict.to_json())


CHAT = """
from clusterlab import Message, Node, volatile

class Post(Message):
    number: int

class Chat(Node):
    seen: int = volatile(0)
    waiting: list[Post] = volatile([])

    def ready(self, m) -> bool:
        # BEGIN SOLUTION
        return m.number == self.seen + 1
        # END SOLUTION

    def on_post(self, src, m):
        # BEGIN SOLUTION
        self.waiting.append(m)
        while due := [post for post in self.waiting if self.ready(post)]:
            self.waiting.remove(due[0])
            self.seen += 1
        # END SOLUTION
"""
CHAT_PARTS = """
from clusterlab import Deliver
from clusterlab.exercises import *
from ds101.chat import Chat, Post

node = lambda answer: answer("n1")
ready = [MethodTest(f"post {n}", node, "ready", (Post(n),), expected=n == 1) for n in (1, 2, 3)]
early = UnitTest("early", node, (Deliver("n2", Post(2)), Deliver("n2", Post(1))), (has(seen=2),))
EXERCISES = (
    Exercise("60/ready", Chat, ("ready",), tuple(ready), (), ""),
    Exercise("60/post", Chat, ("on_post",), (early,), (), ""),
)
"""
CHAT_ANSWER = """
from ds101.chat import Chat

class First(Chat):
    def ready(self, m):
        if m.number != self.seen + 1:
            {if_early}
        return False

class Second(First):
    def on_post(self, src, m):
        {keyword} self.ready(m) == {is_ready}:
            self.seen += {is_ready}
"""


@pytest.fixture
def chat(course):
    write_lab(course)
    (course / "ds101" / "chat.py").write_text(CHAT)
    (lab := course / "ds101" / "lab_60_chat").mkdir()
    (lab / "exercises.py").write_text(CHAT_PARTS)
    use_course(course)


@pytest.mark.long
@pytest.mark.usefixtures("chat")
@pytest.mark.parametrize(
    ("if_early", "doubt"),
    [
        ("self.waiting.append(m)", "changes `waiting`"),
        ("self.seen += 5", "changes `seen`"),
        ("self.waiting.apend(m)", "uses `waiting`"),
        ("pass", ""),
    ],
)
def test_a_part_is_in_doubt_if_another_does_more_than_the_teachers(if_early, doubt):
    verdict = grade(CHAT_ANSWER.format(if_early=if_early, keyword="if", is_ready=True), "60/post")
    assert not verdict.ok
    assert doubt in verdict.grading.doubt
    assert bool(doubt) != ("with the teacher's `ready`" in verdict.sentence)


@pytest.mark.extra
@pytest.mark.usefixtures("chat")
def test_a_report_names_only_code_that_has_run():
    code = CHAT_ANSWER.format(if_early="return True", keyword="while", is_ready=False)
    first = grade(code, "60/ready")
    assert "teacher" not in first.sentence
    assert first.grading.failed_tests == ["post 1", "post 2", "post 3"]
    assert "on_post, line 12: `while self.ready(m)" in grade(code, "60/post").sentence


SHARES_A_HELPER = """
from ds101.chat import Chat

def follows(number, seen):
    return number {compares} seen + 1

class First(Chat):
    def is_next(self, m):
        return follows(m.number, self.seen)

    def ready(self, m):
        return self.is_next(m)

class Second(First):
    def on_post(self, src, m):
        self.waiting.append(m)
        {keyword} due := [post for post in self.waiting if {condition}]:
            self.waiting.remove(due[0])
            self.seen = due[0].number
"""


@pytest.mark.long
@pytest.mark.usefixtures("chat")
@pytest.mark.parametrize(
    ("condition", "helper"),
    [("self.is_next(post)", "`is_next`"), ("follows(post.number, self.seen)", "`follows`")],
)
def test_a_bug_in_a_helper_of_part_1_does_not_count_against_part_2(condition, helper):
    code = SHARES_A_HELPER.format(compares="<", keyword="while", condition=condition)
    doubt = grade(code, "60/post").grading.doubt
    assert f"{helper} with the answer to 60/ready" in doubt
    assert f"{helper} with the answer to 60/post" in grade(code, "60/ready").grading.doubt


def test_a_part_mentions_what_its_helpers_do_but_not_a_message_field_or_another_part():
    code = SHARES_A_HELPER.format(compares="==", keyword="if", condition="self.ready(post)")
    cell = ("cell", f"{code}check_exercise('60/post', Second)")
    mentions = mentions_in_source(find_attempts([cell])["60/post"][0].source)
    assert reachable(mentions, ["ready"]) == {
        "is_next",
        "self.is_next",
        "follows",
        "seen",
        "self.seen",
    }
    assert "follows" in reachable(mentions, ["on_post"])
    assert "follows" not in reachable(mentions, ["on_post"], without=["ready"])


@pytest.mark.long
@pytest.mark.usefixtures("chat")
def test_part_2_fails_by_itself_if_it_uses_the_helper_of_a_correct_part_1():
    code = SHARES_A_HELPER.format(compares="==", keyword="if", condition="self.is_next(post)")
    verdict = grade(code, "60/post")
    assert (verdict.ok, verdict.grading.doubt) == (False, "")


@pytest.mark.long
@pytest.mark.usefixtures("chat")
@pytest.mark.parametrize("condition", ["super().ready(post)", "First.ready(self, post)"])
def test_part_2_gets_the_teachers_part_1_however_it_calls_it(condition):
    code = SHARES_A_HELPER.format(compares="<", keyword="while", condition=condition)
    assert grade(code, "60/post").ok


@pytest.mark.long
@pytest.mark.usefixtures("chat")
def test_a_missing_return_has_a_group_of_its_own():
    code = SHARES_A_HELPER.format(compares="==", keyword="while", condition="True")
    verdict = grade(code.replace("return self.is_next", "self.is_next"), "60/ready")
    assert ExerciseTask("60/ready", 1).describe(verdict) == "Doesn't return a value in every case"


@pytest.mark.usefixtures("chat")
@pytest.mark.parametrize("typo", ["def ready(self, m)", "def follows(number, seen)"])
def test_a_cell_with_a_syntax_error_keeps_its_helpers_and_is_shown_as_written(typo):
    code = SHARES_A_HELPER.format(compares="==", keyword="while", condition="self.is_next(post)")
    first, second = code.replace(f"{typo}:", typo).split("class Second")
    cells = [
        ("cell 1", first),
        ("cell 2", f"class Second{second}check_exercise('60/post', Second)"),
    ]
    work = StudentWork("Vic", False, find_attempts(cells))
    assert [attempt.undefined for attempt in work.answers["60/post"]] == [()]
    task = ExerciseTask("60/post", 1)
    assert task.code(task.candidates(work)[0]).startswith(f"{first.strip()}\n\nclass Second")


VOTING = """
from clusterlab import Message, Node, volatile

class Prepare(Message):
    pass

class Vote(Message):
    yes: bool

class Site(Node):
    peers: tuple[str, ...] = ()
    is_willing: bool = True
    has_committed: bool = volatile(False)
    # BEGIN SOLUTION
    secret_tally: int = volatile(0)
    # END SOLUTION

    def on_start(self):
        self.broadcast(Prepare(), self.peers)

    def on_prepare(self, src, m):
        # BEGIN SOLUTION
        self.send(src, Vote(self.is_willing))
        # END SOLUTION

    def on_vote(self, src, m):
        # BEGIN SOLUTION
        self.secret_tally += m.yes
        self.has_committed = self.secret_tally == len(self.peers)
        # END SOLUTION
"""
VOTING_PARTS = """
from clusterlab import Faults, Model, always, sometimes
from clusterlab.exercises import *
from ds101.voting import Site

def runs(is_willing, rule):
    nodes = lambda site: [site("c", peers=("p",)), site("p", is_willing=is_willing)]
    faults = Faults(links="reliable", failures="none")
    return ModelCheck("runs", lambda site: Model(nodes(site), properties=(rule,), faults=faults))

commits = lambda state: any(node.has_committed for node in state.nodes)
CHECKS = (
    runs(True, sometimes("a site commits", commits)),
    runs(False, always("Atomic", lambda state: not commits(state))),
)
EXERCISES = (
    Exercise("60/prepare", Site, ("on_prepare",), (), CHECKS, ""),
    Exercise("60/vote", Site, ("on_vote",), (), CHECKS, ""),
)
"""
ALWAYS_YES = """
from ds101.voting import Site, Vote

class First(Site):
    def on_prepare(self, src, m):
        self.send(src, Vote(True))

check_exercise("60/prepare", First)
"""


@pytest.mark.long
def test_without_hidden_tests_a_student_reads_the_failure_that_the_teacher_does(
    course, monkeypatch
):
    write_lab(course)
    (course / "ds101" / "voting.py").write_text(VOTING)
    (lab := course / "ds101" / "lab_60_voting").mkdir()
    (lab / "exercises.py").write_text(VOTING_PARTS)
    (folder := course.parent / "in").mkdir()
    (folder / "mia.ipynb").write_text(notebook(ALWAYS_YES), "utf-8")
    (course / "hw.toml").write_text(
        'title = "Voting"\n[[tasks]]\nkind = "exercise"\nname = "60/prepare"\npoints = 1'
    )
    monkeypatch.chdir(course)
    main(["grade", str(folder), "--assignment", "hw.toml"])
    for page in ("mia.html", "private/mia.html"):
        report = (course / "graded" / page).read_text("utf-8")
        assert "Violated property: Atomic. This check ran your" in report
        assert "hidden test" not in report
    for page in ("mia.html", "class.html"):
        assert "secret_tally" not in (course / "graded" / page).read_text("utf-8")


def test_a_report_says_with_whose_parts_the_public_tests_pass():
    public = Feedback("", True, "", grading=Grading(given=["ready"]))
    sentence = _for_student(Feedback("", False, "Hidden."), public).sentence
    assert sentence.startswith("With the teacher's `ready`, your answer passes the public tests")


@pytest.mark.extra
def test_random_choices_and_private_fields_are_recorded_and_needed_files_go_along(course):
    lab = write_lab(course, "watch(Cluster(pair(), seed=int(open('data/seed.txt').read())))")
    (lab / "data").mkdir()
    (lab / "data" / "seed.txt").write_text("7")
    (lab / "data" / "marks.txt").write_text("private")
    assert handout.build(use_course(course), built := course / "handout") == []
    assert [path.name for path in built.glob("labs/*/data/*")] == ["seed.txt"]
    assert "secret_total" not in (built / "recorded.json").read_text()


@pytest.mark.extra(except_for=["1 / 0"])
@pytest.mark.long
@pytest.mark.parametrize(
    ("cell", "message"),
    [
        ("1 / 0", r"cell 2 of 60_mutex\.ipynb .* fails: ZeroDivisionError"),
        ("be_the_network(pair())", r"has a puzzle whose nodes need Dice\.add"),
        (CALLS_A_PRIVATE_FUNCTION, "shows students another run"),
    ],
)
def test_a_lab_that_would_not_work_for_students_is_not_built(course, cell, message):
    write_lab(course, cell)
    with pytest.raises(ScenarioError, match=message):
        handout.build(use_course(course), course / "handout")
    assert not (course / "handout").exists()


def test_a_model_answer_with_a_mistyped_label_is_not_handed_out(course, capsys):
    path = course / "solutions/60_mutex/60_mutex.ipynb"
    path.write_text(path.read_text("utf-8").replace("**Answer 60", "**Solution 60"), "utf-8")
    assert main(["course", "build", "--course", str(course)]) == 2
    assert "must start with **Answer 60/crash:**" in capsys.readouterr().err
    assert not (course / "handout").exists()


def test_an_exercise_that_was_cut_from_an_adapted_lab_does_not_count(course, monkeypatch, capsys):
    assert main(["course", "adapt", "15", "--course", str(course)]) == 0
    catalog._labs.cache_clear()
    path = course / "solutions/15_raft_election/15_raft_election.ipynb"
    lab = json.loads(path.read_text("utf-8"))
    lab["cells"] = [cell for cell in lab["cells"] if "15/step-down" not in "".join(cell["source"])]
    path.write_text(json.dumps(lab), "utf-8")
    (folder := course.parent / "in").mkdir()
    (folder / "ann.ipynb").write_text(notebook("use_course()"), "utf-8")
    command = ["grade", str(folder), "--lab", "15", "--out", str(course.parent / "out")]

    courses._added.clear()
    assert main(command) == 2
    assert "Run the command in the course's folder" in capsys.readouterr().err
    monkeypatch.chdir(course)
    assert main(command) == 0
    header = (course.parent / "out/grades.csv").read_text("utf-8").splitlines()[0].split(",")
    assert catalog.exercises("15").keys() - header == {"15/step-down"}


def test_an_adapted_lab_keeps_its_content_and_links(course):
    assert main(["course", "adapt", "15", "--course", str(course)]) == 0
    catalog._labs.cache_clear()
    path = course / "ds101/lab_15_raft_election/questions.toml"
    example = path.with_name("__init__.py").read_text("utf-8").rpartition("\n\n")[2]
    path.write_text(example.replace('"""', ""), "utf-8")
    assert {"15/example", "15/same-timeout"} <= catalog.questions("15").keys()
    assert hints("15/step-down")
    assert catalog.mistakes("15/step-down")
    card = predict("15/example")
    card.choose(0)
    assert "Any two majorities" in card.said
    with pytest.raises(ScenarioError, match=r"has no questions\.py"):
        check_prediction("15/example", object())

    files = handout.student_files(use_course(course))
    assert [*handout._add_linked_labs(use_course(course), files)] == []
    assert (
        b"(../../built-in-labs/glossary.md#"
        in files["labs/15_raft_election/15_raft_election.ipynb"]
    )
    assert "built-in-labs/16_raft_replication/16_raft_replication.ipynb" in files
    assert [name for name, content in files.items() if b"Show the algorithm" in content] == []
    assert main(["course", "adapt", "15", "--course", str(course)]) != 0


def test_a_handout_offers_no_worked_solution_of_a_built_in_exercise(course, monkeypatch):
    def offers_solution():
        offer = with_help(Feedback("15/step-down", False, "Wrong."), None, is_attempt=False).help
        return bool(offer.solution or offer.attempts_left)

    monkeypatch.chdir(course)
    assert offers_solution()
    (course / "course.toml").write_text('package = "ds101"\naudience = "students"', "utf-8")
    assert not offers_solution()


def test_an_answer_in_the_questions_cell_is_shown_to_the_teacher(course):
    use_course(course)
    lab = release(json.loads((course / "solutions/60_mutex/60_mutex.ipynb").read_text("utf-8")))

    def answer():
        work = StudentWork("Vic", False, {}, notebooks={"lab.ipynb": read_cells(json.dumps(lab))})
        return WrittenTask("60/crash", 2).answer(work)

    assert answer().outcome == "No answer was found"
    at = next(n for n, cell in enumerate(lab["cells"]) if "YOUR ANSWER" in "".join(cell["source"]))
    question = lab["cells"][at - 1]
    question["source"] = "".join(question["source"]) + " The others wait."
    assert answer().text.endswith("The others wait.")
    assert "has other text" in answer().outcome


@pytest.mark.parametrize(
    ("right", "typo"),
    [("else:", "else"), ("(Mutex):", "(Mutex)"), ("Grant())", "Grant()"), ("    else:", "else:")],
)
def test_part_2_can_extend_a_class_that_has_a_syntax_error(right, typo):
    first, second = PARTS.format(first=FIRST[True], second=SECOND[True]).split("class Second")
    cells = [
        ("cell 1", first.replace(right, typo) + "check_exercise('60/request', First)"),
        ("cell 2", f"class Second{second}check_exercise('60/release', Second)"),
    ]
    attempts = find_attempts(cells)
    assert all("can't parse" in attempt.error for attempt in attempts["60/request"])
    assert [attempt.undefined for attempt in attempts["60/release"]] == [()]


@pytest.mark.long
def test_the_evidence_for_part_2_is_its_own_mistake_if_part_1_has_a_syntax_error(course):
    use_course(course)
    first, second = PARTS.format(first=FIRST[True], second=SECOND[False]).split("class Second")
    second = f"class Second{second}check_exercise('60/release', Second)"
    cells = [("cell 1", first.replace("else:", "else")), ("cell 2", second)]
    (attempt,) = find_attempts(cells)["60/release"]
    verdict = check_answer({"exercise": "60/release", "source": attempt.source}, print)
    assert "has a syntax error" in verdict.grading.doubt
    assert verdict.grading.given == ("on_request",)
    assert "should send Grant()" in verdict.sentence


@pytest.mark.long
@pytest.mark.parametrize(
    ("stored", "read"), [("(m.stamp, src)", "peer for _, peer"), ("src[1:]", "'n' + n for n")]
)
def test_part_2_is_in_doubt_if_both_parts_keep_a_given_field_in_their_own_way(course, stored, read):
    use_course(course)
    code = PARTS.format(first=FIRST[True], second=f"[{read} in self.deferred]")
    code = code.replace("append(src)", f"append({stored})").replace('"inside"', '"never"')
    assert "keeps other values in `deferred`" in grade(code, "60/release").grading.doubt


STARTS = {
    "declared": "owed: list = volatile(None)\n    def on_start(self):\n        self.owed = []",
    "undeclared": "def on_start(self):\n        self.owed = []",
}


@pytest.mark.extra(except_for=["declared-60/request"])
@pytest.mark.long
@pytest.mark.parametrize("exercise", ["60/request", "60/release"])
@pytest.mark.parametrize("field", STARTS)
def test_on_start_sets_a_students_field_and_a_mistake_there_costs_one_part(course, exercise, field):
    use_course(course)
    start = f"{STARTS[field]}\n        super().on_start()"
    code = OWN_FLAG.replace("owed: list = volatile([])", start)
    code = code.replace("if src in self.owed", "if False")
    if field == "declared":  # part 2 reads what part 1 has stored
        code = code.replace("Grant(), self.deferred", "Grant(), self.owed")
    else:
        code = code.replace("self.deferred, self.owed = [], []", "self.deferred = []")
    for verdict in (check_exercise(exercise, second_class(code)), grade(code, exercise)):
        assert verdict.ok == (field == "declared" or exercise == "60/release"), verdict.sentence
        assert verdict.ok or "self.owed but declares no such field" in verdict.sentence


@pytest.mark.long
def test_an_error_in_a_check_leaves_the_grade_blank(course):
    path = course / "ds101/lab_60_mutex/exercises.py"
    path.write_text(path.read_text("utf-8").replace("n.entries == 2", "n.entries / 0"), "utf-8")
    use_course(course)
    verdict = grade(PARTS.format(first=FIRST[True], second=SECOND[True]), "60/release")
    assert verdict.grading.ungraded
    assert "marked by hand" in verdict.sentence
