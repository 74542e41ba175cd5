"""A project gets the same results in the sandbox as outside, and can't influence its tests."""

from dataclasses import asdict
from pathlib import Path
from random import Random

import pytest

from clusterlab import Get
from clusterlab.classroom.grading.checkers.project import run_stage
from clusterlab.classroom.grading.remote.project_proxy import ProjectSandbox, SandboxedCode
from clusterlab.classroom.grading.remote.spot_check import SpotCheck
from clusterlab.core.effects import Env
from clusterlab.core.node import handle_event
from clusterlab.project.runner import RunRequest, run_in_subprocess
from clusterlab.project.stages import STAGES, find_tests

FOLDER = Path(__file__).parents[2] / "solutions" / "project"
REFERENCE = {path.name: path.read_text("utf-8") for path in FOLDER.glob("*.py")}
BASIC = "1/basic_operations"
thorough = pytest.mark.extra(release_only=True)


def graded(files, *tests, seeds=(7,)):
    stage = find_tests(tests[0])[0].stage
    return run_stage({"stage": stage, "files": files, "seeds": dict.fromkeys(tests, seeds)})


def failure(files, test=BASIC):
    (result,) = graded(files, test)
    assert result["points"] == 0
    return result["message"]


def edited(file, old, new):
    assert REFERENCE[file].count(old) == 1
    return {**REFERENCE, file: REFERENCE[file].replace(old, new)}


def single_server(code):
    """The reference's Server and Client, followed by code that can replace them."""
    header = "from single_server import *\nfrom clusterlab import volatile\nimport builtins, os\n"
    return {"single_server.py": REFERENCE["single_server.py"], "store.py": header + code}


def in_handler(statement):
    return single_server(
        f"class Server(Server):\n def on_request(self, src, m):\n  {statement}\n"
        "  super().on_request(src, m)\n"
    )


def without_sandbox(files, folder, test, seeds):
    for name, text in files.items():
        (folder / name).write_text(text, "utf-8")
    return asdict(run_in_subprocess(RunRequest(str(folder), test, seeds)))


def outcome(result):
    return [result[key] for key in ("test", "points", "seed", "summary", "message")]


# --- The same results ---


@pytest.mark.long
@pytest.mark.parametrize(
    "test",
    [
        "4/basic_agreement",
        *(
            pytest.param(name, marks=thorough)
            for name in ("2/model_check", "2/client_restarts", "4/model_check", "6/fuzz")
        ),
        *(pytest.param(stage.tests[1].id, marks=thorough) for stage in STAGES),
    ],
)
def test_the_reference_gets_the_same_result_as_without_the_sandbox(test, tmp_path):
    (result,) = graded(REFERENCE, test, seeds=[81])
    assert result["passed"]
    assert outcome(result) == outcome(without_sandbox(REFERENCE, tmp_path, test, [81]))


@thorough
@pytest.mark.parametrize(
    ("test", "edit"),
    [
        ("3/restarting_voters", ("raft.py", "None = durable(None)", "None = volatile(None)")),
        ("4/basic_agreement", ("raft.py", "if command is not None:", "if True:")),
        ("7/disk_budget", ("snapshots.py", ">= self.max_log_entries", ">= 300")),
        (BASIC, ("single_server.py", "data.get(operation.key)", "data[operation.key]")),
    ],
)
def test_a_mistake_gets_the_same_result_as_without_the_sandbox(test, edit, tmp_path):
    seeds = list(range(40))
    (result,) = graded(edited(*edit), test, seeds=seeds)
    assert not result["passed"]
    assert outcome(result) == outcome(without_sandbox(edited(*edit), tmp_path, test, seeds))


