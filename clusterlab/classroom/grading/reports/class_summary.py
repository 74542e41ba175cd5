"""The pages about the whole class, which group the answers by mistake.

The class summary can be shown in a lecture: it has only what the students' own reports say, and
their predictions. The teacher's version of it also has the hidden tests, and the page for marking
adds the names, code and written answers.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from operator import attrgetter

from clusterlab.classroom.grading.grades import ONLY_HIDDEN, Grade, StudentWork
from clusterlab.classroom.grading.reports.mistakes import Group, groups_of
from clusterlab.classroom.grading.reports.pages import (
    FULL_SUMMARY,
    MARKING,
    answer_html,
    comment_html,
    counterexample_html,
)
from clusterlab.classroom.grading.submissions.cells import choices_in
from clusterlab.classroom.grading.tasks.task import Task
from clusterlab.classroom.grading.tasks.written import WrittenTask
from clusterlab.core.display.document import prose_html
from clusterlab.core.display.markup import Markup, html, join_html
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.notebook.questions import find_question, option_texts
from clusterlab.workspace.progress import parse_records

Predictions = dict[str, dict[str, tuple[str, str | None]]]
"""For each question and student: the prediction, and the answer after the run."""


def read_predictions(works: Iterable[StudentWork]) -> Predictions:
    """Each student's predictions, from their notebooks, or else from a progress file."""
    predictions: Predictions = {}
    for work in works:
        chosen: dict[tuple[str, str], str] = {}
        for cells in work.notebooks.values():
            for name, kind, option in choices_in(cells):
                chosen.setdefault((name, kind), option)
        chosen = _recorded_choices(work.progress) | chosen
        for (name, kind), option in chosen.items():
            if kind == "guessed":
                pair = (option, chosen.get((name, "reported")))
                predictions.setdefault(name, {})[work.learner] = pair
    return dict(sorted(predictions.items()))


def _recorded_choices(progress: str) -> dict[tuple[str, str], str]:
    """The last prediction before each run, and the answer after it."""
    chosen: dict[tuple[str, str], str] = {}
    reported: dict[tuple[str, str], str] = {}
    observed = set[str]()
    for record in parse_records(progress):
        name, option = record["name"], record.get("option")
        if record["did"] == "saw":
            observed.add(name)
        elif record["did"] == "reported" and isinstance(record["value"], str):
            reported.setdefault((name, "reported"), record["value"])
        elif record["did"] == "guessed" and isinstance(option, str):
            chosen[name, "reported" if name in observed else "guessed"] = option
            chosen.setdefault((name, "guessed"), option)
    return chosen | reported


def summary_html(
    grades: Sequence[Grade], *, names: bool, hidden_tests: bool = False, root: str = ""
) -> Markup:
    """The body of the class summary.

    Args:
        grades: The grades of the class.
        names: Whether to name the students.
        hidden_tests: Whether to show the hidden tests that answers fail.
        root: The path from this page to the folder of reports.
    """
    parts = []
    for task, groups in _by_task(grades).items():
        if not groups[0].answer.public_outcome:
            continue
        passed = sum(len(group.members) for group in groups if group.has_passed)
        parts.append(html(t"<h2>{task}: {passed} of {len(grades)} passed</h2>"))
        failing = [group for group in groups if not group.has_passed]
        for outcome, group in _by_outcome(failing, hidden_tests=hidden_tests):
            listed = ", ".join(grade.work.name for grade in group.members) if names else ""
            links = html(t"<a href='{root}{MARKING}#{group.key}'>Names and code</a>")
            if outcome.startswith(ONLY_HIDDEN):
                links = html(
                    t"<a href='{FULL_SUMMARY}#{group.key}'>Show the hidden test</a> · {links}"
                )
            example = _example_html(group, outcome, is_private=hidden_tests)
            parts.append(_group_html(group, outcome, html(t"{example}<p>{listed} {links}</p>")))
    return join_html([*parts, *_questions(read_predictions(grade.work for grade in grades))])


def _by_outcome(groups: Sequence[Group], *, hidden_tests: bool) -> list[tuple[str, Group]]:
    """Merge the groups that a summary describes in the same words. The largest come first."""
    merged: dict[str, Group] = {}
    for group in groups:
        is_graded = group.task in group.members[0].tasks
        outcome = (
            group.answer.outcome if hidden_tests and is_graded else group.answer.public_outcome
        )
        merged.setdefault(outcome, group._replace(members=[])).members.extend(group.members)
    return sorted(merged.items(), key=lambda pair: -len(pair[1].members))


