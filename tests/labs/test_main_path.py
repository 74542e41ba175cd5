"""A learner who skips a lab's optional sections misses nothing that its other cells need."""

import json
import re
import symtable

import pytest

from tools.labs.notebooks import NAMES, path_of


def cells_of(name):
    cells = json.loads(path_of("solutions", name).read_text(encoding="utf-8"))["cells"]
    return [(cell["cell_type"], "".join(cell["source"])) for cell in cells]


def code_cells(cells):
    """Yield each cell's code, and whether it is in an optional section."""
    is_optional = False
    for kind, source in cells:
        if kind == "code":
            yield re.sub(r"(?m)^[%!].*", "", source), is_optional
        elif headings := re.findall(r"(?m)^## .*", source):
            is_optional = headings[-1].endswith("(optional)")


def globals_read(scope):
    own = {one.get_name() for one in scope.get_symbols() if one.is_global() and one.is_referenced()}
    return own.union(*map(globals_read, scope.get_children()))


def missed_by_skipping(cells):
    """The variables and prediction cards that the main path takes from an optional section."""
    from_main, from_optional, missed = set(), set(), set()
    for code, is_optional in code_cells(cells):
        scope = symtable.symtable(code, "<cell>", "exec")
        assigned = {one.get_name() for one in scope.get_symbols() if one.is_assigned()}
        assigned |= set(re.findall(r'\bpredict\(\s*"([^"]+)', code))
        imported = {one.get_name() for one in scope.get_symbols() if one.is_imported()}
        checked = set(re.findall(r'check_prediction\(\s*"([^"]+)', code))
        if is_optional:
            from_optional |= assigned | (imported - from_main)
            missed |= checked & from_main  # this card would never complete
        else:
            from_main |= assigned | imported
            from_optional -= assigned | imported
            missed |= (globals_read(scope) | checked) & from_optional
    return missed


@pytest.mark.parametrize("name", NAMES)
def test_the_main_path_needs_no_optional_cell(name):
    assert not missed_by_skipping(cells_of(name))


@pytest.mark.parametrize(
    ("before", "optional", "after", "missed"),
    [
        ("", "pair = 1", "pair.stop()", {"pair"}),
        ("pair = 1", "pair = 2", "pair.stop()", {"pair"}),
        ("", "import math", "def f(): return math.pi", {"math"}),
        ("", 'predict("1/a")', 'check_prediction("1/a")', {"1/a"}),
        ('predict("1/a")', 'check_prediction("1/a")', "", {"1/a"}),
        ("import math", "import math", "math.pi", set()),
        ("", "pair = 1", "def f(pair): return pair", set()),
    ],
)
def test_a_dependency_on_an_optional_cell_is_found(before, optional, after, missed):
    cells = [("code", before), ("markdown", "## A (optional)"), ("code", optional)]
    assert missed_by_skipping([*cells, ("markdown", "## B"), ("code", after)]) == missed


@pytest.mark.parametrize("name", NAMES)
def test_a_class_that_the_text_says_to_swap_in_is_defined(name):
    cells = cells_of(name)
    text = "\n".join(source for kind, source in cells if kind == "markdown")
    scopes = (symtable.symtable(code, "<cell>", "exec") for code, _ in code_cells(cells))
    defined = {"True", "False", "None"}.union(*(scope.get_identifiers() for scope in scopes))
    swaps = re.findall(r"[Cc]hange `\w+` to `([A-Z][a-z]\w+)`|Pass `([A-Z]\w+)` instead", text)
    assert set(map("".join, swaps)) <= defined
