"""Delays that can be fixed numbers, ranges or probability distributions.

A handler can't generate random numbers (rule 3 in `node.py`). Instead it passes a distribution, as
in `self.set_timer(Done(), Exponential(10))`, and the engine samples it. The model checker treats a
distribution as an arbitrary delay.

>>> from random import Random
>>> draw = Random(1).random
>>> round(Exponential(10).draw(draw), 1), mean_ms(Exponential(10))
(1.4, 10)
>>> sometimes_slow = Sometimes(5, 1000, share=0.01)
>>> mean_ms(sometimes_slow)
14.95
"""

import math
from collections.abc import Callable
from dataclasses import dataclass
from math import log
from typing import TypeAlias

from clusterlab.core.errors import BadValue

Draw: TypeAlias = Callable[[], float]
"""A random number generator that returns values in [0, 1)."""


class Distribution:
    """The base class for distributions of delays in ms. Subclasses are frozen dataclasses."""

    # This isn't an ABC because engines call isinstance for every timer, which is slow for ABCs.

    @property
    def mean_ms(self) -> float:
        """The mean, in ms."""
        raise NotImplementedError

    def draw(self, draw: Draw) -> float:
        """Sample a delay in ms, using `draw` to generate random numbers in [0, 1)."""
        raise NotImplementedError

    def scaled(self, factor: float) -> Distribution:
        """Return this distribution with all delays multiplied by `factor`."""
        raise NotImplementedError


Delay: TypeAlias = float | tuple[float, float] | Distribution
"""A delay: a number of ms, a range (low, high) to sample uniformly, or a distribution."""


@dataclass(frozen=True)
class Exponential(Distribution):
    """The exponential distribution, which models the time between independent events.

    Args:
        mean: The mean delay in ms.
    """

    mean: float

    def __post_init__(self) -> None:
        _check_positive(self, self.mean)

    @property
    def mean_ms(self) -> float:
        """The mean, in ms."""
        return self.mean

    def draw(self, draw: Draw) -> float:
        """Sample a delay by inverse transform sampling."""
        return -self.mean * log(1.0 - draw())

    def scaled(self, factor: float) -> Exponential:
        """Return this distribution with all delays multiplied by `factor`."""
        return Exponential(self.mean * factor)


@dataclass(frozen=True)
class LogNormal(Distribution):
    """The log-normal distribution, which has a long tail like real server latencies.

    Args:
        median: The median delay in ms.
        spread: The standard deviation of the delay's logarithm. The 99th percentile is 3.2 times
            the median at a spread of 0.5, and 10 times the median at 1.0.
    """

    median: float
    spread: float = 0.5

    def __post_init__(self) -> None:
        _check_positive(self, self.median, self.spread)

    @property
    def mean_ms(self) -> float:
        """The mean in ms, which is above the median because of the long tail."""
        return self.median * math.exp(self.spread**2 / 2)

    def draw(self, draw: Draw) -> float:
        """Sample a delay with the Box-Muller transform (Box and Muller 1958)."""
        normal = math.sqrt(-2.0 * log(1.0 - draw())) * math.cos(2.0 * math.pi * draw())
        return self.median * math.exp(self.spread * normal)

    def scaled(self, factor: float) -> LogNormal:
        """Return this distribution with all delays multiplied by `factor`."""
        return LogNormal(self.median * factor, self.spread)


@dataclass(frozen=True)
class Sometimes(Distribution):
    """A delay that is occasionally much longer, as with garbage collection pauses.

    Args:
        usual: The normal delay.
        slow: The occasional long delay.
        share: The probability of the long delay, from 0 to 1.
    """

    usual: Delay
    slow: Delay
    share: float = 0.01

    def __post_init__(self) -> None:
        check_delay(self, self.usual)
        check_delay(self, self.slow)
        if not 0 <= self.share <= 1:
            raise BadValue(
                f"{self} has an invalid share of {self.share}. Use a number from 0 to 1."
            )

    @property
    def mean_ms(self) -> float:
        """The overall mean, in ms."""
        return (1 - self.share) * mean_ms(self.usual) + self.share * mean_ms(self.slow)

    def draw(self, draw: Draw) -> float:
        """Pick one of the two delays at random, and sample it."""
        return draw_ms(self.slow if draw() < self.share else self.usual, draw)

    def scaled(self, factor: float) -> Sometimes:
        """Return this distribution with all delays multiplied by `factor`."""
        return Sometimes(scaled(self.usual, factor), scaled(self.slow, factor), self.share)


def draw_ms(delay: Delay, draw: Draw) -> float:
    """Sample a delay, and return it in ms."""
    if isinstance(delay, Distribution):
        return delay.draw(draw)
    if isinstance(delay, tuple):
        return delay[0] + draw() * (delay[1] - delay[0])
    return delay


def mean_ms(delay: Delay) -> float:
    """The mean of a delay, in ms."""
    if isinstance(delay, Distribution):
        return delay.mean_ms
    return (delay[0] + delay[1]) / 2 if isinstance(delay, tuple) else delay


def scaled(delay: Delay, factor: float) -> Delay:
    """The delay multiplied by `factor`."""
    if isinstance(delay, Distribution):
        return delay.scaled(factor)
    return (delay[0] * factor, delay[1] * factor) if isinstance(delay, tuple) else delay * factor


def bounds_ms(delay: Delay) -> tuple[float, float]:
    """Return a delay's minimum and maximum in ms. A distribution gives 0 and infinity."""
    if isinstance(delay, Distribution):
        return 0.0, math.inf
    return delay if isinstance(delay, tuple) else (delay, delay)


def format_delay(delay: Delay) -> str:
    """Describe a delay in words.

    >>> format_delay((5, 5)), format_delay((5, 1500)), format_delay(Exponential(10))
    ('5 ms', '5 to 1,500 ms', '10 ms on average')
    """
    if isinstance(delay, Distribution):
        return f"{round(delay.mean_ms, 1):,g} ms on average"
    ends = (delay,) if isinstance(delay, int | float) else delay
    return f"{' to '.join(dict.fromkeys(f'{ms:,g}' for ms in ends))} ms"


def is_valid_delay(delay: Delay) -> bool:
    """Whether a delay is valid for a timer.

    The delay must not be negative, and a range must have low <= high.
    """
    if isinstance(delay, Distribution):
        return True
    return 0 <= delay[0] <= delay[1] if isinstance(delay, tuple) else delay >= 0


def check_delay(owner: object, delay: Delay) -> None:
    """Raise BadValue unless `delay` is valid. `owner` names its owner in the error message."""
    if isinstance(delay, Distribution):
        return
    try:
        low, high = delay if isinstance(delay, tuple) else (delay, delay)
        is_valid = 0 <= low <= high < math.inf
    except TypeError, ValueError:
        is_valid = False
    if not is_valid:
        raise BadValue(
            f"{owner} has an invalid delay of {delay!r} ms. Use a number of at least 0, a range "
            "(low, high) or a distribution such as Exponential(10)."
        )


def _check_positive(owner: object, *numbers: float) -> None:
    if not all(0 < number < math.inf for number in numbers):
        raise BadValue(
            f"{owner} is not a valid distribution. Its parameters must be finite and above 0."
        )
