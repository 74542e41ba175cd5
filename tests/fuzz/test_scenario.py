"""A run that was written down is played again, event by event."""

from pathlib import Path

import pytest

from clusterlab import Client, Put, always, explore
from clusterlab.check.search.moves import Move
from clusterlab.core.errors import ScenarioError, UnknownName
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer, durable, volatile
from clusterlab.fuzz.scenario import play_scenario, read_message, scenario_text
from clusterlab.protocols.layers import Broadcast
from clusterlab.protocols.raft import Raft
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from tests.replay.test_replay import Echo
from tests.textbook_layers import TotalOrder, group

ELECTION = """
# n1 is elected by n2, which dies when it has answered the first heartbeat.
nodes n1 n2 n3
fire n1 ElectionTimeout
copy n1 n2 RequestVote
deliver n2 n1 VoteReply
deliver n1 n2 RequestVote       # the copy
kill n2 1
deliver n1 n2 AppendEntries
fire n1 HeartbeatDue
deliver n1 n3 AppendEntries 2   # the heartbeat overtakes the entry
deliver n1 n3 AppendEntries
restart n2 lose
"""


class Roll(Message):
    sides: int


class Again(Timer):
    number: int


class Player(Node):
    """A node that makes two choices, and reads its clock."""

    friend: NodeId
    rolled: int = durable(0)
    at_ms: int = volatile(-1)

    def on_start(self) -> None:
        self.set_timer(Again(1), 10)
        self.set_timer(Again(2), 20)

    def on_again(self, t: Again) -> None:
        self.send(self.friend, Roll(t.number))

    def on_roll(self, src: NodeId, m: Roll) -> None:
        self.rolled = self.choose([1, 2, 3]) * 10 + self.choose([1, 2, 3])
        self.at_ms = self.now_ms


PLAYERS = [Player("a", friend="b"), Player("b", friend="a")]
DICE = """
nodes a b
fire a Again(number=2)
clock 1500
choose 3 2
deliver a b Roll
"""


def test_only_scripted_events_happen() -> None:
    played = play_scenario(ELECTION, Raft.group(3))
    trace = played.trace
    assert [move.kind for move in played.path] == [
        *("fire", "deliver", "deliver", "deliver", "deliver", "fire", "deliver", "deliver"),
        "restart",
    ]
    assert [e.data["data"] for e in trace.notes("leader")] == [1]
    assert [(e.data["effects"], trace[e.cause or 0].kind) for e in trace.of("kill")] == [
        (1, "deliver")
    ]
    assert [e.data["disk"] for e in trace.of("restart")] == ["lose"]
    assert len(trace.of("duplicate")) == 1
    sizes = [len(e.data["msg"].entries) for e in trace.of("deliver", node="n3")]
    assert sizes == [0, 1]
    found = replay(trace, Raft.group(3))
    assert not found.disagreements, str(found)


@pytest.mark.parametrize(("text", "nodes"), [(ELECTION, Raft.group(3)), (DICE, PLAYERS)])
def test_a_scenario_survives_a_round_trip(text: str, nodes: list[Node]) -> None:
    played = play_scenario(text, nodes)
    clocks = [step.clock_ms for step in played.steps]
    again = scenario_text(nodes, played.path, clocks=clocks, comments=["A remark.", ""])
    assert again.startswith("# A remark.\n#\n\nnodes ")
    assert play_scenario(again, nodes).trace.digest() == played.trace.digest()
    lines = [line.split("#")[0].strip() for line in text.splitlines()]
    written = again.split("\n\n")[1].strip().splitlines()
    assert written == [line for line in lines if line]


class Coin(Message):
    value: int


class Purse(Node):
    pays: tuple[int, ...] = ()
    coins: tuple[int, ...] = durable(())

    def on_start(self) -> None:
        for value in self.pays:
            self.send("b", Coin(value))

    def on_coin(self, src: NodeId, m: Coin) -> None:
        self.coins += (m.value,)


@pytest.mark.parametrize(
    ("sent", "received", "expected"),
    [
        ((1,), (1, 1, 1), ["copy a b Coin", "copy a b Coin", "deliver a b Coin"]),
        ((1, 2), (1, 2, 1), ["copy a b Coin", "deliver a b Coin 2", "deliver a b Coin"]),
        ((1, 1), (1, 1, 1), ["deliver a b Coin", "copy a b Coin", "deliver a b Coin"]),
    ],
)
def test_a_message_that_arrives_more_often_than_it_was_sent_is_copied(sent, received, expected):
    nodes = [Purse("a", pays=sent), Purse("b")]
    never = always("Never", lambda state: state["b"].coins != received)
    report = explore(nodes, properties=never, network="set")
    text = scenario_text(report.nodes, report.path)
    assert text.splitlines()[1:] == expected
    assert play_scenario(text, nodes, never).violation.property == "Never"


def test_choices_and_clocks_follow_the_script() -> None:
    played = play_scenario(DICE, PLAYERS)
    (saved,) = played.trace.of("save")
    assert saved.data["values"] == {"rolled": 32}
    assert played.trace.of("deliver")[0].data["now_ms"] == 1500
    assert replay(played.trace, PLAYERS).ok


