"""clusterlab: learn how clusters work by running them, breaking them and writing their protocols.

Most programs need only the names in this module: `from clusterlab import Cluster, Raft, watch`.
Importing it is fast and starts no processes, because each name is loaded on first use.
"""

from __future__ import annotations

import sys
from importlib import import_module
from typing import TYPE_CHECKING, Any

from clusterlab.core.display.tables import set_drawing_source, set_renderer

if TYPE_CHECKING:
    from clusterlab.check.explore import explore
    from clusterlab.check.model.bounds import Bounds
    from clusterlab.check.model.faults import Faults
    from clusterlab.check.model.model import Model
    from clusterlab.check.properties import always, always_step, eventually, sometimes
    from clusterlab.classroom.sharing import share
    from clusterlab.cluster import Cluster
    from clusterlab.core import faults
    from clusterlab.core.display import draw
    from clusterlab.core.display.plot import Plot
    from clusterlab.core.errors import (
        BadFault,
        BadValue,
        ClusterlabError,
        ClusterStopped,
        DeclarationError,
        EngineUnavailable,
        HandlerRaised,
        LimitReached,
        NodeError,
        OperationFailed,
        OperationUnknown,
        ScenarioError,
        TraceError,
        UndeclaredField,
        UnhandledMessage,
        UnknownName,
    )
    from clusterlab.core.faults import (
        Heal,
        Isolate,
        Kill,
        Link,
        Partition,
        Pause,
        Restart,
        Resume,
        Skew,
    )
    from clusterlab.core.history import History, Invoke, Invoked, Returned
    from clusterlab.core.logs import Log
    from clusterlab.core.network import Network
    from clusterlab.core.node import (
        WORLD,
        Deliver,
        Message,
        Node,
        NodeId,
        Timer,
        component,
        durable,
        step,
        volatile,
    )
    from clusterlab.core.quorum import majority
    from clusterlab.core.replica import ReplicaState
    from clusterlab.core.spec import Buy, CompareAndSet, Get, KeyValue, Put, Register, Spec, Txn
    from clusterlab.core.trace import Trace
    from clusterlab.exercises import check_exercise
    from clusterlab.exercises.courses import use_course
    from clusterlab.experiments import compare, run_experiment
    from clusterlab.fuzz.combined_search import deep_search
    from clusterlab.fuzz.fuzzer import fuzz_model
    from clusterlab.histories.durability import lost_writes
    from clusterlab.histories.linearizability import check_linearizability
    from clusterlab.interviews import interview
    from clusterlab.notebook.board import analyze
    from clusterlab.notebook.captions import captions
    from clusterlab.notebook.observation import observe
    from clusterlab.notebook.overview import progress
    from clusterlab.notebook.playing.network_game import be_the_network
    from clusterlab.notebook.playing.traitor_game import be_the_traitor
    from clusterlab.notebook.practice_card import practice
    from clusterlab.notebook.prediction import check_prediction, predict
    from clusterlab.notebook.processes import show_process
    from clusterlab.notebook.run_answer import run_answer, your_answer
    from clusterlab.notebook.traffic import watch_traffic
    from clusterlab.protocols import load_balancing
    from clusterlab.protocols.calls import Caller, CallReply, procedure
    from clusterlab.protocols.client import BaseClient, Client, counting_writes, mixed_workload
    from clusterlab.protocols.dynamo import QuorumStore
    from clusterlab.protocols.multi_paxos import MultiPaxos
    from clusterlab.protocols.paxos import (
        Acceptor,
        Learner,
        Paxos,
        Propose,
        Proposer,
        paxos_cluster,
    )
    from clusterlab.protocols.primary_backup import PrimaryBackup
    from clusterlab.protocols.raft import Membership, Raft
    from clusterlab.protocols.raft.production import ProductionRaft
    from clusterlab.real import RealCluster
    from clusterlab.views import charts, explorable, save_html, show, watch

