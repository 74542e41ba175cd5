"""An exam as a QTI 1.2 package for Canvas: a question group for each part of each problem."""

from decimal import Decimal
from xml.etree.ElementTree import Element

from clusterlab.core.display.markup import Markup, html
from clusterlab.problems.exams.exam import Exam, Pool
from clusterlab.problems.exams.markdown import markdown_html
from clusterlab.problems.exams.online import (
    add,
    as_html,
    common_mistakes,
    image_of,
    online_parts,
    online_points,
    paragraphs,
    printable,
    question,
    spellings,
    statement,
    xml_file,
    zip_file,
)
from clusterlab.problems.exams.plan import OpenQuestion
from clusterlab.problems.problem import TOLERANCE, Part, Problem

_QUIZ, _FIGURES, _RESPONSE = "quiz.xml", "figures", "response1"
# Canvas recognizes these two kinds of feedback by their names.
_ALWAYS, _IF_WRONG = "general_fb", "general_incorrect_fb"
_QUESTION_TYPES = {
    "choice": "multiple_choice_question",
    "selection": "multiple_answers_question",
    "labels": "short_answer_question",
    "integers": "short_answer_question",
    "number": "numerical_question",
}


def canvas_zip(exam: Exam) -> bytes:
    """Return the package to import into a course."""
    name = f"clusterlab_{exam.code(0)}"
    root = Element("questestinterop", xmlns="http://www.imsglobal.org/xsd/ims_qtiasiv1p2")
    assessment = add(root, "assessment", ident=name, title=printable(exam.plan.title))
    _add_metadata(assessment, {"qmd_timelimit": str(exam.plan.minutes), "cc_maxattempts": "1"})
    groups = add(assessment, "section", ident="root_section")
    figures: dict[str, bytes] = {}
    if exam.plan.instructions:
        item = _add_item(groups, f"{name}_0", "Instructions", "text_only_question", 0)
        _add_html(add(item, "presentation"), markdown_html(exam.plan.instructions, as_html))
    for number, entry in enumerate(exam.items, 1):
        if isinstance(entry, Pool):
            figures |= _add_pool(groups, name, number, entry)
        else:
            _add_essay(groups, f"{name}_{number}", f"{number} {printable(entry.title)}", entry)
    # Canvas ignores the settings unless their folder has the assessment's identifier as its name.
    settings = f"{name}/assessment_meta.xml"
    documents = {
        "imsmanifest.xml": _manifest(name, settings, list(figures)),
        _QUIZ: root,
        settings: _settings(name, exam),
    }
    return zip_file({path: xml_file(document) for path, document in documents.items()} | figures)


def _settings(name: str, exam: Exam) -> Element:
    """Return the quiz's settings. Without them, Canvas shows the solutions after each attempt."""
    quiz = Element("quiz", xmlns="http://canvas.instructure.com/xsd/cccv1p0", identifier=name)
    for setting, value in {
        "title": printable(exam.plan.title),
        "hide_results": "always",
        "quiz_type": "assignment",
        "points_possible": str(sum(map(online_points, exam.items))),
        "show_correct_answers": "false",
        "time_limit": str(exam.plan.minutes),
        "allowed_attempts": "1",
        "available": "false",
    }.items():
        add(quiz, setting, value)
    return quiz


def _add_pool(groups: Element, name: str, number: int, pool: Pool) -> dict[str, bytes]:
    """Add a group for each part. Return the files of the figures."""
    images = [image_of(problem.figure) if problem.figure else None for problem in pool.problems]
    for position, points in enumerate(pool.shares[:-1]):
        label = f"{number}{chr(ord('a') + position)}"
        title = f"{label} {pool.title}"
        group = add(groups, "section", ident=f"{name}_{label}", title=title)
        selection = add(group, "selection_ordering/selection")
        add(selection, "selection_number", "1")
        add(selection, "selection_extension/points_per_item", str(points))
        for variant, (problem, image) in enumerate(zip(pool.problems, images, strict=True), 1):
            part, _ = online_parts(pool, problem)[position]
            kind = _QUESTION_TYPES["number" if part.is_one_integer else part.form]
            item = _add_item(group, f"{name}_{label}_{variant}", title, kind, points)
            _fill_item(item, problem, part, position, statement(problem, image, _FIGURES))
    return {f"{_FIGURES}/{image.name}": image.content for image in images if image}


def _add_item(
    parent: Element, ident: str, title: str, kind: str, points: int, **more: str
) -> Element:
    item = add(parent, "item", ident=ident, title=title)
    fields = {"question_type": kind, "points_possible": str(points), **more}
    _add_metadata(add(item, "itemmetadata"), fields)
    return item


def _add_metadata(parent: Element, fields: dict[str, str]) -> None:
    metadata = add(parent, "qtimetadata")
    for label, entry in fields.items():
        field = add(metadata, "qtimetadatafield")
        add(field, "fieldlabel", label)
        add(field, "fieldentry", entry)


def _add_rules(item: Element) -> Element:
    rules = add(item, "resprocessing")
    add(rules, "outcomes/decvar", varname="SCORE", vartype="Decimal", minvalue="0", maxvalue="100")
    return rules


