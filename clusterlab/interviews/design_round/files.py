"""The file in which a candidate's program is kept, so that it outlasts the interview."""

from itertools import count
from pathlib import Path

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.text import read_text

LAST_LINE = "print(challenge.check(design))"
NUMBER_MAX = 99
"""The highest number that is looked for in a name such as my_tickets_2.py."""


def file_stem(challenge: str) -> str:
    """Return the name of a challenge's program, without its suffix."""
    return f"my_{challenge.replace('-', '_')}"


class ProgramFile:
    """Saves each version of a program, but never over text that somebody else has written.

    Args:
        path: The file. If it is taken, a number is added to its name.
        known: The file's text, if the editor has started from it.
    """

    def __init__(self, path: Path, known: str | None = None) -> None:
        self.path, self.known = path, known

    def save(self, code: str) -> None:
        """Write the program, or raise ScenarioError."""
        if self.path.exists() and (self.known is None or read_program(self.path) != self.known):
            names = (self.path.with_stem(f"{self.path.stem}_{number}") for number in count(2))
            self.path = next(name for name in names if not name.exists())
        save_program(self.path, code)
        self.known = read_program(self.path)


def versions_of(path: Path) -> list[Path]:
    """Return a file and the numbered files that `ProgramFile` has moved on to, newest first."""
    numbered = (path.with_stem(f"{path.stem}_{number}") for number in range(NUMBER_MAX, 1, -1))
    files = [file for file in (*numbered, path) if file.is_file()]
    return sorted(files, key=lambda file: -file.stat().st_mtime)


def is_unchanged(path: Path, *templates: str) -> bool:
    """Whether a file holds nothing but one of these programs."""
    try:
        text = read_program(path)
    except ScenarioError:
        return False
    saved, *originals = (code.replace(LAST_LINE, "").split() for code in (text, *templates))
    return saved in originals


def create_program(challenge: str, code: str) -> Path:
    """Write a program to a new file in the current folder. No existing file is replaced."""
    file = ProgramFile(Path(f"{file_stem(challenge)}.py"))
    file.save(code)
    return file.path


def save_program(path: Path, code: str) -> None:
    """Write a program. If it names a challenge, running the file checks its design."""
    lacks_check = "\nchallenge = " in code and "challenge.check(" not in code
    text = f"{code.rstrip()}\n{LAST_LINE}\n" if lacks_check else code
    try:
        path.write_text(text, encoding="utf-8")
    except OSError as error:
        raise ScenarioError(
            f"Cannot write {path}: {error.strerror}. Start in a folder that you can write to."
        ) from error


def read_program(path: Path) -> str:
    """Return the text of a program, or raise ScenarioError."""
    try:
        return read_text(path)
    except (OSError, UnicodeError) as error:
        reason = getattr(error, "strerror", None) or "it isn't a text file"
        raise ScenarioError(f"Cannot read {path}: {reason}.") from error
