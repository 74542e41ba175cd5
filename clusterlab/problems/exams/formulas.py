"""Hide the characters of formulas from the Markdown parser, so that they are printed as typed.

CommonMark reads the stars in `2*f+1 or 3*f+1` as emphasis, and drops the backslashes of LaTeX. So
`hide` replaces each punctuation character that isn't clearly meant as Markdown with a stand-in, and
`reveal` puts it back after parsing. The stand-ins are Unicode's noncharacters, which are reserved
for such internal use. A slide typesets its formulas instead, with `replace_formulas`.
"""

import re
from collections.abc import Callable
from string import punctuation

_STAND_INS = "".join(chr(0xFDD0 + number) for number in range(len(punctuation)))
_HIDE, _REVEAL = str.maketrans(punctuation, _STAND_INS), str.maketrans(_STAND_INS, punctuation)

_IN_PARAGRAPH = r"(?:(?!\n[ \t]*\n).)"
_URL = r"(?:https?://|mailto:|www\.)"
_MARKER = r"[ \t]*(?:[-+*>]|\d+[.)])[ \t]"
_FENCE = r"^[ \t]*(?P<bars>`{3,}(?![^\n]*`)|~{3,}).*?(?:^[ \t]*(?P=bars)[`~]*[ \t]*$|\Z)"
_CODE = rf"(?P<ticks>`+)(?!`){_IN_PARAGRAPH}+?(?<!`)(?P=ticks)(?!`)"
_ENVIRONMENT = rf"\\begin\{{(?P<name>[a-zA-Z]+\*?)\}}{_IN_PARAGRAPH}*?\\end\{{(?P=name)\}}"
_IN_JUPYTER = re.compile(
    rf"""
    {_FENCE} | {_CODE} | (?P<dollar>\\\\\$) | \\\$
    | \$\$(?P<block>{_IN_PARAGRAPH}+?)\$\$ | \\\\\[(?P<block2>{_IN_PARAGRAPH}+?)\\\\\]
    | (?P<block3>{_ENVIRONMENT}) | \\\\\((?P<inline2>{_IN_PARAGRAPH}+?)\\\\\)
    # Unlike in JupyterLab, the dollar signs in "$5 or $6" enclose no formula.
    | \$(?P<inline>(?:\\.|(?![$\\`]){_IN_PARAGRAPH})+?)\$(?!\d)
    """,
    re.VERBOSE | re.MULTILINE | re.DOTALL,
)
_PIECES = re.compile(
    rf"""
    (?P<fence>{_FENCE})
    | (?P<quotation>``[^`\n]+?''(?!`))
    | (?P<code>{_CODE})
    | (?P<display>\$\${_IN_PARAGRAPH}+?\$\$ | \\\[{_IN_PARAGRAPH}+?\\\] | {_ENVIRONMENT})
    # As in Pandoc, the dollar signs in "$5 or $6" enclose no formula.
    | (?P<inline>\\\({_IN_PARAGRAPH}+?\\\)
        | \$(?![\s$])(?:\\.|(?![$\\`]){_IN_PARAGRAPH})+?(?<!\s)\$(?!\d))
    | (?P<markdown>
        \\[*_`$] | \\\\[][(){{}}*_] | \\$ | ^[ \t]*(?:\\[-+>\#]|\d+\\[.)])
        | <{_URL}[^\s<>]*> | \]\({_URL}[^\s()]*(?:\([^\s()]*\)[^\s()]*)*\)
        | (?<![\w)])!\[[^]\n]*\]\()
    | (?P<bar>\\\|)
    | (?P<typed>
        \\\\? | & | \](?=[(:]) | <(?=[^\s<>]*[:@][^\s<>]*>) | {_URL}[^][\s()<>*`|]*[^\W_]
        | (?<!\w)__[a-z]+__(?!\w) | \*\*?(?:kw)?args(?=[,)]))
    | (?P<start>^[ \t]*(?:>(?=[=\d]|>[=\d])|\#(?=[ ]of[ ])))
    | (?P<emphasis>\*+|_+|~~+)
    | (?P<gap>\n(?=[ \t]*\n))
    """,
    re.VERBOSE | re.MULTILINE | re.DOTALL,
)
_WITHOUT_SPACES = "\u0e00-\u0eff\u2e80-\ud7ff\uff00-\uffef"
"""The scripts in which emphasis can start or end anywhere, such as Thai and Chinese."""
_BEFORE_EMPHASIS = re.compile(
    rf"""(?:[\s(\[“‘„«¿¡—–/*_~{_WITHOUT_SPACES}]|\w[-:]|(?:^|[\s(\[*_])["'>|])\Z"""
)
_TABLE_RULE = re.compile(r"\| ?:?-+:? ?\||--:? ?\| ?:?--")
_AFTER_EMPHASIS = re.compile(rf"""[\s.,;:!?)\]"'”’“»…—–/|(*_~{_WITHOUT_SPACES}-]""")
_IS_OPERAND = re.compile(r"[\s.,;:)\]}/=^]")


