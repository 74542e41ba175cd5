"""Find nonstandard terms in the project's prose, and name the standard term to use instead.

`make check` runs this on the whole repository. `python -m tests.wording PATH ...` checks only the
given files or folders. Code is not prose: identifiers, `inline code` and code blocks are skipped.
"""

import ast
import io
import json
import re
import subprocess
import sys
import tokenize
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parent.parent

STANDARD_TERMS = {
    r"patiences?": "timeout",
    r"mend(?:s|ed|ing)?": "fix, or heal (a partition)",
    r"cure[sd]?": "fix, mitigation",
    r"(?:a|each|every|the) storms?|storms": "fuzz run",
    r"misfortunes?": "fault",
    r"small worlds?": "bounded model",
    r"(?:a|each|the) cuts?(?=[.,;:]| (?:is|ends|heals|lasts|begins))": "partition",
    r"cuts? the network|network is cut": "partition",
    r"(?<!query of )deaths?": "crash, failure",
    r"the (?:dead|living)(?=[.,;:]| are| do| cannot)": "crashed nodes, healthy nodes",
    r"(?:takes?|taken|took)(?: \w+){0,3} for dead": "suspect, declare dead",
    r"accus(?:e|es|ed|ation|ations)": "suspect, false positive",
    r"(?:is|are|was|were) away": "is down, is unreachable",
    r"ask(?:s|ed|ing)? again": "retry",
    r"under way": "in flight",
    r"in vain": "without success, can't succeed",
    r"anew": "again, from scratch",
    r"stands? (?:below|above|beside|there|here)": "is, is listed",
    r"whoever": "a node that, a client that, anyone who",
}
"""A pattern for each nonstandard term, and what to write instead."""

_PATTERNS = {
    re.compile(rf"(?<![\w/.-])(?<!retry )(?:{pattern})(?![\w/=(-])", re.IGNORECASE): term
    for pattern, term in STANDARD_TERMS.items()
}
SUFFIXES = {".py", ".js", ".toml", ".md", ".ipynb"}
CHECKED = ("README.md", "docs", "clusterlab", "website", "solutions", "labs/README.md")
EXEMPT: tuple[str, ...] = (
    "clusterlab/views/bundles",  # generated from views/js
    "clusterlab/_compat/traces.py",  # spells out the role names that old traces contain
)
"""Paths that are not checked, each with its reason."""


def prose_in(path: Path) -> Iterator[str]:
    """Yield the pieces of prose in a file."""
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".py":
        yield from _python(text)
    elif path.suffix == ".js":
        for parts in re.findall(r'(?m)(?:^|\s)// (.*)|"([^"\n]*)"|`([^`]*)`', text):
            yield re.sub(r"\$\{[^}]*\}", "X", "".join(parts))
    elif path.suffix == ".toml":
        yield from _strings(tomllib.loads(text))
    elif path.suffix == ".ipynb":
        for cell in json.loads(text)["cells"]:
            source = "".join(cell["source"])
            yield from _python(source) if cell["cell_type"] == "code" else [source]
    else:
        yield text


def _python(source: str) -> Iterator[str]:
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type == tokenize.COMMENT:
            yield token.string
    nodes = list(ast.walk(ast.parse(source)))
    hidden = {key for node in nodes for key in _labeled_keys(node)}
    for node in nodes:
        if (
            isinstance(node, ast.Constant)
            and isinstance(node.value, str)
            and node.value not in hidden
        ):
            # Skip doctests, and the argument names in an `Args:` section.
            yield re.sub(r"(?m)^\s*(?:>>>|\.\.\.) .*$|^ +\w+:(?= )", "", node.value)


def _labeled_keys(node: ast.AST) -> list[object]:
    """Return the keys of an experiment's `labels`. Readers see the labels, not the stored keys."""
    match node:
        case ast.Assign([ast.Name("labels" | "LABELS")], ast.Dict(keys)):
            return [key.value for key in keys if isinstance(key, ast.Constant)]
    return []


def _strings(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, list):
        for item in value:
            yield from _strings(item)
    elif isinstance(value, dict):
        # `old` and `new` hold source code.
        yield from _strings([item for key, item in value.items() if key not in ("old", "new")])


def problems(path: Path) -> Iterator[str]:
    """Yield a message for each nonstandard term in a file."""
    for piece in prose_in(path):
        text = " ".join(re.sub(r"(?s)```.*?```|`[^`]*`|https?://\S+", "`...`", piece).split())
        if " " not in text:  # a single word is a name or a key
            continue
        for pattern, term in _PATTERNS.items():
            for match in pattern.finditer(text):
                context = text[max(0, match.start() - 30) : match.end() + 30]
                yield f'"{match[0]}" in "{context}": write {term}'


def main(paths: list[str]) -> int:
    """Print the problems in these paths, and return 1 if there are any."""
    command = ["git", "ls-files", "-co", "--exclude-standard", "--", *(paths or CHECKED)]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True)
    names = [name for name in listed.stdout.splitlines() if paths or not name.startswith(EXEMPT)]
    files = [name for name in names if Path(name).suffix in SUFFIXES and (ROOT / name).exists()]
    found = [f"{name}: {problem}" for name in files for problem in problems(ROOT / name)]
    print(*found, f"Wording: {len(found)} problems in {len(files)} files.", sep="\n")
    return 1 if found or not files else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
