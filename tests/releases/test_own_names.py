"""A name that a user's subclass defined before the package had it keeps its meaning."""

import dataclasses
import functools
import inspect
import pickle
import textwrap
import warnings
from pathlib import Path

import pytest
from ray import cloudpickle

from clusterlab import Node, Raft, ReplicaState, Trial, check_exercise, durable, volatile
from clusterlab.check.replica_notes import has_replica_state
from clusterlab.core.naming import late_names
from clusterlab.core.naming.aliases import aliases_of
from clusterlab.core.naming.own_names import own_names
from clusterlab.core.node import restart
from clusterlab.protocols.election import Bully
from clusterlab.protocols.load_balancing import Balancer
from clusterlab.protocols.membership import HeartbeatDetector, Swim
from clusterlab.sim import Simulation
from tests.releases.late_names import gained_members, source

pytestmark = pytest.mark.filterwarnings("ignore:.* doesn't override .*, because")


def test_the_table_of_late_names_is_current(golden):
    golden(Path(late_names.__file__), source())


def program(text, **names):
    """Run a user's program, and return its variables."""
    variables = {"__name__": "builtins", "durable": durable, "volatile": volatile, **names}
    exec(textwrap.dedent(text), variables)  # noqa: S102 - our own text
    return variables


def read_as_package(target, name):
    """Read an attribute as the package's own code would."""
    return eval(f"target.{name}", {"__name__": "clusterlab.example", "target": target})


DEFINITIONS = {
    "method": "def {name}(self, a1, a2, a3, a4, a5, a6, a7, a8, a9): return 'mine'",
    "field": "{name}: bytes = volatile(b'mine')",
}


def late_members():
    """Each member that a release lacked, with one of the classes that lacked it."""
    found = {}
    for cls, names in gained_members().items():
        for name in sorted(names):
            owner = next(b for b in cls.__mro__ if name in (*vars(b), *inspect.get_annotations(b)))
            is_step = any(one.__name__ == "Experiment" for one in owner.__mro__[1:])
            if not name.startswith("on_") and not is_step:
                found.setdefault((owner, name), cls)
    return [(cls, name) for (_, name), cls in found.items()]


@pytest.mark.parametrize("kind", DEFINITIONS)
def test_every_late_name_can_be_a_users_own(kind):
    cases = [one for one in late_members() if kind == "method" or issubclass(one[0], Node)]
    assert len(cases) > 100
    for base, name in cases:
        text = f"""
        class Mine(Base):
            {DEFINITIONS[kind].format(name=name)}
            def helper(self): return self.{name}
        """
        with pytest.warns(UserWarning, match=f"Mine.{name} doesn't .* Rename your `{name}`"):
            mine = program(text, Base=base)["Mine"]
        assert name in own_names(mine), (base, name)
        if kind == "method":
            assert getattr(mine, name)(*range(10)) == "mine", (base, name)
        else:
            assert name in mine._volatile, (base, name)
        if hasattr(base, name) and name not in aliases_of(base):
            ours, expected = read_as_package(mine, name), getattr(base, name)
            assert getattr(ours, "__func__", ours) == getattr(expected, "__func__", expected)


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("prefix", ["", "my_"])
def test_every_late_method_can_be_overridden_with_any_parameter_names(prefix):
    for base, name in late_members():
        method = inspect.getattr_static(base, name, None)
        if inspect.isfunction(method) and name not in getattr(base, "__dataclass_fields__", ()):
            bare = [
                one.replace(
                    name=one.name if one.name == "self" else prefix + one.name,
                    annotation=one.empty,
                    default=one.empty if one.default is one.empty else None,
                )
                for one in inspect.signature(method).parameters.values()
            ]
            text = f"""
            class Mine(Base):
                def {name}{inspect.Signature(bare)}: return None
                def helper(self): return self.{name}
            """
            mine = program(text, Base=base)["Mine"]
            assert read_as_package(mine, name) is vars(mine)[name], (base, name)


def digest(nodes):
    sim = Simulation(nodes, seed=1)
    sim.run(300)
    sim.kill(sim.servers[-1])
    sim.run(900)
    sim.restart(sim.servers[-1])
    sim.run(300)
    return [(e.at_ms, e.node, e.kind, e.data.get("msg")) for e in sim.trace.of("send", "deliver")]


