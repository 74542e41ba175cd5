"""clusterlab's classes as Maelstrom nodes."""

import asyncio
import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from clusterlab import Message, Node, Raft
from clusterlab.core.errors import ScenarioError
from clusterlab.maelstrom import ProgramCluster
from clusterlab.maelstrom.hosting import NodeHost, command_for, create_nodes, load_class
from clusterlab.maelstrom.process import DATA_VARIABLE
from tests.maelstrom.programs import SLOW_S

SOURCE = """
from clusterlab import Message, Node, durable

class Keep(Message):
    items: list[int]

class KeepOk(Message):
    items: list[int]

class Keeper(Node):
    peers: tuple[str, ...]
    kept: tuple[int, ...] = durable(())

    def on_keep(self, src, m):
        print("this is not a message")
        self.kept += tuple(m.items)
        self.send(src, KeepOk(self.kept))
"""


def run_in_a_thread(coroutine):
    """Run a coroutine. After a browser test, Playwright's event loop occupies the main thread."""
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(asyncio.run, coroutine).result()


class Wired:
    """Several hosts on one event loop, connected without pipes."""

    def __init__(self, kind, size):
        self.names = [f"n{number}" for number in range(size)]
        self.hosts = {name: NodeHost(kind, self) for name in self.names}
        self.replies = asyncio.Queue()

    def write(self, line):
        message = json.loads(line)
        if message["dest"] in self.hosts:
            asyncio.get_running_loop().call_soon(self.hosts[message["dest"]].receive, line)
        else:
            self.replies.put_nowait(message["body"])

    def flush(self):
        pass

    async def ask(self, name, kind, **fields):
        body = {"type": kind, "msg_id": 1, **fields}
        self.hosts[name].receive(json.dumps({"src": "c1", "dest": name, "body": body}))
        return await self.replies.get()

    async def start(self):
        for name in self.names:
            await self.ask(name, "init", node_id=name, node_ids=self.names)
        return self


@pytest.fixture(autouse=True)
def no_data_directory(monkeypatch):
    monkeypatch.delenv(DATA_VARIABLE, raising=False)


def test_raft_serves_lin_kv_through_any_node():
    async def scenario():
        nodes = await Wired(Raft, 3).start()
        while (await nodes.ask("n0", "write", key=0, value=1))["type"] != "write_ok":
            pass  # a very slow machine may have no leader yet
        assert (await nodes.ask("n1", "cas", key=0, to=2, **{"from": 5}))["code"] == 22
        assert (await nodes.ask("n2", "read", key=0))["value"] == 1
        assert (await nodes.ask("n2", "read", key=1))["code"] == 20
        assert (await nodes.ask("n2", "generate"))["code"] == 10

    run_in_a_thread(scenario())


def test_a_replicated_set_serves_broadcast():
    async def scenario():
        nodes = await Wired(load_class("ObservedRemoveSet"), 2).start()
        await nodes.ask("n1", "topology", topology={})
        await nodes.ask("n0", "broadcast", message=4)
        await asyncio.sleep(0)
        return await nodes.ask("n1", "read")

    assert run_in_a_thread(scenario()) == {"type": "read_ok", "messages": [4], "in_reply_to": 1}


def test_nodes_get_maelstroms_names_and_unsuitable_classes_are_refused():
    assert [(n.id, n.members) for n in create_nodes(Raft, ["n0", "n1"])] == [
        ("n0", ("n0", "n1")),
        ("n1", ("n0", "n1")),
    ]

    class Needy(Node):
        first: Message

    with pytest.raises(ScenarioError, match="default values"):
        create_nodes(Needy, ["n0"])


@pytest.mark.long
def test_a_class_in_a_file_handles_requests_by_name_and_keeps_durable_fields(tmp_path, monkeypatch):
    (tmp_path / "keeper.py").write_text(SOURCE)
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)  # restores sys.path afterward
    with ProgramCluster(command_for("keeper:Keeper"), 1, init_timeout=SLOW_S) as cluster:
        cluster.request("n0", {"type": "keep", "items": [1, 2]}, 1000 * SLOW_S)
        cluster.kill("n0")
        cluster.restart("n0")
        reply = cluster.request("n0", {"type": "keep", "items": [3]}, 1000 * SLOW_S)
    assert (reply["type"], reply["items"]) == ("keep_ok", [1, 2, 3])
