"""The question bank of a Moodle backup: a category for each problem, with all its variants."""

from hashlib import sha1
from itertools import count
from xml.etree.ElementTree import Element

from clusterlab.core.display.markup import html, join_html
from clusterlab.problems.exams.exam import Pool
from clusterlab.problems.exams.markdown import markdown_html
from clusterlab.problems.exams.moodle_fields import Field, field_of
from clusterlab.problems.exams.online import (
    Image,
    add,
    as_html,
    common_mistakes,
    image_of,
    online_parts,
    online_points,
    paragraphs,
    question,
    statement,
)
from clusterlab.problems.exams.plan import OpenQuestion
from clusterlab.problems.problem import Problem

CONTEXT = 2
"""The ID of the quiz's context. Restoring a backup replaces every ID."""
_ACTIVITY_LEVEL, _HTML, _VERTICAL, _NO_UNITS = 70, 1, 1, 3


def add_record(
    parent: Element, path: str, ident: int | None = None, /, **columns: object
) -> Element:
    """Append a row of one of Moodle's tables. The columns that it lacks get their defaults."""
    record = add(parent, path) if ident is None else add(parent, path, id=str(ident))
    for column, value in columns.items():
        add(record, column, str(value))
    return record


def _rich(**columns: str) -> dict[str, object]:
    """Return columns of HTML, each with the column that states its format."""
    return {**columns, **{f"{column}format": _HTML for column in columns}}


class Bank:
    """Categories, questions and their figures. A question's ID is also that of its entry."""

    def __init__(self, code: str) -> None:
        self.categories = Element("question_categories")
        self.files = Element("files")
        self.contents: dict[str, bytes] = {}
        self._code = code
        self._ids = count(1)
        self._top = 0
        self._top = self.add_category("top")

    def add_category(self, name: str) -> int:
        """Start the category that the next questions go into. Return its ID."""
        ident = next(self._ids)
        category = add_record(
            self.categories,
            "question_category",
            ident,
            name=name,
            contextid=CONTEXT,
            contextlevel=_ACTIVITY_LEVEL,
            contextinstanceid=1,
            stamp=f"clusterlab+{self._code}+{ident}",
            parent=self._top,
            **_rich(info=""),
        )
        self._entries = add(category, "question_bank_entries")
        return ident

    def add_text(self, name: str, markdown: str) -> int:
        """Add a text that asks nothing. Return its ID."""
        return self._add_question("description", name, markdown_html(markdown, as_html), 0)[0]

    def add_essay(self, name: str, item: OpenQuestion) -> int:
        """Add a question that the teacher marks. Return its ID."""
        markup, marking = (markdown_html(text, as_html) for text in (item.question, item.marking))
        ident, options = self._add_question("essay", name, markup, item.points)
        texts = _rich(graderinfo=marking, responsetemplate="")
        add_record(options, "essay", ident, responseformat="editor", **texts)
        return ident

    def add_variant(self, name: str, pool: Pool, problem: Problem) -> None:
        """Add a Cloze question, and each of its fields as a question of its own."""
        image = image_of(problem.figure) if problem.figure else None
        parts = online_parts(pool, problem)
        markup = statement(problem, image, "@@PLUGINFILE@@") + join_html(
            html(t"{paragraphs([question(part)])}<div>{{#{number}}}</div>")
            for number, (part, _) in enumerate(parts, 1)
        )
        # Moodle has feedback for each checkbox, but none for a combination of them.
        mistakes = (line for p, _ in parts if p.form == "selection" for line in common_mistakes(p))
        feedback = paragraphs([*problem.solution, *mistakes])
        ident, options = self._add_question(
            "multianswer", name, markup, online_points(pool), feedback
        )
        fields = (self._add_field(name, field_of(*part), ident) for part in parts)
        add_record(options, "multianswer", ident, sequence=",".join(map(str, fields)))
        if image:
            self._add_image(image, ident)

    def _add_field(self, name: str, field: Field, parent: int) -> int:
        kind = "multichoice" if field.kind.startswith("MULTI") else field.kind.lower()
        ident, options = self._add_question(kind, name, field.source(), field.points, "", parent)
        alternatives = {next(self._ids): alternative for alternative in field.alternatives}
        answers = add(options, "answers")
        for answer, alternative in alternatives.items():
            add_record(
                answers,
                "answer",
                answer,
                answertext=alternative.text,
                answerformat=int(kind == "multichoice"),
                fraction=f"{field.fraction(alternative):.7f}",
                **_rich(feedback=alternative.feedback),
            )
        if kind == "multichoice":
            add_record(
                options,
                kind,
                ident,
                layout=_VERTICAL,
                single=int(field.kind != "MULTIRESPONSE"),
                shuffleanswers=0,
                answernumbering=0,
                **_rich(correctfeedback="", partiallycorrectfeedback="", incorrectfeedback=""),
            )
        elif kind == "numerical":
            add_record(options, "numerical_options/numerical_option", ident, showunits=_NO_UNITS)
            records = add(options, "numerical_records")
            for answer, each in alternatives.items():
                add_record(
                    records, "numerical_record", answer, answer=answer, tolerance=each.tolerance
                )
        else:
            add_record(options, kind, ident, usecase=0)
        return ident

    def _add_question(
        self, kind: str, name: str, markup: str, points: int, feedback: str = "", parent: int = 0
    ) -> tuple[int, Element]:
        """Return the new question's ID, and the element for the options of its kind."""
        ident = next(self._ids)
        entry = add_record(self._entries, "question_bank_entry", ident, ownerid=0)
        path = "question_version/question_versions"
        version = add_record(entry, path, ident, version=1, status="ready")
        record = add_record(
            version,
            "questions/question",
            ident,
            parent=parent,
            name=name,
            **_rich(questiontext=markup, generalfeedback=feedback),
            defaultmark=points,
            penalty=0,
            qtype=kind,
            length=int(kind != "description"),
            stamp=f"clusterlab+{self._code}+{ident}",
            createdby=0,
            modifiedby=0,
        )
        return ident, add(record, f"plugin_qtype_{kind}_question")

    def _add_image(self, image: Image, owner: int) -> None:
        digest = sha1(image.content, usedforsecurity=False).hexdigest()
        self.contents[f"files/{digest[:2]}/{digest}"] = image.content
        add_record(
            self.files,
            "file",
            owner,
            contenthash=digest,
            contextid=CONTEXT,
            component="question",
            filearea="questiontext",
            itemid=owner,
            filepath="/",
            filename=image.name,
            filesize=len(image.content),
            mimetype="image/svg+xml",
            **dict.fromkeys(("userid", "timecreated", "timemodified", "sortorder"), 0),
            **dict.fromkeys(("source", "author", "license"), ""),
        )
