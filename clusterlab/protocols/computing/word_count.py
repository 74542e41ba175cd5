"""The word-count job, as pure functions.

Any job with the same shape would work: a function to apply to each piece, and a way to combine two
results.
"""

import re
from collections import Counter
from collections.abc import Mapping
from itertools import pairwise
from typing import TypeAlias

Counts: TypeAlias = tuple[tuple[str, int], ...]
"""(word, count) pairs, with the most frequent word first."""

WORD = re.compile(r"[^\W\d_]+(?:['’][^\W\d_]+)*")


def count_words(text: str) -> Counts:
    """Count the words in a piece of text. This is the map function.

    >>> count_words("To be, or not to be")
    (('be', 2), ('to', 2), ('not', 1), ('or', 1))
    """
    return by_frequency(Counter(WORD.findall(text.lower())))


def by_frequency(counts: Mapping[str, int]) -> Counts:
    """Sort the counts by descending frequency, breaking ties alphabetically."""
    return tuple(sorted(counts.items(), key=lambda item: (-item[1], item[0])))


def split_text(text: str | tuple[str, ...], pieces: int) -> tuple[str, ...]:
    """Split text into pieces with nearly equal word counts. A tuple is returned unchanged.

    >>> split_text("to be or not to be", 4)
    ('to', 'be or', 'not', 'to be')
    >>> split_text(("one text", "another"), 4)
    ('one text', 'another')
    """
    if isinstance(text, tuple):
        return text
    words = text.split()
    pieces = max(1, min(pieces, len(words)))
    ends = [len(words) * number // pieces for number in range(pieces + 1)]
    return tuple(" ".join(words[a:b]) for a, b in pairwise(ends))
