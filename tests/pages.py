"""Finds the examples and commands on a page of the manual, and runs the examples."""

import os
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from clusterlab.cli import parser

ROOT = Path(__file__).parent.parent
BLOCK = re.compile(r"^```(\w*)\n(.*?)^```$", re.DOTALL | re.MULTILINE)
END_OF_BLOCK = "\x1e"
SEQUELS = {"own-store.md": "tutorial.md"}
"""Pages whose code continues the code of another page."""
PARSER = parser()
REQUIRED_ARGUMENTS = {
    **{command: ["x"] for command in ("run", "check", "grade", "check-history")},
    "debug": ["x", "--seed", "0"],
    "export": ["x", "--to", "x"],
}
"""Completes a command that a sentence mentions by its name alone."""


def blocks(page: str, language: str) -> list[str]:
    return [text for kind, text in BLOCK.findall(page) if kind == language]


def inline_code(page: str) -> list[str]:
    return re.findall(r"`([^`\n]+)`", BLOCK.sub("", page))


def commands(page: str) -> Iterator[list[str]]:
    """The commands on a page, each as a list of words."""
    lines = [line for block in blocks(page, "sh") for line in block.splitlines()]
    for line in [*lines, *inline_code(page)]:
        for command in line.split(" && "):
            if re.match(r"(\S*/)?(clusterlab|make)( |$)", command):
                words = shlex.split(command, comments=True)
                yield [Path(words[0]).name, *words[1:]]


def is_accepted(words: list[str]) -> bool:
    """Whether `clusterlab` accepts these arguments."""
    if not words or "..." in words:
        return True
    try:
        PARSER.parse_args(words if len(words) > 1 else words + REQUIRED_ARGUMENTS.get(words[0], []))
    except SystemExit as end:
        return end.code == 0  # --help exits too
    return True


def with_real_output(page: str, folder: Path, earlier_page: str = "") -> str:
    """Run a page's Python blocks, and return the page with what they print in its output blocks."""
    for block in blocks(page, "toml"):  # a block that starts with a file name is that file
        if named := re.match(r"# (\w+\.toml)\n", block):
            (folder / named[1]).write_text(block, encoding="utf-8")
    earlier = blocks(earlier_page, "python")
    program = "".join(
        f"{code}\nprint({END_OF_BLOCK!r}, end='')\n" for code in earlier + blocks(page, "python")
    )
    (folder / "example.py").write_text(program, encoding="utf-8")
    settings = {"CLUSTERLAB_ENGINE": "sim", "PYTHONPATH": str(ROOT), "PYTHONUTF8": "1"}
    done = subprocess.run(
        [sys.executable, "-W", "error", "example.py"],
        env=os.environ | settings,
        cwd=folder,
        capture_output=True,
        encoding="utf-8",
        check=False,
    )
    assert done.returncode == 0, done.stderr
    outputs, latest = iter(done.stdout.split(END_OF_BLOCK)[len(earlier) :]), ""

    def updated(block: re.Match[str]) -> str:
        nonlocal latest
        if block[1] == "python":
            latest = next(outputs)
        elif block[1] == "output" and _without_timings(block[2]) != _without_timings(latest):
            return f"```output\n{latest}```"
        return block[0]

    return BLOCK.sub(updated, page)


def _without_timings(output: str) -> str:
    return re.sub(r"\d[\d.,]* s\b.*", "", output)
