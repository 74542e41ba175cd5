"""Read an answer as people type or paste it.

Each reader returns the answer's tokens, or () if the text is unreadable or has several meanings.
"""

import re
import unicodedata
from collections.abc import Sequence
from decimal import Decimal

_SYNONYMS = {
    **dict.fromkeys(("true", "yeah", "yep"), "yes"),
    **dict.fromkeys(("false", "nope"), "no"),
    "serialisable": "serializable",
    **dict.fromkeys(("linearisable", "linearizability"), "linearizable"),
    "sequential": "sequentially",
    "consistency": "consistent",
    "nowhere": "neither",
}
_NEGATIONS = {"not", "non", "no", "isn", "doesn", "never"}
_FILLER = re.compile(
    r"\b(?:and|or|as well as|first|then|finally|before|to|only|both|the|order"
    r"|(?:server|node|key|message|step|request|write)s?)\b"
)
_NUMBER_WORDS = ("zero", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine")
_AROUND_A_NUMBER = "and then it is at most least up to node server machine entry millisecond"
_ARROW = re.compile(r"[-=]+>")


def normalize(text: str) -> str:
    """Remove what doesn't belong to an answer: case, quotes, a leading label, a final period.

    >>> normalize("(b) Answer: **No**.")
    'no'
    """
    if "\n" in text.strip():
        text = re.sub(r"(?m)^\s*[-*•] ", "", text)
    text = "".join(
        "?"
        if unicodedata.decomposition(c).startswith("<super>")
        else unicodedata.normalize("NFKC", c)
        for c in text
        if unicodedata.category(c) != "Cf"  # such as a zero-width space
    )
    text = re.sub("[\u2010-\u2015\u2212]", "-", " ".join(text.split()))
    text = re.sub(r"^(?:> ?)?(?:\([abc]\) (?=[^(]|\([^(]*$))?", "", text).casefold()
    text = re.sub(r"^(?:the |my )?answer(?: is)?\b:?", "", text)
    return text.strip(" *_`'\"\u2018\u2019\u201c\u201d$").rstrip(" .!*_`'\"\u2019\u201d")


def _words(text: str) -> list[str]:
    words = re.findall(r"[^\W_]+", text.casefold())
    return [_SYNONYMS.get(word, word) for word in words if word != "but"]


def read_choice(text: str, options: Sequence[str], prompt: str) -> tuple[str, ...]:
    """Read an option's text, its number, both, or any words that fit only that option."""
    if exact := [option for option in options if normalize(option) == text]:
        return (exact[0],)
    if tuple(options) == ("yes", "no") and _words(prompt):
        # "Is the cut consistent?" can get "inconsistent"
        claim = rf"(?:it is |it's |it )?(not |isn't |non-?|in)?{_words(prompt)[-1]}"
        if echo := re.fullmatch(claim, text):
            return ("no" if echo[1] else "yes",)
    if numbered := re.fullmatch(r"(?:option )?[(\[#]?(\d+)\b[.):\]]?(.*)", text):
        by_number = tuple(options[int(numbered[1]) - 1 :][:1]) if int(numbered[1]) else ()
        if not numbered[2] or _fitting(numbered[2], options) == by_number:
            return by_number
    if found := _fitting(text, options):
        return found
    first, *reason = re.split(r"[,:;.(]| - | because ", text, maxsplit=1)
    rest = f" {' '.join(_words(''.join(reason)))} "
    found = _fitting(first, options)
    others = (" ".join(_words(option)) for option in options if (option,) != found)
    return () if any(f" {other} " in rest for other in others) else found


def _fitting(text: str, options: Sequence[str]) -> tuple[str, ...]:
    """Return the option that the text equals, begins or quotes, if there is exactly one."""
    words = _words(re.sub(r"^\s*(?:it is|it's|it|they|an?|request|read(?= \w$)) ", "", text))
    typed = " ".join(words)
    if not typed:
        return ()
    names = {option: " ".join(_words(option)) for option in options}
    # "not linearizable" quotes one option, but it is also true of another.
    affirmed = {option: re.split(r"\bnot\b", name)[0] for option, name in names.items()}
    for matches in (
        [option for option, name in names.items() if typed == name],
        [option for option, name in names.items() if re.fullmatch(f"{name}(s|t?ed)", typed)],
        [o for o, name in names.items() if name.replace(" ", "").startswith("".join(words))],
        [
            o
            for o, name in affirmed.items()
            if set(words) - {"only"} <= {*name.split()} - _NEGATIONS
        ],
    ):
        if matches:
            return tuple(matches) if len(matches) == 1 else ()
    return ()


def read_selection(text: str, options: Sequence[str]) -> tuple[str, ...]:
    """Read options in any order. `2` can stand for `S2`, and `c -> e` for `ce`."""
    if text in ("all", "all of them"):
        return tuple(option for option in options if option != "none")
    known = {re.sub(r"\W", "", option.casefold()) or option: option for option in options}
    if all(re.fullmatch(r"[a-z]\d", name) for name in known):
        known |= {name[1]: option for name, option in known.items()}
    for pair in re.findall(r"\b(\w+) ?(?:-|\.\.+|to|through) ?(\w+)\b", text):
        places = [options.index(known[name]) for name in pair if name in known]
        if len(places) == 2 and places[1] - places[0] > 1:
            return ()  # two options, or the range between them
    typed = re.sub(r"[\W_]", "", _FILLER.sub("", text))
    names = re.findall("|".join(map(re.escape, sorted(known, key=len, reverse=True))), typed)
    chosen = {known[name] for name in names} if "".join(names) == typed else set()
    return tuple(option for option in options if option in chosen)


def read_labels(text: str, labels: Sequence[str]) -> tuple[str, ...]:
    """Read one-letter labels in order, each at most once."""
    if re.search("<-|←", text):
        return ()  # the order could be meant either way
    known = {label.casefold(): label for label in labels}
    text = re.sub(r"(?:: | ?\()(?:write|read) \d|\b\d+[.):]|^(?:yes|no)\b", " ", text)
    letters = re.findall(r"[^\W_]", _FILLER.sub("", text))
    is_valid = set(letters) <= known.keys() and len(set(letters)) == len(letters)
    return tuple(known[letter] for letter in letters) if is_valid else ()


def read_integer(text: str, prompt: str) -> tuple[str, ...]:
    """Read one whole number. Words of the prompt, such as its unit, may surround it."""
    text = re.sub(r"(?<=\d)[, '](?=\d{3}\b)|(?<=\d)\.0{1,2}\b", "", text.rpartition("=")[2])
    numbers = _integers(text, prompt)
    return numbers if len(numbers) == 1 else ()


def read_integers(text: str, prompt: str, names: Sequence[str]) -> tuple[str, ...]:
    """Read a sequence of whole numbers. If they have names, `e=1, d=4` is put into their order."""
    text = re.sub(r"(?<=\d)-(?=\d)| - ", " ", _ARROW.sub(" ", text))
    wanted = [name.casefold() for name in names]
    pair = rf"\b({'|'.join(wanted)})\b[)'\"]? ?(?:[=:(]|is)? ?(\d+)"
    if len(named := re.findall(pair, text)) > 1 and wanted:
        if sorted(name for name, _ in named) != sorted(wanted) or re.search(
            r"\d", re.sub(pair, "", text)
        ):
            return ()
        return tuple(str(int(dict(named)[name])) for name in wanted)
    text = re.sub(r"^[^\d=:]*[=:]", "", text)
    numbers = tuple(digits[1]) if (digits := re.fullmatch(r"\W?(\d+)\W?", text)) else ()
    numbers = numbers if numbers and text[0] != "-" else _integers(text, prompt)
    return numbers if len(numbers) == len(names) or not names else ()


def _integers(text: str, prompt: str) -> tuple[str, ...]:
    if re.search(r"\d\.\d|\d[a-z]\d|\?|^[<>≤≥][^<>]*$", text):
        return ()
    allowed = {word.rstrip("s") for word in _words(f"{prompt} {_AROUND_A_NUMBER}")}
    numbers = []
    for token in re.findall(r"-?\d+|[^\W\d_]+\d*", text):
        if token in _NUMBER_WORDS:
            numbers.append(str(_NUMBER_WORDS.index(token)))
        elif token.lstrip("-").isdecimal():
            numbers.append(str(int(token)))
        elif token.rstrip("s") not in allowed - {"", "not", "or", "than"}:
            return ()
    return tuple(numbers)


def read_percentage(text: str) -> tuple[str, ...]:
    """Read a percentage. Without a percent sign, a number below 1 is a probability.

    >>> read_percentage("95,68 %"), read_percentage("0.9568")
    (('95.68',), ('95.68',))
    """
    typed = re.fullmatch(
        r"(?:.*[=≈]|[a-z ]+ is|~|about|approx\w*\.?)? ?"
        r"(\d*[.,]?\d+)(?: ?/ ?([1-9]\d*))? ?(\\?%|per ?cent)?",
        text,
    )
    if typed is None:
        return ()
    number = Decimal(typed[1].replace(",", "."))
    if typed[2]:
        number = round(number / int(typed[2]), 6)
    return (f"{number.scaleb(2) if number < 1 and not typed[3] else number:f}",)
