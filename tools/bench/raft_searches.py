"""Two Rafts to search. The benchmarks run this module with the latest release too."""

import sys
from functools import partial
from importlib import import_module

from clusterlab import KeyValue, Model, Raft
from clusterlab.fuzz import deep_search
from clusterlab.fuzz.builtin_models.workloads import store_clients
from tools.bench.machine import ROOT, timed

OWN_RAFT_FOLDER = ROOT / "solutions" / "33_your_own_raft"


class UnchangedRaft(Raft):
    """A subclass, which gets every invariant of Raft."""


def own_raft_cpu_s(runs: int) -> float:
    """Search lab 33's Raft, which uses none of ours, with clients and linearizability."""
    sys.path.insert(0, str(OWN_RAFT_FOLDER))
    node = import_module("my_raft").MyRaft
    model = Model(partial(node.group, 3), clients=store_clients, spec=KeyValue())
    report, cpu_s = timed(lambda: deep_search(model, runs))
    assert report.ok, report
    return cpu_s
