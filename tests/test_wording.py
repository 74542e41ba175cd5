"""The wording check finds nonstandard terms in every kind of file, in prose and in names."""

import json

import pytest

from tools.wording import name_problems, problems

SENTENCE = "Its patience runs out."


def notebook(kind, source):
    return json.dumps({"cells": [{"cell_type": kind, "source": [source]}]})


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("comment.py", f"x = 1  # {SENTENCE}"),
        ("docstring.py", f'"""{SENTENCE}"""'),
        ("message.py", f'print(f"{{x}}: {SENTENCE}")'),
        ("comment.js", f"// {SENTENCE}"),
        ("template.js", f"const text = `${{x}}: {SENTENCE}`;"),
        ("content.toml", f'[[question]]\noptions = [{{ text = "{SENTENCE}" }}]'),
        ("page.md", SENTENCE.replace(" ", "\n")),
        ("text.ipynb", notebook("markdown", SENTENCE)),
        ("code.ipynb", notebook("code", f"# {SENTENCE}")),
    ],
)
def test_a_nonstandard_term_is_reported_with_the_standard_one(tmp_path, name, text):
    (tmp_path / name).write_text(text)
    (problem,) = problems(tmp_path / name)
    assert problem.startswith('"patience"')
    assert problem.endswith("write timeout")


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("identifier.py", 'patience = {"patience": 1}'),
        ("inline.md", "The old name is `patience`, as in patience_ms."),
        ("block.md", "Run this:\n```\nset patience to 1\n```"),
        ("standard.md", "Backoff prevents retry storms. A consistent cut has no orphan messages."),
    ],
)
def test_code_and_standard_terms_are_accepted(tmp_path, name, text):
    (tmp_path / name).write_text(text)
    assert list(problems(tmp_path / name)) == []


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("function.py", "def lose_patience(): ..."),
        ("class.py", "class LosesPatience: ..."),
        ("constant.py", "PATIENCE_MS = 1"),
        ("argument.py", "def wait(*, patience_ms): ..."),
        ("attribute.py", "node._patience = 1"),
        ("loop.py", "[1 for patience in ()]"),
        ("patience.py", "x = 1"),
        ("constant.js", "const shortPatienceMs = 1;"),
        ("attribute.js", "this.patience = 1;"),
        ("code.ipynb", notebook("code", "patience = 1")),
    ],
)
def test_a_nonstandard_name_is_reported_with_the_standard_term(tmp_path, name, text):
    (tmp_path / name).write_text(text)
    (problem,) = name_problems(tmp_path / name)
    assert problem.startswith('"patience" in the name')
    assert problem.endswith("write timeout")


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("alias.py", '@aliases(patience_ms="timeout_ms")\ndef wait(timeout_ms): ...'),
        ("key.py", 'row = {"patience": node.patience}'),
        ("parts_of_words.py", "secure = recommend = retry_storm = 1"),
        ("string.js", 'const text = "let patience"; // const patience'),
    ],
)
def test_aliases_keys_and_standard_names_are_accepted(tmp_path, name, text):
    (tmp_path / name).write_text(text)
    assert list(name_problems(tmp_path / name)) == []


def test_a_kept_name_is_accepted_and_must_still_exist(tmp_path):
    (path := tmp_path / "node.py").write_text("wish = 1")
    assert list(name_problems(path, {"wish"})) == []
    (problem,) = name_problems(path, {"wish", "told"})
    assert problem.startswith("told is no longer defined")
