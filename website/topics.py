"""The pages about Raft, Paxos, split brain and CAP, whose sources are in `docs/`.

A reader of the repository sees stills there. The site shows the explainer or the level instead.
"""

import re
from typing import NamedTuple

from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.course.game_levels import GAME
from clusterlab.interviews.questions import InterviewQuestion, select_questions
from website.paths import EMBEDDED, QUESTIONS, ROOT


class Topic(NamedTuple):
    """A page's name on buttons, and the labs that link to it."""

    title: str
    labs: tuple[str, ...]


TOPICS = {
    "raft": Topic("Raft", ("00", "15", "16", "17", "33")),
    "paxos": Topic("Paxos", ("14",)),
    "split-brain": Topic("Split brain", ("05", "09")),
    "cap": Topic("CAP", ("12",)),
}
STILLS = re.compile(r"^!\[.*\]\(images/steps/([\w-]+)-(\d+)\.png\)(?:\n.+)*", re.MULTILINE)
"""A paragraph that starts with a still, such as how-raft-works-2.png or level-10.png."""
LIST = re.compile(r'^```python\n.*\n\nprint\(interview\.questions\("(.+)"\)\)\n```$', re.MULTILINE)


def page(name: str, markdown: str) -> str:
    """Replace stills with their explainer or level, and code with its list of questions."""
    text = STILLS.sub(lambda still: game_frame(still[2 if still[1] == "level" else 1]), markdown)
    more = f"The [short answers]({QUESTIONS}/{name}-faq.md) cover many other questions."
    return LIST.sub(lambda block: f"{question_links(select_questions(block[1]))}\n\n{more}", text)


def game_frame(name: str, root: str = "") -> Markup:
    """Return a frame with the explainer or level that `clusterlab play NAME` opens."""
    if name in GAME.explainers:
        kind, title, address = "game", GAME.explainers[name].title, f"#/opening/{name}"
    else:
        level = next(level for level, number in GAME.numbers.items() if number == name)
        kind, title, address = "game level", f"Level {name}", f"?level={level}#/level/{level}"
    return html(
        t'<iframe class="{kind}" src="{root}{EMBEDDED}{address}" loading="lazy" '
        t'title="{title}"></iframe>'
    )


def embedded_levels() -> list[str]:
    """Return the IDs of the levels that the pages show."""
    texts = [(ROOT / "docs" / f"{name}.md").read_text(encoding="utf-8") for name in TOPICS]
    numbers = {n for text in texts for name, n in STILLS.findall(text) if name == "level"}
    return [level for level, number in GAME.numbers.items() if number in numbers]


def question_links(questions: list[InterviewQuestion]) -> Markup:
    """Return an HTML list of links to answers, for a page in the site's root."""
    items = (
        html(t'<li><a href="{QUESTIONS}/{one.topic}.html#{one.name}">{one.text}</a></li>')
        for one in questions
    )
    return html(t"<ul>{join_html(items)}</ul>")


def link_from(lab: str) -> Markup:
    """Return the link from a lab's page to its topic, or "" if it has none."""
    for name, topic in TOPICS.items():
        if lab in topic.labs:
            return html(t'<a href="{name}.html">{topic.title} in ten minutes</a>')
    return Markup()
