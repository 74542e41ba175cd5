"""Content files are validated, and every error names the file and the entry."""

from datetime import datetime
from typing import Literal, NotRequired, TypedDict

import pytest

from clusterlab.core.errors import UnknownName
from clusterlab.core.files.content import Code, ContentError, load
from clusterlab.core.naming.lookup import check_name


class Entry(TypedDict):
    text: str
    level: NotRequired[Literal["easy", "hard"]]
    points: NotRequired[list[str]]
    code: NotRequired[Code]


class Alias(TypedDict):
    same_as: str


def loaded(tmp_path, text):
    path = tmp_path / "content.toml"
    path.write_bytes(text.encode())
    return load(path, dict[str, Entry | Alias])


def test_prose_is_unwrapped_and_code_is_kept(tmp_path):
    text = '[a]\ntext = """\n  two\n  lines"""\ncode = """\nif x:\n    pass"""'
    assert loaded(tmp_path, text) == {"a": {"text": "two lines", "code": "if x:\n    pass"}}


def test_a_file_saved_on_windows_is_read(tmp_path):
    assert loaded(tmp_path, '\ufeff[a]\r\nsame_as = "b"\r\n') == {"a": {"same_as": "b"}}


@pytest.mark.parametrize(
    "title",
    [
        "Задание".encode("cp1251"),
        "Größe".encode("cp1252"),
        "Doğan".encode("cp1254"),
        "Łódź".encode("cp1250"),
        "作业一".encode("gbk"),
        "Größe".encode() + b" \xe9",
    ],
)
def test_another_encoding_is_refused_instead_of_garbled(tmp_path, title):
    path = tmp_path / "content.toml"
    path.write_bytes(b'a = "b"\ntitle = "%s"\n' % title)
    with pytest.raises(ContentError, match=r"line 2 .* with the encoding UTF-8"):
        load(path, dict[str, str])


@pytest.mark.parametrize("due", ["2030-01-31T23:59", "2030-01-31 23:59", "2030-01-31T23:59+01:00"])
def test_a_time_may_omit_the_seconds(tmp_path, due):
    path = tmp_path / "content.toml"
    path.write_text(f'text = "due = {due}"\ndue = {due}  # Friday\nlate = {due}')
    time = datetime.fromisoformat(due)
    assert load(path, dict[str, object]) == {"text": f"due = {due}", "due": time, "late": time}


@pytest.mark.parametrize(
    ("text", "message"),
    [
        pytest.param('[a]\ntext = "x"\ntxet = "y"', "a: unknown key 'txet'", id="unknown key"),
        pytest.param('[a]\nlevel = "easy"', "a: missing key 'text'", id="missing key"),
        pytest.param("[a]\ntext = 3", "a.text: expected a string", id="number for a string"),
        pytest.param('[a]\ntext = " "', "a.text: expected a string that is not", id="empty text"),
        pytest.param('a = "x"', "a: expected a table", id="string for a table"),
        pytest.param('[a]\ntext = "x"\npoints = "y"', "a.points: expected an array", id="array"),
        pytest.param('[a]\ntext = "x"\npoints = ["y", 2]', "a.points #2: expected", id="item"),
        pytest.param('[a]\ntext = "x"\nlevel = "odd"', "a.level: 'odd' does not", id="literal"),
        pytest.param('[a]\ntext = "x"\n[a]\n', "a: duplicate name", id="duplicate table"),
        pytest.param('[a]\ntext = "x"\ntext = "y"', "a: duplicate name", id="duplicate key"),
        pytest.param('[a]\ntext = "x\ny"', "a: invalid TOML", id="line break in a string"),
        pytest.param('[a]\nsame_as = "b"\ntext = "x"', "a: unknown key", id="mixed alternatives"),
    ],
)
def test_a_mistake_is_reported_with_its_file_and_entry(tmp_path, text, message):
    with pytest.raises(ContentError) as error:
        loaded(tmp_path, text)
    assert f"content.toml: {message}" in str(error.value)


def test_a_missing_file_is_reported(tmp_path):
    with pytest.raises(ContentError, match=r"gone\.toml: cannot read"):
        load(tmp_path / "gone.toml", Entry)


@pytest.mark.parametrize("character", "\xa0\u2009\u202f\u3000\u200b\u200e\u2060\ufeff\xad\u202a")
def test_invisible_characters_are_ignored_between_strings_and_kept_in_them(tmp_path, character):
    text = "~\n~[a]~\n~# it's\ntext~=~'#'~\npoints = [~\"\\\"\",~'b']\ncode = '''\n'~'''~\n"
    assert loaded(tmp_path, text.replace("~", character)) == {
        "a": {"text": "#", "points": ['"', "b"], "code": f"'{character}"}
    }


@pytest.mark.parametrize("character", "\u2028\u2029\x85")
def test_unusual_line_breaks_end_settings_and_comments(tmp_path, character):
    text = "# a comment~[a]~text = 'b' # one~more~level = 'easy'".replace("~", character)
    assert loaded(tmp_path, text) == {"a": {"text": "b", "level": "easy"}}


@pytest.mark.parametrize(
    ("line", "named"),
    [
        ("code = \u201ca\u201d", r'U\+201D \(right double quotation mark\). Type a plain "'),
        ('code = "it\u2019s\u201d', r"U\+201D"),
        ("code = '''\na\u2019\u2019\u2019\n\nlevel = 1", r"U\+2019"),
        ("code \uff1d '\u2013'", r"U\+FF1D .* Type a plain ="),
        ("code = \u22121", r"U\+2212"),
        ("code = 'a\vb'", r"U\+000B .* a line break"),
        ("level = 'easy\u200b'", r"U\+200B \(zero width space\). It is invisible"),
        ("'code\xa0' = 'a'", r"U\+00A0"),
    ],
)
def test_an_error_names_a_pasted_character(tmp_path, line, named):
    with pytest.raises(ContentError, match=named):
        loaded(tmp_path, f'[a]\ntext = "a"\n{line}')


def test_an_unknown_name_gets_the_same_advice():
    with pytest.raises(UnknownName, match=r"U\+2011 \(non-breaking hyphen\). Type a plain -"):
        check_name("split\u2011brain", ["split-brain"], "experiment")
