"""An exam as a backup of a Moodle quiz.

Moodle's files of questions can't hold a quiz's settings, and a new quiz shows the solutions to
each student who finishes. A backup has both the questions and the settings.
"""

import json
from textwrap import shorten
from xml.etree.ElementTree import Element

from clusterlab.core.display.markup import xml
from clusterlab.problems.exams.exam import Exam, Pool
from clusterlab.problems.exams.moodle_bank import CONTEXT, Bank, add_record
from clusterlab.problems.exams.online import add, online_points, printable, xml_file, zip_file

_RELEASE, _VERSION = "4.5", "2024100700"
_FOLDER = "activities/quiz_1"
_TITLE_LENGTH_MAX = 200
_DURING_THE_ATTEMPT = 0x10000
_SECRETS = ("correctness", "marks", "specificfeedback", "generalfeedback", "rightanswer")


def moodle_backup(exam: Exam) -> bytes:
    """Return the file to restore into a course."""
    title = _name(exam.plan.title)
    bank = Bank(exam.code(0))
    activity = Element("activity", id="1", moduleid="1", modulename="quiz", contextid=str(CONTEXT))
    slots = add(_add_quiz(activity, title, exam), "question_instances")
    if exam.plan.instructions:
        bank.add_category("00 Instructions")
        _add_slot(slots, 0, question=bank.add_text("Instructions", exam.plan.instructions))
    for number, item in enumerate(exam.items, 1):
        name = f"{number:02} {_name(item.title)}"
        category = bank.add_category(name)
        if isinstance(item, Pool):
            for variant, problem in enumerate(item.problems, 1):
                bank.add_variant(f"{name}, variant {variant}", item, problem)
            _add_slot(slots, online_points(item), category=category)
        else:
            _add_slot(slots, item.points, question=bank.add_essay(name, item))
    documents = {
        "moodle_backup.xml": _manifest(title),
        "questions.xml": bank.categories,
        "files.xml": bank.files,
        f"{_FOLDER}/quiz.xml": activity,
        f"{_FOLDER}/module.xml": _module(),
        f"{_FOLDER}/inforef.xml": _references(bank),
        f"{_FOLDER}/grades.xml": _gradebook(title, exam),
        f"{_FOLDER}/roles.xml": Element("roles"),
        "roles.xml": Element("roles_definition"),
        "scales.xml": Element("scales_definition"),
        "outcomes.xml": Element("outcomes_definition"),
        "groups.xml": Element("groups"),
    }
    files = {path: xml_file(document) for path, document in documents.items()}
    return zip_file(files | bank.contents)


def _name(title: str) -> str:
    return shorten(xml(t"{printable(title)}"), _TITLE_LENGTH_MAX, placeholder="…")


def _add_quiz(activity: Element, title: str, exam: Exam) -> Element:
    points = sum(map(online_points, exam.items))
    return add_record(
        activity,
        "quiz",
        1,
        name=title,
        intro="",
        timelimit=exam.plan.minutes * 60,
        overduehandling="autosubmit",
        preferredbehaviour="deferredfeedback",
        attempts_number=1,
        questionsperpage=1,
        sumgrades=points,
        grade=points,
        reviewattempt=_DURING_THE_ATTEMPT,
        reviewmaxmarks=_DURING_THE_ATTEMPT,
        **{f"review{secret}": 0 for secret in _SECRETS},
        **dict.fromkeys(("timeopen", "timeclose"), 0),
    )


def _add_slot(slots: Element, points: int, *, question: int = 0, category: int = 0) -> None:
    """Add a page with one question, or with a random question from a category."""
    n = len(slots) + 1
    slot = add_record(slots, "question_instance", n, slot=n, page=n, maxmark=points)
    use = {"usingcontextid": CONTEXT, "component": "mod_quiz", "questionarea": "slot"}
    if question:
        add_record(slot, "question_reference", n, **use, questionbankentryid=question)
        return
    only = {"jointype": 1, "values": [category], "filteroptions": {"includesubcategories": False}}
    where = {
        "questionscontextid": CONTEXT,
        "filtercondition": json.dumps({"filter": {"category": only}}),
    }
    add_record(slot, "question_set_reference", n, **use, **where)


def _module() -> Element:
    """Return the quiz's place in the course, where students can't see it yet."""
    module = Element("module", id="1", version=_VERSION)
    add(module, "modulename", "quiz")
    add(module, "idnumber", "")
    hidden = ("visible", "visibleold")
    for column in ("sectionid", "sectionnumber", "groupingid", "completionexpected", *hidden):
        add(module, column, "0")
    return module


def _gradebook(title: str, exam: Exam) -> Element:
    """Return the quiz's column of the gradebook, which students can't see yet."""
    gradebook = Element("activity_gradebook")
    add_record(
        gradebook,
        "grade_items/grade_item",
        1,
        itemname=title,
        itemtype="mod",
        itemmodule="quiz",
        itemnumber=0,
        idnumber="",
        grademax=sum(map(online_points, exam.items)),
        hidden=1,
        **dict.fromkeys(("categoryid", "scaleid", "outcomeid", "sortorder", "locktime"), 0),
    )
    return gradebook


def _references(bank: Bank) -> Element:
    inforef = Element("inforef")
    categories = add(inforef, "question_categoryref")
    for category in bank.categories:
        add(categories, "question_category/id", category.get("id"))
    return inforef


def _manifest(title: str) -> Element:
    backup = Element("moodle_backup")
    information = add_record(
        backup,
        "information",
        name="moodle.mbz",
        moodle_version=_VERSION,
        moodle_release=_RELEASE,
        backup_version=_VERSION,
        backup_release=_RELEASE,
        original_wwwroot="https://clusterlab.invalid",
        original_site_identifier_hash="clusterlab",
        original_course_fullname=title,
        original_course_shortname=title,
        original_course_id=1,
        original_course_contextid=CONTEXT + 1,
        original_system_contextid=1,
        include_files=1,
        **dict.fromkeys(("backup_date", "original_course_startdate", "mnet_remoteusers"), 0),
    )
    detail = add_record(information, "details/detail", type="activity", format="moodle2", mode=10)
    detail.set("backup_id", "clusterlab")
    add_record(
        information,
        "contents/activities/activity",
        moduleid=1,
        sectionid=0,
        modulename="quiz",
        title=title,
        directory=_FOLDER,
    )
    settings = add(information, "settings")
    for name, value in {"activities": 1, "questionbank": 1, "users": 0}.items():
        add_record(settings, "setting", level="root", name=name, value=value)
    for name, value in {"quiz_1_included": 1, "quiz_1_userinfo": 0}.items():
        add_record(settings, "setting", level="activity", activity="quiz_1", name=name, value=value)
    return backup
