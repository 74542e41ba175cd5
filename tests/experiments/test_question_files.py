"""The TOML files of questions, and the functions that say which option a run shows."""

import ast

import pytest

from clusterlab.core.files.content import ContentError
from clusterlab.exercises.catalog import COURSE, questions
from clusterlab.experiments.question import Question, observation_of, read, read_all
from clusterlab.notebook.observation import observe

TEXT = """
[sum]
question = "1 + 1?"
options.one = "1"
options.two = "2"
answer = "two"
explanation = '''
  Count your
  thumbs.'''
"""


def saved(tmp_path, text, name="questions.toml"):
    (tmp_path / name).write_text(text, encoding="utf-8")
    return tmp_path / name


def test_a_question_has_the_texts_and_the_names_of_its_options(tmp_path):
    assert read(saved(tmp_path, TEXT))["sum"] == Question(
        question="1 + 1?",
        options=("1", "2"),
        option_names=("one", "two"),
        answer=1,
        because="Count your thumbs.",
        title="1 + 1?",
    )


def test_an_observation_leaves_out_the_reason_of_its_option(tmp_path):
    question = read(saved(tmp_path, TEXT.replace('"2"', '"Two, because I counted."')))["sum"]
    assert observation_of(question, 1) == "Two."


@pytest.mark.parametrize(
    ("text", "message"),
    [
        pytest.param(TEXT.replace('= "two"', '= "six"'), "sum.answer: 'six' does not", id="answer"),
        pytest.param(TEXT.replace("s.one", "s.two"), "sum: duplicate name", id="option name"),
        pytest.param(TEXT.replace('"1"', '"2"'), "sum.options: give two", id="option text"),
        pytest.param('[a]\nsame_as = "typo"', "a.same_as: there is no experiment", id="alias"),
    ],
)
def test_a_mistake_is_reported_with_its_file_and_entry(tmp_path, text, message):
    with pytest.raises(ContentError, match=f"questions.toml: {message}"):
        read(saved(tmp_path, text))


def test_two_files_cannot_use_the_same_question_name(tmp_path):
    with pytest.raises(ContentError, match=r"b\.toml: sum: duplicate name"):
        read_all([saved(tmp_path, TEXT, "a.toml"), saved(tmp_path, TEXT, "b.toml")])


def test_a_function_that_returns_an_unknown_option_is_reported(monkeypatch):
    monkeypatch.setattr("clusterlab.course.lab_14_paxos.questions.duel", lambda run: "typo")
    with pytest.raises(ContentError, match="the result of duel: 'typo' does not exist"):
        observe("14/duel", None)


def literal_results(expression):
    """The constants that a returned expression can evaluate to."""
    match expression:
        case ast.Constant(value=value) if value is not None:
            yield value
        case ast.IfExp(body=body, orelse=orelse):
            yield from literal_results(body)
            yield from literal_results(orelse)
        case ast.Call(func=ast.Attribute(value=ast.Dict(values=values), attr="get")):
            for value in values:
                yield from literal_results(value)


def test_the_labs_return_only_names_of_options_even_in_rare_branches():
    checked = 0
    for path in COURSE.glob("lab_*/questions.py"):
        lab = path.parent.name.split("_")[1]
        for function in ast.parse(path.read_text(encoding="utf-8")).body:
            name = f"{lab}/{getattr(function, 'name', '').replace('_', '-')}"
            if name in questions(lab):
                returns = [node for node in ast.walk(function) if isinstance(node, ast.Return)]
                results = {value for node in returns for value in literal_results(node.value)}
                assert results <= set(questions(lab)[name].option_names), name
                checked += bool(results)
    assert checked > len(questions()) / 2
