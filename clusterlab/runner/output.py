"""Keeps a bounded part of what a learner's code prints."""

import io

LINES_MAX = 20
LINE_LENGTH_MAX = 400


class FirstLines(io.TextIOBase):
    """Captures printed output, keeping the first lines and counting the rest."""

    def __init__(self) -> None:
        self._lines: list[str] = []
        self._omitted = 0
        self._line = ""

    def write(self, text: str) -> int:
        """Keep the first lines of output, and count the remaining lines."""
        if len(self._lines) >= LINES_MAX:
            self._omitted += text.count("\n")
            return len(text)
        *whole, rest = (self._line + text).split("\n")
        for line in whole:
            if len(self._lines) < LINES_MAX:
                self._lines.append(line[:LINE_LENGTH_MAX])
            else:
                self._omitted += 1
        self._line = rest[:LINE_LENGTH_MAX]
        return len(text)

    def shown(self) -> list[str]:
        """Return the captured lines, followed by the number of lines that were omitted."""
        lines = [*self._lines, self._line] if self._line else list(self._lines)
        if self._omitted:
            lines.append(f"… and {self._omitted:,} more line{'s' * (self._omitted > 1)}")
        return lines
