"""The protocols' old names are in `_compat/protocol_names.py`, and importing applies them."""

import re
import subprocess
import sys
from importlib import import_module
from inspect import getattr_static, isfunction, signature
from pathlib import Path
from pkgutil import resolve_name

from clusterlab import protocols
from clusterlab._compat.protocol_names import ARGUMENTS, GLOBALS, MEMBERS, STORED_CLASSES
from clusterlab.core.naming.aliases import aliases_of, class_names


def definitions(table):
    """Yield each class or function in a table, with its old names."""
    for module, entries in table.items():
        for path, names in entries.items():
            definition = resolve_name(f"clusterlab.{module}:{path}")
            assert definition.__module__ == f"clusterlab.{module}", f"{path} has moved"
            assert definition.__qualname__ == path
            yield definition, names


def with_subclasses(cls):
    yield cls
    for subclass in cls.__subclasses__():
        if subclass.__module__.startswith("clusterlab.protocols."):
            yield from with_subclasses(subclass)


def test_no_protocol_declares_old_names():
    paths = list(Path(protocols.__file__).parent.rglob("*.py"))
    declaration = re.compile(r"aliases\(|formerly\(|naming\.(aliases|old_)|\b_compat\b")
    assert len(paths) > 100
    found = [path for path in paths if declaration.search(path.read_text("utf-8"))]
    assert found == [], "List old names in clusterlab/_compat/protocol_names.py."


def test_every_old_global_has_a_target():
    for name, names in GLOBALS.items():
        module = import_module(f"clusterlab.{name}")
        assert [old for old in names if not hasattr(module, old)] == [], name


def test_every_stored_class_has_its_old_name():
    for module, names in STORED_CLASSES.items():
        for old, new in names.items():
            assert class_names(resolve_name(f"clusterlab.{module}:{new}")) == (new, old)


def test_every_old_argument_leads_to_a_parameter():
    for function, names in definitions(ARGUMENTS):
        assert aliases_of(function) == names
        assert set(names.values()) <= signature(function).parameters.keys(), function


def test_every_old_member_leads_to_the_current_one_in_every_subclass():
    for base, names in definitions(MEMBERS):
        for cls in with_subclasses(base):
            for old, new in names.items():
                assert hasattr(cls, new) or new in cls.__dataclass_fields__, (cls, new)
                assert hasattr(cls, old), (cls, old)
                if new in signature(cls.__init__).parameters:
                    assert aliases_of(cls.__init__)[old] == new
                elif isfunction(method := getattr_static(cls, new, None)):
                    assert getattr_static(cls, old) is method, (cls, old)


IMPORTS_AGAIN = """
import importlib, runpy, sys
from clusterlab.protocols import snapshot

first = snapshot.Underway
assert importlib.reload(snapshot).Underway._old_class is not first._old_class
assert type(snapshot.__loader__) is importlib.machinery.SourceFileLoader
assert "Proposer" in runpy.run_module("clusterlab.protocols.paxos")

for name in [name for name in sys.modules if name.startswith("clusterlab")]:
    del sys.modules[name]
from clusterlab.protocols.snapshot import Underway
from clusterlab.core.naming.aliases import OLD_CLASSES

assert Underway in OLD_CLASSES
"""


def test_a_module_that_is_loaded_again_has_its_old_names():
    subprocess.run([sys.executable, "-c", IMPORTS_AGAIN], check=True)
