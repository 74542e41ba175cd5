"""Every citation names exactly one entry of docs/bibliography.md, and every entry is cited.

A citation is a list of authors and a year, with an optional title before or after the year, as in
the cases of `FORMS`. Only surnames count, and a cited title may be any part of the entry's title.
An entry lists all its authors if a citation does, so that the co-authors can be compared.

These aren't recognized, and so aren't checked: a citation without a year, a year that other words
separate from the authors ("Gray described it in 1978"), a title before the year that has no quotes
or italics, and titles in curly quotes. Only Python, JavaScript, TOML, Markdown and notebooks are
read. Section numbers and links aren't checked.
"""

import calendar
import json
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache

import pytest

from tools.wording import CHECKED, ROOT, _files

PAGE = "docs/bibliography.md"
YEAR = r"(?:19\d\d|20[0-2]\d)(?![\w-])"
NAME = r"(?:[A-Z][^\W\d_]*(?:['-][^\W\d_]+)?|etcd)"
AUTHORS = rf"(?P<authors>{NAME}(?: et al\.|(?:, {NAME})* and (?:van |{NAME} )?{NAME})?)"
QUOTED = r'"[^"]{3,150}"|\[?\*[^*]{3,150}\*'
BARE = rf"(?!Figure|Theorem|{NAME} {YEAR})[A-Z][^,;\"(|§]+"
CITATION = re.compile(
    rf"(?<![\w'-]){AUTHORS}"
    rf"(?:, (?P<before>{QUOTED})(?: \([^()]+\))?,? \(?(?:[A-Z]\w+,? )?|,? \(?)"  # title and venue
    rf"(?P<year>{YEAR})(?(before)|(?:, (?P<after>{QUOTED}|{BARE}))?)"
)
SEPARATOR = re.compile(r", | and | et ")
NOT_AUTHORS = {*calendar.month_name, "Spring", "In", "Jepsen's"}
"""Capitalized words that come before a year in ordinary text."""

ENTRY = re.compile(
    rf"- (?P<authors>.+?) (?P<year>{YEAR}), "
    r"(?:\[(?P<linked>.+)\]\(https?://[^\s()]+\)|\*(?P<plain>.+)\*) \((?P<mark>[^()]+)\)"
)


@dataclass(frozen=True)
class Work:
    """A work, as an entry or a citation describes it."""

    authors: str
    year: str
    title: str

    @property
    def surnames(self) -> list[str]:
        """The last word of each name. "Lee et al." gives `["Lee", "al."]`."""
        return [name.split()[-1] for name in SEPARATOR.split(self.authors)]

    def names(self, entry: "Work") -> bool:
        """Whether this citation can refer to `entry`."""
        if self.year != entry.year:
            return False
        listed = entry.surnames
        shortened = [listed[0], "al."] if len(listed) > 2 else listed
        return self.surnames in (listed, shortened) and _words(self.title) in _words(entry.title)


def _words(title: str) -> str:
    return " ".join(re.findall(r"[^\W_]+", title.casefold()))


def citations_in(text: str) -> Iterator[Work]:
    """Yield the citations in a text, which may be wrapped in comments or adjacent strings."""
    text = re.sub(r' ?"\n *"| ?\\?\n *(?:# |// )?', " ", text).replace('\\"', '"')
    for match in CITATION.finditer(text):
        if match["authors"] not in NOT_AUTHORS:
            yield Work(match["authors"], match["year"], match["before"] or match["after"] or "")


@cache
def citations() -> list[tuple[str, Work]]:
    """Every citation in the project, with the name of its file."""
    found = []
    for name in _files((*CHECKED, "tests/course/planted_bugs")):
        if name == PAGE or name.startswith("clusterlab/views/bundles"):
            continue
        text = (ROOT / name).read_text(encoding="utf-8")
        if name.endswith(".ipynb"):
            text = "\n\n".join("".join(cell["source"]) for cell in json.loads(text)["cells"])
        # Most paragraphs have no year, and skipping them makes this several times faster.
        for paragraph in filter(re.compile(YEAR).search, text.split("\n\n")):
            found += [(name, citation) for citation in citations_in(paragraph)]
    return found


@cache
def entries() -> list[tuple[Work, str]]:
    """The entries of the bibliography, each with its mark."""
    found = []
    for line in (ROOT / PAGE).read_text(encoding="utf-8").split("## Works")[1].strip().splitlines():
        match = ENTRY.fullmatch(line)
        assert match, f"Write this line of {PAGE} as `- Authors year, [Title](link) (mark)`: {line}"
        work = Work(match["authors"], match["year"], match["linked"] or match["plain"])
        found.append((work, match["mark"]))
    return found


