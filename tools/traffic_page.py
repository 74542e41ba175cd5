"""Shows a traffic view in a browser without Jupyter, for tests and screenshots."""

import json
from collections import Counter

from clusterlab.views.page import script
from clusterlab.views.traffic.widget import TrafficView

PAGE = '<html lang="en"><title>Test</title><main><div id="view"></div><p style="height:3000px">'
RENDER = """async (source) => {
  const module = await import(URL.createObjectURL(new Blob([source], { type: "text/javascript" })));
  const listeners = new Set();
  const send = async (content) => {
    for (const reply of JSON.parse(await kernel(content))) listeners.forEach((call) => call(reply));
  };
  const model = { on: (_, call) => listeners.add(call), off() {}, get() {}, send };
  module.default.render({ model, el: document.getElementById("view") });
  window.view = document.querySelector(".cl-traffic").trafficView;
}"""


def open_view(chromium, run, view=TrafficView, **options):
    """Show a run in a page. Return the page, a count of its messages by kind, and its errors."""
    widget, replies, asked, errors = view(run), [], Counter(), []
    widget.send = replies.append

    def kernel(content):
        asked[content["do"]] += 1
        replies.clear()
        widget.receive(content)
        return json.dumps(replies)

    page = chromium.new_page(viewport={"width": 1056, "height": 700}, **options)
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.expose_function("kernel", kernel)
    page.set_content(PAGE)
    page.add_style_tag(content=widget._css)
    page.evaluate(RENDER, script("traffic_view"))
    page.wait_for_selector(".cl-flow, .cl-telemetry, .cl-fleet")
    return page, asked, errors
