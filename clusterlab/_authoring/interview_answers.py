"""Write out the interview questions that a lab names, so that each answer exists only once."""

import re

from clusterlab.core.display.markup import xml
from clusterlab.core.naming.lookup import check_name
from clusterlab.interviews.questions import questions

REFERENCE = re.compile(r"(?m)^\*\*Interview questions:\*\* (.+?)\.?$")
"""A line that names questions of `course/interview_topics/`, separated by commas."""


def write_out(markdown: str) -> str:
    """Replace each line of names with its questions, and fold the answers.

    Raises:
        UnknownName: A name isn't that of a question.
    """

    def folded(line: re.Match[str]) -> str:
        names = enumerate(line[1].split(","), 1)
        return "\n\n".join(_folded(number, name.strip()) for number, name in names)

    return REFERENCE.sub(folded, markdown)


def _folded(number: int, name: str) -> str:
    check_name(name, questions(), "interview question")
    question = questions()[name]
    # The last point answers a follow-up, which is left to the mock interview.
    answer = "\n".join(f"- {_as_markdown(point)}" for point in question.points[:-1])
    if question.experiment:
        answer += f"\n\nRelated experiment: `clusterlab run {question.experiment}`"
    summary = xml(t"<summary>{number}. {question.text}</summary>")
    return f"<details>{summary}\n\n{answer}\n\n</details>"


def _as_markdown(text: str) -> str:
    return re.sub(r"[\\`*_\[<]", r"\\\g<0>", text)
