"""Whether a click hits the moment on the screen, and what holding the clock costs.

The clicks are made with the mouse, in JupyterLab on Ray, at a random time during slow motion. A
click counts if the screen showed the intended caption when the button went down. It hits if the
trace has the intended state at the time of the crash.
"""

import json
import random
import tempfile
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from clusterlab import Cluster, Network, Raft, watch
from clusterlab.protocols.paxos import paxos_cluster
from clusterlab.replay.replay import replay
from tools.bench import commits
from tools.bench.machine import BenchPlan
from tools.bench.notebook import write_notebook
from tools.bench.release import OURS, RELEASE, call, versions
from tools.bench.results import Section

if TYPE_CHECKING:
    from playwright.sync_api import Page

CLICKS = 20
LIMIT_MS = 90_000
VIEW = "const view = document.querySelector('.clusterlab-side')?.clusterView;"
NOTE_CLICKS = f"""() => document.addEventListener("click", () => {{
  {VIEW} window.captionAtClick = view?.slowMotion.caption; }}, true)"""
TIME_BUTTON = f"""(action) => new Promise((done) => {{
  {VIEW}
  const [began, before] = [performance.now(), view.cursor.seq];
  const hear = (content) => content.playback?.paused && (hear.isPaused = true);
  view.channel.on("msg:custom", hear);
  view.root.querySelector(`[data-do=${{action}}]`).click();
  const check = () => {{
    if (!hear.isPaused || (action === "step" && view.cursor.seq === before))
      return requestAnimationFrame(check);
    view.channel.off("msg:custom", hear);
    done(performance.now() - began);
  }};
  check();
}})"""
MOMENTS = {
    "a candidate": ("raft", "asks the others|competes with"),
    "an entry on a minority": ("raft", "appends"),
    "a Paxos value with one vote": ("paxos", "One vote"),
}


class Target:
    """The cluster in the notebook's kernel."""

    def __init__(self, protocol: str) -> None:
        nodes = Raft.group(5) if protocol == "raft" else paxos_cluster(1, 3, 0, retry_ms=2000)
        self.cluster = Cluster(nodes, engine="live", speed=0.25, network=Network(delay_ms=(10, 30)))
        self.view = watch(self.cluster)

    def finish(self, moment: str) -> str:
        """Stop, and return as JSON whether the trace replays, and which crashes hit the moment."""
        self.cluster.stop()
        trace, hits, roles, copies = self.cluster.trace, [], {}, []
        for event in trace:
            if event.kind == "state":
                roles[event.node] = event.data["role"]
            elif event.kind == "invoke":
                copies = []
            elif event.kind == "save":
                saved = event.data["values"]
                copies += [event.node] * ("accepted" in saved or "Buy" in repr(saved.get("log")))
            elif event.kind == "kill":
                is_candidate = roles.get(event.node) == "candidate"
                hits.append(is_candidate if "candidate" in moment else copies == [event.node])
        return json.dumps([int(replay(trace, trace.nodes).ok), *map(int, hits)])


