"""Writes a lecture as one printable page, with figures and answers, but without the notes.

A run's figures are frames of the projector, which `js/room/handout.js` draws.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from clusterlab.classroom.sharing.lecture_file import Slide
from clusterlab.classroom.sharing.polls import LETTERS, Poll
from clusterlab.classroom.sharing.recording import Recording
from clusterlab.classroom.sharing.slides import Attack
from clusterlab.classroom.sharing.steps import Place
from clusterlab.core.display.markup import Markup, html, join_html


def handout_page(slides: Sequence[Slide]) -> str:
    """Return the handout as one HTML file. An attack has no recording, so only its text is kept."""
    recording = Recording(
        [replace(s, content=None) if isinstance(s.content, Attack) else s for s in slides]
    )
    sections: list[Markup] = []
    for number, slide in enumerate(slides):
        heading = "" if slide.is_continued else Markup(slide.heading_html) or slide.heading
        tag, content = "h2" if sections else "h1", join_html(_contents(recording, number))
        if content or not isinstance(slide.content, Attack):
            sections.append(html(t"<section><{tag}>{heading}</{tag}>{content}</section>"))
    return recording.page(slides[0].heading or "Handout", "handout", join_html(sections))


def _contents(recording: Recording, number: int) -> Iterator[Markup]:
    """Yield the HTML of a slide's steps, in the order in which the class saw them."""
    part = recording.route.parts[number]
    steps, poll = part.steps(), part.question

    def run(indexes: Iterable[int], choice: int | None = None) -> Iterator[Markup]:
        """Draw each step of a demo, but only the last step of each run of a decision."""
        shown = part.steps(choice)
        replays = [index for index in indexes if shown[index].kind == "replay"]
        for group in filter(None, [replays] if part.runs else [[index] for index in replays]):
            if close_up := shown[group[-1]].close_up:
                yield html(t'<figure class="cl-close-up">{Markup(close_up)}</figure>')
                continue
            recording.add(Place(number, group[-1], "", choice))
            captions = _paragraphs(*(shown[index].caption for index in group))
            yield html(
                t'<figure class="cl-run"><figcaption>{captions}</figcaption>'
                t'<div class="cl-still"></div></figure>'
            )

    yield _body(part.slide.body)
    yield from run(range(min(part.vote_step, len(steps))))
    if poll is None:
        return
    options = join_html(html(t"<li>{_styled(poll, option)}</li>") for option in poll.options)
    known = Markup(steps[part.vote_step].close_up if part.runs else "")
    yield html(t'<div class="cl-asked"><div class="cl-close-up">{known}</div>')
    yield html(t'<h3>{_styled(poll, poll.question)}</h3><ol type="A">{options}</ol></div>')
    after = range(part.vote_step + 2, part.run_step)
    yield from run(after)
    yield from (_body(steps[index].body) for index in after)
    for option, replays in enumerate(part.runs):
        yield html(t"<h3>What if we choose {LETTERS[option]}?</h3>")
        yield from run(range(part.run_step, part.run_step + len(replays)), option)
    yield _answer(poll)


def _answer(poll: Poll) -> Markup:
    if poll.answer is None:
        return Markup()
    answer = html(
        t"<h3>Answer: {LETTERS[poll.answer]}. {_styled(poll, poll.options[poll.answer])}</h3>"
    )
    answer += html(t"<p>{_styled(poll, poll.explanation)}</p>") if poll.explanation else Markup()
    hints = (f"Why not {LETTERS[option]}? {hint}" for option, hint in poll.hints.items())
    return html(t'<div class="cl-answer">{answer}{_paragraphs(*hints)}</div>')


def _styled(poll: Poll, text: str) -> Markup:
    return Markup(poll.markup.get(text, "")) or html(t"{text}")


def _body(body: str) -> Markup:
    """Wrap the body of a slide, which is HTML that was cleaned when the lecture was read."""
    return html(t'<div class="cl-slide">{Markup(body)}</div>') if body else Markup()


def _paragraphs(*texts: str) -> Markup:
    return join_html(html(t"<p>{text}</p>") for text in texts if text)