def hide(text: str) -> str:
    """Return Markdown in which only the characters that are meant as markup remain punctuation."""
    text = re.sub(r"(?m)^([ \t]*(?:[-+*>]|\d+[.)]|#+))[\xa0\u2002-\u200a\u202f]", r"\1 ", text)
    text = re.sub(r"(?:[^\n]*\S[^\n]*\n?)+", _hide_wrapped_operator, text)
    opened: list[re.Match[str]] = []

    def replace(piece: re.Match[str]) -> str:
        typed, hidden = piece[0], piece[0].translate(_HIDE)
        match piece.lastgroup:
            case "quotation" | "inline" | "typed" | "start":
                return hidden
            case "display":
                return hidden.replace("\n", "  \n")  # Markdown for a line break
            case "code":  # a bar would end a table's cell
                return re.sub(r"(?<!\\)\|", "|".translate(_HIDE), typed)
            case "bar":
                line = text[text.rfind("\n", 0, piece.start()) + 1 :].partition("\n")[0]
                return typed if re.search(r"(?<!\\)\|", line) else hidden
            case "emphasis":
                return typed if _is_markup(piece, opened) else hidden
            case "gap":
                opened.clear()
        return typed

    return _PIECES.sub(replace, text)


def reveal(text: str) -> str:
    """Undo `hide`."""
    return text.translate(_REVEAL)


def replace_formulas(text: str, replacement: Callable[[str, str, bool], str]) -> str:
    """Replace what JupyterLab would typeset, given as typed, as LaTeX, and whether it is a block.

    >>> replace_formulas("$a*b$, but not `$c$`", lambda typed, latex, is_block: latex.upper())
    'A*B, but not `$c$`'
    """

    def replace(piece: re.Match[str]) -> str:
        kind = piece.lastgroup or ""
        if not kind.startswith(("block", "inline")):
            return "$" if kind == "dollar" else piece[0]
        line = text[text.rfind("\n", 0, piece.start()) + 1 : piece.start()]
        latex, quoted_lines = re.subn(r"\n[ \t]*>", "\n", piece[kind])
        if quoted_lines and not line.lstrip().startswith(">"):  # it would swallow a block quote
            return piece[0]
        return replacement(piece[0], latex, kind.startswith("block"))

    return _IN_JUPYTER.sub(replace, text)


def _hide_wrapped_operator(paragraph: re.Match[str]) -> str:
    """Keep a formula's `+` or `>` that starts a line in mid-sentence from starting a list."""
    lines = paragraph[0].split("\n")
    marked = [number for number, line in enumerate(lines) if re.match(_MARKER, line)]
    if len(marked) == 1 and (number := marked[0]) > 0:
        before = lines[number - 1].strip()
        if re.search(r"[\w)\]}]$", before) and not before.startswith("#"):
            lines[number] = re.sub(
                "[-+*>.)]", lambda m: m[0].translate(_HIDE), lines[number], count=1
            )
    return "\n".join(lines)


def _may_pair(opener: str, closer: str) -> bool:
    """Whether two runs are equal, or one stands for both bold and italics."""
    return opener == closer or (opener[0] == closer[0] and 3 in (len(opener), len(closer)))


def _is_markup(run: re.Match[str], opened: list[re.Match[str]]) -> bool:
    """Whether a run of `*`, `_` or `~` is at the edge of a word, and update the open runs."""
    text, (start, end) = run.string, run.span()
    before, after = text[max(0, start - 2) : start] or " ", text[end : end + 1] or " "
    if before[-1].isspace() and after.isspace():  # a bullet, a rule or a harmless operator
        return True
    opener = next((other for other in reversed(opened) if _may_pair(other[0], run[0])), None)
    if opener and not before[-1].isspace() and before[-1] not in "([{^":
        inside = text[opener.end() : start]
        is_product = re.match(r"[\d)\]][*_]+(?:\(|-\d)", text[start - 1 : end + 2])
        if (_AFTER_EMPHASIS.match(after) and not is_product) or inside.isalpha():  # as in *n*th
            if len(run[0]) >= len(opener[0]):
                opened.remove(opener)
            return True
    is_in_cell = before[-1] == "|" and _TABLE_RULE.search(text)
    is_variable = re.match(r"\d\*[^\W\d]\*(?:[ .,]|$)", text[start - 1 : end + 3])  # as in 3*f* + 1
    if (_BEFORE_EMPHASIS.search(before) or is_in_cell or is_variable) and not _IS_OPERAND.match(
        after
    ):
        opened.append(run)
        return True
    return False
