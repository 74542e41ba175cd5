"""The site's front page: the game's first level, between an introduction and a tour.

The tour's replay and numbers come from running the code that it shows.
"""

from pathlib import Path
from string import Template
from typing import Any

from clusterlab._entrances import LEARN, PLAY, PREPARE, TEACH
from clusterlab.check.search.report import Report
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.game.page import STYLES
from clusterlab.game.site_page import project_url, site_page
from clusterlab.views.finding import ViolationDisplay
from clusterlab.views.page import replay_page
from website import lab_pages
from website.paths import HERE
from website.topics import TOPICS

TITLE = "clusterlab: learn how distributed systems work by breaking them"
DESCRIPTION = (
    "Free Python labs on Raft, Paxos, split brain and CAP, with a game, mock interviews and "
    "tools for teachers. Everything starts in your browser."
)
REPLAY = "tour/counterexample.html"
BUG_CODE = """\
class Forgetful(Raft):
    voted_for: str | None = volatile(None)

report = explore(
    Forgetful.group(3),
    properties="ElectionSafety",
    timers=2, crashes=1,
)"""
EMBEDDED = Markup(
    "<style>body { max-width: none; margin: 0; padding: 0 } h1 { display: none }</style>"
)
"""Makes a replay's page fill its frame."""


def write_front_page(site: Path, settings: dict[str, Any]) -> None:
    """Write index.html and the tour's replay. `settings` are those of `game_page`."""
    report = counterexample()
    assert report.trace is not None
    replay = replay_page(
        report.trace, "Two leaders", ViolationDisplay.of(report), appendix=EMBEDDED
    )
    (site / REPLAY).parent.mkdir(parents=True, exist_ok=True)
    (site / REPLAY).write_text(replay, encoding="utf-8")
    labs, source = lab_pages.labs([]), project_url("Source")
    values = {
        "counterexample": REPLAY,
        "topics": join_html(
            html(t'<a href="{name}.html">{t.title}</a>') for name, t in TOPICS.items()
        ),
        "learn": LEARN.page,
        "prepare": PREPARE.page,
        "teach": TEACH.page,
        "labs": len(labs),
        "bug_code": html(t"{BUG_CODE}"),
        "states": f"{report.states:,}",
        "source": html(t'<a href="{source}">Source code</a>') if source else Markup(),
    }
    first_level = settings["catalog"]["chapters"][0]["levels"][0]["id"]
    code = Markup(_read("front.js"))
    script = html(t'<script data-first-level="{first_level}">{{\n{code}}}</script>')
    text = site_page(
        title=TITLE,
        description=DESCRIPTION,
        entrance=PLAY,
        entry="play",
        styles=STYLES,
        settings=settings,
        head=html(t"<style>{Markup(_read('front.css'))}</style>\n{script}"),
        before=Markup(Template(_read("intro.html")).substitute(values)),
        after=Markup(Template(_read("tour.html")).substitute(values)),
    )
    (site / "index.html").write_text(text, encoding="utf-8")


def counterexample() -> Report:
    """Run the tour's example."""
    names: dict[str, Any] = {"__name__": __name__}
    exec(f"from clusterlab import Raft, explore, volatile\n{BUG_CODE}", names)  # noqa: S102 - a constant
    report: Report = names["report"]
    if report.trace is None:
        raise SystemExit(f"The front page's example has no counterexample:\n{report}")
    return report


def _read(name: str) -> str:
    return (HERE / "front" / name).read_text(encoding="utf-8")
