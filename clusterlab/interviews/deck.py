"""Export the interview questions as an Anki deck: `clusterlab deck interviews.apkg`.

Each question and each follow-up gets its own card. Importing a newer deck updates the existing
cards and keeps their review history, provided that the note GUIDs, the note type's ID, its fields
and its template name stay the same.
"""

import os
import tempfile
import time
import zipfile
from collections.abc import Callable
from pathlib import Path

from clusterlab._runtime.installing import install_command
from clusterlab.core.display.markup import Markup, html
from clusterlab.core.errors import ScenarioError
from clusterlab.experiments import run_experiment
from clusterlab.interviews.questions import InterviewQuestion, select_questions, topics
from clusterlab.views.page_frames import bullets
from clusterlab.views.state import State
from clusterlab.views.static.cluster_svg import cluster_svg

DECK, MODEL = 1_734_902_201, 1_734_902_202
"""The IDs that Anki uses to recognize the deck and its note type. Never change them."""
FRONT = '{{question}}<p style="color: gray">{{topic}}</p>'
BACK = '{{question}}<hr id="answer">{{answer}}<p>{{picture}}</p>'
STYLE = ".card { font: 18px/1.4 sans-serif; max-width: 40em; margin: auto } img { max-width: 100% }"
EPOCH_S = 1_577_836_800
"""The start of 2020, which is years before anybody can have edited a card."""
FAULTS = ("kill", "partition", "isolate", "pause", "link", "skew")


def write_deck(
    path: str | os.PathLike[str],
    about: str | None = None,
    on_progress: Callable[[str], None] = lambda _: None,
    *,
    timestamp: float | None = None,
) -> Path:
    """Write a deck that can be opened with File > Import in Anki.

    Args:
        path: The file to write.
        about: A topic or question name. The default is all questions.
        on_progress: Receives progress messages.
        timestamp: The notes' modification time, in seconds since the epoch. The default is in
            2020, so that an import doesn't replace the learner's edits. The same questions and
            timestamp always produce the same file.

    Raises:
        ScenarioError: If genanki is not installed or the file can't be written.
    """
    try:
        import genanki  # noqa: PLC0415 - an optional dependency
    except ImportError as error:
        raise ScenarioError(
            f"Exporting a deck requires genanki. Run {install_command('genanki')}."
        ) from error
    target, questions = Path(path), select_questions(about)
    if not target.resolve().parent.is_dir():
        raise ScenarioError(f"The folder {target.parent} doesn't exist. Create it first.")
    model = genanki.Model(
        MODEL,
        "clusterlab question",
        fields=[{"name": name} for name in ("question", "topic", "answer", "picture")],
        templates=[{"name": "question", "qfmt": FRONT, "afmt": BACK}],
        css=STYLE,
    )
    deck = genanki.Deck(DECK, "clusterlab: clusters in interviews")
    with tempfile.TemporaryDirectory() as folder:
        files: dict[str, Path] = {}
        for number, question in enumerate(questions, 1):
            on_progress(f"{number} of {len(questions)}: {question.name}")
            if question.walkthrough:
                image = question.walkthrough.diagram.svg()
            elif not question.experiment:
                image = Markup()
            else:
                if question.experiment not in files:
                    files[question.experiment] = (
                        Path(folder) / f"clusterlab-{question.experiment}.svg"
                    )
                    files[question.experiment].write_text(
                        _snapshot(question.experiment), encoding="utf-8"
                    )
                image = html(t'<img src="{files[question.experiment].name}">')
            for guid, fields in _notes(question, image).items():
                deck.add_note(genanki.Note(model, fields, guid=guid, tags=[question.topic]))
        draft = Path(folder) / "deck.apkg"
        package = genanki.Package(deck, media_files=[str(file) for file in files.values()])
        package.write_to_file(draft, timestamp=_backdated_now() if timestamp is None else timestamp)
        _copy(draft, target)
    return target


def _backdated_now() -> float:
    """A time that is later than that of an earlier export, but earlier than any edit.

    Anki replaces a note only with a newer one, so it then updates just the unedited notes.
    """
    return EPOCH_S + (time.time() - EPOCH_S) / 100


def _notes(question: InterviewQuestion, image: Markup) -> dict[str, list[Markup]]:
    """The fields of a question's note and of its follow-ups' notes, by GUID."""
    guid, topic = f"clusterlab-{question.name}", html(t"{topics()[question.topic]}")
    back = html(
        t"{bullets(question.points[:-1])}{_details(question, 0)}"
        t"<p><b>Common mistake:</b> {question.mistake}</p>"
    )
    if question.experiment:
        back += html(t"<p>clusterlab run {question.experiment}</p>")
    notes = {guid: [html(t"{question.text}"), topic, back, image]}
    follow_ups = ((question.probe, question.points[-1]), *question.follow_ups)
    for turn, (ask, answer) in enumerate(follow_ups, 1):
        front = html(t"<p><small>Follow-up to: {question.text}</small></p>{ask}")
        back = html(t"<p>{answer}</p>{_details(question, turn)}")
        notes[f"{guid}/{turn}"] = [front, topic, back, Markup()]
    return notes


def _details(question: InterviewQuestion, turn: int) -> Markup:
    """The calculations and key terms that belong on one card."""
    terms = ", ".join(question.terms_for(turn))
    calculations = bullets(question.calculations_for(turn))
    return html(t"{calculations}<p><b>Key terms:</b> {terms}</p>") if terms else calculations


def _snapshot(run: str) -> Markup:
    """Draw an experiment as SVG, at the first state change after its last fault."""
    trace = run_experiment(run, engine="sim", quiet=True).trace
    faults = [index for index, event in enumerate(trace.events) if event.kind in FAULTS]
    changes = [
        index
        for index, event in enumerate(trace.events)
        if event.kind == "state" and faults and index > faults[-1]
    ]
    end = (changes or faults or [len(trace)])[0] + 1
    state = State(trace.meta.get("servers", ()), trace.meta.get("clients", ()))
    return cluster_svg(state.add_all(trace.events[:end]), "auto", trace)


def _copy(draft: Path, target: Path) -> None:
    """Copy a zip file without its entries' timestamps, so that the output is reproducible."""
    try:
        with zipfile.ZipFile(draft) as old, zipfile.ZipFile(target, "w") as new:
            for name in old.namelist():
                new.writestr(zipfile.ZipInfo(name), old.read(name), zipfile.ZIP_DEFLATED)
    except OSError as error:
        raise ScenarioError(
            f"Cannot write {target}: {error.strerror}. Choose a folder that you can write to."
        ) from error
