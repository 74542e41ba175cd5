"""`make tool ARGS=hunts`: confirms the bugs of the personal bug hunts, or searches for more.

A mutant of a protocol counts as a bug if:

- the model checker finds a violation of the guarantee, and a scenario reproduces it;
- it is subtle: the example run still works, no handler raises an exception in the searched states,
  and the shortest counterexample has at least `STEPS_MIN` steps;
- it behaves differently from every other bug, which `Behavior` establishes.
"""

import argparse
import ast
import re
import signal
import sys
from collections import Counter
from collections.abc import Hashable, Iterator
from types import FrameType
from typing import NamedTuple

import tomlkit

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.model import ModelFactory
from clusterlab.check.properties import always
from clusterlab.core.errors import ClusterlabError
from clusterlab.core.files.content import Code, CodeOrEmpty
from clusterlab.core.files.edits import Replace
from clusterlab.exercises.source.mutation import mutants
from clusterlab.fuzz.scenario import play_scenario, scenario_text
from clusterlab.hunts.catalog import (
    BUGS_FILE,
    PROTOCOLS,
    Bug,
    bugs,
    changed_lines,
    server_source,
    syntax_tree,
)
from clusterlab.hunts.disguise import negated
from clusterlab.hunts.protocol import BUGGY_STATES_MAX, GUARANTEE, HuntProtocol, cluster, search

STEPS_MIN = 3
EXAMPLE_CPU_S, MUTANT_CPU_S = 0.2, 4
_ARGUMENT = r"((?:[^(),]|\((?:[^()]|\([^()]*\))*\))+)"
_EDITS = {
    "durable": ["volatile"],
    r" == (?=self\.|len\()": [" >= ", " <= "],
    rf"\b(?:min|max)\({_ARGUMENT}, {_ARGUMENT}\)": [r"\1", r"\2"],
}
"""Mistakes that `mutants` doesn't make, as regular expressions and their replacements."""
_POINTLESS = re.compile(r"(?<![\w.])([\w.]+) ([<>=!]=|[<>=]) \1\b(?![.(])|\bpass\b")
"""Matches an empty block, and a value that is compared with itself or assigned to itself."""
_ABSURD = re.compile(r"src [<>]=|len\(self\.id\)|self\.id\[|[=,] self\.phase(?! [=!]=)")
"""Matches code that has the correct types, but that no programmer would write."""


class Behavior(NamedTuple):
    """What a bug does in the first model that exposes it. Bugs that differ here really differ."""

    model: int
    steps: int
    """The length of the shortest counterexample."""
    states: frozenset[Hashable]
    """The nodes' fields in every state that is reachable within that many steps."""


class _CpuLimitError(BaseException):
    """A mutant has used up its CPU time."""


def _stop(_: int, frame: FrameType | None) -> None:
    if frame and frame.f_globals.get("__name__") in sys.stdlib_module_names:
        # This may be a weak reference's callback, where Python would ignore the exception.
        signal.setitimer(signal.ITIMER_PROF, 0.001)
        return
    raise _CpuLimitError


def candidates(protocol: str) -> Iterator[Bug]:
    """Yield the mutants of a protocol that could pass for ordinary code."""
    source = server_source(protocol).rstrip()
    types = dict(re.findall(r"(?m)^ +(\w+): (\w+)", ast.unparse(syntax_tree(protocol))))
    changed = [
        f"{source[: found.start()]}{found.expand(replacement)}{source[found.end() :]}"
        for pattern, replacements in _EDITS.items()
        for found in re.finditer(pattern, source)
        for replacement in replacements
    ]
    for change, text in mutants(source):
        swap = re.fullmatch(r"\w+\.(\w+)  ->  \w+\.(\w+)", change)
        is_mistyped = swap and types.get(swap[1], "str") != types.get(swap[2], "str")
        if not is_mistyped and not re.search(r"list\(|[-+] 0\b|\b1 \*|// 1\b", change):
            changed.append(
                ast.unparse(ast.fix_missing_locations(_Simplifier().visit(ast.parse(text))))
            )
    for text in dict.fromkeys(changed):
        if text != source and not _POINTLESS.search(text) and not _ABSURD.search(text):
            yield Bug(protocol, model=0, steps=0, edits=[edit_between(source, text)])


class _Simplifier(ast.NodeTransformer):
    """Removes what would give a mutation away: `pass`, `if True` and repeated statements."""

    def generic_visit(self, node: ast.AST) -> ast.AST:
        super().generic_visit(node)
        for name in ("body", "orelse"):
            if isinstance(block := getattr(node, name, None), list):
                setattr(node, name, _simplify_block(block))
        if isinstance(node, ast.FunctionDef | ast.For | ast.While) and not node.body:
            node.body = [ast.Pass()]
        return node


def _simplify_block(block: list[ast.stmt]) -> list[ast.stmt]:
    flat = [
        item for item in block for item in (item.body if isinstance(item, ast.Module) else [item])
    ]
    result: list[ast.stmt] = []
    for statement, following in zip(flat, [*flat[1:], None], strict=False):
        if not isinstance(statement, ast.If):
            result += [] if isinstance(statement, ast.Pass) else [statement]
            continue
        moved = ast.dump(following) if following else ""
        body, otherwise = (
            [item for item in branch if ast.dump(item) != moved]
            for branch in (statement.body, statement.orelse)
        )
        if isinstance(statement.test, ast.Constant):
            result += body
        elif body:
            result.append(ast.If(statement.test, body, otherwise))
        elif otherwise:
            result.append(ast.If(negated(statement.test), otherwise, []))
    return result


