"""The interview questions and the short answers as pages, with an anchor for each question."""

import re
import shutil
from functools import cache
from pathlib import Path
from typing import TypedDict

from clusterlab.core.display.markup import html
from clusterlab.core.files.content import load
from clusterlab.experiments import Outcome, known, run_experiment
from clusterlab.interviews.questions import InterviewQuestion, in_topic, questions, topics
from website.paths import QUESTIONS
from website.topics import game_frame, question_links

EXPLAINERS = {
    "leader-crashes": "how-raft-works",
    "random-timeouts": "raft-split-vote",
    "elected-twice": "raft-partition",
    "who-may-lead": "raft-outdated-candidate",
    "uncommitted-entries": "raft-partition",
    "why-a-leader": "paxos-duel",
    "what-is-consensus": "how-paxos-works",
    "two-phases-of-paxos": "how-paxos-works",
    "adopting-a-value": "paxos-adoption",
    "ballot-numbers": "paxos-promise",
    "how-failover-works": "failover-after-a-crash",
    "what-is-split-brain": "how-split-brain-happens",
    "only-two-servers": "failover-with-a-witness",
    "cap": "cap-available",
    "ca-systems": "cap-consistent",
    "always-everything": "cap-consistent",
    "eventually": "cap-available",
    "linearizable": "cap-latency",
    "pacelc": "cap-latency",
}
"""The explainers that show an answer, by question. Others show their experiment's results."""
LEVELS = {
    "a-second-late": "3",
    "charged-twice": "4",
    "lost-from-the-cart": "6",
    "two-of-three": "7",
    "when-committed": "14",
    "byzantine-faults": "20",
}
"""The levels of the game in which the reader can cause what an answer describes."""
SAMPLE = "cache-stampede"
INTRODUCTION = """\
# Questions and answers

These are questions that learners ask, and that interviewers like to ask too. Each has a short \
answer first, in the words of a good candidate.
To test yourself on them, start a mock interview: `clusterlab interview`.
"""


class ShortAnswer(TypedDict):
    """An entry in `short_answers.toml`."""

    lab: str
    question: str
    asked: list[str]
    answer: str


class Subject(TypedDict):
    """A page of short answers."""

    title: str
    questions: dict[str, ShortAnswer]


@cache
def short_answers() -> dict[str, Subject]:
    """Return the pages of short answers, by their names."""
    subjects = load(Path(__file__).with_name("short_answers.toml"), dict[str, Subject])
    return {f"{QUESTIONS}/{name}-faq": subject for name, subject in subjects.items()}


def titles() -> dict[str, str]:
    """Return the title of each topic's page, by the page's name."""
    short = {name: subject["title"] for name, subject in short_answers().items()}
    return short | {f"{QUESTIONS}/{topic}": title for topic, title in topics().items()}


def pages(recordings: Path) -> dict[str, str]:
    """Return the Markdown of the list of all questions and of each topic, by file name."""
    found, index = {}, [INTRODUCTION]
    for page, subject in short_answers().items():
        answers = [
            f"{{#{name}}}\n## {_literal(one['question'])}\n\n"
            f"{_literal(one['answer'])} Learn more in lab {one['lab']}."
            for name, one in subject["questions"].items()
        ]
        found[f"{page}.md"] = "\n\n".join([f"# {subject['title']}", *answers])
        index.append(f"- [{subject['title']}]({page}.md)")
    for topic, title in topics().items():
        answers = [_answer(question, recordings) for question in in_topic(topic)]
        found[f"{QUESTIONS}/{topic}.md"] = "\n\n".join([f"# {title}", *answers])
        index += [f"## {title}", question_links(in_topic(topic))]
    return {**found, f"{QUESTIONS}.md": "\n\n".join(index)}


def _answer(question: InterviewQuestion, recordings: Path) -> str:
    short, *details, probed = map(_literal, question.points)
    parts = [
        f"{{#{question.name}}}\n## {_literal(question.text)}",
        f"{{.short-answer}}\n{short}",
        *details,
        *map(_literal, question.calculation_lines),
        _run(question, recordings),
        f"Cause it yourself: `clusterlab play {level}`"
        if (level := LEVELS.get(question.name))
        else "",
        f"**A common mistake:** {_literal(question.mistake)} Learn more in lab {question.lab}.",
        f"### {_literal(question.probe)}\n\n{probed}",
        *(f"### {_literal(ask)}\n\n{_literal(answer)}" for ask, answer in question.follow_ups),
    ]
    return "\n\n".join(filter(None, parts))


def _literal(text: str) -> str:
    return re.sub(r"[\\`*_<\[\]]", r"\\\g<0>", text)


def _experiment(question: InterviewQuestion) -> str:
    """The experiment that shows the answer. No single experiment shows a whole design."""
    return "" if question.walkthrough or question.name in EXPLAINERS else question.experiment


def _run(question: InterviewQuestion, recordings: Path) -> str:
    if question.name in EXPLAINERS:
        return game_frame(EXPLAINERS[question.name], "../")
    recording = recordings / "experiments" / f"{_experiment(question)}.html"
    return recording.read_text(encoding="utf-8") if recording.exists() else ""


def record(recordings: Path, *, is_sample: bool = False) -> None:
    """Run the questions' experiments, and save the results of those that measure something."""
    folder = recordings / "experiments"
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    names = {SAMPLE} if is_sample else {*map(_experiment, questions().values())} - {""}
    for name in sorted(names):
        outcome = run_experiment(name, engine="sim", quiet=True)
        if not outcome.ok:
            raise SystemExit(f"The experiment {name} failed:\n{outcome.findings}")
        if outcome.figures:
            (folder / f"{name}.html").write_text(_describe(name, outcome), encoding="utf-8")


def _describe(name: str, outcome: Outcome) -> str:
    """Return the experiment's question, its answer and its measurements, as one line of HTML."""
    prediction = known()[name]().prediction
    answer = html(t"<b>{prediction.options[prediction.answer]}</b> {prediction.because}")
    details = html(
        t'<details class="run"><summary>See it in an experiment</summary>'
        t"<p>{prediction.question}</p><p>{answer}</p>"
        t'<div class="table-wrapper">{outcome.table.as_html()}</div>'
        t"<p>These results are from <code>clusterlab run {name}</code>.</p></details>"
    )
    return details.replace("\n", " ")
