"""A mistake in `status` or `gauges` is reported with its fix."""

from enum import Enum, StrEnum

import pytest

from clusterlab import Cluster, Model, Node, ReplicaState, explore, fuzz_model
from clusterlab.core.errors import ScenarioError


class Role(Enum):
    LEADER = 1
    BOSS = "primary"
    FOLLOWER = "follower"


class Word(StrEnum):
    LEADER = "leader"


class Talker(Node):
    def status(self):
        return "idle"


class Replica(Talker):
    def replica_state(self):
        return ReplicaState("follower")


class Meter(Node):
    def gauges(self):
        return 3


@pytest.mark.parametrize("kind", [Talker, Replica, Meter])
def test_a_status_must_be_a_dict(kind):
    error = r"n1: (status\(\) returned 'idle'|gauges\(\) returned 3), but it must always return a"
    with pytest.raises(ScenarioError, match=error):
        Cluster([kind("n1")], engine="sim")


@pytest.mark.parametrize("search", [explore, lambda model: fuzz_model(model, [0])])
def test_the_searches_explain_a_wrong_status(search):
    with pytest.raises(ScenarioError, match="must always return a dict"):
        search(Model([Talker("n1")], properties=lambda _: False))


def leader_with(role):
    class Server(Node):
        def status(self):
            return {"role": role}

    return Cluster([Server("n1")], engine="sim").leader()


def test_a_leader_whose_role_is_a_plain_enum_gets_a_warning(recwarn):
    assert (leader_with(Word.LEADER), leader_with(Role.FOLLOWER)) == ("n1", None)
    assert not recwarn
    for role in (Role.LEADER, Role.BOSS):
        with pytest.warns(UserWarning, match="only the strings 'leader' and 'primary'"):
            assert leader_with(role) is None
