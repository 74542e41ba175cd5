"""Check one answer that a student wrote on paper: `clusterlab exam FOLDER --check`."""

import re
from collections.abc import Callable, Sequence
from pathlib import Path

from clusterlab.core.errors import ScenarioError
from clusterlab.problems.exams.exam import Pool
from clusterlab.problems.exams.folder import read_exam
from clusterlab.problems.practice import feedback


def check_answer(
    folder: Path, words: Sequence[str], on_progress: Callable[[int], None]
) -> tuple[bool, str]:
    """Return whether an answer is correct, and the verdict as text.

    `words` are the variant, the problem with the letter of its part, and the answer.

    Raises:
        ScenarioError: There is no such part, or the answer is unreadable.
    """
    request = re.fullmatch(
        r"(\d{1,4}) (\d{1,4})\(?([a-z]?)\)? (.+)", " ".join(words), re.IGNORECASE | re.DOTALL
    )
    if request is None:
        raise ScenarioError(
            "Give the variant, the problem and the answer, as in --check 2 7b A C D"
        )
    variant, number, letter = int(request[1]) - 1, int(request[2]), request[3].lower()
    exam = read_exam(folder, variant, on_progress)
    if not 1 <= number <= len(exam.items):
        raise ScenarioError(f"This exam has the problems 1 to {len(exam.items)}.")
    if not isinstance(pool := exam.items[number - 1], Pool):
        raise ScenarioError(f"Problem {number} is an open question. Its key has a marking scheme.")
    parts = dict(zip("abc", pool.problems[variant].parts, strict=False))
    if (part := parts.get(letter or ("a" if len(parts) == 1 else ""))) is None:
        raise ScenarioError(f"Name a part: {' or '.join(f'{number}{name}' for name in parts)}.")
    answer = part.parse(request[4])
    heading = f"Variant {variant + 1}, code {exam.code(variant)}, problem {number}{letter}"
    return part.is_correct(answer), f"{heading}: {pool.title}\n{feedback(part, answer)}"
