"""Shorten a set of labels so that different labels stay different.

`js/topology/shorten.js` does the same in the interactive view.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import count

VALUE_MIN = 4
"""A shorter value says too little without its key."""
_LETTERS = str.maketrans("0123456789", "abcdefghij")


def without_key(label: str) -> str:
    """Turn `cart=east:80` into `east:80`."""
    value = label[label.find("=") + 1 :]
    return value if len(value) >= VALUE_MIN else label


def _digits(text: str) -> int:
    return len(text) - len(text.rstrip("0123456789"))


def _shortenings(label: str, length: int) -> Iterator[str]:
    """Yield ways to write a label in `length` characters, best first.

    A number at the end is the last thing to go. A long key keeps its end too, or `order19=paid`
    would become `order1…`, which reads as another key.
    """

    def cut(text: str, tail: int) -> str:
        short = f"{text[: length - 1 - tail]}…{text[len(text) - tail :]}"
        return text if len(text) <= length else short

    digits = min(_digits(label), length - 2)
    key, equals, value = label.partition("=")
    if equals and len(key) + digits >= length - 1:
        ending = max(1, _digits(key))
        if len(value) >= VALUE_MIN:
            yield cut(value, digits)
        elif (tail := ending + 1 + len(value)) <= length - 2:
            yield cut(label, tail)
        yield cut(key, min(ending, length - 2))
    for tail in (digits, *range(length)):
        for text in (without_key(label), label):
            yield cut(text, tail)


def shorten_all(labels: Iterable[str], length: int) -> dict[str, str]:
    """Map each label to a text of at most `length` characters, which must be at least 2.

    Labels that would look the same move on to their next shortenings together. As a last resort,
    they get letters, because a number would read as a part of the key.

    >>> shorten_all(["cart=west:15", "cart=east:15", "x=1"], 6)
    {'x=1': 'x=1', 'cart=east:15': 'eas…15', 'cart=west:15': 'wes…15'}
    """
    every = sorted(set(labels))
    short = {label: label for label in every if len(label) <= length}
    shortenings = {label: _shortenings(label, length) for label in every if label not in short}
    for _ in range(2 * length + 2):
        texts = {label: next(own) for label, own in shortenings.items() if label not in short}
        rivals = Counter([*texts.values(), *short.values()])
        short |= {label: text for label, text in texts.items() if rivals[text] == 1}
    numbers = count()
    for label in every:
        if label not in short:
            marks = (str(number).translate(_LETTERS) for number in numbers)
            marked = (f"{label[: max(0, length - 1 - len(mark))]}~{mark}" for mark in marks)
            short[label] = next(text for text in marked if text not in short.values())
    return short


def short_names(names: Sequence[str], length: int) -> dict[str, str]:
    """Return the names to write inside nodes. A long name becomes its initials and number.

    >>> short_names(["commander", "lieutenant2", "n1"], 6)
    {'commander': 'C', 'lieutenant2': 'L2', 'n1': 'n1'}
    >>> short_names(["shop", "seats"], 3)
    {'shop': 'Sh', 'seats': 'Se'}
    """

    def initials(name: str) -> str:
        parts = re.findall(r"([^\W\d_])[^\W\d_]*|([0-9]+)", name)
        return "".join(letter or number for letter, number in parts).upper()

    def start(name: str) -> str:
        return name[0].upper() + name[1:2] if name.isalpha() else ""

    for shorten in (initials, start):
        texts = {name: name if len(name) <= length else shorten(name) for name in names}
        are_distinct = len(set(texts.values())) == len(texts)
        if are_distinct and all(0 < len(text) <= length for text in texts.values()):
            return texts
    return shorten_all(names, length)
