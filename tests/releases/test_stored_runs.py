"""The failing runs and the design traces that a release saved still open and reproduce.

The stored files must never be updated to match today's package.
"""

import gzip
import json
import runpy
import sys
from collections import Counter
from importlib import import_module
from itertools import chain
from pathlib import Path

import pytest

from clusterlab import History, KeyValue, Raft, Trace, check_linearizability
from clusterlab.fuzz import play_scenario, run_seed
from clusterlab.replay.replay import replay
from tests.core.test_trace_events import type_errors
from tests.releases import readings
from tests.releases.test_kept import kept

HERE = Path(__file__).parent


@pytest.fixture
def module_beside(monkeypatch):
    """A function that imports a module from the folder of a stored file, as its user would."""
    imported = []

    def load(path, name):
        monkeypatch.syspath_prepend(path.parent)
        imported.append(name)
        return import_module(name)

    yield load
    for name in imported:
        del sys.modules[name]


def schedules():
    for path in sorted(HERE.glob("*/scenarios/schedules.py")):
        for name, run in runpy.run_path(str(path))["RUNS"].items():
            yield pytest.param(path, *run, id=f"{path.parts[-3]}/{name}")


@kept("scenarios/*.jsonl")
def test_a_shrunk_scenario_and_its_trace_reproduce(path, module_beside):
    module, scenario = module_beside(path, path.stem), path.with_suffix(".txt")
    played = play_scenario(scenario, module.NODES, module.MODEL.properties)
    assert scenario.read_text("utf-8").startswith(f"# {played.violation.property}:")
    assert replay(Trace.load(path), module.NODES).ok


@pytest.mark.long
@pytest.mark.parametrize(("path", "module", "seed", "schedule", "violated"), list(schedules()))
def test_a_seed_with_its_schedule_fails_again(
    path, module, seed, schedule, violated, module_beside
):
    run = run_seed(module_beside(path, module).MODEL, seed=seed, schedule=schedule)
    assert [violation.property for violation in run.violations] == [violated]


@pytest.mark.long
@kept("scenarios/write_behind*.jsonl.gz")
def test_the_trace_of_a_program_shows_its_bug_and_replays(path, module_beside):
    model, trace = module_beside(path, "write_behind").MODEL, Trace.load(path)
    assert check_linearizability(History.of(trace), KeyValue()).violation
    replayed = replay(trace, chain(*model.cluster(seed=1)))
    assert replayed.ok, replayed.explain()


@pytest.mark.long
@kept("*/*.jsonl.gz")
def test_a_compressed_trace_keeps_every_event(path):
    _, *events = map(json.loads, gzip.decompress(path.read_bytes()).splitlines())
    trace = Trace.load(path)
    assert [*map(json.loads, trace.lines())][1:] == events
    assert type_errors(trace) == []


@kept("traces/*.jsonl")
def test_a_trace_of_either_engine_has_the_same_history_and_replays(path):
    trace = Trace.load(path)
    found = {"events": Counter(e.kind for e in trace), **readings.history(History.of(trace))}
    assert found == json.loads(path.with_name("results.json").read_text("utf-8"))[path.name]
    replayed = replay(trace, Raft.group(1))
    assert replayed.ok, replayed.explain()


@pytest.mark.long
@kept("design/results.json")
def test_a_design_and_its_trace_give_the_same_results(path, module_beside):
    shop, expected = module_beside(path, "shop"), json.loads(path.read_text("utf-8"))
    assert readings.design_run(shop.DESIGN, shop.run()) == expected
    trace = Trace.load(path.with_name("trace.jsonl.gz"))
    assert readings.history(History.of(trace)).items() <= expected.items()
    replayed = replay(trace, shop.DESIGN.nodes())
    assert replayed.ok, replayed.explain()


@kept("shop/orders.json")
def test_a_trace_of_the_shop_has_the_same_orders_and_replays(path, module_beside):
    trace = Trace.load(path.with_name("trace.jsonl.gz"))
    assert readings.shop_trace(trace) == json.loads(path.read_text("utf-8"))
    replayed = replay(trace, module_beside(path, "shop").nodes())
    assert replayed.ok, replayed.explain()
