"""Load course content from TOML files and validate it against a schema.

A schema is an ordinary type: `str`, `Code`, `int`, a `Literal`, `list[...]`, `dict[str, ...]`, a
`TypedDict`, a union of `TypedDict`s, or `object` for a value that the caller checks. The same
declaration therefore validates the file and lets mypy check the code that reads it. (jsonschema is
slow to import and unavailable in the browser.)

A `str` is prose. Authors may wrap it freely, because line breaks and indentation become single
spaces. A `Code` string is kept exactly as written.

Outside strings, no-break spaces and other invisible characters count as what they look like. An
error names any other character that was probably pasted, such as a curly quote.
"""

import re
import tomllib
from collections.abc import Collection, Iterator
from functools import cache
from pathlib import Path
from types import UnionType
from typing import (
    Any,
    Literal,
    NewType,
    Union,
    cast,
    get_args,
    get_origin,
    get_type_hints,
    is_typeddict,
)

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import read_text
from clusterlab.core.naming.pasted import pasted_hint, visible_form

Code = NewType("Code", str)
"""A string whose whitespace matters."""
CodeOrEmpty = NewType("CodeOrEmpty", str)
"""Like `Code`, but it may be empty."""
_WITHOUT_SECONDS = re.compile(r"(=\s*\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d)(?![:\d])")
_STRING_OR_COMMENT = re.compile(
    r'''("""(?:\\.|[^\\])*?"{3,5}|"(?:\\.|[^\\"\n])*"'''
    r"""|'''.*?'{3,5}|'[^'\n]*'"""
    # An unusual line break ends a comment if a setting follows.
    r"|#(?:(?![\v\f\x85\u2028\u2029]\s*(?:\[|[\w-]+\s*=))[^\n])*)",
    re.DOTALL,
)
"""Splits TOML so that the strings and comments have odd indexes."""
_UNUSUAL = re.compile(r"[^\t\n -~]")
_TOML_TYPES: dict[type, str] = {str: "a string", list: "an array", dict: "a table"}
_QUOTING = (
    "Write each setting as name = value. Put text in straight quotes, or between ''' and ''' if it "
    "has several lines or backslashes."
)
_BRACKETS = " Start each item with double brackets, as in [[name]]."


class ContentError(ScenarioError):
    """A mistake in a content file. The message names the file and the entry."""


def content_error(path: Path, entry: str, problem: str) -> ContentError:
    """Build the error for a problem in one entry of a file, such as `fencing.level`."""
    return ContentError(f"{path}: {entry}: {problem}" if entry else f"{path}: {problem}")


def load[Schema](path: Path, schema: type[Schema]) -> Schema:
    """Read a TOML file and return its validated content.

    Raises ContentError for invalid TOML, duplicate names, unknown or missing keys, wrong types and
    empty values.
    """
    try:
        text = read_text(path)
    except (OSError, UnicodeDecodeError) as error:
        raise content_error(path, "", f"cannot read the file: {error}") from error
    try:
        content = tomllib.loads(_standard(text))
    except tomllib.TOMLDecodeError as error:
        raise _syntax_error(path, text, error) from error
    if not content:
        raise content_error(path, "", "the file is empty. Add an entry, or delete the file.")
    return cast("Schema", _validate(content, schema, path, ""))


def _standard(text: str) -> str:
    """Between strings, replace invisible characters and add the seconds that TOML 1.0 requires."""
    if not (_UNUSUAL.search(text) or _WITHOUT_SECONDS.search(text)):
        return text
    pieces = _STRING_OR_COMMENT.split(text)
    pieces[::2] = [
        _WITHOUT_SECONDS.sub(r"\1:00", _UNUSUAL.sub(lambda m: visible_form(m[0]), piece))
        for piece in pieces[::2]
    ]
    return "".join(pieces)


def double_quoted(text: str) -> Iterator[tuple[int, str]]:
    """Yield each TOML string in which backslashes are escapes, as typed, after its line number."""
    for found in _STRING_OR_COMMENT.finditer(text):
        if found[0].startswith('"'):
            yield text.count("\n", 0, found.start()) + 1, found[0]


