"""Explorable figures: sliders, plots, errors and the two ready-made simulations."""

import itertools
import math

import pytest

from clusterlab import Plot, ScenarioError, explorable


def line(slope=2, offset=0):
    return Plot({"y": [(x, slope * x + offset) for x in range(3)]}, caption=f"Slope {slope}.")


def test_moving_a_slider_redraws_the_figure():
    figure = explorable(line, slope=[1, 2, 3], offset=range(5))
    before = figure.frame["html"]
    figure.positions = [2, 4]
    assert figure.values == {"slope": 3, "offset": 4}
    assert (figure.frame["caption"], figure.frame["positions"]) == ("Slope 3.", [2, 4])
    assert figure.frame["html"] != before


@pytest.mark.parametrize(("values", "start"), [([2, 3, 4], 2), ([9, 5, 1], 1), ([*"abc"], "b")])
def test_a_slider_starts_at_the_default_or_the_nearest_value_or_the_middle(values, start):
    assert explorable(lambda x=2: Plot(), x=values).values == {"x": start}


def test_an_exception_is_shown_and_the_sliders_keep_working():
    def inverse(x=0):
        return line(1 / x)

    figure = explorable(inverse, x=[0, 1])
    assert figure.frame["failed"]
    assert "inverse(x=0) failed with ZeroDivisionError" in figure.html()
    figure.positions = [1]
    assert not figure.frame["failed"]


def test_a_function_must_return_a_plot():
    assert "must return a clusterlab.Plot" in repr(explorable(lambda x: [x], x=[1, 2]))


@pytest.mark.parametrize(
    ("function", "sliders", "message"),
    [
        (line, {}, "one or two sliders"),
        (line, {"a": [1, 2], "b": [1, 2], "c": [1, 2]}, "one or two sliders"),
        (line, {"slop": [1, 2]}, "slope, offset"),
        (line, {"slope": 3}, "list or range"),
        (line, {"slope": []}, "list or range"),
        (line, {"slope": itertools.count()}, "1,000 values"),
        (line(), {"slope": [1, 2]}, "without calling it"),
    ],
)
def test_invalid_sliders_are_rejected(function, sliders, message):
    with pytest.raises(ScenarioError, match=message):
        explorable(function, **sliders)


@pytest.mark.parametrize(
    ("series", "message"),
    [
        ([(0, 1)], "as a dict"),
        ({"y": [1, 2]}, "pair of finite numbers"),
        ({"y": [(0, math.nan)]}, "pair of finite numbers"),
        ({"y": enumerate(itertools.count())}, "5,000 points"),
        (dict.fromkeys("abcde", ()), "4 series"),
    ],
)
def test_invalid_series_are_rejected(series, message):
    with pytest.raises(ScenarioError, match=message):
        Plot(series)


@pytest.mark.parametrize("points", [[], [(1, 0)], [(0, -3), (1, -3)], [(0, 1e-9), (1e18, 2e-9)]])
def test_degenerate_data_is_drawn(points):
    assert "<svg" in explorable(lambda x: Plot({"y": points}), x=[1, 2]).frame["html"]


def test_labels_are_never_treated_as_html():
    tag = '"><img src=x>'
    plot = Plot({tag: [(0, 0)]}, dots={tag: []}, x_label=tag, y_label=tag, caption=tag)
    assert "<img" not in explorable(lambda x: plot, x=[tag, tag]).html()


def test_the_static_fallback_follows_the_sliders(displayed):
    figure = explorable(line, slope=[1, 2, 3])
    figure._ipython_display_()
    figure.positions = [0]
    assert "Slope: 1" in displayed[-1]["text/html"]
    assert "<svg" in displayed[-1]["text/html"]
