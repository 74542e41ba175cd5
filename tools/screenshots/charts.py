"""Take the screenshots of docs/charts.md and docs/design-studio.md."""

import ast
import re

from plotly.offline import get_plotlyjs

from clusterlab import Cluster, Kill, Link, Network, Plot, Raft, explorable, watch_traffic
from clusterlab.design import (
    AppServers,
    Cache,
    Database,
    Design,
    LoadBalancer,
    Log,
    Requirements,
    Users,
    Workers,
)
from clusterlab.design.scoring.scorecard import _card_of
from clusterlab.protocols import load_balancing
from clusterlab.views.charts.chart import MIME
from clusterlab.views.scorecard.widget import CardView
from clusterlab.views.traffic.widget import ArchitectureView, TrafficView
from tools.browser import browser
from tools.screenshots.state import FOLDER
from tools.traffic_page import open_view

PAGE = '<body style="font: 14px sans-serif; --jp-content-font-color1: #111"><div id="figure"></div>'
RENDER = """async ([script, state]) => {
  const url = URL.createObjectURL(new Blob([script], { type: "text/javascript" }));
  const model = { get: (name) => state[name], on() {} };
  (await import(url)).default.render({ model, el: document.getElementById("figure") });
}"""

DESIGN = Design(
    Users(600, keys=100, writes=0.125),
    LoadBalancer(2),
    AppServers(6),
    Cache(3),
    Database(shards=3, replicas=3),
    Log(),
    Workers(4, service_ms=55),
)


def examples():
    """Run the examples of charts.md, and return the value of each one's last line."""
    text = (FOLDER.parent / "charts.md").read_text(encoding="utf-8")
    names, results = {}, []
    for code in re.findall(r"^```python\n(.*?)\n```$", text, re.DOTALL | re.MULTILINE):
        *setup, last = ast.parse(code).body
        exec("\n".join(map(ast.unparse, setup)), names)  # noqa: S102
        results.append(eval(ast.unparse(last), names))
    return results


def write_latency(delay_ms=10):
    network = Network(delay_ms=(0.5 * delay_ms, 1.5 * delay_ms))
    cluster = Cluster(Raft.group(3), engine="sim", network=network)
    cluster.run_until_leader()
    for value in range(20):
        cluster.put("x", value)
    latencies = [operation.latency_ms for operation in cluster.history.ok()]
    return Plot(
        dots={"Write": enumerate(latencies, 1)},
        x_label="Write number",
        y_label="Latency (ms)",
        caption=f"The mean latency is {sum(latencies) / len(latencies):.0f} ms.",
        y_max=200,
    )


def shop(requests_per_s=40, policy="round robin", attempts=1):
    users = load_balancing.Users(
        "users", to=("lb",), requests_per_s=requests_per_s, attempts=attempts
    )
    checks = {"health_check_ms": 500}
    servers = load_balancing.behind_balancer(
        policy, servers=3, service_ms=(20, 60), balancer=checks
    )
    return [users, *servers]


def capture_chart(chromium, chart):
    with chromium.new_page(viewport={"width": 720, "height": 500}) as tab:
        tab.set_content(PAGE)
        tab.add_script_tag(content=get_plotlyjs())
        tab.evaluate(
            "async (chart) => { await Plotly.newPlot('figure', chart); }",
            chart._repr_mimebundle_()[MIME],
        )
        tab.locator(".main-svg").last.screenshot(path=FOLDER / "chart-availability.png")


def capture_widget(chromium, widget, selector, name, width):
    """Draw a widget that needs no kernel."""
    with chromium.new_page(viewport={"width": width, "height": 700}) as tab:
        tab.set_content(PAGE)
        tab.add_style_tag(content=widget._css)
        tab.evaluate(RENDER, [widget._esm, widget.get_state()])
        tab.locator(selector).screenshot(path=FOLDER / name)


def capture_animation(chromium, run, view, name):
    """Play a run until its links have filled with messages."""
    until_ms = run.now_ms + 2000
    tab, _, errors = open_view(chromium, run, view)
    with tab.context:
        tab.wait_for_function(f"view.nowMs >= {until_ms}")
        tab.evaluate("view.setPlaying(false)")
        tab.evaluate("view.actualSpeed.remove()")  # it only says how busy this machine is
        tab.locator(".cl-traffic").screenshot(path=FOLDER / name)
    assert not errors, errors


def retry_storm(run):
    """Let an outage push the service into an overload from which it doesn't recover."""
    run.set(requests_per_s=60, attempts=4)
    run.run(6000)
    run.begin_outage()
    run.run(22_000)
    return run


def broken_design():
    run = watch_traffic(DESIGN)
    run.run(1000)
    run.cut("app1", "cache")
    run.run(3000)
    run.inject(Kill("db2a"))
    run.run(4000)
    return run


def failed_scorecard():
    needs = Requirements(p99_ms=100, availability=0.999, machines=25, stale_reads=0, lost_writes=0)
    cut = Link("app1", "cache", block=True)
    faults = [(1000, cut), (2000, Kill("db2a")), (2500, Kill("workers1"))]
    card = DESIGN.run(4, faults=faults, requirements=needs)
    return CardView(_card_of({"": card}), [])


def main():
    (chart,) = examples()
    sliders = explorable(write_latency, delay_ms=range(2, 31, 2))
    traffic = watch_traffic(
        shop,
        requests_per_s=range(10, 101, 10),
        policy=["round robin", "least connections"],
        attempts={"no retries": 1, "three retries": 4},
        outage=(Kill("n1"), 5000),
    )
    with browser() as chromium:
        capture_chart(chromium, chart)
        capture_widget(chromium, sliders, ".cl-explorable", "chart-explorable.png", 720)
        capture_widget(chromium, failed_scorecard(), ".cl-scorecard", "scorecard.png", 1056)
        capture_animation(chromium, retry_storm(traffic), TrafficView, "traffic.png")
        capture_animation(chromium, broken_design(), ArchitectureView, "architecture.png")


if __name__ == "__main__":
    main()
