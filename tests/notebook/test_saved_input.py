"""Input comes back from a cell's metadata. `labs/test_reopening.py` has the browser's part."""

import json
from types import SimpleNamespace

import pytest
from IPython import display
from IPython.core import getipython

from clusterlab import analyze, check_exercise, interview
from clusterlab._authoring.release import release
from clusterlab.classroom.grading.reports.class_summary import read_predictions
from clusterlab.classroom.grading.submissions.reading import read_class
from clusterlab.cli import main
from clusterlab.course.decisions import be_the_node
from clusterlab.course.lab_12_cap import histories
from clusterlab.design import AppServers, Database, Design, Users
from clusterlab.interviews.design_round.widgets import interview_panel
from clusterlab.notebook.board import board_panel
from clusterlab.notebook.labeling_card import LabelingCard
from clusterlab.notebook.prediction import PredictionWidget
from clusterlab.views import saved_input
from clusterlab.workspace import progress
from tools.labs.notebooks import path_of

EXERCISE = "12/histories"
ANSWERS = {name: histories.strongest(one.history) for name, one in histories.HISTORIES.items()}


class Cell:
    """Stands in for JupyterLab, which sends a cell's metadata and adds the outputs' input to it."""

    display_id = "fallback"

    def __init__(self):
        self.metadata, self.output = {}, {}

    def get_parent(self):
        return {"metadata": {**self.metadata, "cellId": "cell"}}

    def update(self, data, metadata, **_):
        self.output = data
        for name, fields in metadata.get("clusterlab_input", {}).items():
            self.metadata.setdefault("clusterlab_input", {})[name] = fields
        return self


@pytest.fixture
def cell(monkeypatch, tmp_path):
    cell = Cell()
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    monkeypatch.setattr(getipython, "get_ipython", lambda: SimpleNamespace(kernel=cell))
    monkeypatch.setattr(display, "display", cell.update)
    monkeypatch.setattr(saved_input, "_entered", {})
    return cell


def restart():
    saved_input._entered.clear()


def test_the_class_summary_reads_a_prediction_from_the_notebook(cell, tmp_path):
    card = PredictionWidget("15/stale-log")
    card._ipython_display_()
    card.choose(1)
    progress.add_record("saw", "15/stale-log", 0)
    card.choose(0)  # too late to be a prediction
    cells = [{"cell_type": "code", "source": "", "metadata": cell.metadata}]
    (tmp_path / "class").mkdir()
    (tmp_path / "class" / "ann.ipynb").write_text(json.dumps({"cells": cells}))
    assert read_predictions(read_class(tmp_path / "class").works) == {
        "15/stale-log": {"ann": (card.question.option_names[1], None)}
    }


def show_board(*rows):
    board = analyze("raft", *rows)
    panel = board_panel(board)
    panel.box._ipython_display_()

    def edit(protocol, text):
        for action in ("keep", "show"):
            panel._receive(None, {"do": action, "protocol": protocol, "text": text}, None)

    return board, edit


def test_a_board_keeps_its_edits_while_its_arguments_are_unchanged(cell):
    _, edit = show_board("1", "1", "1")
    edit("raft", "1 2\n1\n1")
    restart()
    assert show_board("1", "1")[0].results == analyze("raft", "1", "1").results
    assert show_board("1", "1", "1")[0].results == analyze("raft", "1 2", "1", "1").results


def test_a_board_keeps_a_text_with_a_mistake_and_the_other_protocol_s_text(cell):
    _, edit = show_board("1", "1")
    edit("raft", "1 2\n1")
    edit("paxos", "half typed")
    restart()
    show_board("1", "1")
    assert "half typed" in cell.output["text/html"]
    (edits,) = cell.metadata["clusterlab_input"].values()
    assert edits == {"protocol": "paxos", "paxos": "half typed", "raft": "1 2\n1"}


def test_the_kernel_keeps_the_edits_if_the_editor_does_not(cell):
    _, edit = show_board("1", "1")
    edit("raft", "1 2\n1 2")
    cell.metadata.clear()
    assert show_board("1", "1")[0].results == analyze("raft", "1 2", "1 2").results


@pytest.mark.parametrize("damaged", [7, {"protocol": 7}, {"protocol": "zab", "zab": "1"}, {}])
def test_damaged_input_leaves_the_board_as_given(cell, damaged):
    show_board("1", "1")[1]("raft", "1 2\n1")
    cell.metadata["clusterlab_input"] = dict.fromkeys(cell.metadata["clusterlab_input"], damaged)
    restart()
    assert show_board("1", "1")[0].results == analyze("raft", "1", "1").results


def test_the_editor_continues_with_the_edits_of_the_same_design(cell):
    def show_editor(servers):
        box = interview.draw(Design(Users(), AppServers(servers), Database()))
        box._ipython_display_()
        return box.children[2]

    show_editor(2).respond({"code": "design = 'edited'"})
    restart()
    assert "edited" not in show_editor(3).respond({})["code"]
    assert show_editor(2).respond({})["code"] == "design = 'edited'"


def test_clicked_answers_travel_with_the_notebook_but_not_into_the_progress(cell):
    card = LabelingCard(histories.LABELING, histories._evidence, histories.NOTES)
    card._ipython_display_()
    for name, label in ANSWERS.items():
        card.choose(name, label)
    assert cell.output["text/plain"] == f"✓ {EXERCISE} passed."
    restart()
    progress.progress_path().unlink()
    check_exercise(EXERCISE, {})._ipython_display_()
    assert cell.output["text/plain"] == f"✓ {EXERCISE} passed."
    assert not progress.progress_path().exists()


