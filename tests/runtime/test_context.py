"""Fuzz workers, exercise checks and other machines get the user's modules as they are in memory."""

import os
import pickle
import subprocess
import sys

import pytest

from clusterlab import Cluster, Faults, Model, always, check_exercise, fuzz_model
from clusterlab._runtime.cleanup_process import working_in
from clusterlab._runtime.context import Context
from clusterlab._runtime.modules import Modules
from clusterlab.exercises.running.subprocess_check import prestart_worker
from tests.live import notebook_state
from tests.live.notebook_state import CASES, probe

notebook = notebook_state.notebook

ADOPT = """import os, pickle, sys
context, expression = pickle.load(sys.stdin.buffer)
context.adopt()
import probe
print(repr(eval(expression)))
"""


def in_new_process(context: Context, expression: str, folder, **environment: str) -> str:
    done = subprocess.run(
        [sys.executable, "-c", ADOPT],
        input=pickle.dumps((context, expression)),
        cwd=folder, env={"PYTHONHASHSEED": "7", **environment}, capture_output=True, check=False,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr.decode()
    return done.stdout.decode().strip()


def test_another_machine_gets_missing_modules_and_only_the_variables_that_the_code_names(notebook):
    notebook.cd("project")
    notebook.write(
        "project/probe.py", probe("environ['LAB_MODE'], environ['HOME']", "from os import environ")
    )
    notebook.patch.setenv("LAB_MODE", "strict")
    notebook.patch.setenv("API_KEY", "not-for-other-machines")
    context = Context.capture(notebook.load().Probe).for_other_machines()
    assert b"not-for-other-machines" not in pickle.dumps(context)
    notebook.cd("there")
    (notebook.folder / "project").rename(notebook.folder / "not-there")
    seen = "probe.Probe.__name__, os.getenv('LAB_MODE'), os.getenv('HOME'), os.getcwd()"
    expected = "Probe", "strict", "/there", str(notebook.folder / "there")
    assert in_new_process(context, seen, ".", HOME="/there") == repr(expected)


VARIED = """
import abc, collections, dataclasses, enum, functools, logging, pathlib, re, threading, time, typing

import attrs, clusterlab

T = typing.TypeVar("T")
STARTED, LOCK, NAMES, MISSING = time.time(), threading.Lock(), {"a", "b", "c", "d"}, object()
Pair = collections.namedtuple("Pair", "left right")

class Access(enum.Flag):
    READ = 1
    WRITE = 2

@attrs.frozen
class Point:
    x: int = 1

class Base(abc.ABC, typing.Generic[T]):
    log, pattern, home = logging.getLogger("base"), re.compile("a+"), pathlib.Path("home")
    kinds = frozenset(NAMES)

    @abc.abstractmethod
    def size(self): ...

    @functools.cached_property
    def twice(self): return 2 * self.size()

class Box(Base[int]):
    def __init__(self): super().__init__()
    def size(self): return 3 if "a" in {"a", "b", "c"} else 0

@functools.singledispatch
def name(value): return "other"

@name.register
def _(value: int): return "int"

@functools.cache
def factorial(n): return n * factorial(n - 1) if n else 1

class Ping(clusterlab.Message):
    number: int

class Echo(Node):
    def on_start(self): self.send(self.id, Ping(1))
    def on_ping(self, src, m): pass

def use():
    with LOCK:
        both = Access.READ | Access.WRITE
        return Box().twice, name(1), factorial(4), both.value, Point().x, Pair(1, 2).left, STARTED

os.environ["IMPORTED"] = str(id(use))
"""


@pytest.mark.long
@pytest.mark.parametrize("is_edited", [False, True])
def test_a_module_is_copied_only_if_its_code_has_changed(notebook, is_edited):
    notebook.patch.setenv("IMPORTED", "")
    notebook.write("probe.py", probe("use()", VARIED))
    results = notebook.load().use()
    with Cluster([notebook.load().Echo("n1")], engine="sim") as cluster:
        cluster.run(50)  # fills the class's caches
    notebook.load().attrs.make_class("Later", [])  # renames Point's `__replace__` on Python 3.13+
    edit = ("return 3", "return 4") if is_edited else ("class Box", "# A comment.\nclass Box")
    notebook.write("probe.py", probe("use()", VARIED.replace(*edit)))
    context = Context.capture(notebook.load().Probe)
    seen = in_new_process(context, "probe.use(), os.getenv('IMPORTED') != str(id(probe.use))", ".")
    assert seen == repr((results, is_edited))


ONE_FILE = """
import clusterlab

class Lock(Node):
    holder: str = clusterlab.durable("")

IS_FREE = clusterlab.always("IsFree", lambda state: True)
"""


def test_a_subclass_doesnt_change_the_code_of_its_bases_module(notebook):
    notebook.write("probe.py", probe("1", ONE_FILE))
    base = notebook.load().Lock
    before = Modules.needed_by(base).contents["probe"].definitions
    answer = type("Answer", (base,), {})
    assert Modules.needed_by(answer).contents["probe"].definitions == before


@pytest.mark.extra
def test_an_edited_module_is_copied_with_its_properties(notebook):
    notebook.write("probe.py", source := probe("1", ONE_FILE))
    context = Context.capture(type("Answer", (notebook.load().Lock,), {}))
    notebook.write("probe.py", source.replace('durable("")', 'durable("Ada")'))
    seen = in_new_process(context, "probe.Lock('n1').holder, probe.IS_FREE.name", ".")
    assert seen == repr(("", "IsFree"))


def test_only_the_modules_that_a_value_uses_are_sent(notebook):
    notebook.write("kit/__init__.py", "")
    for name in ("used", "unused"):
        notebook.write(f"kit/{name}.py", "")
        notebook.load(f"kit.{name}")
    notebook.write("probe.py", probe("kit.used", "import kit"))
    assert Modules.needed_by(notebook.load().Probe).contents.keys() == {"probe", "kit", "kit.used"}


@pytest.mark.extra(except_for=["assigned_variables"])
@pytest.mark.long
@pytest.mark.parametrize("name", ["imported_before_changing_directory", "assigned_variables"])
def test_fuzz_workers_see_what_the_notebook_sees_and_need_no_ray(notebook, name, replace_ray):
    replace_ray(None)
    cls, expected = CASES[name](notebook)
    same = always("Same", lambda state: state["n1"].seen in (None, expected))
    differs = always("Differs", lambda state: state["n1"].seen != expected)
    model = Model([cls("n1")], properties=same, faults=Faults(fault_phase_ms=10))
    assert fuzz_model(model, range(2), workers=2).ok
    model = Model([cls("n1")], properties=differs, faults=Faults(fault_phase_ms=10))
    assert not fuzz_model(model, range(2), workers=2).ok


ANSWER = """
import os
from clusterlab.protocols.paxos import Acceptor

class Mine(Acceptor):
    def on_prepare(self, src, m):
        raise ValueError(f"old {os.getenv('LAB_MODE')}")

    on_accept = on_prepare
"""


@pytest.mark.long
def test_a_check_that_was_started_in_advance_sees_what_the_notebook_sees(notebook):
    notebook.write("probe.py", ANSWER)
    prestart_worker("14/acceptor")
    answer = notebook.load().Mine
    notebook.write("probe.py", ANSWER.replace("old", "new"))
    notebook.patch.setenv("LAB_MODE", "strict")
    assert "old strict" in check_exercise("14/acceptor", answer).sentence


def test_a_process_that_has_claimed_a_folder_is_found_in_another_directory(tmp_path):
    code = "from clusterlab._runtime.cleanup_process import claim; claim(input()); print(); input()"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True, "bufsize": 1}
    (tmp_path / f"{os.getppid()}.claim").touch()  # left by an earlier process with this ID
    with subprocess.Popen([sys.executable, "-u", "-c", code], **pipes) as child:
        child.stdin.write(f"{tmp_path}\n")
        child.stdout.readline()
        assert [process.pid for process in working_in(str(tmp_path))] == [child.pid]
        child.stdin.write("\n")
