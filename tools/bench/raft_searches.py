"""Deep searches of two Rafts. `fuzzing.py` runs this module with the latest release too."""

import sys
from functools import partial
from importlib import import_module

from clusterlab import KeyValue, Model, Raft
from clusterlab.fuzz import deep_search
from clusterlab.fuzz.builtin_models.workloads import store_clients
from clusterlab.fuzz.targets import find_models
from tools.bench.machine import ROOT, timed

OWN_RAFT_FOLDER = ROOT / "solutions" / "33_your_own_raft"


class UnchangedRaft(Raft):
    """A subclass, which gets every invariant of Raft."""


def subclass_cpu_s(runs: int) -> float:
    """Search the models that `clusterlab check` uses for a subclass of Raft."""
    return _search(find_models(f"{__name__}:UnchangedRaft"), runs)


def own_raft_cpu_s(runs: int) -> float:
    """Search lab 33's Raft, which uses none of ours, with clients and linearizability."""
    sys.path.insert(0, str(OWN_RAFT_FOLDER))
    node = import_module("my_raft").MyRaft
    return _search((Model(partial(node.group, 3), clients=store_clients, spec=KeyValue()),), runs)


def _search(models: tuple[Model, ...], runs: int) -> float:
    report, cpu_s = timed(lambda: deep_search(models, runs))
    assert report.ok, report
    return cpu_s
