"""Things that a learner does to a notebook's process, which other processes must see as well.

Each case returns a node class, and the value that the node's field `seen` must get when it starts.
"""

import importlib
import importlib.util
import itertools
import os
import sys
from collections.abc import Iterator
from pathlib import Path
from textwrap import dedent
from types import ModuleType

import pytest

_file_times = itertools.count(1000, 10)


def probe(expression: str, before: str = "") -> str:
    """The source of a module with a node that evaluates an expression when it starts."""
    return f"""import os, sys
from clusterlab import Node, volatile
{dedent(before)}

class Probe(Node):
    seen: object = volatile(None)

    def on_start(self):
        self.seen = {expression}
"""


class Notebook:
    """Changes this process as a notebook's cells do."""

    def __init__(self, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.folder, self.patch = folder.resolve(), monkeypatch
        monkeypatch.setattr(sys, "path", ["", *sys.path])
        self.cd(".")

    def cd(self, folder: str) -> None:
        (self.folder / folder).mkdir(exist_ok=True)
        self.patch.chdir(self.folder / folder)

    def write(self, name: str, text: str) -> None:
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(dedent(text))
        os.utime(path, (0, next(_file_times)))  # a newer file would retire the idle processes

    def load(self, name: str = "probe") -> ModuleType:
        importlib.invalidate_caches()
        return importlib.import_module(name)

    def cell(self, source: str) -> dict:
        names = {"__name__": "__main__"}
        exec(dedent(source), names)  # noqa: S102 - our own source
        return names


@pytest.fixture
def notebook(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Notebook]:
    yield Notebook(tmp_path, monkeypatch)
    for name in [*sys.modules]:
        if name.partition(".")[0] in ("probe", "helper", "kit", "other"):
            del sys.modules[name]


CASES = {}


def case(function):
    CASES[function.__name__] = function
    return function


@case
def changed_directory(nb):
    nb.write("probe.py", probe("'old'"))
    nb.write("fixed/probe.py", probe("'fixed', os.listdir('data')"))
    nb.write("fixed/data/input", "")
    nb.cd("fixed")
    return nb.load().Probe, ("fixed", ["input"])


@case
def imported_before_changing_directory(nb):
    nb.write("probe.py", probe("'old', os.path.basename(os.getcwd())"))
    nb.write("fixed/probe.py", "raise SystemExit")
    module = nb.load()
    nb.cd("fixed")
    return module.Probe, ("old", "fixed")


@case
def set_and_deleted_variables(nb):
    nb.write("probe.py", probe("os.getenv('LAB_MODE'), os.getenv('PATH')"))
    nb.patch.setenv("LAB_MODE", "strict")
    nb.patch.delenv("PATH")
    return nb.load().Probe, ("strict", None)


@case
def environment_was_read_at_import(nb):
    read = "from os import environ\nMODE = environ['LAB_MODE']"
    nb.write("probe.py", probe("MODE, environ['LAB_MODE']", read))
    nb.patch.setenv("LAB_MODE", "early")
    module = nb.load()
    nb.patch.setenv("LAB_MODE", "late")
    return module.Probe, ("early", "late")


@case
def order_of_the_import_path(nb):
    nb.write("probe.py", probe("__import__('helper').NAME"))
    nb.write("helper.py", "NAME = 'old'")
    nb.write("fixed/helper.py", "NAME = 'fixed'")
    sys.path.insert(0, "fixed")
    return nb.load().Probe, "fixed"


@case
def edited_and_reloaded(nb):
    nb.write("probe.py", probe("'old'"))
    module = nb.load()
    nb.write("probe.py", probe("'new'"))
    return importlib.reload(module).Probe, "new"


@case
def class_from_before_a_reload(nb):
    nb.write("probe.py", probe("'old', LIMIT", "LIMIT = 1"))
    old = nb.load().Probe
    nb.write("probe.py", probe("'new', LIMIT", "LIMIT = 2"))
    importlib.reload(nb.load())
    return old, ("old", 2)


def edited(nb, expression, before, old, new):
    nb.write("probe.py", probe(expression, before))
    module = nb.load()
    assert old in probe(expression, before)
    nb.write("probe.py", probe(expression, before).replace(old, new))
    return module.Probe


EDITS = {
    "handler": ("'old'", ""),
    "variable": ("NAME", "NAME = 'old'"),
    "default": ("name()", "def name(value='old'): return value"),
    "class_attribute": ("Outer.Inner._NAME", "class Outer:\n    class Inner: _NAME = 'old'"),
    "lambda_in_a_table": ("RULES[0]()", "RULES = [lambda: 'old']"),
    "cached_function": ("name()", "import functools\n@functools.cache\ndef name(): return 'old'"),
    "enum": ("Kind.A.value", "import enum\nclass Kind(enum.Enum): A = 'old'"),
    "initial_value": ("Base('a').name", "class Base(Node): name: str = volatile('old')"),
    "constant": (
        "A.name",
        "import dataclasses\n@dataclasses.dataclass(frozen=True)\nclass C: name: str\nA = C('old')",
    ),
}
for _name, _edit in EDITS.items():
    CASES[f"edited_{_name}"] = lambda nb, edit=_edit: (
        edited(nb, *edit, "'old'", "'new'"),
        "old",
    )


@case
def edited_into_a_syntax_error(nb):
    return edited(nb, "'old'", "", "'old'", "("), "old"


@case
def deleted_file(nb):
    nb.write("probe.py", probe("'old'"))
    module = nb.load()
    (nb.folder / "probe.py").unlink()
    return module.Probe, "old"


OPENS = """
import sqlite3
database = sqlite3.connect(':memory:', check_same_thread=False)
import atexit; atexit.register(database.close)
def name(): return database.execute("select 'old'").fetchone()[0]
"""


@case
def variable_that_cannot_be_pickled(nb):
    nb.write("probe.py", probe("name()", OPENS))
    return nb.load().Probe, "old"


@case
def edited_beside_a_variable_that_cannot_be_pickled(nb):
    return edited(nb, "name()", OPENS, "'old'", "'new'"), "old"


@case
def opened_on_demand(nb):
    on_demand = """
    is_open, numbers = False, None
    def read():
        global is_open, numbers
        if not is_open:
            is_open, numbers = True, (7 for _ in range(99))
        return next(numbers)
    """
    nb.write("probe.py", probe("read()", on_demand))
    nb.load().read()
    return nb.load().Probe, 7


@case
def assigned_variables(nb):
    nb.write("helper.py", "LIMIT = 1\nPEERS = {'a'}\ndef double(): return 2 * LIMIT\nGONE = 1")
    uses = "helper.double(), sorted(PEERS), PEERS is helper.PEERS, hasattr(helper, 'GONE')"
    nb.write("probe.py", probe(uses, "import helper\nfrom helper import PEERS"))
    module, helper = nb.load(), nb.load("helper")
    helper.LIMIT = 5
    helper.PEERS.add("b")
    del helper.GONE
    return module.Probe, (10, ["a", "b"], True, False)


@case
def replaced_method(nb):
    nb.write("probe.py", probe("'old'"))
    nb.load()
    nb.cell("import probe\nprobe.Probe.on_start = lambda self: setattr(self, 'seen', 'patched')")
    return nb.load().Probe, "patched"


@case
def edited_package_with_an_import_cycle(nb):
    nb.write("kit/__init__.py", "from kit import names")
    nb.write(
        "kit/names.py",
        "import kit\ncalls = 0\ndef name():\n from .deep import late\n return late.f()",
    )
    nb.write("kit/deep/late.py", "from .. import names\ndef f():\n names.calls += 1\n return 'old'")
    uses = "-kit.names.calls, kit.names.name(), kit.names.calls"
    nb.write("probe.py", probe(f"(lambda a, b, c: (b, a + c))({uses})", "import kit"))
    module = nb.load()
    nb.load("kit.deep.late")
    nb.write("kit/deep/late.py", "def f(): return 'new'")
    return module.Probe, ("old", 1)


@case
def cell_that_uses_an_edited_helper(nb):
    nb.write("helper.py", "def name(): return 'old'")
    nb.load("helper")
    nb.write("helper.py", "def name(): return 'new'")
    return nb.cell(probe("helper.name()", "import helper"))["Probe"], "old"


@case
def module_that_is_not_on_the_import_path(nb):
    nb.write("elsewhere/file.py", probe("'found'"))
    spec = importlib.util.spec_from_file_location("probe", nb.folder / "elsewhere/file.py")
    sys.modules["probe"] = module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module.Probe, "found"
