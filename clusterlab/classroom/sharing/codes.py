"""Checks the code in a room's link, and limits how fast a short code can be guessed.

An address that has tried too many wrong codes must be refused even the correct one, or the limit
wouldn't slow a guesser down. But a whole class may share that address. So the QR code also holds a
long key, which always works, and a browser that has joined keeps that key in a cookie.
"""

import re
import secrets
from http import HTTPStatus
from typing import NamedTuple

from clusterlab.core.errors import ScenarioError

GUESSES_MAX, WINDOW_S = 60, 60.0
"""How many different wrong codes one address may try, and in what time."""
ALL_GUESSES_MAX = 1_200
"""The limit for all addresses together, because a tunnel may pass on a forged address."""
CODE = "[A-Za-z0-9-]{6,32}"
_READABLE = "abcdefghjkmnpqrstuvwxyz23456789"


def short_code() -> str:
    """Return a random code that is easy to copy from a projector."""
    return "".join(secrets.choice(_READABLE) for _ in range(6))


class Access(NamedTuple):
    """The parts of a room's links that are chosen at random, unless an earlier room had them."""

    code: str | None = None
    key: str = ""
    port: int = 0
    teacher_token: str = ""
    teacher_port: int = 0


class CodeCheck:
    """Decides who may enter a room. Without a `code`, it makes one that is too long to guess."""

    def __init__(self, code: str | None, key: str = "") -> None:
        if code is not None and not re.fullmatch(CODE, code := str(code)):
            raise ScenarioError(
                f"{code!r} can't be a room's code. Use 6 to 32 letters, digits or hyphens, "
                'such as "otter-4721".'
            )
        self.code = code or secrets.token_urlsafe(9)
        self.key = (key or secrets.token_urlsafe(6)) if code else ""
        self._guesses: dict[str, set[str]] = {}
        self._window = 0.0

    def status(self, address: str, code: str, keys: list[str], now_s: float) -> HTTPStatus:
        """Return the answer to a request for the room `code`."""
        is_correct = is_same(code.lower(), self.code.lower())
        if not self.key or any(is_same(key, self.key) for key in keys):
            return HTTPStatus.OK if is_correct else HTTPStatus.NOT_FOUND
        if now_s // WINDOW_S != self._window:
            self._window, self._guesses = now_s // WINDOW_S, {}
        guesses = self._guesses.get(address, set())
        if len(guesses) >= GUESSES_MAX or sum(map(len, self._guesses.values())) >= ALL_GUESSES_MAX:
            return HTTPStatus.TOO_MANY_REQUESTS
        if is_correct:
            return HTTPStatus.OK
        # Phones that keep retrying last week's link count only once.
        self._guesses[address] = guesses | {code.lower()}
        return HTTPStatus.NOT_FOUND


def is_same(given: str, secret: str) -> bool:
    """Compare two strings in a time that reveals nothing about the secret."""
    return secrets.compare_digest(given.encode(), secret.encode())