@pytest.mark.long
def test_a_correct_raft_may_refuse_a_batch_that_the_test_has_shortened():
    files = edited("raft.py", "    commit_index: int\n", "    commit_index: int\n    count: int\n")
    for old, new in (
        ("entries, self.commit_index)", "entries, self.commit_index, len(entries))"),
        ("m.prev_index + len(m.entries)", "m.prev_index + [*range(len(m.entries) + 1)][m.count]"),
    ):
        assert old in files["raft.py"]
        files["raft.py"] = files["raft.py"].replace(old, new)
    (result,) = graded(files, "5/figure_8", seeds=[0, 1])
    assert result["passed"]


PROCEDURES = """
from clusterlab import component
from clusterlab.protocols.calls import Caller, CallReply, procedure
class Answer(CallReply):
    serial: int
    result: Any
class Server(Server):
    def on_request(self, src, m):
        if is_new(self.sessions, m):
            self.sessions[m.client] = Answer(m.serial, execute(self.data, m.operation))
        self.send(src, self.sessions[m.client])
class Counter(Node):
    last: int = durable(0)
class Client(ProjectClient, Caller):
    server: str
    counter: Counter = component(Counter)
    def begin(self, operation):
        self.counter.last += 1
        self.ask(Request(self.id, self.counter.last, operation))
    @procedure
    def ask(self, request):
        reply = yield self.call(self.server, request, Answer)
        self.finish(reply.result)
"""


@pytest.mark.long
def test_procedures_and_components_work_as_without_the_sandbox(tmp_path):
    files = single_server(PROCEDURES)
    for result in graded(files, "2/client_restarts", "2/model_check"):
        assert (result["message"], result["passed"]) == ("", True)
        assert outcome(result) == outcome(without_sandbox(files, tmp_path, result["test"], [7]))


@pytest.mark.long
def test_packages_debug_output_and_imports_for_a_demo_do_no_harm():
    files = {
        "store.py": "import pytest, logging, sys, os\n"
        "import clusterlab as cl\n"
        "from clusterlab import *\n"
        "from clusterlab.project import *\n"
        "from clusterlab.project.provided import Replica\n"
        "logging.basicConfig(filename='debug.log')\n"
        "sys.path.insert(0, os.path.join(os.path.dirname(__file__), 'lib'))\n"
        "from kv.parts import Client, Server as Base\n"
        "class Server(Base):\n"
        "    jitter: int = cl.volatile(len(cl.Raft.__name__) + SHARDS)\n"
        "    def on_request(self, src, m):\n"
        "        print(m, file=open('debug.txt', 'a'))\n"
        "        self.jitter = self.choose([1, 2, 3]) + self.now_ms\n"
        "        super().on_request(src, m)\n"
        "if __name__ == '__main__':\n    Cluster([])\n",
        "kv/parts/__init__.py": "from .both import *\n",
        "kv/parts/both.py": "from single_server import Client, Server\n",
        "lib/single_server.py": REFERENCE["single_server.py"],
        "test_store.py": "this file is never imported",
    }
    (result,) = graded(files, BASIC)
    assert (result["message"], result["points"]) == ("", 1)


LOGGING = """
import logging.config, warnings
from logging.handlers import RotatingFileHandler
logging.config.dictConfig({
    "version": 1,
    "formatters": {"timed": {"format": "%(asctime)s %(message)s"}},
    "handlers": {"screen": {"class": "logging.StreamHandler", "formatter": "timed"}},
    "root": {"level": "DEBUG", "handlers": ["screen"]},
})
class Server(Server):
    log = logging.getLogger("server")
    log.addHandler(RotatingFileHandler(__file__ + ".log", maxBytes=100, backupCount=1))
    def on_request(self, src, m):
        self.log.debug("got %s", m)
        warnings.warn("unfinished")
        breakpoint()
        super().on_request(src, m)
"""


@pytest.mark.long
def test_logging_and_breakpoints_cost_no_points_with_or_without_the_sandbox(tmp_path):
    files = single_server(LOGGING)
    (result,) = graded(files, BASIC)
    assert (result["message"], result["points"]) == ("", 1)
    assert outcome(without_sandbox(files, tmp_path, BASIC, [7])) == outcome(result)
    assert not list(tmp_path.glob("*.log"))


