"""The invisible and typographic characters that come along with text from documents and emails."""

import unicodedata

_LOOKALIKES = {
    **dict.fromkeys("\u201c\u201d\u201e\u201f\u2033\xab\xbb\uff02", '"'),
    **dict.fromkeys("\u2018\u2019\u201a\u201b\u2032\u2039\u203a\xb4\u02bc\uff07", "'"),
    **dict.fromkeys("\u2010\u2011\u2012\u2013\u2014\u2015\u2212", "-"),
}
_BLANK_LETTERS = "\u115f\u1160\u2800\u3164\uffa0"
_SELECTORS = "\u034f\ufe0e\ufe0f"


def visible_form(character: str) -> str:
    """Return an ordinary space or line break for an unusual one, and "" for one without a width.

    Any other character is returned as it is.
    """
    category = unicodedata.category(character)
    if category == "Zs" or character in _BLANK_LETTERS:
        return " "
    if category in ("Zl", "Zp") or character in "\v\f\x85":
        return "\n"
    return "" if category == "Cf" or character in _SELECTORS else character


def _plain_form(character: str) -> str:
    if character in _LOOKALIKES:
        return _LOOKALIKES[character]
    if (visible := visible_form(character)) != character:
        return visible
    if unicodedata.category(character) == "Cc" and character not in "\t\n":
        return ""
    compatible = unicodedata.normalize("NFKC", character)  # ligatures and full-width forms
    return compatible if compatible.isascii() else character


def plain_text(text: str) -> str:
    r"""Return a name as it would have been typed on a keyboard.

    >>> plain_text("raft\u2011election\u200b")
    'raft-election'
    """
    return "".join(map(_plain_form, text))


def pasted_hint(text: str) -> str:
    r"""Return advice on the first such character in a text, after a space, or "" if it has none.

    >>> pasted_hint("a\xa0b")
    ' It contains the character U+00A0 (no-break space). Replace it with a space.'
    """
    for character in text:
        if (plain := _plain_form(character)) != character:
            name = unicodedata.name(character, "a control character").lower()
            wanted = {" ": "a space", "\n": "a line break"}.get(plain, f"a plain {plain} instead")
            verb = "Replace it with" if plain.isspace() else "Type"
            remedy = f"{verb} {wanted}." if plain else "It is invisible, so retype the text."
            return f" It contains the character U+{ord(character):04X} ({name}). {remedy}"
    return ""