class Screen:
    """The view of a `Target`."""

    def __init__(self, page: "Page") -> None:
        self.page, self.random = page, random.Random(0)

    def js(self, expression: str):
        return self.page.evaluate(f"() => {{ {VIEW} return {expression}; }}")

    def until(self, condition: str) -> None:
        script = f"() => {{ {VIEW} return view?.live && ({condition}); }}"
        self.page.wait_for_function(script, timeout=LIMIT_MS, polling=30)

    def settle(self, protocol: str) -> None:
        """Restart any crashed node, and wait until the cluster is quiet, without slow motion."""
        self.js("[...view.model.nodes.values()].forEach((n) => n.dead && view.touch(n.name))")
        nodes = "[...view.model.nodes.values()]"
        has_leader = "view.model.leaders().length === 1" if protocol == "raft" else "true"
        self.until(
            f"(view.slowMotion.skip(), {has_leader}) && !view.slowMotion.caption"
            f" && {nodes}.every((n) => !n.dead && !n.asked.length && n.role !== 'candidate')"
        )
        self.page.wait_for_timeout(600)

    def attack(self, protocol: str, words: str) -> bool:
        """Bring about a moment, and click its node. Return whether it was still on the screen."""
        self.settle(protocol)
        if "asks" in words:
            follower = "view.model.servers.find((name) => name !== view.model.leader()?.name)"
            self.js(f"view.command({{do: 'fire', node: {follower}}})")
        else:
            self.js("view.command({do: 'request'})")
        if protocol == "paxos":  # step through the first phase, which would take long
            self.until("/Phase 1/.test(view.slowMotion.caption)")
            while "Phase 2" not in (before := self.js("view.slowMotion.caption")):
                self.js("view.step(1)")
                self.until(f"![{json.dumps(before)}, ''].includes(view.slowMotion.caption)")
            self.js("view.play()")
        self.until(f"/{words}/.test(view.slowMotion.caption)")
        caption = self.js("view.slowMotion.caption")
        node = caption.partition(" ")[0]
        self.page.wait_for_timeout(self.random.uniform(0, 1200))
        box = self.page.locator(f'.clusterlab-side [data-node="{node}"] .cl-body').bounding_box()
        self.page.mouse.click(box["x"] + box["width"] / 2, box["y"] + box["height"] / 2)
        was_shown = self.page.evaluate("window.captionAtClick") == caption
        self.until(f"view.model.nodes.get('{node}').dead")
        return was_shown

    def time_buttons(self, count: int) -> tuple[list[float], list[float]]:
        """Return how long Pause and Step take until the view shows the result, in ms."""
        pauses, steps = [], []
        for _ in range(count):
            self.settle("raft")
            pauses.append(self.page.evaluate(TIME_BUTTON, "play"))
            self.js("view.command({do: 'request'})")
            self.until("[...view.model.nodes.values()].some((n) => n.asked.length)")
            steps += [self.page.evaluate(TIME_BUTTON, "step") for _ in range(3)]
            self.js("view.play()")
        return pauses, steps


def writes_per_s(seconds: float) -> float:
    return commits.ours(commits.CASES[1], seconds).per_s


def measure(plan: BenchPlan) -> Section:
    """Measure the throughput without a view, and then the clicks."""
    section = Section("The clock")
    with versions(section) as paths:
        runs = {name: partial(call, path, writes_per_s, 4) for name, path in paths.items()}
        rates = plan.interleave("throughput", 1 if plan.quick else 5, runs)
    section.add(
        "writes without a view", "1/s", rates[OURS], RELEASE, rates.get(RELEASE, ()), "≥ 0.95x"
    )
    if not section.skip_if_missing("playwright", label="clicks"):
        measure_clicks(plan, section, list(MOMENTS))
    return section


def measure_clicks(plan: BenchPlan, section: Section, moments: list[str]) -> None:
    from tools.labs.jupyter import add_cell, browser_page, lab_server, run_cell
    from tools.labs.view_controls import open_notebook

    wanted = 2 if plan.quick else CLICKS
    with tempfile.TemporaryDirectory() as name, browser_page(1366, 768) as page:
        write_notebook(Path(name), "from tools.bench.clock import Target")
        with lab_server(Path(name)) as (url, _):
            open_notebook(page, url)
            page.evaluate(NOTE_CLICKS)
            for moment in moments:
                (protocol, words), screen = MOMENTS[moment], Screen(page)
                counted, replays = [], []
                while len(counted) < wanted:
                    add_cell(page, f"target = Target({protocol!r}); target.view")
                    screen.until("true")
                    if "candidate" in moment and not replays:
                        pauses, steps = screen.time_buttons(wanted // 2)
                        section.add("Pause", "ms", pauses, target="≤ 150")
                        section.add("Step", "ms", steps, target="≤ 150")
                    count = 1 if protocol == "paxos" else wanted - len(counted)  # it decides once
                    plan.on_progress(f"{moment}, from click {len(counted) + 1} on")
                    shown = [screen.attack(protocol, words) for _ in range(count)]
                    result = run_cell(page, f"target.finish({moment!r})", LIMIT_MS)
                    does_replay, *hits = json.loads(result.strip("'"))
                    replays.append(does_replay)
                    counted += [hit for hit, counts in zip(hits, shown, strict=True) if counts]
                section.add(f"hits of {wanted}: {moment}", "", sum(counted), target=f"≥ {wanted}")
                section.add("all traces replay", "", min(replays), target="≥ 1")
