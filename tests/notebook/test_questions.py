import json
import re
from pathlib import Path

import pytest

from clusterlab import Client, Cluster, Raft, counting_writes, observe, predict
from clusterlab.core.errors import ScenarioError
from clusterlab.exercises.catalog import questions
from clusterlab.experiments import known
from clusterlab.notebook.questions import option_order
from clusterlab.workspace import progress

ROOT = Path(__file__).parents[2]


def asked_in_labs(how, rest=""):
    found = []
    for path in (ROOT / "solutions").glob("*/*.ipynb"):
        for cell in json.loads(path.read_text())["cells"]:
            found += re.findall(rf'\b{how}\(\s*"([^"]+)"{rest}', "".join(cell["source"]))
    return found


def test_every_question_exists_is_asked_once_and_answered_from_a_run():
    in_labs = asked_in_labs("predict")
    assert len(in_labs) == len(set(in_labs))
    assert not set(in_labs) - known().keys() - set(questions())
    checked = asked_in_labs("check_prediction") + asked_in_labs("predict", ",")
    assert sorted(checked) == sorted(in_labs)
    assert not asked_in_labs("observe")


def test_every_answer_is_one_of_its_options():
    for question in questions().values():
        assert question.options[question.answer]
        assert len(set(question.options)) == len(question.options) > 1


def test_each_question_has_its_own_cell():
    """A click selects the cell of the question in some notebooks, and Shift+Enter runs that one."""
    harmless = r"^(\w+\.(recover|stop)\(\).*|from clusterlab import .*\n)\n"
    for path in (ROOT / "solutions").glob("*/*.ipynb"):
        for cell in json.loads(path.read_text())["cells"]:
            asks = re.search(r"\b(predict|observe)\(\"", source := "".join(cell["source"]))
            if asks and cell["cell_type"] == "code":
                question = re.sub(harmless, "", source)
                assert question.startswith(("predict(", "observe(")), f"{path.name}: {source}"


def test_the_position_of_the_correct_option_varies():
    first = [option_order(name)[0] == question.answer for name, question in questions().items()]
    assert 0.2 < sum(first) / len(first) < 0.5
    assert (
        option_order("09/partition")
        == option_order("09/partition")
        != option_order("09/with-witness")
    )
    assert option_order("task-size") != sorted(option_order("task-size"))


def test_a_prediction_gets_no_feedback_until_the_observation():
    question = questions()["14/second-proposal"]
    guess = predict("14/second-proposal")
    assert question.question in guess.asked
    guess.choose(0)
    assert "Your prediction is saved" in guess.said
    assert question.because[:20] not in guess.said

    seen = observe("14/second-proposal", "red")
    assert seen.asked == f"What did you see? {question.question}"
    assert seen.said == ""
    seen.choose(question.answer)
    for text in ("<b>Correct:</b>", question.options[0], question.because[:20]):
        assert text in seen.said
    assert progress.latest_value("saw", "14/second-proposal") == question.answer


def test_an_answer_is_restored_when_the_cell_is_rerun():
    predict("14/second-proposal").choose(0)
    again = predict("14/second-proposal")
    assert again.options[again.chosen] == again.question.options[0]
    assert "is saved" in again.said

    observe("14/second-proposal", "red").choose(1)
    again = observe("14/second-proposal", "red")
    assert again.options[again.chosen] == again.question.options[1]
    assert "<b>Correct:</b>" in again.said


def test_after_a_wrong_answer_comes_a_hint_and_then_the_answer():
    question = questions()["14/second-proposal"]
    for go_on in (lambda seen: seen.choose(2), lambda seen: seen.reveal()):
        seen = observe("14/second-proposal", "red")
        progress.progress_path().unlink(missing_ok=True)
        seen.choose(0)
        assert question.hint_for(question.options[0]) in seen.said
        assert "Not quite" in seen.said
        assert seen.hinted
        assert question.because[:20] not in seen.said
        go_on(seen)
        assert "<b>The run showed:</b>" in seen.said
        assert question.because[:20] in seen.said
        progress.progress_path().unlink()


def test_the_actual_run_determines_the_correct_answer():
    seen = observe("14/second-proposal", "green")
    seen.choose(0)
    assert "<b>Correct:</b>" in seen.said
    assert "That isn't the expected result." in seen.said


@pytest.mark.long
def test_an_inconclusive_run_is_reported_and_not_counted():
    for name in questions():
        for run in (None, 7, (), Cluster(Raft.group(1), engine="sim")):
            seen = observe(name, run)
            assert "<b>" not in seen.said
    seen = observe("14/second-proposal", None)
    assert "doesn't show the answer yet" in seen.said, "before anything is chosen"
    seen.choose(1)
    assert "doesn't show the answer yet" in seen.said
    assert progress.latest_value("saw", "14/second-proposal") is None


def test_a_removed_question_says_how_to_get_the_new_lab():
    with pytest.raises(ScenarioError, match=r"old copy of lab 02.*`clusterlab lab 02 --fresh`"):
        predict("02/late-write")


def test_a_misspelled_question_name_gives_a_clear_error():
    with pytest.raises(ScenarioError, match="Did you mean '00/leader-dies'"):
        predict("00/leader-dead")


def test_a_wrong_option_gets_its_own_hint_as_an_observation_and_as_a_prediction():
    name = "00/leader-dies"
    question = questions()[name]
    cluster = Cluster(Raft.group(3), engine="sim")
    work = counting_writes("w")
    cluster.add_client(Client("writer", servers=cluster.servers, workload=work, every_ms=20))
    cluster.run(1000)
    cluster.kill(cluster.leader())
    cluster.run(2000)
    predict(name).choose(question.index_of("errors"))
    seen = observe(name, cluster)
    seen.choose(question.index_of("no-effect"))
    assert "Look for a gap" in seen.said
    seen.choose(question.answer)
    assert "Four nodes are still a majority" in seen.said


def test_no_card_in_a_lab_takes_the_lab_for_a_notebook_without_experiments():
    """Until `check_prediction` is imported, a card explains the usual result after one cell."""
    for path in (ROOT / "solutions").glob("*/*.ipynb"):
        cells = json.loads(path.read_text())["cells"]
        code = "\n".join("".join(c["source"]) for c in cells if c["cell_type"] == "code")
        if first := re.search(r'\bpredict\("[^"]+"\)', code):
            assert "check_prediction" in code[: first.start()], path.name