# The module that defines each name.
_HOMES = {
    "check.explore": "explore",
    "check.properties": "always always_step eventually sometimes",
    "classroom.sharing": "share",
    "cluster": "Cluster",
    "core": "faults",
    "core.display": "draw",
    "core.errors": (
        "BadFault BadValue ClusterStopped ClusterlabError DeclarationError "
        "EngineUnavailable HandlerRaised LimitReached NodeError OperationFailed "
        "OperationUnknown ScenarioError TraceError UndeclaredField "
        "UnhandledMessage UnknownName"
    ),
    "core.faults": "Heal Isolate Kill Link Partition Pause Restart Resume Skew",
    "core.history": "History Invoke Invoked Returned",
    "core.logs": "Log",
    "core.network": "Network",
    "core.node": "Deliver Message Node NodeId Timer WORLD component durable step volatile",
    "core.display.plot": "Plot",
    "core.quorum": "majority",
    "core.replica": "ReplicaState",
    "core.spec": "Buy CompareAndSet Get KeyValue Put Register Spec Txn",
    "core.trace": "Trace",
    "exercises": "check_exercise",
    "experiments": "compare run_experiment",
    "fuzz.combined_search": "deep_search",
    "fuzz.fuzzer": "fuzz_model",
    "check.model.model": "Model",
    "check.model.faults": "Faults",
    "check.model.bounds": "Bounds",
    "histories.durability": "lost_writes",
    "histories.linearizability": "check_linearizability",
    "interviews": "interview",
    "notebook.playing.network_game": "be_the_network",
    "notebook.playing.traitor_game": "be_the_traitor",
    "exercises.courses": "use_course",
    "notebook.board": "analyze",
    "notebook.captions": "captions",
    "notebook.overview": "progress",
    "notebook.observation": "observe",
    "notebook.practice_card": "practice",
    "notebook.prediction": "check_prediction predict",
    "notebook.processes": "show_process",
    "notebook.run_answer": "run_answer your_answer",
    "notebook.traffic": "watch_traffic",
    "protocols": "load_balancing",
    "protocols.calls": "CallReply Caller procedure",
    "protocols.client": "BaseClient Client counting_writes mixed_workload",
    "protocols.paxos": "Acceptor Learner Paxos Propose Proposer paxos_cluster",
    "protocols.dynamo": "QuorumStore",
    "protocols.primary_backup": "PrimaryBackup",
    "protocols.multi_paxos": "MultiPaxos",
    "protocols.raft": "Membership Raft",
    "protocols.raft.production": "ProductionRaft",
    "real": "RealCluster",
    "views": "charts explorable save_html show watch",
}

_HOME_OF = {name: home for home, names in _HOMES.items() for name in names.split()}

__version__: str
"""The installed version, which is the date of its commit."""

__all__ = [
    "WORLD",
    "Acceptor",
    "BadFault",
    "BadValue",
    "BaseClient",
    "Bounds",
    "Buy",
    "CallReply",
    "Caller",
    "Client",
    "Cluster",
    "ClusterStopped",
    "ClusterlabError",
    "CompareAndSet",
    "DeclarationError",
    "Deliver",
    "EngineUnavailable",
    "Faults",
    "Get",
    "HandlerRaised",
    "Heal",
    "History",
    "Invoke",
    "Invoked",
    "Isolate",
    "KeyValue",
    "Kill",
    "Learner",
    "LimitReached",
    "Link",
    "Log",
    "Membership",
    "Message",
    "Model",
    "MultiPaxos",
    "Network",
    "Node",
    "NodeError",
    "NodeId",
    "OperationFailed",
    "OperationUnknown",
    "Partition",
    "Pause",
    "Paxos",
    "Plot",
    "PrimaryBackup",
    "ProductionRaft",
    "Propose",
    "Proposer",
    "Put",
    "QuorumStore",
    "Raft",
    "RealCluster",
    "Register",
    "ReplicaState",
    "Restart",
    "Resume",
    "Returned",
    "ScenarioError",
    "Skew",
    "Spec",
    "Timer",
    "Trace",
    "TraceError",
    "Txn",
    "UndeclaredField",
    "UnhandledMessage",
    "UnknownName",
    "always",
    "always_step",
    "analyze",
    "be_the_network",
    "be_the_traitor",
    "captions",
    "charts",
    "check_exercise",
    "check_linearizability",
    "check_prediction",
    "compare",
    "component",
    "counting_writes",
    "deep_search",
    "draw",
    "durable",
    "eventually",
    "explorable",
    "explore",
    "faults",
    "fuzz_model",
    "interview",
    "load_balancing",
    "lost_writes",
    "majority",
    "mixed_workload",
    "observe",
    "paxos_cluster",
    "practice",
    "predict",
    "procedure",
    "progress",
    "run_answer",
    "run_experiment",
    "save_html",
    "share",
    "show",
    "show_process",
    "sometimes",
    "step",
    "use_course",
    "volatile",
    "watch",
    "watch_traffic",
    "your_answer",
]


def __getattr__(name: str) -> Any:
    """Load a public name on first use (PEP 562)."""
    if name == "__version__":
        return import_module("importlib.metadata").version("clusterlab")
    if name not in _HOME_OF:
        raise AttributeError(f"module 'clusterlab' has no attribute {name!r}")
    home = import_module(f"clusterlab.{_HOME_OF[name]}")
    try:
        value = getattr(home, name)
    except AttributeError:  # the name is a submodule that is not imported yet
        value = import_module(f"{home.__name__}.{name}")
    globals()[name] = value
    return value


def _draw(value: object) -> str | None:
    """Return an SVG drawing of a value. The views are loaded on the first call."""
    svg: str | None = import_module("clusterlab.views").svg_of(value)
    return svg


def _compute_drawings(trace: Trace) -> dict[str, Any] | None:
    """Return what the nodes hold over a run, for its file. The code is loaded on the first call."""
    stored: dict[str, Any] | None = import_module("clusterlab.replay.drawings").for_file(trace)
    return stored


if sys.platform == "win32":
    import_module("clusterlab._runtime.windows").tolerate_code_page()
set_drawing_source(_compute_drawings)
set_renderer(_draw)
if "IPython" in sys.modules:
    import_module("clusterlab.notebook.guide").load_in_current_kernel()


def __dir__() -> list[str]:
    return sorted([*_HOME_OF, "__version__"])