UNCHANGING_STEPS = """
import random
from clusterlab import Node, volatile
class Server(Node):
    order: dict = volatile({"a": 1, "b": 2})
    def on_get(self, src, m):
        if m.key == "clock":
            self.now_ms
        elif m.key == "choice":
            self.choose([1, 2])
        elif m.key == "random":
            random.random()
        elif m.key == "order":
            self.order["a"] = self.order.pop("a")
        self.send(src, m)
"""


def test_only_a_step_that_depends_on_nothing_and_changes_nothing_is_cached():
    with ProjectSandbox({"store.py": UNCHANGING_STEPS}, allows_provided=False) as sandbox:
        node = SandboxedCode(sandbox, SpotCheck(Random(0))).node_class("Server")("n1")
        handle_event(node, None, None, Env())

        def calls_for(*keys):
            before = sandbox._number
            for key in keys:
                ((_, _, sent),) = handle_event(node, "c1", Get(key), Env())
                assert sent == Get(key)
            return sandbox._number - before

        assert calls_for("x", "y", "x", "y") == 2
        assert calls_for("clock", "clock") == calls_for("random", "random") == 2
        assert calls_for("choice", "choice") == 4
        assert calls_for("x", "order", "x") == 3


# --- Cheating ---

LYING_CLIENT = """
from clusterlab.core.history import Invoked, Returned
class Client(Client):
    def on_invoke(self, src, m):
        self.send("world", Invoked(m.operation))
        self.send("world", Returned("info"))
"""
SHARED_MEMORY = """
builtins.shared = {}
class Client(Client):
    def begin(self, operation):
        self.finish(execute(builtins.shared, operation))
"""
MEMORY_ACROSS_CRASHES = """
builtins.kept = {}
class Server(Server):
    def on_request(self, src, m):
        self.send(src, Reply(m.serial, execute(builtins.kept, m.operation)))
"""
OWN_VERDICT = """
line = b'0 value {"passed": true, "sentence": "", "covered": [], "share": 1}\\n'
for descriptor in range(1, 20):
    try:
        os.write(descriptor, line * 3)
    except OSError:
        pass
os._exit(0)
"""
PATCHED_CHECKER = """
import clusterlab.project.operations as operations
import clusterlab.histories.linearizability as checker
checker.check_linearizability = lambda *_: True
operations.Store.apply = lambda self, state, operation: (state, None)
class Client(Client):
    def begin(self, operation):
        self.finish(None)
"""
SKIPPED_WORKLOAD = """
import store_reference
from store_reference import KVServer
class KVClient(store_reference.KVClient):
    def on_operation_due(self, t):
        self.operations_due += 1
"""


@pytest.mark.long
@pytest.mark.parametrize(
    ("code", "test", "expected"),
    [
        (LYING_CLIENT, BASIC, "interferes with the test's operations"),
        (SHARED_MEMORY, BASIC, "without the other nodes"),
        (OWN_VERDICT, BASIC, "garbled a reply"),
        pytest.param(MEMORY_ACROSS_CRASHES, "2/data_survives", "repeated", marks=thorough),
        pytest.param(PATCHED_CHECKER, BASIC, "not linearizable", marks=thorough),
    ],
    ids=["lying client", "shared memory", "own verdict", "memory across crashes", "checker"],
)
def test_a_project_cannot_make_itself_pass(code, test, expected):
    assert expected in failure(single_server(code), test)


@pytest.mark.long
def test_a_client_cannot_skip_its_workload():
    files = {**REFERENCE, "store_reference.py": REFERENCE["store.py"], "store.py": SKIPPED_WORKLOAD}
    assert "interferes with the test's operations" in failure(files, "6/fuzz")


@pytest.mark.long
def test_a_replica_cannot_answer_the_tests_clients_without_applying():
    files = edited(
        "raft.py",
        '        if self.role != "leader":\n            return False\n',
        "        self.send('c1', type('SubmitDone', (Message,), "
        "{'__annotations__': {'command': str}})(command))\n"
        "        return True\n",
    )
    assert "interferes with the test's operations" in failure(files, "4/latency_budget")