def require_one_of(name: str, names: Collection[str], path: Path, entry: str) -> None:
    """Raise ContentError unless `name` is one of `names`. `entry` is where the name appears."""
    if name not in names:
        problem = f"{name!r} does not exist.{pasted_hint(str(name))} Use one of {_quoted(names)}."
        raise content_error(path, entry, problem)


def _syntax_error(path: Path, text: str, error: tomllib.TOMLDecodeError) -> ContentError:
    """Build a syntax error that shows the TOML table and the offending line.

    The error from tomllib gives only a position.
    """
    position = re.search(r"at line (\d+)", str(error))
    text = _standard(text)
    lines = text.rstrip().split("\n")[: int(position[1]) if position else None]
    table = next((line for line in reversed(lines) if line.startswith("[")), "")
    is_duplicate = str(error).startswith(("Cannot overwrite", "Cannot declare", "Duplicate"))
    problem = "duplicate name" if is_duplicate else "invalid TOML"
    problem += f": {error}: {lines[-1].strip()}"
    if not position and (closing := re.search(r".*[\u2018-\u201d]{3}.*", text)):
        problem += f". A string doesn't end at this line: {closing[0].strip()}"
        lines.append(closing[0])
    between_strings = "".join(_STRING_OR_COMMENT.split(lines[-1])[::2])
    controls = "".join(re.findall(r"[\0-\x1f\x7f]", lines[-1]))
    # The last quote of a string that doesn't end is likelier to be wrong than its apostrophes.
    if hint := pasted_hint(controls + between_strings[::-1]):
        problem += f".{hint}"
    remedy = "Remove or rename one of the two." if is_duplicate else _QUOTING
    return content_error(path, table.strip("[] "), f"{problem.rstrip('.')}. {remedy}")


def _validate(value: Any, schema: Any, path: Path, entry: str) -> Any:
    origin, arguments = get_origin(schema), get_args(schema)
    if schema is object:
        return value
    if origin is Literal:
        require_one_of(value, arguments, path, entry)
        return value
    if schema in (str, Code, CodeOrEmpty):
        if schema is not CodeOrEmpty or not isinstance(value, str):
            _require_type(value, str, path, entry)
        return " ".join(value.split()) if schema is str else value
    if schema is int:
        if type(value) is not int:
            raise content_error(path, entry, f"expected a whole number, but found {value!r:.60}.")
        return value
    if origin is list:
        _require_type(value, list, path, entry)
        return [
            _validate(item, arguments[0], path, f"{entry} #{number}")
            for number, item in enumerate(value, 1)
        ]
    _require_type(value, dict, path, entry)
    if origin in (Union, UnionType):  # report errors against the alternative that fits best
        schema = max(arguments, key=lambda option: len(_fields(option).keys() & value.keys()))
    if is_typeddict(schema):
        _require_keys(value, schema, path, entry)
        fields = _fields(schema)
    else:
        fields = dict.fromkeys(value, arguments[1])
    return {
        key: _validate(item, fields[key], path, f"{entry}.{key}" if entry else key)
        for key, item in value.items()
    }


def _require_type(value: Any, expected: type, path: Path, entry: str) -> None:
    name = _TOML_TYPES[expected]
    if not isinstance(value, expected):
        problem = f"expected {name}, but found {value!r:.60}."
        remedy = _BRACKETS if expected is list and isinstance(value, dict) else ""
        raise content_error(path, entry, problem + remedy)
    if not (value.strip() if isinstance(value, str) else value):
        raise content_error(path, entry, f"expected {name} that is not empty.")


def _require_keys(table: dict[str, Any], schema: Any, path: Path, entry: str) -> None:
    if unknown := sorted(table.keys() - _fields(schema).keys()):
        hint = pasted_hint("".join(unknown))
        problem = f"unknown key {_quoted(unknown)}.{hint} The keys are {_quoted(_fields(schema))}."
        raise content_error(path, entry, problem)
    if missing := [
        key for key in _fields(schema) if key in schema.__required_keys__ - table.keys()
    ]:
        raise content_error(path, entry, f"missing key {_quoted(missing)}.")


@cache
def _fields(schema: Any) -> dict[str, Any]:
    return get_type_hints(schema)


def _quoted(names: Collection[str]) -> str:
    return ", ".join(map(repr, names))
