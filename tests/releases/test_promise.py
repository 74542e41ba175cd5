"""Everything that a release offered still works: names, arguments, commands and exercises.

Each directory here is a release, and its `offer.json` was written by `make record-release`.
`excused.toml` lists the known differences, each with its reason.
"""

import json
import re
import sys
from functools import cache
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

import pytest

from clusterlab import Raft
from clusterlab.experiments.catalogue import _check_options, known
from tests.releases.compare import ROOT, breaks, broken_names, defaults, signature_changes
from tests.releases.offer import TABLES, arguments, describe, offer
from tests.releases.versions import EXCUSES, excused

HERE = Path(__file__).parent
RELEASES = sorted(path.parent.name for path in HERE.glob("*/offer.json"))


def record_of(release):
    return json.loads((HERE / release / "offer.json").read_text("utf-8"))


@cache
def breaks_of(release):
    return sorted({str(one) for one in breaks(record_of(release))})


def matches(pattern, text):
    """Whether a text starts with a pattern, in which `*` stands for any dotted name."""
    return re.match(re.escape(pattern).replace(r"\*", r"[\w.]*"), text)


@pytest.mark.every_case
@pytest.mark.parametrize("release", RELEASES)
def test_everything_that_a_release_offered_still_works(release):
    patterns = excused(release, "breaks")
    found = [one for one in breaks_of(release) if not any(matches(p, one) for p in patterns)]
    assert not found, f"{len(found)} breaks since {release}:\n" + "\n".join(found[:60])


@pytest.mark.parametrize("release", RELEASES)
def test_run_experiment_accepts_every_old_option(release):
    record, checked = record_of(release), 0
    for key, described in record["classes"].items():
        if "experiments.base.Experiment" in described["bases"]:
            module, _, name = key.rpartition(".")
            experiment = getattr(import_module(f"clusterlab.{module}"), name, None)
            if experiment in known().values():
                options = defaults(described["arguments"])
                _check_options(experiment, dict.fromkeys(options))
                checked += len(options)
    assert checked or release == "61f692c7"  # whose API doesn't include the experiments' classes


@pytest.mark.long
def test_every_excuse_is_still_needed():
    unused = [
        pattern
        for one in EXCUSES
        for pattern in one.get("breaks", ())
        if not any(matches(pattern, text) for r in one["releases"] for text in breaks_of(r))
    ]
    assert not unused, "Remove these patterns from excused.toml."


@pytest.mark.long
def test_the_package_matches_its_own_record():
    assert not [*breaks(offer(ROOT))]


def test_a_release_with_a_declared_api_records_only_that_api(monkeypatch):
    api = ModuleType("clusterlab._api")
    api.__spec__, api.PUBLIC_MODULES = object(), ("clusterlab",)
    monkeypatch.setitem(sys.modules, api.__name__, api)
    recorded = offer(ROOT)["names"]
    assert list(recorded) == [""]
    assert set(recorded[""]) == set(sys.modules["clusterlab"].__all__)


def test_removing_an_inherited_method_is_a_break(monkeypatch):
    record = record_of("b263d25")
    record["names"] = {"": {"Raft": record["names"][""]["Raft"]}}
    assert not [*broken_names(record)]
    assert "set_timer" not in vars(Raft)
    for base in Raft.__mro__:
        if "set_timer" in vars(base):
            monkeypatch.delattr(base, "set_timer")
    (found,) = broken_names(record)
    assert found.name.endswith("Raft.set_timer")


def breaks_after_replacing(before, after, monkeypatch):
    """The breaks that result when a module replaces one class with another."""
    module = ModuleType("clusterlab.example")
    module.Thing, before.__module__ = after, module.__name__
    monkeypatch.setitem(sys.modules, module.__name__, module)
    return [one.problem for one in broken_names(describe({module.__name__: {"Thing": before}}))]


def test_adding_a_field_to_a_named_tuple_is_a_break(monkeypatch):
    class Pair(NamedTuple):
        node: str
        due_ms: float

    class Triple(NamedTuple):
        node: str
        due_ms: float
        cause: int = 0

    found = breaks_after_replacing(Pair, Triple, monkeypatch)
    assert found == ["no longer unpacks as (node, due_ms)."]


@pytest.mark.parametrize(
    ("changed", "problem"),
    [
        (lambda a, new=0, b=1: None, "positional arguments must start with (a, b)"),
        (lambda b=1, a=0: None, "positional arguments must start with (a, b)"),
        (lambda a, *, b=1: None, "positional arguments must start with (a, b)"),
        (lambda a, **options: None, "positional arguments must start with (a, b)"),
        (lambda a, renamed=1: None, "the argument 'b' is gone"),
        (lambda a, b: None, "the argument 'b' lost its default"),
        (lambda a, b=2: None, "the default of 'b' changed from 1 to 2"),
        (lambda a, b=1, *, c: None, "the new argument 'c' needs a default"),
    ],
)
def test_a_signature_that_rejects_or_misreads_an_old_call_is_a_break(changed, problem):
    (found,) = signature_changes(["a", "b=1"], arguments(changed))
    assert problem in found


def test_appending_an_optional_argument_is_not_a_break():
    assert not [*signature_changes(["a", "b=1"], arguments(lambda a, b=1, c=2, *, d=3: None))]


def test_missing_modules_names_options_and_targets_are_all_reported():
    record = {
        **{kind: [] for kind in TABLES},
        "experiments": ["two-suns"],
        "make": ["test", "coffee"],
        "commands": {"run": {"--seed": "0", "--warp": "1"}, "judge": {"--check": "'sessions'"}},
        "names": {"check.zookeeper": {}, "core.quorum": {"majority": None, "minority": None}},
    }
    assert [one.name for one in breaks(record)] == [
        "check.zookeeper",
        "core.quorum.minority",
        "clusterlab run --warp",
        "clusterlab judge --check",
        "experiments two-suns",
        "make coffee",
    ]