def test_a_friend_s_answers_count_only_once_the_learner_has_given_them(cell):
    cell.metadata["clusterlab_input"] = {EXERCISE: {k: v for k, v in ANSWERS.items() if k != "A"}}
    card = LabelingCard(histories.LABELING, histories._evidence, histories.NOTES)
    card._ipython_display_()
    card.choose("A", ANSWERS["A"])
    assert "came with this notebook" in card._card["status"]
    assert not progress.latest_values("passed")

    card._receive(None, {"do": "start_over"}, None)
    assert cell.metadata["clusterlab_input"] == {EXERCISE: {}}
    for name, label in ANSWERS.items():
        card.choose(name, label)
    assert EXERCISE in progress.latest_values("passed")


def test_the_progress_fills_only_a_cell_that_has_saved_nothing(cell):
    progress.add_record("passed", EXERCISE)
    check_exercise(EXERCISE, {})._ipython_display_()
    assert cell.metadata["clusterlab_input"] == {EXERCISE: ANSWERS}
    restart()
    cell.metadata["clusterlab_input"] = {EXERCISE: {"A": ANSWERS["A"]}}
    check_exercise(EXERCISE, {})._ipython_display_()
    assert cell.metadata["clusterlab_input"] == {EXERCISE: {"A": ANSWERS["A"]}}


def test_a_decision_outlasts_a_restart(cell):
    shown = be_the_node("14/late-accept")
    shown._ipython_display_()
    shown._card.children[0].chosen = 1
    restart()
    (card,) = be_the_node("14/late-accept")._card.children
    assert (card.chosen, card.said) == (1, shown._card.children[0].said)


def show_interview():
    restart()
    panel = interview_panel("tickets", 45)
    panel.box._ipython_display_()
    return panel


def test_an_interview_continues_without_running_its_code_until_it_starts_over(cell, tmp_path):
    panel = show_interview()
    panel.send_line("How many users are there?")
    while panel.notes.layout.display:
        panel.buttons[0].click()
    panel.notes.value = "POST /seats"
    panel = show_interview()
    assert (panel.session.stage.name, panel.notes.value) == ("API and data model", "POST /seats")

    while panel.session.stage.name != "Design":
        panel.buttons[0].click()
    code = "open('ran', 'w').close()"
    panel.board.respond({"run": code})
    (tmp_path / "ran").unlink()
    before, panel = panel.session, show_interview()
    assert (panel.session.stage.name, panel.board.respond({})["code"]) == ("Design", code)
    assert panel.session.measured == before.measured
    assert not (tmp_path / "ran").exists()

    panel.restart.click()
    assert "Stage 1 of 6" in cell.output["text/html"]
    assert show_interview().session.stage.name == "Requirements"


@pytest.mark.parametrize("damaged", ["", "7", "[[7, 0]]", '[["", "x"]]', '[["", 0], [9, 0]]'])
def test_an_interview_continues_before_a_damaged_reply(cell, damaged):
    show_interview()
    (fields,) = cell.metadata["clusterlab_input"].values()
    fields["replies"] = damaged
    assert show_interview().session.stage.name == "Requirements"


def test_a_wrong_label_in_the_metadata_is_not_accepted(cell):
    cell.metadata["clusterlab_input"] = {EXERCISE: {"B": "eventual", "C": "causal", "Z": "causal"}}
    check_exercise(EXERCISE, {})._ipython_display_()
    assert cell.output["text/plain"] == "1 of 7 done."


def test_a_released_lab_lacks_the_answers_that_its_author_clicked():
    cell = {
        "cell_type": "code",
        "source": "",
        "metadata": {"clusterlab_input": {EXERCISE: ANSWERS}},
    }
    assert "linearizable" not in json.dumps(release({"cells": [cell]}))


@pytest.mark.long
@pytest.mark.usefixtures("cell")
def test_the_grader_reads_clicked_answers_and_never_guesses_that_there_were_none(tmp_path, capsys):
    def output(html):
        data = {"text/html": f'<div class="cl-still">{html}</div>'}
        return {"outputs": [{"output_type": "display_data", "data": data}]}

    call = f"check_exercise({EXERCISE!r}, {ANSWERS!r})".replace("'", "&#x27;")
    students = {
        "metadata": ({"metadata": {"clusterlab_input": {EXERCISE: ANSWERS}}}, 1),
        "output": (output(f'Your answers: <code class="cl-answer">{call}</code>'), 1),
        "idle": ({"metadata": {"clusterlab_input": {EXERCISE: {}}}}, 0),
        "shown": (output("Run this cell to answer."), 0),
        "typed": ({"source": f'check_exercise("{EXERCISE}", {{"B": "eventual"}})'}, 0),
        "cleared": ({}, None),
        "rewritten": ({"source": f'check_exercise("{EXERCISE}", {{}})'}, None),
    }
    for student, (changes, _) in students.items():
        lab = json.loads(path_of("labs", "12").read_bytes())
        next(cell for cell in lab["cells"] if EXERCISE in "".join(cell["source"])).update(changes)
        (tmp_path / f"{student}.ipynb").write_text(json.dumps(lab), encoding="utf-8")
    main(["grade", str(tmp_path), "--lab", "12", "--json"])
    graded = {student["learner"]: student for student in json.loads(capsys.readouterr().out)}
    for student, (_, points) in students.items():
        assert graded[student]["tasks"][EXERCISE]["points"] == points, student
    assert "cleared with the outputs" in graded["cleared"]["problems"][0]