def marking_html(grades: Sequence[Grade], tasks: Sequence[Task], marks_file: str) -> Markup:
    """The body of the page that the teacher reads while filling in the file of marks."""
    by_task = _by_task(grades)
    links = (html(t"<a href='#task-{n}'>{task}</a>") for n, task in enumerate(by_task))
    introduction = html(
        t"<p>Enter points and comments in <code>{marks_file}</code>, which has the same "
        t"order, and run the command again. Keep this page private.</p>"
    )
    parts = [introduction, html(t"<p>{join_html(links, ' · ')}</p>")]
    written = {task.name: task for task in tasks if isinstance(task, WrittenTask)}
    for number, (task, groups) in enumerate(by_task.items()):
        parts.append(html(t"<h2 id='task-{number}'>{task}</h2>"))
        if task in written:
            question, model = written[task].question_and_answer()
            parts.append(
                html(t"<pre class='prose'>{question}\n\n<b>Model answer:</b> {model}</pre>")
            )
        parts += map(_group_to_mark, groups)
    return join_html(parts)


def _by_task(grades: Sequence[Grade]) -> Mapping[str, list[Group]]:
    return {task: [*groups] for task, groups in groupby(groups_of(grades), attrgetter("task"))}


def _group_to_mark(group: Group) -> Markup:
    answer = group.answer
    members = join_html(_member_html(group, grade) for grade in group.members)
    if answer.is_written:
        body = (answer_html(answer) if answer.text else Markup()) + members
    else:
        if group.has_passed:
            members = html(t"<details><summary>Names and code</summary>{members}</details>")
        body = _example_html(group, answer.outcome, is_private=True) + members
    return _group_html(group, answer.full_outcome, body)


def _group_html(group: Group, outcome: str, body: Markup) -> Markup:
    title, *remarks = outcome.split("\n")
    count = pluralize(len(group.members), "student")
    heading = html(t"<h3>{count}: {prose_html(title)}</h3>") if title else Markup()
    lines = join_html(html(t"<p>{prose_html(remark)}</p>") for remark in remarks)
    return html(t"<section id='{group.key}'>{heading}{lines}{body}</section>")


def _example_html(group: Group, outcome: str, *, is_private: bool) -> Markup:
    """How one member's answer fails. This is the one with the shortest counterexample."""
    shown = ({**one.tasks, **(one.details if is_private else {})} for one in group.members)
    verdicts = [
        each[group.task] for each in shown if group.task in each and not each[group.task].ok
    ]
    if not verdicts:
        return Markup()
    verdict = min(verdicts, key=lambda one: (one.trace is None, len(one.trace or ())))
    example = verdict.explanation if verdict.trace is not None else verdict.sentence
    is_new = example.rstrip(".") not in outcome and verdict.failure_kind != "hidden test"
    replay = counterexample_html(verdict)
    return (html(t"<p>For example: {prose_html(example)}</p>") if is_new else Markup()) + (
        replay and html(t"<details><summary>Replay the counterexample</summary>{replay}</details>")
    )


def _member_html(group: Group, grade: Grade) -> Markup:
    task, answer = group.task, grade.answers[group.task]
    points = (
        grade.shown(task) if task in grade.blank else f"{grade.points[task]:g} of {answer.worth:g}"
    )
    title = html(t"<b>{grade.work.name}</b>: {points}")
    if answer.is_written or not answer.text:
        return html(t"<div>{title}{comment_html(grade, task)}</div>")
    verdict = grade.details.get(task, grade.tasks.get(task))
    sentence = html(t"<p>{prose_html(verdict.sentence)}</p>") if verdict is not None else Markup()
    body = comment_html(grade, task) + answer_html(answer) + sentence
    return html(t"<details><summary>{title}</summary>{body}</details>")


def _questions(predictions: Predictions) -> Iterator[Markup]:
    if not predictions:
        return
    yield html(
        t"<h2>Predictions</h2><p>Each percentage is a share of the students who answered. "
        t"An arrow leads to their first answers after the run. "
        t"The correct option is in bold.</p>"
    )
    for name, by_student in predictions.items():
        try:
            question = find_question(name)
        except ScenarioError:
            continue  # a question from another version
        before = Counter(first for first, _ in by_student.values())
        after = Counter(last for _, last in by_student.values() if last is not None)
        yield html(t"<h3>{name}: {question.question}</h3><table>")
        for option, text in option_texts(name).items():
            index = question.index_of(option)
            if index is None and not before[option] + after[option]:
                continue
            label = html(t"<b>{text}</b>") if index == question.answer else html(t"{text}")
            if index is None:
                label += html(t" <i>(an option in an earlier version)</i>")
            later = f" → {after[option] / after.total():.0%}" if after else ""
            share = before[option] / before.total()
            color = f"color-mix(in srgb, #0072b2 {60 * share:.0f}%, Canvas)"
            cell = html(t"<td class='n' style='background:{color}'>{share:.0%}{later}</td>")
            yield html(t"<tr><td>{label}</td>{cell}</tr>")
        yield html(t"</table><p>Predictions: {before.total()}.</p>")
