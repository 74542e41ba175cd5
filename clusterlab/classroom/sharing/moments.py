"""Saves one question of a lecture, a *moment*, as a page that needs no Python or network.

The page has a recording of the projector, and a table of where each key leads. So the rules of the
keys stay in `steps`, and `js/room/moment.js` only has to remember the way back.
"""

import json
import re
from collections import Counter
from collections.abc import Sequence
from hashlib import sha256
from itertools import takewhile
from typing import Any, NamedTuple

from clusterlab.classroom.sharing.lecture_file import Slide
from clusterlab.classroom.sharing.polls import Poll
from clusterlab.classroom.sharing.recording import Recording, index_in
from clusterlab.classroom.sharing.steps import DISCUSS, Place, Route
from clusterlab.exercises.decisions import Decision

NAME_CHARS_MAX = 40
HANDOUT = "handout"
"""The name of a lecture's handout, which no moment can have."""


class Moment(NamedTuple):
    """A question, with its slide and any slides that continue it."""

    question: Poll
    slides: Sequence[Slide]

    @property
    def title(self) -> str:
        """The slide's heading, or else the question."""
        return self.slides[0].heading or self.question.question

    @property
    def summary(self) -> str:
        """The question, after the message that a node has received."""
        return " ".join([*self.question.situation[-1:], self.question.question])


def find_moments(slides: Sequence[Slide]) -> dict[str, Moment]:
    """Return a lecture's moments in order, by names that don't depend on that order."""
    moments = []
    for number, part in enumerate(Route(slides).parts, 1):
        if part.question is not None:
            sequel = takewhile(lambda s: s.is_continued and s.content is None, slides[number:])
            moments.append(Moment(part.question, [part.slide, *sequel]))
    uses, named = Counter([HANDOUT, *map(_name_of, moments)]), {}
    for moment in moments:
        name = _name_of(moment)
        if uses[name] > 1:
            content = json.dumps([moment.title, *moment.question.content])
            name += f"-{sha256(content.encode()).hexdigest()[:4]}"
        while name in named:
            name += "-again"
        named[name] = moment
    return named


def _name_of(moment: Moment) -> str:
    """Use the permanent name of a decision or of a lab's question, and otherwise the heading."""
    content = moment.slides[0].content
    given = content.name if isinstance(content, Decision) else moment.question.name
    text = given.rpartition("/")[2] or moment.title.removesuffix(" (continued)")
    words = re.findall(r"\w+", text.lower().replace("'", ""))
    return "-".join(words)[:NAME_CHARS_MAX].rstrip("-") or "question"


def moment_page(moment: Moment) -> str:
    """Return the moment as one HTML file, with a frame for each place that the keys can reach."""
    recording = Recording(moment.slides)
    route, places = recording.route, [Place()]
    commands: dict[str, Any] = {key: {"do": key} for key in ("next", "discuss", "again")}
    commands |= {f"choose {i}": {"do": "choose", "option": i} for i in range(len(route.part.runs))}
    for place in places:  # this list grows
        route.place = place
        targets = {key: route.target(command) for key, command in commands.items()}
        moves = {key: index_in(places, _without_votes(to)) for key, to in targets.items() if to}
        recording.add(place, moves=moves)
    return recording.page(moment.title, "moment")


def _without_votes(place: Place) -> Place:
    """Without votes, the rounds of a question differ only in the invitation to discuss."""
    return place._replace(round=DISCUSS if place.round.endswith(DISCUSS) else "")
