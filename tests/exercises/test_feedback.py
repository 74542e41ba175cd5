import re
from dataclasses import replace
from types import SimpleNamespace

import pytest

from clusterlab import Acceptor, Cluster, Trace, show
from clusterlab.check import always
from clusterlab.check.explore import explore
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.course.lab_14_paxos.exercises import ACCEPTOR
from clusterlab.exercises.assertions import has
from clusterlab.exercises.check import unwritten
from clusterlab.exercises.evaluation import _failure_from, evaluate
from clusterlab.exercises.exercise import CheckResult
from clusterlab.exercises.feedback import Feedback, Help, Line
from clusterlab.exercises.searches import NO_PROGRESS, SETUP_IMPOSSIBLE, ModelCheck
from clusterlab.experiments.paxos.models import duel, proposal_requests
from clusterlab.protocols.paxos import Propose, paxos_cluster
from clusterlab.protocols.records import Record
from clusterlab.replay.story import Sentence, Story
from clusterlab.runner.timeouts import stop_watchdog
from clusterlab.views.finding import ViolationDisplay


@pytest.fixture
def failing() -> Feedback:
    trace = Trace(servers=["a1"], clients=[])
    trace.append(0, "a1", "start", {})
    trace.append(20, "a1", "state", {"role": "acceptor"})
    story = Story((Sentence(1, "a1", "a1 accepts <red>."),), "So Agreement is violated.")
    return Feedback(
        "14/acceptor",
        False,
        "Agreement: l1 learned 'x'.",
        property="Agreement",
        explanation="l1 learned 'x'",
        trace=trace,
        counterexample_story=story,
    )


@pytest.fixture
def displayed(monkeypatch):
    shown: list = []
    monkeypatch.setattr("IPython.display.display", lambda what, raw=False: shown.append(what))
    return shown


def test_a_notebook_shows_the_message_and_then_the_counterexample(failing, displayed):
    failing._ipython_display_()
    text, picture = displayed
    assert "✗" in text["text/html"]
    assert "Agreement: l1 learned" in text["text/html"]
    assert "a1 accepts &lt;red&gt;" in text["text/html"]
    assert "a1 accepts <red>." in text["text/plain"]
    assert picture.shown_trace is failing.trace


@pytest.mark.parametrize(
    ("sentence", "kind"),
    [
        ("l1 learned 'x'. Violated property: Agreement.", None),
        ("Your code breaks the rule that one value is chosen.", "broken rule"),
    ],
)
def test_a_notebook_leaves_the_violation_to_the_counterexample(failing, displayed, sentence, kind):
    story = Story(failing.story().sentences, "So l1 learned 'x'.")
    feedback = replace(failing, sentence=sentence, counterexample_story=story, mistake="Too eager.")
    feedback = replace(feedback, failure_kind=kind)
    replace(feedback, help=Help(("Wait.",)), printed=("debug",))._ipython_display_()
    above, picture, below = displayed
    assert re.sub("<.*?>", "", above["text/html"]) == "✗ 14/acceptor: not passed yet.Too eager."
    assert "So l1 learned" in picture._static_html()
    assert re.search("Wait.*debug", below["text/html"])
    assert sentence in above["text/plain"]
    assert "a1 accepts" in feedback.as_html(), "a grader's report has everything"


def test_a_counterexample_names_epochs_as_its_nodes_do():
    with Cluster(paxos_cluster(), engine="sim") as cluster:
        cluster.invoke("p1", Propose("Ada"))
    result = CheckResult(broken="Agreement", explanation="p1 is wrong", trace=cluster.trace)
    feedback = Feedback.from_json(_failure_from(ACCEPTOR, Acceptor, result).to_json())
    assert not feedback.trace.nodes
    assert "epoch" not in show(feedback).svg()


def test_the_view_reuses_the_explanation_from_the_examiner(failing):
    assert ViolationDisplay.of(failing).story.sentences[0].text == "a1 accepts <red>."
    show(failing).close()


def test_a_passing_answer_has_no_view(displayed):
    Feedback("14/acceptor", True, "", ("4 unit tests",))._ipython_display_()
    (text,) = displayed
    assert "✓" in text["text/html"]
    assert "4 unit tests" in text["text/html"]


