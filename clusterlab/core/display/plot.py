"""The data for a small plot. Experiments produce the data, and `explorable` draws it."""

import math
from collections.abc import Iterable, Mapping
from dataclasses import KW_ONLY, dataclass, field
from numbers import Real
from typing import TypeAlias

from clusterlab.core.errors import ScenarioError

Series: TypeAlias = Mapping[str, Iterable[tuple[float, float]]]
"""The (x, y) points of each series, keyed by the name that appears in the legend."""
SERIES_MAX = 4
POINTS_MAX = 5_000


@dataclass
class Plot:
    """One frame of an explorable figure: a few series of points, with labels and a caption.

    >>> plot = Plot(lines={"queue": [(0, 0), (1, 4), (2, 1)]}, x_label="Time (s)")
    >>> plot.points
    [(0.0, 0.0), (1.0, 4.0), (2.0, 1.0)]

    Args:
        lines: Series whose points are joined by a line, as `{name: [(x, y), ...]}`.
        dots: Series whose points are drawn as separate marks, in the same format.
        x_label: The title of the x axis.
        y_label: The title of the y axis.
        caption: A sentence that states the result. Screen readers announce the caption whenever it
            changes.
        y_max: The y axis extends at least to this value. Set it to keep the scale steady while a
            slider moves, so that small values look small.

    Raises:
        ScenarioError: A point isn't a pair of finite numbers, or there are more than 4 series or
            5,000 points.
    """

    lines: Series = field(default_factory=dict)
    _: KW_ONLY
    dots: Series = field(default_factory=dict)
    x_label: str = ""
    y_label: str = ""
    caption: str = ""
    y_max: float = 0.0

    def __post_init__(self) -> None:
        self.lines, self.dots = _validate_series(self.lines), _validate_series(self.dots)
        if len(self.lines) + len(self.dots) > SERIES_MAX or len(self.points) > POINTS_MAX:
            raise ScenarioError(_TOO_LARGE)
        if not _is_finite(self.y_max):
            raise ScenarioError(f"y_max must be a finite number, but it is {self.y_max!r}.")

    @property
    def points(self) -> list[tuple[float, float]]:
        """The points of all series."""
        return [point for series in (*self.lines.values(), *self.dots.values()) for point in series]


_TOO_LARGE = (
    f"A Plot can have at most {SERIES_MAX} series and {POINTS_MAX:,} points in total. "
    "Drop a series, or sample less often."
)


def _is_finite(value: object) -> bool:
    return isinstance(value, Real) and math.isfinite(value)


def _validate_series(series: object) -> dict[str, list[tuple[float, float]]]:
    """Validate the points and copy them into lists, because an iterator can be read only once."""
    if not isinstance(series, Mapping) or not all(isinstance(s, Iterable) for s in series.values()):
        raise ScenarioError(
            'Pass the series as a dict of points, as in Plot({"queue": [(0, 1), (1, 3)]}).'
        )
    checked: dict[str, list[tuple[float, float]]] = {}
    for name, points in series.items():
        copied = checked[str(name)] = []
        for point in points:
            pair = tuple(point) if isinstance(point, Iterable) else ()
            if len(pair) != 2 or not all(map(_is_finite, pair)):
                raise ScenarioError(
                    f"The series {name!r} contains {point!r}. "
                    "Each point must be a pair of finite numbers, (x, y)."
                )
            if len(copied) == POINTS_MAX:
                raise ScenarioError(_TOO_LARGE)
            copied.append((float(pair[0]), float(pair[1])))
    return checked