def problem(citation: Work) -> str | None:
    """Say what to do about a citation, unless it names exactly one entry."""
    matching = [entry.title for entry, _ in entries() if citation.names(entry)]
    cited = f"{citation.authors} {citation.year} {citation.title}".strip()
    if not matching:
        return (
            f"{cited} matches no entry. Correct its authors, year or title, or add the work to "
            f"{PAGE}. If it isn't a citation, reword it or add the name to NOT_AUTHORS."
        )
    if len(matching) > 1:
        return f"{cited} is ambiguous. Add one of these titles after the year: {matching}"
    return None


def test_every_citation_names_exactly_one_entry() -> None:
    found = [f"{name}: {text}" for name, citation in citations() if (text := problem(citation))]
    assert not found, "\n".join(found)


def test_every_entry_is_cited() -> None:
    cited = {citation for _, citation in citations()}
    unused = [entry for entry, _ in entries() if not any(work.names(entry) for work in cited)]
    assert not unused, f"Nothing cites these works with a year. Remove them from {PAGE}: {unused}"


def test_every_entry_has_a_mark_from_the_key() -> None:
    key = re.findall(r"(?m)^\| \((.+?)\) \|", (ROOT / PAGE).read_text(encoding="utf-8"))
    unknown = [(entry, mark) for entry, mark in entries() if mark not in key]
    assert not unknown, f"Give these entries of {PAGE} one of the marks {key}: {unknown}"


def test_the_entries_are_sorted() -> None:
    keys = [(SEPARATOR.split(entry.authors.lower())[0], entry.year) for entry, _ in entries()]
    assert keys == sorted(keys), f"Sort {PAGE} by first author, and then by year."


RAFT = "In Search of an Understandable Consensus Algorithm"
FORMS = [
    "Lamport 1998",
    "as Ongaro and Ousterhout (2014) show",
    "(DeCandia et al., 2007, section 4.4)",
    "Attiya, Bar-Noy and Dolev 1995",
    "Attiya et al. 1995, Figure 2",
    "van Renesse and Schneider 2004",
    'Source: Lamport, "Paxos Made Simple" (2001).',
    f'Diego Ongaro and John Ousterhout, "{RAFT}", 2014',
    'Castro and Liskov, "Practical Byzantine Fault Tolerance", OSDI 1999',
    'Lee et al., "Implementing Linearizability" (RIFL), 2015',
    "- Lamport 2001, *Paxos Made Simple*.",
    "- Lamport 2001, [*Paxos Made Simple*](https://example.org).",
    'source = "Lamport 2001, Paxos Made Simple, §2.2"',
    'Gray and\n    Cheriton, "Leases: An Efficient\n    Fault-Tolerant Mechanism" (1989)',
    "# Gray and\n    # Cheriton 1989",
    '"Gray and "\n    "Cheriton 1989"',
    "Gray and \\\n  Cheriton 1989",
]


@pytest.mark.parametrize("text", FORMS)
def test_each_form_is_recognized_and_fails_with_a_wrong_year(text: str) -> None:
    (correct,) = citations_in(text)
    assert problem(correct) is None
    (wrong,) = citations_in(text.replace(correct.year, "1950"))
    assert "matches no entry" in (problem(wrong) or "")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("Lampert 1998", "matches no entry"),
        ('Weimer, "October 21 post-incident analysis" (2018)', "matches no entry"),
        ("Gray and Lamport 1989", "matches no entry"),
        ("Cheriton and Gray 1989", "matches no entry"),
        ("Gray 1989", "matches no entry"),
        ("Gray et al. 1989", "matches no entry"),
        ("Attiya, Bar-Noy and Lynch 1995", "matches no entry"),
        ("Attiya and Dolev 1995", "matches no entry"),
        ('Lamport, "Paxos Made Simple" (1998)', "matches no entry"),
        ("Lamport 2001, *Paxos Made Easy*", "matches no entry"),
        ("Lamport 2001, Paxos Made Easy", "matches no entry"),
        (f"Ongaro 2014, *{RAFT}*", "matches no entry"),
        ("Shapiro et al. 2011", "is ambiguous"),
    ],
)
def test_wrong_authors_and_titles_fail(text: str, message: str) -> None:
    (citation,) = citations_in(text)
    assert message in (problem(citation) or "")


def test_a_list_has_several_citations_and_a_date_has_none() -> None:
    text = "In 2018, and on October 21, 2018 (Fidge 1988, Mattern 1989), `run(2000)`. March 2022."
    assert list(citations_in(text)) == [Work("Fidge", "1988", ""), Work("Mattern", "1989", "")]