@pytest.mark.parametrize("body", ["pass", "...", '"""Later."""', "return None", "return"])
def test_a_body_that_does_nothing_counts_as_not_written(body):
    written: dict = {}
    source = f"def on_prepare(self, src, m):\n    {body}\n"
    exec(source, written)  # noqa: S102 - bodies as a learner may write them
    answer = type("MyAcceptor", (Acceptor,), {"on_prepare": written["on_prepare"]})
    assert unwritten(ACCEPTOR, answer) == ("on_prepare is still empty. Write its code in the cell.")


def test_an_answer_that_makes_no_progress_fails():
    class RefusesAll(Acceptor):
        def may_promise(self, ballot):
            return False

    look = ACCEPTOR.checks[0]
    result = look(RefusesAll, lambda text: None)
    assert result.broken == NO_PROGRESS
    assert "no run in which a value is chosen" in result.explanation
    assert "Which requests must it answer?" in result.explanation


def test_an_answer_with_too_many_states_fails():
    look = ModelCheck(
        "two ballots",
        lambda answer: Model(
            duel(answer), invoke=proposal_requests(2), bounds=Bounds(timers=0, states_max=500)
        ),
    )
    result = look(Acceptor, lambda text: None)
    assert not result.ok
    assert "gave up after" in result.explanation


def test_an_answer_that_cannot_follow_the_setup_steps_is_shown_where_it_diverged():
    class RefusesAll(Acceptor):
        def may_promise(self, ballot):
            return False

    unaccepted = always("Unaccepted", lambda state: state["a1"].accepted is None)
    path = explore(
        duel(Acceptor), invoke=proposal_requests(1), timers=0, properties=(unaccepted,)
    ).path
    promise = next(index for index, move in enumerate(path) if "Promise" in str(move))
    check = ModelCheck(
        "one ballot",
        lambda answer: Model(
            duel(answer), invoke=proposal_requests(1), bounds=Bounds(timers=0, after=path)
        ),
    )
    result = check(RefusesAll, lambda text: None)
    assert result.broken == SETUP_IMPOSSIBLE
    assert f"next step is “{path[promise]}”" in result.explanation
    assert result.explanation.endswith(str(path[promise - 1]))


def test_the_progress_line_is_overwritten_and_cleared(capsys):
    line = Line()
    line.show("checking 14/acceptor: 1 state", took_s=1)  # quick checks print nothing
    line.show("checking 14/acceptor: 12 states", took_s=3)
    line.show("checking: done", took_s=4)
    line.clear()
    assert capsys.readouterr().out == (
        f"\rchecking 14/acceptor: 12 states\rchecking: done                 \r{' ' * 14}\r"
    )


LOG = tuple(Record(1, "c1", serial) for serial in range(9))


@pytest.mark.parametrize("found", [LOG[:4], (*LOG[:4], Record(2), *LOG[5:]), [*LOG]])
def test_two_long_logs_that_differ_never_read_alike(found):
    message = has(log=LOG)(SimpleNamespace(id="n1", log=found), ())

    wanted, actual = message.removeprefix("`self.log` on n1 should be ").split(", but it is ")
    assert wanted != actual


@pytest.mark.parametrize(
    ("found", "actual"), [(["n2"], "['n2']"), (set(), "set()"), ({"n3", "n2"}, "{'n2', 'n3'}")]
)
def test_a_set_never_reads_like_a_list(found, actual):
    message = has(suspected={"n2"})(SimpleNamespace(id="n1", suspected=found), ())

    assert message == f"`self.suspected` on n1 should be {{'n2'}}, but it is {actual}"


def test_every_message_ends_with_punctuation():
    message = ["follow each vote", "follow each vote.", "who leads?", "write `def f():`", ""]
    feedback = [Feedback("21/runs", ok=False, sentence=one, mistake=one) for one in message]
    assert [one.sentence for one in feedback] == [one.mistake for one in feedback]
    assert [one.sentence[-2:] for one in feedback] == ["e.", "e.", "s?", "`.", ""]


def test_a_verdict_says_that_a_unit_test_failed():
    class Silent(Acceptor):
        def on_prepare(self, src, m):
            pass

    try:
        verdict = evaluate(ACCEPTOR, Silent, lambda _: None, search_s=0)
    finally:
        stop_watchdog()
    assert verdict.failure_kind == "unit test", verdict.sentence
