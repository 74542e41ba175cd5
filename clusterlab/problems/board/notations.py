"""Read the state in a row: a Raft log, or a Paxos acceptor's promise and vote."""

import re
from collections.abc import Sequence
from dataclasses import replace

from clusterlab.core.errors import ScenarioError
from clusterlab.problems.board.grammar import read_rows
from clusterlab.problems.board.raft_history import malformation
from clusterlab.problems.board.rows import (
    BLANK,
    TERM_MAX,
    Layout,
    Notation,
    Row,
    is_counting,
)
from clusterlab.protocols.raft.safe_entries import Log

# --- Raft ---

ENTRIES_MAX = 15
_TITLE = re.compile(
    r"(?i)(?:raft )?(?:logs?|terms|entries)(?:[ (]+(?:terms?|entr(?:y|ies)|of|each|only)\)?)*"
)
_INDEXES = re.compile(
    r"(?i)(?:(?:log|index(?:es)?|indices|idx|i|entry|slot|pos(?:ition)?|row|col(?:umn)?|no|nr|number)"
    r"(?![a-z])|[^a-z])+"
)
_PAIRS = re.compile(r"(?:\w+ *= *)?\[?(?:\(\d+, *\d+\)[,\s]*){2,}\]?\s*")
"""These may be several logs, or a single one with an index beside each term."""
_COMMAND = r"(?![tT](?:erm)?=?\d)[A-Za-z](?:[\w=←+]|<-)*"
_ENTRY = re.compile(
    rf"[(<⟨\[](\d+)(?:, *(\d+))?(?:[,:] *({_COMMAND}))?[)>⟩\]]"
    rf"|(\d+)(?:[.:](\d+))?(?::({_COMMAND}))?(?![^\s,|])"
)
"""One or two numbers, and perhaps a command, as in `(2, 1)`, `1.2`, `1:x←3` or `<2,1,add>`."""


def _is_log_header(text: str) -> bool:
    numbers = [*map(int, re.findall("[0-9]+", text))]
    return bool(_TITLE.fullmatch(text) or (is_counting(numbers) and _INDEXES.fullmatch(text)))


def _may_be_numbered_logs(rows: list[list[int]], layout: Layout, _header: str) -> bool:
    """Logs that can occur hardly ever all start differently, so refusing them costs little."""
    firsts = [row[0] for row in rows]
    if layout == "table":
        return True
    if not any(row[1:] for row in rows):
        return False
    if layout == "lines":
        logs = [tuple(row) for row in rows]
        return is_counting(sorted(firsts)) or bool(malformation([""] * len(rows), logs))
    decreases = any(row[1] < row[0] for row in rows if row[1:])
    are_row_numbers = is_counting(firsts) and firsts[0] <= 1
    return are_row_numbers and (decreases or (layout == "list" and len(rows) > 2))


RAFT = Notation(
    noun="server",
    state="log",
    letter="n",
    form="Give each server a line with only the term of each entry, separated by spaces, as in "
    "“S1: 1 1 2”, “S2 (down): 1 1” or “S3: -”.",
    keyword=re.compile(rf"(?i){BLANK}|t\d+\b(?! *:)"),
    is_header=_is_log_header,
    may_be_numbered=_may_be_numbered_logs,
)