@pytest.mark.parametrize("base", [Bully, HeartbeatDetector, Raft, Swim])
@pytest.mark.parametrize("kind", DEFINITIONS)
@pytest.mark.parametrize("bases", ["Base", "Mixin, Base", "Base, Mixin"])
def test_a_class_that_takes_every_late_name_runs_like_its_base(base, kind, bases):
    names = sorted(name for name in gained_members()[base] if not name.startswith("on_"))
    lines = [DEFINITIONS[kind].format(name=name) for name in names]
    lines.append(f"def helper(self): return {', '.join(f'self.{name}' for name in names)}")
    body = "".join(f"\n    {line}" for line in lines)
    text = f"class Mine(Base):{body}"
    if bases != "Base":
        text = f"class Mixin(Node):{body}\nclass Mine({bases}): pass"
    mine = program(text, Base=base, Node=Node)["Mine"]
    assert digest(mine.group(3)) == digest(base.group(3))
    for value in mine.group(3)[0].helper():
        assert value(*range(9)) == "mine" if kind == "method" else value == b"mine"


# --- the evidence, one kind at a time ---


def test_a_class_can_override_the_old_name_and_have_a_helper_with_the_new_one():
    class Mine(Swim):
        def patient(self, ms):
            return 2 * super().patient(ms)

        def scale_timeout(self, ms):
            return "mine"

    class Reference(Swim):
        def scale_timeout(self, ms):
            return 2 * super().scale_timeout(ms)

    class Child(Mine):
        def scale_timeout(self, ms):
            return super().scale_timeout(ms).upper()

    assert digest(Mine.group(3)) == digest(Child.group(3)) == digest(Reference.group(3))
    assert digest(Mine.group(3)) != digest(Swim.group(3))
    assert Child.group(3)[0].scale_timeout(1) == "MINE"


def test_a_method_that_could_be_an_override_is_one_even_if_the_class_calls_it():
    class Override(Swim):
        def scale_timeout(self, delay):
            return 2 * delay

    class Calling(Swim):
        def scale_timeout(self, delay):
            return 2 * delay

        def label(self):
            return self.scale_timeout(2)

    class Partial(Swim):
        def multiply(self, delay, factor):
            return factor * delay

        scale_timeout = functools.partialmethod(multiply, factor=2)

    assert digest(Override.group(3)) != digest(Swim.group(3))
    assert digest(Calling.group(3)) == digest(Partial.group(3)) == digest(Override.group(3))


def test_an_old_name_is_evidence_only_if_it_is_used_on_the_node_itself():
    class Helper(Swim):
        def scale_timeout(self, ms):
            return self.patient(ms) + 1

    class Override(Swim):
        def scale_timeout(self, ms):
            return ms.patient

    assert (list(own_names(Helper)), list(own_names(Override))) == (["scale_timeout"], [])


@pytest.mark.parametrize(
    ("base", "body", "reason"),
    [
        (Swim, "def scale_timeout(self): pass", "it can't be called with the arguments (ms)"),
        (Bully, "timeout_ms: int = 1; patience_ms: int = 2", "your class also uses `patience_ms`"),
        (Swim, "scale_timeout: int = 2", "it is a setting rather than a method"),
        (Bully, "timeout_ms: str = 'long'", "it holds another type of value"),
        (Node, "def drawing(self): return dict()", "your program doesn't import `draw`"),
        (Node, "def _handler(self): pass", "it can't be called with the arguments (m, src)"),
    ],
)
def test_two_meanings_come_with_one_warning_that_gives_the_reason(base, body, reason):
    with warnings.catch_warnings(record=True, action="always") as caught:
        mine = program(f"class Mine(Base):\n    {body}\nclass Child(Mine): pass", Base=base)
    (name,), (warning,) = own_names(mine["Child"]), caught
    assert str(warning.message).startswith(f"Mine.{name} doesn't override {base.__name__}.{name}")
    assert reason in str(warning.message)
    assert (warning.filename, warning.lineno) == ("<string>", 1)


def test_a_class_can_declare_a_setting_under_both_names():
    class Mine(Bully):
        patience_ms: int = 170
        timeout_ms: int = 60_000

    node = Mine.group(3, timeout_ms=5)[0]
    assert (node.patience_ms, node.timeout_ms) == (170, 5)
    assert digest(Mine.group(3)) == digest(Bully.group(3, timeout_ms=170)) != digest(Bully.group(3))


class Desk(Bully):
    timeout_ms: int = 60_000


def test_a_redeclared_setting_is_separate_if_ours_is_passed_by_its_old_name():
    with pytest.warns(UserWarning, match="Desk.timeout_ms .* you pass `patience_ms`") as caught:
        nodes = Desk.group(3, patience_ms=170)
    assert caught[0].filename == __file__
    for node in (nodes[0], restart(nodes[0]), pickle.loads(pickle.dumps(nodes[0]))):  # noqa: S301
        assert isinstance(node, Desk)
        assert (node.patience_ms, node.timeout_ms) == (170, 60_000)
    assert digest(nodes) == digest(Bully.group(3, timeout_ms=170))
    assert digest(Desk.group(3)) == digest(Bully.group(3, timeout_ms=60_000))


