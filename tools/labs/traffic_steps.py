"""What a learner does in an animation of `watch_traffic`, from Python or with the mouse.

A cell's tag lists the steps, as in `traffic:set servers=5; click n3; run 3500`:

| step | what the learner does |
|---|---|
| `set NAME=TEXT` | moves a control to the value with that text |
| `click NODE` | crashes a node |
| `outage` | presses the button that injects the outage, or applies a change |
| `open TEXT` | opens the tool, trace or log whose label contains the text |
| `run MS` | watches for that much cluster time |
| `start`, `win` | starts a challenge, and waits until it is solved |
"""

from collections.abc import Callable, Mapping
from typing import Any

from playwright.sync_api import Locator, expect

from clusterlab import Kill
from clusterlab.notebook.traffic_run import ControlledRun

PREFIX = "traffic:"
WAIT_MS = 120_000


def steps_of(cell: Mapping[str, Any]) -> list[tuple[str, str]]:
    """The action and the argument of each step in a cell's tags."""
    tags = [tag for tag in cell["metadata"].get("tags", ()) if tag.startswith(PREFIX)]
    steps = [step for tag in tags for step in tag.removeprefix(PREFIX).split("; ")]
    return [step.partition(" ")[::2] for step in steps]


def play(run: ControlledRun, steps: list[tuple[str, str]]) -> None:
    """Do the steps through the run's methods."""
    for action, argument in steps:
        if action == "set":
            run.set(**dict([argument.split("=")]))
        elif action == "click":
            run.inject(Kill(argument))
        elif action == "outage":
            run.begin_outage()
        elif action == "run":
            run.run(int(argument))
        elif action == "win":
            run.run(WAIT_MS)
            assert run.passed, run.ending
        else:
            assert action in ("start", "open")


def click_through(view: Locator, steps: list[tuple[str, str]], look: Callable[[], None]) -> None:
    """Do the steps in the browser at full speed, and call `look` after each wait."""
    view.get_by_role("radio", name="1×", exact=True).check()
    view.evaluate("view => view.scrollIntoView()")
    for action, argument in steps:
        if action == "set":
            _set(view, *argument.split("="))
        elif action == "click":
            view.locator(f'[data-node="{argument}"]').click()
        elif action == "open":
            view.locator(".cl-telemetry").get_by_role("radio", name=argument).first.check()
            look()
        elif action in ("outage", "start"):
            look()
            view.locator(f'[data-do="{"play" if action == "start" else action}"]').click()
        elif action == "win":
            expect(view.locator("[data-passed=true]")).to_contain_text("Solved", timeout=WAIT_MS)
            look()
        else:
            view.page.wait_for_timeout(300)  # a control may have restarted the run
            end_ms = view.evaluate("root => root.trafficView.status.now_ms") + int(argument)
            view.page.wait_for_function(
                "([{trafficView: view}, end]) => view.nowMs >= end || view.isOver",
                arg=[view.element_handle(), end_ms],
                polling=200,
                timeout=WAIT_MS,
            )
            look()


def _set(view: Locator, name: str, text: str) -> None:
    control = view.locator(f'[data-control="{name}"]')
    slider = control.get_by_role("slider")
    if not slider.count():
        control.get_by_role("radio", name=text, exact=True).check()
        return
    for _ in range(int(slider.get_attribute("max") or 0)):
        if (shown := float(slider.get_attribute("aria-valuetext") or 0)) == float(text):
            break
        slider.press("ArrowRight" if shown < float(text) else "ArrowLeft")
        view.page.wait_for_timeout(100)
    expect(slider).to_have_attribute("aria-valuetext", text)