def _add_essay(parent: Element, ident: str, title: str, entry: OpenQuestion) -> None:
    item = _add_item(
        parent, ident, title, "essay_question", entry.points, grading_notes=entry.marking
    )
    presentation = add(item, "presentation")
    _add_html(presentation, markdown_html(entry.question, as_html))
    _add_blank(presentation, "String")
    rules = _add_rules(item)
    add(_add_feedback(item, rules, _ALWAYS, markdown_html(entry.marking, as_html)), "other")
    add(add(rules, "respcondition", **{"continue": "No"}), "conditionvar/other")


def _fill_item(
    item: Element, problem: Problem, part: Part, position: int, situation: Markup
) -> None:
    """Write one part so that it stands alone, because each group draws its own variant."""
    decisions = [
        f"First decide this for yourself: {earlier.prompt} ({' / '.join(earlier.options)})"
        for earlier in problem.parts[:position]
        if earlier.form == "choice" and part.form == "labels"
    ]
    presentation = add(item, "presentation")
    _add_html(presentation, situation + paragraphs([*decisions, question(part)]))
    _add_response(presentation, part)

    rules = _add_rules(item)
    add(_add_feedback(item, rules, _ALWAYS, paragraphs(problem.solution)), "other")
    if part.form == "choice":
        for (option,), misconception in part.mistakes.items():
            ident = _ident(part, option)
            condition = _add_feedback(item, rules, f"{ident}_fb", paragraphs([str(misconception)]))
            add(condition, "varequal", ident, respident=_RESPONSE)
    rule = add(rules, "respcondition", **{"continue": "No"})
    _add_correct_answers(add(rule, "conditionvar"), part)
    add(rule, "setvar", "100", varname="SCORE", action="Set")
    # Canvas gives full points for every typed answer that a rule mentions, even a wrong one.
    if part.form != "choice" and part.mistakes:
        add(_add_feedback(item, rules, _IF_WRONG, paragraphs(common_mistakes(part))), "other")


def _add_html(parent: Element, markup: Markup) -> None:
    add(parent, "material/mattext", html(t"<div>{markup}</div>"), texttype="text/html")


def _ident(part: Part, option: str) -> str:
    return f"option{part.options.index(option) + 1}"


def _add_response(presentation: Element, part: Part) -> None:
    if part.form in ("choice", "selection"):
        cardinality = "Single" if part.form == "choice" else "Multiple"
        response = add(presentation, "response_lid", ident=_RESPONSE, rcardinality=cardinality)
        choices = add(response, "render_choice")
        for option in part.options:
            label = add(choices, "response_label", ident=_ident(part, option))
            add(label, "material/mattext", option, texttype="text/plain")
    else:
        _add_blank(
            presentation, "Decimal" if part.form == "number" or part.is_one_integer else "String"
        )


def _add_blank(presentation: Element, kind: str) -> None:
    response = add(presentation, "response_str", ident=_RESPONSE, rcardinality="Single")
    add(add(response, "render_fib", fibtype=kind), "response_label", ident="answer1")


def _add_feedback(item: Element, rules: Element, ident: str, markup: Markup) -> Element:
    """Add feedback and the rule that shows it. Return the rule's empty condition."""
    _add_html(add(add(item, "itemfeedback", ident=ident), "flow_mat"), markup)
    rule = add(rules, "respcondition", **{"continue": "Yes"})
    condition = add(rule, "conditionvar")
    add(rule, "displayfeedback", feedbacktype="Response", linkrefid=ident)
    return condition


def _add_correct_answers(condition: Element, part: Part) -> None:
    correct = part.accepted[0]
    match part.form:
        case "choice":
            add(condition, "varequal", _ident(part, correct[0]), respident=_RESPONSE)
        case "selection":
            every = add(condition, "and")
            for option in part.options:
                test = "varequal" if option in correct else "not/varequal"
                add(every, test, _ident(part, option), respident=_RESPONSE)
        case _ if part.form == "number" or part.is_one_integer:
            exact, margin = (
                Decimal(correct[0]),
                Decimal(str(0 if part.is_one_integer else TOLERANCE)),
            )
            either = add(condition, "or")
            add(either, "varequal", str(exact), respident=_RESPONSE)
            between = add(either, "and")
            add(between, "vargte", str(exact - margin), respident=_RESPONSE)
            add(between, "varlte", str(exact + margin), respident=_RESPONSE)
        case _:  # Canvas reads these as alternatives, and New Quizzes ignores them inside an <or>
            for typed in spellings(part.accepted):
                add(condition, "varequal", typed, respident=_RESPONSE, case="No")


def _manifest(name: str, settings: str, figures: list[str]) -> Element:
    namespace = "http://www.imsglobal.org/xsd/imscp_v1p1"
    manifest = Element("manifest", xmlns=namespace, identifier=f"{name}_manifest")
    add(manifest, "organizations")
    resources = add(manifest, "resources")
    quiz = add(resources, "resource", identifier=name, type="imsqti_xmlv1p2", href=_QUIZ)
    for path in (_QUIZ, *figures):
        add(quiz, "file", href=path)
    add(quiz, "dependency", identifierref=f"{name}_settings")
    kind = "associatedcontent/imscc_xmlv1p1/learning-application-resource"
    resource = add(resources, "resource", identifier=f"{name}_settings", type=kind, href=settings)
    add(resource, "file", href=settings)
    return manifest