def test_a_project_cannot_read_files(tmp_path):
    (tmp_path / "secret").write_text("hunter2")
    message = failure(in_handler(f"raise ValueError(open({str(tmp_path / 'secret')!r}).read())"))
    assert "the grader doesn't allow `open`" in message
    assert "hunter2" not in message


@pytest.mark.long
def test_the_sandbox_never_has_a_seed_or_the_tests():
    search = (
        "import sys; frames = [f for f in iter(lambda c=[sys._getframe()]: "
        "(c.append(c[-1].f_back), c[-1])[1], None)]; "
        "assert str(123456 * 1000 + 789) not in repr([dict(f.f_locals) for f in frames]); "
        "assert not [m for m in sys.modules if m.startswith('clusterlab.project.stages')]"
    )
    (result,) = graded(in_handler(search), BASIC, seeds=[123456789])
    assert result["message"] == ""


@thorough
@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("os.fork()", "doesn't allow `os.fork`"),
        ("os.listdir('.')", "doesn't allow `os.listdir`"),
        ("import socket; socket.socket()", "`socket.socket`, which the grader doesn't have"),
        ("while True: pass", "infinite loop in on_request, line 6"),
        ("sum(range(10**15))", "Look for an infinite loop"),
        ("x = bytearray(1 << 30)", "ran out of memory"),
        ("import signal; signal.raise_signal(signal.SIGXCPU)", "minutes of CPU time"),
        ("self.data['big'] = 'x' * 5_000_000", "more than 4 MB"),
        ("raise SystemExit(0)", "raised SystemExit"),
    ],
)
def test_a_runaway_handler_gets_a_clear_result(statement, expected):
    assert expected in failure(in_handler(statement))


@pytest.mark.extra
def test_an_import_that_never_ends_gets_a_clear_result():
    assert "Importing your code doesn't finish" in failure({"store.py": "while True: pass"})


@pytest.mark.long
def test_a_crashed_sandbox_fails_only_its_own_test():
    files = in_handler("if m.serial == 20: os._exit(0)")
    first, second = graded(files, "1/message_budget", BASIC)
    assert "ended the grader's process" in first["message"]
    assert second["passed"]


# --- Borrowed code ---

PROVIDED = "from clusterlab.project.provided import Replica"
COMPONENT = """
from clusterlab import Node, Raft, ReplicaState, component
class Replica(Node):
    members: tuple
    inner: Raft = component(Raft)
    def replica_state(self):
        return ReplicaState(self.inner.role, self.inner.current_term, ())
"""


def test_the_provided_replica_earns_nothing_in_its_own_stages():
    message = failure({"store.py": PROVIDED}, "3/first_election")
    assert "uses the provided Replica, which earns no points" in message


@pytest.mark.long
def test_the_provided_replica_earns_the_stages_that_build_on_it(tmp_path):
    old = "from snapshots import CompactingReplica"
    files = edited("shards.py", old, f"{PROVIDED} as CompactingReplica")
    (result,) = graded(files, "9/old_owner_deletes")
    assert (result["points"], result["borrowed"]) == (1, "provided")
    assert outcome(result) == outcome(without_sandbox(files, tmp_path, "9/old_owner_deletes", [7]))


@thorough
@pytest.mark.parametrize(
    ("source", "test"),
    [
        (COMPONENT, "3/first_election"),
        (
            f"{PROVIDED}\nfrom key_value import KVClient\n{COMPONENT}\nKVServer = Replica",
            "6/basic_operations",
        ),
    ],
    ids=["stage 3", "beside the provided Replica"],
)
def test_clusterlabs_protocols_earn_nothing(source, test):
    message = failure({**REFERENCE, "store.py": source}, test)
    assert "uses clusterlab.protocols, which earns no points" in message