@pytest.mark.parametrize(
    ("line", "why"),
    [
        ("fire n1 HeartbeatDue", r"line 3 of the scenario: .*timers are: ElectionTimeout\(\)"),
        ("deliver n1 n2 VoteReply", "found 0 matching messages in flight from n1 to n2"),
        ("deliver n1 n2 RequestVote 2", "found 1 matching message in"),
        ("restart n2", "`restart n2` is not possible, because n2 is up"),
        ("explode n2", "the commands are nodes, deliver, fire"),
        ("fire", "is not valid"),
        ("kill n2 soon", "is not valid"),
        ("invoke n1 Import('os')", "there is no message class Import"),
        ("invoke n1 Put('#', ' #", "is not valid"),
        ("invoke n1 CompareAndSet(1, 2)", "missing 1 required positional argument"),
        ("restart n2 keeps", "write `restart n2` or `restart n2 lose`"),
        ("lose", "`lose` needs a sender"),
        ("settle n1 n4", "no node 'n4'"),
    ],
)
def test_an_invalid_line_is_reported(line: str, why: str) -> None:
    with pytest.raises(ScenarioError, match=why):
        play_scenario(f"nodes n1 n2 n3\nfire n1 ElectionTimeout\n{line}", Raft.group(3))


def test_invalid_arguments_get_a_clear_error(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match="must begin with a line"):
        play_scenario("fire n1", Raft.group(3))
    with pytest.raises(ScenarioError, match="must begin with a line"):
        play_scenario("", Raft.group(3))
    with pytest.raises(UnknownName, match="no node 'n4'"):
        play_scenario("nodes n1 n4", Raft.group(3))
    with pytest.raises(UnknownName, match="no node 'm1'"):
        play_scenario("nodes n1 n2 n3\nkill m1", Raft.group(3))
    with pytest.raises(ScenarioError, match=r"Cannot read gone\.txt"):
        play_scenario(tmp_path / "gone.txt", Raft.group(3))
    with pytest.raises(ScenarioError, match="these nodes never stop sending"):
        play_scenario("nodes a b\nsettle", [Echo("a", friend="b"), Echo("b", friend="a")])
    played = play_scenario(ELECTION, Raft.group(3))
    with pytest.raises(ScenarioError, match="Pass the nodes of the original run"):
        scenario_text(Raft.group(3), played.path[3:])


def test_a_string_keeps_its_spaces_and_punctuation() -> None:
    servers = Raft.group(1)
    client = Client("c1", servers=("n1",))
    text = """nodes n1 c1
    fire n1 ElectionTimeout
    invoke c1 Put('a  # b', "it's")   # a remark
    """
    played = play_scenario(text, [*servers, client])
    (asked,) = played.trace.of("invoke")
    assert asked.data["operation"] == Put("a  # b", "it's")
    lost = Move("drop", "c1", "n1", asked.data["operation"])  # searches name it, scenarios do not
    again = scenario_text([*servers, client], [lost, *played.path])
    assert play_scenario(again, [*servers, client]).path == played.path


def test_an_operation_is_read_and_never_evaluated() -> None:
    assert read_message("Put(key='x', value=('a', 1))") == Put("x", ("a", 1))
    with pytest.raises(ValueError, match="is not a message"):
        read_message("Put('x', open('y').read())")
    with pytest.raises(ValueError, match="is not a message"):
        read_message("'x'")


def test_a_placeholder_of_the_grader_does_not_hide_a_real_class():
    from clusterlab.core.message import messages_by_handler_name
    from clusterlab.runner.codec import ClassInfo, placeholder

    stranger = placeholder(ClassInfo("a_student", "Put", "message", ("key", "value")))
    assert type(read_message("Put('x', 1)")) is Put
    assert messages_by_handler_name["put"][-1] is not stranger


def test_a_message_name_refers_to_the_class_that_the_nodes_use():
    from clusterlab import Message
    from clusterlab.protocols import paxos

    class Propose(Message):
        value: str

    assert type(read_message("Propose('x')")) is Propose
    assert type(read_message("Propose('x')", paxos.paxos_cluster(1, 3))) is paxos.Propose


def test_a_scenario_in_windows_1252_is_refused(tmp_path):
    (tmp_path / "scenario.txt").write_bytes("# Führung\r\nnodes n1 n2 n3\r\n".encode("cp1252"))
    with pytest.raises(ScenarioError, match="with the encoding UTF-8"):
        play_scenario(tmp_path / "scenario.txt", Raft.group(3))


@pytest.mark.parametrize("name", ["consensus.BebData", "ToInstance"])
def test_a_message_for_a_component_is_named_after_that_component(name):
    start = "nodes p1 p2 p3\ninvoke p1 Broadcast('sale')\ndeliver p1 p1 BebData\n"
    trace = play_scenario(f"{start}deliver p1 p2 {name}", group(TotalOrder)).trace
    assert trace.of("deliver")[-1].data["msg"].key == 1
    with pytest.raises(ScenarioError, match=r"p1 p2 BebData, .*p1 p2 consensus\.BebData"):
        play_scenario(f"{start}deliver p1 p2 Decide", group(TotalOrder))
    cluster = Simulation(group(TotalOrder))
    cluster.submit("p1", Broadcast("sale"))
    cluster.deliver(WORLD, "p1")
    cluster.deliver("p1", "p1", "BebData")
    assert cluster.deliver("p1", "p2", name).data["msg"].key == 1
