"""A server can join a running cluster, and all of a node's features work in both engines."""

import pytest

from clusterlab import (
    WORLD,
    Caller,
    CallReply,
    Cluster,
    Invoked,
    Message,
    Node,
    Returned,
    ScenarioError,
    component,
    durable,
    procedure,
)
from clusterlab.core.values import Patch
from clusterlab.replay.replay import replay


class JoinGroup(Message):
    pass


class Welcome(CallReply):
    members: list[str]


class Directory(Node):
    members: list[str] = durable([f"m{n}" for n in range(100)])

    def on_join_group(self, src, m):
        if src not in self.members:
            self.members.append(src)
            print("welcoming", src)  # noqa: T201
        self.send(src, Welcome(self.members))


class Member(Caller):
    directory: Directory = component(Directory)
    known: list[str] = durable([])

    @procedure
    def on_start(self):
        if self.id != "n1":
            self.known = (yield self.call("n1", JoinGroup(), Welcome)).members

    def on_invoke(self, src, m):
        self.send(WORLD, Invoked(m.operation))
        self.send(WORLD, Returned("ok", self.directory.members[-1:]))


@pytest.mark.long
@pytest.mark.ray
def test_a_later_server_or_cluster_needs_memory_too(monkeypatch):
    with Cluster([Member("n1")], engine="live") as cluster:
        with monkeypatch.context() as full:
            full.setattr("clusterlab.live.machine.available_mib", lambda: 10)
            full.setattr("clusterlab.live.idle.Spares.count", lambda *_, **__: 0)
            with pytest.raises(ScenarioError, match="70 MiB of memory for another process"):
                cluster.add_server(Member("n2"))
            with pytest.raises(ScenarioError, match="140 MiB of memory for 2 new processes"):
                Cluster([Member("n1")], engine="live")
        assert cluster.servers == ("n1",)
        cluster.add_server(Member("n2"))
        cluster.run_until(lambda: "n2" in cluster.state("n2")["known"])


@pytest.mark.extra(except_for=["sim"])
@pytest.mark.parametrize("engine", ["sim", pytest.param("live", marks=pytest.mark.ray)])
def test_a_server_joins_and_its_effects_are_printed_saved_and_replayed(engine, capsys):
    with Cluster([Member("n1")], engine=engine) as cluster:
        cluster.run(20)
        cluster.add_server(Member("n2"))
        cluster.add_server(Member("n2"))  # as if a notebook cell were run again
        cluster.run_until(lambda c: "n2" in c.state("n2")["known"])
        cluster.kill("n1")
        cluster.restart("n1")
        assert cluster.invoke("n1", JoinGroup()) == ["n2"]
        assert cluster.servers == ("n1", "n2")
        with pytest.raises(ScenarioError, match="already exists"):
            cluster.add_server(Directory("n2"))
    assert capsys.readouterr().out.count("welcoming n2\n") == 1
    saves = [event.data["values"] for event in cluster.trace.of("save", node="n1")]
    assert type(saves[-1]["directory.members"]) is Patch
    assert replay(cluster.trace, cluster.trace.nodes).ok