def read_logs(given: Sequence[object]) -> tuple[list[Row], list[Log], list[str]]:
    """Return the rows, their logs, and remarks on what was added or left out."""
    if isinstance(text := given[0], str) and _PAIRS.fullmatch(text):
        raise RAFT.refusal(text)
    header, rows = read_rows(given, RAFT)
    if rows[1:] and all(re.fullmatch(r"\(\d+, *\d+\)", row.state) for row in rows):
        raise RAFT.refusal(rows[0].line, "That may be a log, or only its last index and term.")
    terms, remarks = _terms_only(rows)
    logs = [*map(_log, terms)]
    _refuse_gaps(rows)
    indexes = re.findall("[0-9]+", header)
    for row, log in zip(rows, logs, strict=True):
        if indexes and len(log) > len(indexes):
            raise RAFT.refusal(row.line, "It has more entries than the header has indexes.")
        if max(map(len, logs)) == 1 and row.state.isdigit() and log[0] > 10 and not indexes:
            raise RAFT.refusal(row.line, f"If that is a single term, write “t{log[0]}”.")
    if indexes and indexes[0] != "1":
        remarks.append(f"The board counts from 1, so your index {indexes[0]} is its entry 1.")
    if (leaders := [row for row in rows if row.role == "leader"])[1:]:
        raise RAFT.refusal(leaders[1].line, "Only one server can be marked as the current leader.")
    if len(rows) == 1:  # a single log can occur if it can occur beside empty ones
        remarks.append("You gave one log, so the board has added two empty ones.")
        names = [name for name in ("n2", "n3", "n4") if name != rows[0].name]
        rows, logs = [*rows, *(Row(name=name) for name in names[:2])], [*logs, (), ()]
    return rows, logs, remarks


def _terms_only(rows: list[Row]) -> tuple[list[Row], list[str]]:
    """Reduce entries with an index or a command to their terms, and say how they were read."""
    logs = []
    for row in rows:
        text = re.sub(r"^\[(?=[\[(<])(.*[\])>])\]$", r"\1", row.state)
        if not re.fullmatch(rf"(?i)(?:[\s,|]|\[\]|{BLANK})*", _ENTRY.sub("", text)) or re.search(
            rf"(?i)(?:^|[\s,|]){BLANK}.*\d", text
        ):
            return rows, []
        found = _ENTRY.findall(text)
        logs.append([(a or d, b or e, c or f) for a, b, c, d, e, f in found])
    shapes = {(bool(second), bool(command)) for log in logs for _, second, command in log}
    if len(shapes) != 1 or shapes == {(False, False)} or max(map(len, logs)) < 2:
        return rows, []
    ((is_pair, has_commands),) = shapes
    is_index = [all(e[c] == str(n) for log in logs for n, e in enumerate(log, 1)) for c in (0, 1)]
    if any(is_index) != is_pair:
        line = max(rows, key=lambda row: len(row.state)).line
        raise RAFT.refusal(line, "It isn't clear which numbers are terms, and which are indexes.")
    column, commands = int(is_index[0]), dict[tuple[int, str], str]()
    for row, log in zip(rows, logs, strict=True):
        for index, entry in enumerate(log, 1):
            if commands.setdefault((index, entry[column]), entry[2]) != entry[2]:
                raise RAFT.refusal(
                    row.line,
                    f"Entry {index} has the same term as on another server, but another command, "
                    "which violates Log Matching.",
                )
    fields = [("term", "index"), ("index", "term")][column][: 1 + is_pair]
    form = ", ".join((*fields, "command") if has_commands else fields)
    states = (" ".join(f"t{entry[column]}" for entry in log) for log in logs)
    terms = [replace(row, state=state) for row, state in zip(rows, states, strict=True)]
    return terms, [f"Each entry was read as ({form})."]


def _refuse_gaps(rows: Sequence[Row]) -> None:
    """Refuse a row that has only spaces in a column where another row has an entry."""
    columns = [
        (start + entry.start(), start + entry.end())
        for row in rows
        if (start := row.line.rfind(row.state)) >= 0
        for entry in re.finditer(r"\d+", row.state)
    ]
    for row in rows:
        for gap in re.finditer(r" {3,}(?=[tT]?\d)", row.line):
            if any(gap.start() < start and end < gap.end() for start, end in columns):
                raise RAFT.refusal(row.line, "It seems to skip an index, but a log has no gaps.")