def edit_between(correct: str, planted: str) -> Replace:
    """Return an edit of whole lines, with just enough preceding lines to be unambiguous."""
    before, after = (f"{text.rstrip()}\n".splitlines(keepends=True) for text in (correct, planted))
    in_before, in_after = changed_lines(before, after)
    for start in range(in_before.start, -1, -1):
        old, new = "".join(before[start : in_before.stop]), "".join(after[start : in_after.stop])
        if old.strip() and new.strip() and "".join(before).count(old) == 1:
            break
    return {"old": Code(old), "new": CodeOrEmpty(new)}


def as_toml(bug: Bug) -> str:
    """Format a bug as an entry of `bugs.toml`."""
    edits = [
        {key: tomlkit.string(str(code), multiline=True) for key, code in edit.items()}
        for edit in bug.edits
    ]
    entry = {"protocol": bug.protocol, "model": bug.model, "steps": bug.steps, "edits": edits}
    return "\n" + tomlkit.dumps({"bug": [entry]})


def example_outcomes(protocol: HuntProtocol) -> set[str] | None:
    """The progress made in the example run, or None if the run violates the guarantee."""
    seen: set[str] = set()

    def holds(state: GlobalState) -> bool:
        seen.update(protocol.outcomes(state))
        return protocol.guarantee(state)

    played = play_scenario(protocol.example, cluster(protocol.server), always(GUARANTEE, holds))
    return None if played.violation else seen


def behavior(buggy: HuntProtocol) -> Behavior | None:
    """Model-check a mutant. Return None unless it violates the guarantee in a subtle way."""
    for number, model in enumerate(buggy.models):
        report = search(buggy.server, buggy.guarantee, model, states_max=BUGGY_STATES_MAX)
        if report.verdict != "violated":
            continue
        if report.property != GUARANTEE or len(report.path) < STEPS_MIN:
            return None
        violation = buggy.play(scenario_text(report.nodes, report.path)).violation
        if violation is None or violation.property != GUARANTEE:
            return None
        states = _states(buggy, model, len(report.path))
        return None if states is None else Behavior(number, len(report.path), states)
    return None


def _states(buggy: HuntProtocol, model: ModelFactory, steps: int) -> frozenset[Hashable] | None:
    """The states within some steps, or None if a handler fails before the guarantee does."""
    seen: set[Hashable] = set()

    def record(state: GlobalState) -> bool:
        seen.add(tuple(node.frozen_key() for node in state.nodes))
        return True

    def is_violated(state: GlobalState) -> bool:
        return not buggy.guarantee(state)

    near = search(buggy.server, record, model, depth_max=steps)
    far = search(
        buggy.server, lambda _: True, model, prune=is_violated, states_max=BUGGY_STATES_MAX
    )
    return None if "violated" in (near.verdict, far.verdict) else frozenset(seen)


def _confirmed(bug: Bug, expected: set[str] | None) -> Behavior | None:
    signal.signal(signal.SIGPROF, _stop)
    try:
        buggy = HuntProtocol(syntax_tree(bug.protocol, bug))
        signal.setitimer(signal.ITIMER_PROF, EXAMPLE_CPU_S)
        if example_outcomes(buggy) != expected:
            return None
        signal.setitimer(signal.ITIMER_PROF, MUTANT_CPU_S)
        return behavior(buggy)
    except ClusterlabError, _CpuLimitError:
        return None
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)


def check(protocol: str, *, add: bool) -> Iterator[Bug]:
    """Confirm a protocol and its listed bugs. With `add`, also yield any further bugs."""
    correct = HuntProtocol(syntax_tree(protocol))
    for model in correct.models:
        search(correct.server, correct.guarantee, model).require()
    expected = example_outcomes(correct)
    seen = set()
    for bug in (bug for bug in bugs() if bug.protocol == protocol):
        found = _confirmed(bug, expected)
        if found is None or found in seen or found[:2] != (bug.model, bug.steps):
            sys.exit(f"This bug is unreachable, too obvious or a duplicate: {bug}")
        seen.add(found)
    listed = {bug.source() for bug in bugs()}
    for bug in candidates(protocol) if add else ():
        if (
            bug.source() not in listed
            and (found := _confirmed(bug, expected))
            and found not in seen
        ):
            seen.add(found)
            yield bug._replace(model=found.model, steps=found.steps)


def main() -> None:
    """Run `make tool ARGS=hunts`."""
    parser = argparse.ArgumentParser(prog="hunts", description=__doc__)
    parser.add_argument("protocols", nargs="*", default=PROTOCOLS, help="default: all")
    parser.add_argument("--add", action="store_true", help="append new bugs to bugs.toml")
    options = parser.parse_args()
    listed = list(bugs())
    for protocol in options.protocols:
        for new in check(protocol, add=options.add):
            listed.append(new)
            with BUGS_FILE.open("a", encoding="utf-8") as file:
                file.write(as_toml(new))
        count = Counter(bug.protocol for bug in listed)[protocol]
        print(f"{protocol}: {count} distinct bugs confirmed", flush=True)


if __name__ == "__main__":
    main()
