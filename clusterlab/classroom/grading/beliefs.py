"""The class summary: predictions, results per exercise, and mistakes that several students made.

The predictions come from the `progress.jsonl` files that students submit.
"""

import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from hashlib import sha256
from html import escape
from typing import Any

from clusterlab.classroom.grading.reports import Grade
from clusterlab.core.errors import ScenarioError
from clusterlab.notebook.questions import find_question, option_texts
from clusterlab.workspace.progress import done_in

Guesses = dict[str, dict[str, tuple[str, str | None]]]
"""For each question and student: the prediction, and the answer after the run."""


def passed_exercises(text: str) -> set[str]:
    """The exercises that a progress file lists as passed."""
    return {record["name"] for record in done_in(text) if record["did"] == "passed"}


def guesses(records: Mapping[str, str]) -> Guesses:
    """Each student's predictions, read from their progress files."""
    found: Guesses = {}
    for learner, text in records.items():
        saw = set[str]()
        reported: dict[str, str] = {}
        for done in done_in(text):
            name, value = done["name"], done.get("option")
            if done["did"] == "saw":
                saw.add(name)
            elif done["did"] == "reported" and isinstance(done["value"], str):
                reported.setdefault(name, done["value"])
            elif done["did"] == "guessed" and isinstance(value, str):
                mine = found.setdefault(name, {})
                first = mine[learner][0] if learner in mine else value
                mine[learner] = (value, None) if name not in saw else (first, value)
        for name, answer in reported.items():
            if learner in found.get(name, {}):
                found[name][learner] = (found[name][learner][0], answer)
    return dict(sorted(found.items()))


def page(grades: Sequence[Grade], records: Mapping[str, str], *, names: bool) -> str:
    """The body of the page. If `names` is false, the rows are anonymous."""
    if not names:  # alphabetical order would reveal the students' identities
        grades = sorted(
            grades, key=lambda one: (-one.total, sha256(one.work.learner.encode()).digest())
        )
    return "".join(
        [*_questions(guesses(records)), *_tasks(grades, names=names), *_mistakes(grades)]
    )


def _questions(found: Guesses) -> Iterable[str]:
    if not found:
        yield (
            "<p>Nobody submitted a <code>progress.jsonl</code>. This file is in the folder of a "
            "student's labs, and records their predictions.</p>"
        )
        return
    yield "<h2>Predictions</h2><p>Each percentage is a share of the students who answered. "
    yield "An arrow leads to their first answers after the run. "
    yield "The correct option is in bold.</p>"
    for name, mine in found.items():
        try:
            question = find_question(name)
        except ScenarioError:
            continue  # a question from another version
        before = Counter(first for first, _ in mine.values())
        after = Counter(last for _, last in mine.values() if last is not None)
        yield f"<h3>{escape(name)}: {escape(question.question)}</h3><table>"
        for option, text in option_texts(name).items():
            index = question.index_of(option)
            if index is None and not before[option] + after[option]:
                continue
            told = f"<b>{escape(text)}</b>" if index == question.answer else escape(text)
            if index is None:
                told += " <i>(an option in an earlier version)</i>"
            later = f" → {after[option] / after.total():.0%}" if after else ""
            share = before[option] / before.total()
            yield f"<tr><td>{told}</td>{_cell(share, f'{share:.0%}{later}')}</tr>"
        yield f"</table><p>Predictions: {before.total()}.</p>"


def _tasks(grades: Sequence[Grade], *, names: bool) -> Iterable[str]:
    tasks = list(grades[0].points) if grades else []
    if not tasks:
        return
    yield "<h2>Exercises</h2><table><tr><th></th>"
    yield "".join(f"<th>{escape(name)}</th>" for name in tasks) + "</tr><tr><th>passed</th>"
    for name in tasks:
        begun = [one.tasks[name] for one in grades if name in one.tasks]
        passed = sum(found.ok for found in begun)
        yield _cell(passed / max(1, len(begun)), f"{passed} of {len(begun)} who attempted it")
    yield "</tr>"
    for one in grades:
        yield f"<tr><td>{escape(one.work.learner) if names else ''}</td>"
        for name in tasks:
            found = one.tasks.get(name)
            yield (
                "<td class='n'>–</td>" if found is None else _cell(found.ok, "✓" if found else "✗")
            )
        yield "</tr>"
    yield "</table>"


def _mistakes(grades: Sequence[Grade]) -> Iterable[str]:
    """The mistakes that several students made, as a table."""
    made: Counter[tuple[str, str]] = Counter(
        (name, found.mistake)
        for one in grades
        for name, found in one.tasks.items()
        if found.mistake
    )
    shared = [(count, *one) for one, count in made.items() if count > 1]
    if shared:
        yield "<h2>Misconceptions</h2><table>"
        for count, name, says in sorted(shared, key=lambda one: (-one[0], one[1:])):
            yield f"<tr>{_cell(count / len(grades), str(count))}<td>{escape(name)}</td>"
            told = re.sub("`([^`]+)`", r"<code>\1</code>", escape(says))
            yield f"<td>{told}</td></tr>"
        yield "</table>"


def _cell(share: Any, text: str) -> str:
    color = f"color-mix(in srgb, #0072b2 {100 * float(share) * 0.6:.0f}%, Canvas)"
    return f"<td class='n' style='background:{color}'>{escape(text)}</td>"
