"""Take the screenshots for docs/charts.md by running its examples. `make screenshots` runs this."""

import re

from plotly.offline import get_plotlyjs

from clusterlab.views.charts.chart import MIME
from clusterlab.views.page import script, style
from tests.browser import browser
from tests.views.state_screenshots import FOLDER

PAGE = '<body style="font: 14px sans-serif; --jp-content-font-color1: #111"><div id="figure"></div>'
RENDER = """async ([script, state]) => {
  const url = URL.createObjectURL(new Blob([script], { type: "text/javascript" }));
  const model = { get: (name) => state[name], on() {} };
  (await import(url)).default.render({ model, el: document.getElementById("figure") });
}"""


def examples():
    """Run the page's examples, and return the value of each one's last line."""
    text = (FOLDER.parent / "charts.md").read_text(encoding="utf-8")
    names, results = {}, []
    for code in re.findall(r"^```python\n(.*?)\n```$", text, re.DOTALL | re.MULTILINE):
        setup, _, last = code.rpartition("\n")
        exec(setup, names)  # noqa: S102
        results.append(eval(last, names))
    return results


def main():
    chart, _, sliders, _ = examples()
    with browser() as chromium:
        tab = chromium.new_page(viewport={"width": 720, "height": 500})
        tab.set_content(PAGE)
        tab.add_script_tag(content=get_plotlyjs())
        tab.evaluate(
            "async (chart) => { await Plotly.newPlot('figure', chart); }",
            chart._repr_mimebundle_()[MIME],
        )
        tab.locator(".main-svg").last.screenshot(path=FOLDER / "chart-availability.png")
        tab.set_content(PAGE)
        tab.add_style_tag(content=style("explorable"))
        state = {name: getattr(sliders, name) for name in ("sliders", "positions", "frame")}
        tab.evaluate(RENDER, [script("explorable"), state])
        tab.locator(".cl-explorable").screenshot(path=FOLDER / "chart-explorable.png")


if __name__ == "__main__":
    main()