def _log(row: Row) -> Log:
    text = re.sub(r"(?i)^(?:[._]|'s )?log\s*[:=]?\s*", "", row.state)
    if re.fullmatch(r"(?:[\[(]\s*\w*\s*[\])][\s,]*){2,}", text):  # a box for each entry
        text = " ".join(box.strip() or "_" for box in re.findall(r"[\[(](.*?)[\])]", text))
    elif inside := re.fullmatch(r"[\[({<⟨|](.*?)[\])}>⟩]?(?: *\(empty\))?", text):
        text = inside[1].strip()
    # With two kinds of separator, a cell may hold something else, as in "3 | 1 1 2".
    separator = re.search(r"->|[|,;→]", text) or re.search(r"\t", text)
    cells = (
        text.rstrip(",").split(separator[0]) if separator else re.findall(rf"(?i){BLANK}|\S+", text)
    )
    words = [cell.strip() for cell in cells]
    while words and re.fullmatch(rf"(?i){BLANK}|\.", words[-1]):
        words.pop()
    terms = [int(word.lstrip("tT")) for word in words if re.fullmatch("[tT]?[0-9]{1,9}", word)]
    if len(terms) < len(words):
        raise RAFT.refusal(row.line)
    if not all(1 <= term <= TERM_MAX for term in terms):
        raise RAFT.refusal(row.line, f"Terms go from 1 to {TERM_MAX}.")
    if len(terms) > ENTRIES_MAX:
        raise ScenarioError(
            f"The log of {row.name} has {len(terms)} entries, and the board takes at most "
            f"{ENTRIES_MAX}. Leave out the first entries that all logs share."
        )
    return tuple(terms)


# --- Paxos ---

BALLOT = re.compile(r"([0-9]+)(?:\.[A-Za-z]?([1-9]))?")
_NUMBER = r"(?:ballot|proposal|round|number|num|id|n)"
_KINDS = {
    "_": rf"{BLANK}(?!\w)|(?:no|not|never)(?= (?:yet )?(?:accept|vote|promise|value))",
    "V": r"(?:accepted[_ ]?|max)?val(?:ue)?\b|v_?a\b|(?:accepted_?)?v(?= *[=:])|accepted[_ ]?v\b",
    "P": rf"(?:promised?|prepared?|min)(?:[_ ]?{_NUMBER})*\b|n_?p\b|maxbal\b",
    "A": rf"(?:accept(?:ed)?|voted?)(?:[_ ]?{_NUMBER})*\b|n_?a\b|maxvbal\b",
    "b": r"(?:ballot|proposal|round|number|in|at)\b|n(?= *=)|[@#]",
    " ": r"(?:and|for|with|has|yet|anything|highest|last)(?:\b|_|(?=promis|accept))"
    r"|[\s,;|:=()\[\]{}<>⟨⟩]|\.$",
    "0": r"(?:0|-1)(?![\w.])",
    "n": rf"{BALLOT.pattern}(?!\w|\.\w)",
    "x": r"[\w$](?:[\w'′+-]|\.\w)*",
    "?": ".",
}
"""The kinds of words: a blank, the keywords for a value, a promise, a vote and a ballot, filler, no
ballot, a ballot, a value, and anything else."""
_WORD = re.compile(
    "|".join(f"(?P<kind{n}>{p})" for n, p in enumerate(_KINDS.values())), re.IGNORECASE
)
_VOTES = (
    "[AbV_0]*",  # accepted nothing
    "(?!nn$)A?b*(?P<ballot>n)V?(?P<value>[nx0])",  # accepted (2, X)
    "A?V?(?P<value>[nx0])A?b+(?P<ballot>n)",  # accepted X in ballot 2
    "[AV](?P<value>x)A?(?P<ballot>n)",  # accepted (X, 2)
)
_STATES = [
    re.compile(form)
    for vote in _VOTES
    for form in (
        f"(?:_P)?{vote}",
        f"(?:Pb*)?(?P<promised>[n0_]){vote.removeprefix('(?!nn$)')}",
        f"{vote}Pb*(?P<promised>[n0_])",
    )
]
"""The orders in which the kinds of words may appear."""


