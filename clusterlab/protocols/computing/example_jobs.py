"""Three example jobs that can run serially or in parallel.

Pass the built-in `map` to run a job serially, or a parallel version of `map` to distribute it.

| Job | Communication |
|---|---|
| `pi` | Each piece returns one number (embarrassingly parallel) |
| `words` | Pieces are independent, but text and counts must be transferred |
| `heat` | Neighbors exchange their edges before every step (tightly coupled) |

>>> round(pi(map, pieces=4, points=1_000), 1)
3.1
>>> words(map, ("to be or not", "to be"))[:2]
(('be', 2), ('to', 2))
>>> heat(map, pieces=2, size=8, steps=10) == heat(map, pieces=1, size=8, steps=10)
True
"""

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from typing import Any, TypeAlias

from clusterlab.protocols.computing.word_count import Counts, by_frequency, count_words

MapFunction: TypeAlias = Callable[[Callable[[Any], Any], Iterable[Any]], Iterable[Any]]
"""A function like `map`, which may run the calls anywhere but returns the results in order."""
Row: TypeAlias = tuple[float, ...]
HOT_EDGE = 100.0


def pi(spread: MapFunction, pieces: int = 8, points: int = 50_000) -> float:
    """Estimate pi from the fraction of random points in a square that fall inside a circle.

    Args:
        spread: A function like `map`.
        pieces: The number of pieces.
        points: The number of points per piece.
    """
    inside = sum(spread(points_inside, [(piece, points) for piece in range(1, pieces + 1)]))
    return 4 * inside / (pieces * points)


def points_inside(piece: tuple[int, int]) -> int:
    """Count the random points inside the circle, given a (seed, number of points) pair.

    The random numbers come from Knuth's MMIX linear congruential generator.
    """
    state, points = piece
    inside = 0
    for _ in range(points):
        state = (state * 6364136223846793005 + 1442695040888963407) % 2**64
        x, y = state >> 43, state >> 22 & 0x1FFFFF  # the upper 42 bits are the most random
        if x * x + y * y < 2**42:
            inside += 1
    return inside


def words(spread: MapFunction, texts: Sequence[str]) -> Counts:
    """Count how often each word occurs in `texts`."""
    total: Counter[str] = Counter()
    for counts in spread(count_words, texts):
        total.update(dict(counts))
    return by_frequency(total)


def heat(spread: MapFunction, pieces: int = 2, size: int = 40, steps: int = 100) -> list[Row]:
    """Simulate heat flow in a plate whose top edge is hot and whose other edges are cold.

    In each step, every cell becomes the mean of its four neighbors (Jacobi's method for the heat
    equation). The plate is divided into strips, and each strip needs the current values of the rows
    just above and below it.

    Args:
        spread: A function like `map`.
        pieces: The number of strips.
        size: The number of rows and columns in the plate.
        steps: The number of steps. The strips synchronize after each step.

    Returns:
        The final temperatures, row by row.
    """
    plate: list[Row] = [(0.0,) * size] * size
    ends = [size * piece // pieces for piece in range(pieces + 1)]
    for _ in range(steps):
        padded = [(HOT_EDGE,) * size, *plate, (0.0,) * size]
        strips = [padded[ends[piece] : ends[piece + 1] + 2] for piece in range(pieces)]
        plate = [row for strip in spread(diffuse, strips) for row in strip]
    return plate


def diffuse(strip: Sequence[Row]) -> list[Row]:
    """Advance a strip by one step, and return it without its two boundary rows."""
    return [
        tuple(
            (above[x] + below[x] + left + right) / 4
            for x, (left, right) in enumerate(zip((0.0, *row), (*row[1:], 0.0), strict=False))
        )
        for above, row, below in zip(strip, strip[1:], strip[2:], strict=False)
    ]