def test_both_meanings_of_a_field_can_be_assigned():
    class Mine(Balancer):
        in_flight: int = volatile(0)

        def count(self):
            self.in_flight += 1

    node = Mine("lb", servers=("n1",))
    node.count()
    exec("node.in_flight = {'a': 1}", {"__name__": "clusterlab.example", "node": node})  # noqa: S102
    assert (node.in_flight, node.under_way) == (1, {"a": 1})


def test_a_users_timer_can_have_the_name_of_one_of_ours():
    text = """
        from clusterlab import Timer

        class HeartbeatDue(Timer):
            pass

        class Mine(Base):
            beats: int = volatile(0)

            def on_start(self):
                super().on_start()
                self.set_timer(HeartbeatDue(), 5)

            def on_heartbeat_due(self, t):
                self.beats += 1
        """
    with pytest.warns(UserWarning, match="Rename your message class and its handler"):
        mine = program(text, Base=HeartbeatDetector)["Mine"]
    sim = Simulation(mine.group(2))
    sim.run(1000)
    assert sim.state("n1")["beats"] == 1
    assert len(sim.trace.of("send")) > 10


@pytest.mark.parametrize(
    ("result", "names", "is_override"),
    [
        ("dict(n=1)", {}, False),
        ("None", {}, True),
        ("State('leader')", {"State": ReplicaState}, True),
    ],
)
def test_replica_state_is_an_override_only_if_it_could_return_one(result, names, is_override):
    text = f"""
    class Mine(Node):
        def replica_state(self): return {result}
        def helper(self): return self.replica_state()
    """
    assert has_replica_state(program(text, Node=Node, **names)["Mine"]("a")) == is_override


def test_the_two_meanings_survive_the_journey_to_another_process():
    class Mine(Bully):
        patience_ms: int = 170
        timeout_ms: str = "mine"

    pickled = cloudpickle.dumps(Mine)
    cloudpickle.cloudpickle._DYNAMIC_CLASS_TRACKER_BY_ID.clear()  # as in a new process
    copied = pickle.loads(pickled)  # noqa: S301 - our own bytes
    assert copied is not Mine
    assert copied.group(3)[0].timeout_ms == "mine"
    assert digest(copied.group(3)) == digest(Bully.group(3, timeout_ms=170))


def test_a_dataclass_that_extends_one_of_ours_accepts_old_keywords():
    @dataclasses.dataclass(frozen=True)
    class Mine(Trial):
        fault_phase_ms: list = dataclasses.field(default_factory=list)

        def phases(self):
            return self.storm_ms, self.fault_phase_ms

    trial = Mine(Raft.group, storm_ms=300)
    assert trial.phases() == (300, [])
    assert read_as_package(trial, "fault_phase_ms") == 300


@pytest.mark.extra
def test_an_answer_can_have_a_helper_with_the_new_name_of_the_method_that_it_writes():
    class OldAnswer(Raft):
        def has_entry(self, index, term):
            return index <= self.last_log_index and self.term_at(index) == term

        def merge_entries(self, prev, entries):
            numbered = enumerate(entries, prev + 1)
            return [at for at, one in numbered if not self.has_entry(at, one.term)]

        def take_over(self, prev, entries):
            for first in self.merge_entries(prev, entries)[:1]:
                if first <= self.last_log_index:
                    self.truncate(first - 1)
                self.store(entries[first - prev - 1 :])

    feedback = check_exercise("16/append-entries", OldAnswer)
    assert feedback.ok, feedback


# --- Raft's former layers ---


@pytest.mark.parametrize(
    "bases", ["Raft, Mixin", "Mixin, Raft", "Mixin, Raft, Elections", "Elections, Mixin"]
)
def test_the_former_layers_of_raft_can_be_combined(bases):
    variables = program(f"""
    from clusterlab import Raft
    from clusterlab.protocols.raft.election import Elections
    from clusterlab.protocols.raft.state import State

    class Mixin(State):
        follows: int = volatile(0)

        def follow(self, leader):
            self.follows += 1
            super().follow(leader)

    class Server({bases}):
        pass
    """)
    sim = Simulation(variables["Server"].group(3))
    sim.run(1000)
    assert sum(sim.state(node)["follows"] for node in sim.servers) > 2
    assert isinstance(Raft.group(1)[0], variables["State"])
    assert not isinstance(Raft.group(1)[0], variables["Mixin"])