def _words(text: str) -> tuple[str, list[str]]:
    """Return a letter for the kind of each word, and the words."""
    found = [([*_KINDS][int(str(m.lastgroup)[4:])], m[0]) for m in _WORD.finditer(text)]
    return "".join(kind for kind, _ in found).replace(" ", ""), [w for k, w in found if k != " "]


def _columns(header: str) -> str:
    """Return the fields in a header's order, or "" if it is no header."""
    if header.lower().startswith(
        ("#", "number")
    ):  # the title of the rows' numbers, not of a ballot
        return ""
    kinds, _ = _words(re.sub(r"(?i)\(n, *v\)", "", header))
    columns = re.sub("(?<=[PA])b+", "", kinds).replace("b", "A")
    if "A" not in columns or "V" not in columns:  # one title covers the whole vote
        columns = re.sub("[AV]", "AV", columns)
    return columns if sorted(columns) in ([*"APV"], [*"AV"]) else ""


def _may_be_numbered_votes(rows: list[list[int]], layout: Layout, header: str) -> bool:
    """Promises often differ, so they are suspect only if they rise, or lie below their votes."""
    firsts = [row[0] for row in rows]
    if header or layout == "brackets":  # `_vote` holds each row to the header's columns
        return False
    is_below_vote = any(row[0] < row[1] for row in rows if row[1:])
    are_row_numbers = is_counting(firsts) and firsts[0] <= 1
    if layout == "list":
        return are_row_numbers and is_below_vote
    if layout == "table":
        return is_below_vote or firsts == sorted(firsts)
    return is_below_vote or (are_row_numbers and any(row[1:] for row in rows))


PAXOS = Notation(
    noun="acceptor",
    state="vote",
    letter="a",
    form="Give each acceptor a line with its promised ballot, its accepted ballot and its value, "
    "as in “A1: 3 2 Ada”, “A2 (down): 2 2 Ada” or “A3: 3 - -”.",
    keyword=re.compile("(?i)" + "|".join(_KINDS[kind] for kind in "_VPAb") + "|highest|last"),
    is_header=lambda text: not text or _columns(text),
    may_be_numbered=_may_be_numbered_votes,
)


def read_votes(given: Sequence[object]) -> tuple[list[Row], list[tuple[str, str, str]]]:
    """Return the rows, and the promise, the ballot and the value in each. A missing one is ""."""
    header, rows = read_rows(given, PAXOS)
    if not rows[1:]:
        raise PAXOS.refusal(rows[0].line, "A position needs at least two acceptors.")
    return rows, [_vote(row, _columns(header)) for row in rows]


def _vote(row: Row, columns: str) -> tuple[str, str, str]:
    kinds, words = _words(row.state)
    if columns and re.fullmatch(f"[n0x_]{{0,{len(columns)}}}_*", kinds):
        cells = dict(zip(columns, words, strict=False))
        promise = f"promised {cells.get('P', '-')}" if "P" in columns else ""
        kinds, words = _words(f"{promise} accepted {cells.get('A', '-')} {cells.get('V', '-')}")
    elif columns and re.fullmatch("[n0x_]+", kinds):
        raise PAXOS.refusal(
            row.line, "It has more cells than the header. If one numbers the rows, add a colon."
        )
    elif kinds in ("nn", "xn") and re.fullmatch(r"[(\[<⟨].*[)\]>⟩]", row.state):
        kinds, words = f"A{kinds}", ["accepted", *words]
    match = next(filter(None, (state.fullmatch(kinds) for state in _STATES)), None)
    if match is None or row.role or row.note.says_non_leader:
        is_messages = re.match(r"p\d+ ", row.state)
        reason = "It lists messages, which you can play with be_the_network." if is_messages else ""
        raise PAXOS.refusal(row.line, reason)
    at = {field: match.start(field) for field in match.groupdict()}
    fields = {field: words[n] for field, n in at.items() if kinds[n] != "_"}
    promised = fields.get("promised", "").replace("-1", "0")
    return promised, fields.get("ballot", ""), fields.get("value", "")
