"""Compares the names and IDs of students, which platforms and class lists spell differently."""

import re
import unicodedata
from collections.abc import Sequence

from clusterlab.classroom.grading.submissions.layouts import Student

_PLAIN_LETTERS = str.maketrans("ıøłđ", "iold")
"""Letters that Unicode doesn't decompose into a plain letter and an accent."""
_SPELLED_OUT = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "ø": "oe"})
_ID_LENGTH_MIN = 3
"""A shorter number in a file's name may be that of a lab or of a copy."""
NOT_PART_OF_A_NAME = re.compile(
    r"\d+|v\d+|final|new|neu|lab\d*|homework\d*|hw\d*|assignment\d*|mail|from|von|und|and"
)


def words_in(text: str) -> list[str]:
    """The words in a string, in lowercase and without accents."""
    text = re.sub("['’]", "", text).casefold().translate(_PLAIN_LETTERS)
    letters = (c for c in unicodedata.normalize("NFKD", text) if not unicodedata.combining(c))
    return re.findall(r"[^\W_]+", "".join(letters))


def without_umlauts(word: str) -> str:
    """Normalize the spelling of umlauts, so that `mueller` equals `muller`."""
    return re.sub("([aou])e", r"\1", word)


def is_made_of(text: str, words: frozenset[str]) -> bool:
    """Whether a string is a concatenation of these words, using each word at most once."""
    return not text or any(
        text.startswith(word) and is_made_of(text[len(word) :], words - {word}) for word in words
    )


def ids_in(cell: str) -> set[str]:
    """The IDs that a cell may stand for, as in `#123`, `Participant 123` or `ann@example.org`."""
    text = re.sub(r'^#|^="|"$|(?<=\d)\.0$', "", cell.strip()).casefold()
    moodle = re.fullmatch(r"[^\d\s]+ ?(\d+)", text) if " " in text or "/" in text else None
    return {text, text.partition("@")[0], moodle[1] if moodle else text} - {""}


def without_zeros(value: str) -> str:
    """Normalize an ID. A spreadsheet removes the leading zeros from one that is a number."""
    return re.sub(r"^0+(?=\d+$)", "", value.casefold())


def _ids_of(student: Student) -> set[str]:
    cells = (student.name, *student.other_ids)
    return {without_zeros(value) for cell in cells for value in ids_in(cell)}


def has_id_of(listed: Student, submitter: Student) -> bool:
    """Whether a student from a class list has one of the IDs of a submission's author."""
    return not _ids_of(listed).isdisjoint(map(without_zeros, (submitter.id, *submitter.other_ids)))


def is_author(listed: Student, authors: Sequence[Student], everyone: Sequence[Student]) -> bool:
    """Whether a student from a class list is one of the authors of a submission.

    A similar name is enough, because the list may have other IDs than the platform, unless a
    classmate matches both the name and an ID.
    """
    if any(has_id_of(listed, author) for author in authors):
        return True
    return any(may_be_same(listed, author) for author in authors) and not any(
        has_id_of(listed, other) and may_be_same(Student(listed.name), Student(other.name))
        for other in everyone
    )


def is_same_name(first: str, second: str) -> bool:
    """Whether two names have the same words in any order, as `Ann Lee` and `leeann` do."""
    first_words, second_words = words_in(first), words_in(second)
    if not first_words or len("".join(first_words)) != len("".join(second_words)):
        return False
    return is_made_of("".join(first_words), frozenset(second_words)) or is_made_of(
        "".join(second_words), frozenset(first_words)
    )


def exactness(listed: Student, name: str) -> tuple[bool, ...]:
    """The evidence that a file's name identifies a student from a class list, strongest first.

    The first value says whether it has the full name. All are false unless it has the student's
    full name or ID, and no other name or ID.
    """
    known = [] if listed.name in listed.other_ids else words_in(listed.name)
    words = words_in(name)
    ids = [words_in(value) for cell in listed.other_ids for value in ids_in(cell)]
    # An account such as `dan` says no more than the name does.
    ids = [parts for parts in ids if not is_made_of("".join(parts), frozenset(known))]
    ids = [parts for parts in ids if len("".join(parts)) >= _ID_LENGTH_MIN]
    id_words = {word for parts in ids if set(parts) <= set(words) for word in parts}
    lengths = {len(parts[0]) for parts in ids if "".join(parts).isdigit()}
    has_other_id = not id_words and any(
        word.isdigit() and len(word) in lengths and word not in known for word in words
    )
    rest = [
        w for w in words if w in known or not (w in id_words or NOT_PART_OF_A_NAME.fullmatch(w))
    ]
    spelled_out = unicodedata.normalize("NFC", listed.name).casefold().translate(_SPELLED_OUT)
    has_same_words = bool(rest) and sorted(rest) == sorted(known)
    has_same_letters = has_same_words or is_same_name(" ".join(rest), listed.name)
    has_name = has_same_letters or is_same_name(" ".join(rest), spelled_out)
    has_id = bool(id_words) and (has_name or is_made_of("".join(rest), frozenset(known)))
    evidence = (has_name, has_id, has_same_letters, has_same_words)
    return tuple(value and not has_other_id for value in evidence)


def are_comparable(listed: Student, name: str) -> bool:
    """Whether a class list has a real name for a student, in the same script as another name."""

    def scripts(text: str) -> set[str]:
        return {unicodedata.name(c, "?").split()[0] for c in "".join(words_in(text)) if c.isalpha()}

    is_an_id = listed.name in listed.other_ids or bool(re.search(r"[\d@]", listed.name))
    return not is_an_id and bool(scripts(name)) and scripts(listed.name) == scripts(name)


def may_be_same(listed: Student, submitter: Student) -> bool:
    """Whether a student from a roster has the ID or the name of the author of a submission."""
    if _ids_of(listed) & {without_zeros(submitter.id), without_zeros(submitter.name)}:
        return True
    known = words_in(listed.name)
    submitted_words = words_in(submitter.name)
    names = [w for w in submitted_words if w in known or not NOT_PART_OF_A_NAME.fullmatch(w)]
    folded = [*map(without_umlauts, known)], [*map(without_umlauts, names)]
    return bool(known and names) and any(
        set(words) <= set(other_words) or is_made_of("".join(other_words), frozenset(words))
        for words, other_words in ((known, names), folded)
    )
