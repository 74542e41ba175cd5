"""The SVG image of each chart shows what Plotly draws."""

import json
import re
from xml.etree import ElementTree as ET

import pytest
from plotly.offline import get_plotlyjs

from clusterlab import Trace, charts
from clusterlab.core.display.tables import Table
from clusterlab.views.charts.chart import MIME
from clusterlab.views.charts.image import _Image
from tests.views.conftest import TraceBuilder
from tests.views.test_chart_summaries import CASES, ROWS

SVG = "image/svg+xml"

# Both drawings are reduced to their words, and to where each series is in the axes' own units.
READ_PLOTLY = """async (figure) => {
  const chart = await Plotly.newPlot("chart", figure.data, figure.layout, { staticPlot: true });
  const words = chart.querySelectorAll(".gtitle, .legendtext, .annotation-text, [class^=g-x] text");
  const extents = chart._fullData.map((series, index) => {
    const points = chart.calcdata[index].filter((point) => typeof point.x === "number");
    const bars = chart.calcdata[index].filter((bar) => bar.s);
    const [along, across] = [bars.flatMap((b) => [b.s0, b.s1]), bars.flatMap((b) => [b.p0, b.p1])];
    const xy = series.type === "bar"
      ? (series.orientation === "h" ? [along, across] : [across, along])
      : [points.map((point) => point.x), points.map((point) => point.y)];
    return series.type === "heatmap" ? [] : xy.flatMap((values) => {
      const numbers = values.filter(Number.isFinite);
      return numbers.length ? [Math.min(...numbers), Math.max(...numbers)] : [];
    });
  });
  return { words: [...words].map((word) => word.textContent), extents };
}"""


def examples() -> dict[str, object]:
    """Every kind of chart, with each of its options."""
    found = {
        f"{name} {number}": chart
        for name, cases in CASES.items()
        for number, (chart, _) in enumerate(cases())
    }
    found["grouped bars"] = charts.bars(Table(ROWS), ["speed", "cost"], ["cost"])
    return found


def words_of(svg: str) -> str:
    return "".join(ET.fromstring(svg).itertext())


def extents_of(chart) -> list[list[float]]:
    """The smallest and largest x and y of each series in the image."""
    found = []
    for series in _Image(json.loads(chart.to_json())).series:
        boxes = [box for box in series.boxes if box and series.kind != "heatmap"]
        if series.kind == "bar":
            boxes = [box for box in boxes if box.x0 != box.x1 and box.y0 != box.y1]
        extent = []
        for axis, ends in ((series.x, slice(2)), (series.y, slice(2, 4))):
            values = [10**at if axis.is_log else at for box in boxes for at in box[ends]]
            extent += [min(values), max(values)] if values else []
        found.append(extent)
    return found


@pytest.mark.extra
@pytest.mark.browser
def test_every_image_has_the_words_and_the_data_that_plotly_draws(chromium):
    with chromium.new_page() as page:
        page.set_content('<div id="chart"></div>')
        page.add_script_tag(content=get_plotlyjs())
        for name, chart in examples().items():
            bundle = chart._repr_mimebundle_()
            drawn = page.evaluate(READ_PLOTLY, bundle[MIME])
            assert drawn["words"], name
            assert not [word for word in drawn["words"] if word not in words_of(bundle[SVG])], name
            for ours, theirs in zip(extents_of(chart), drawn["extents"], strict=True):
                assert ours == pytest.approx(theirs, abs=1e-6) or not ours, name
            assert ET.fromstring(bundle[SVG]).get("aria-label") == chart.summary
            assert len(bundle[SVG]) < 2 * len(chart.to_json()), name


def test_a_bar_is_drawn_from_zero_to_the_tick_of_its_value():
    chart = charts.bars(Table({"one": {"cost": 40}, "other": {"cost": 10}}))
    image = ET.fromstring(chart._repr_mimebundle_()[SVG])
    texts = [(text.text, text.get("text-anchor"), text) for text in image.iterfind(".//{*}text")]
    ticks = {words: float(text.get("x")) for words, anchor, text in texts if anchor == "middle"}
    rows = {words: float(text.get("y")) for words, anchor, text in texts if anchor == "end"}
    path = image.find("{*}svg/{*}path").get("d")
    bars = [[*map(float, bar)] for bar in re.findall(r"M(\S+) (\d+)H([\d.]+)V(\d+)", path)]
    for (left, top, right, bottom), row, value in zip(bars, rows, ("40", "10"), strict=True):
        assert (left, right) == pytest.approx((ticks["0"], ticks[value]), abs=0.1)
        assert top < rows[row] < bottom
    assert rows["one"] < rows["other"]


def test_empty_and_crowded_charts_have_an_image_too():
    crowd = TraceBuilder([f"n{number}" for number in range(25)])
    for number in range(25):
        crowd.at(10 * number).set_state(f"n{number}", "follower" if number else "leader")
    for chart in (charts.tasks(Trace()), charts.messages(Trace()), charts.roles(crowd.trace)):
        assert chart.layout.title.text in words_of(chart._repr_mimebundle_()[SVG])


@pytest.mark.parametrize(
    "change",
    [
        pytest.param(lambda chart: chart.add_pie(values=[1, 2]), id="pie"),
        pytest.param(lambda chart: chart.add_scatter(y=[1, 2]), id="no x"),
        pytest.param(lambda chart: chart.add_annotation(text="somewhere"), id="no position"),
        pytest.param(lambda chart: chart.update_layout(height=None), id="no height"),
    ],
)
def test_a_chart_that_a_program_has_changed_beyond_the_image_is_still_displayed(change):
    chart = charts.bars(Table(ROWS))
    change(chart)
    assert set(chart._repr_mimebundle_()) == {MIME, "text/plain"}
