"""A class that users can subclass gains no name that one of their subclasses may already have."""

import json
import tomllib
from enum import Enum
from inspect import isclass
from pathlib import Path

from clusterlab import Node, Raft
from clusterlab.core.naming.own_names import is_built_in
from clusterlab.experiments import Experiment
from tests.releases.late_names import members
from tests.releases.versions import RELEASES

HERE = Path(__file__).parent


def new_members():
    """The members of the classes in the latest release that it didn't have, by full name."""
    record = json.loads((HERE / RELEASES[-1] / "offer.json").read_text("utf-8"))
    found = set()
    for module, names in record["names"].items():
        for name, key in names.items():
            # `fromlist` imports the name if it is a submodule.
            cls = getattr(__import__(f"clusterlab.{module}".rstrip("."), fromlist=[name]), name)
            if not isclass(cls) or not isinstance(key, str) or issubclass(cls, Enum):
                continue
            described = [record["classes"][one] for one in (key, *record["classes"][key]["bases"])]
            known = {member for one in described for member in one["members"]}
            for base in filter(is_built_in, cls.__mro__):
                # The record leaves out the steps of a particular experiment.
                if base is Experiment or not issubclass(base, Experiment):
                    owner = f"{base.__module__}.{base.__qualname__}"
                    found |= {f"{owner}.{member}" for member in members(base) - known}
    return found


def test_every_new_member_is_private_or_listed_with_its_reason():
    listed = tomllib.loads((HERE / "new_members.toml").read_text("utf-8"))
    assert new_members() == listed.keys(), "See tests/releases/new_members.toml."
    assert all(len(reason.split()) > 3 for reason in listed.values())


def test_a_new_member_is_noticed(monkeypatch):
    before = new_members()
    monkeypatch.setattr(Node, "reply", lambda self: None, raising=False)
    monkeypatch.setattr(Raft, "retries", 3, raising=False)
    monkeypatch.setattr(Raft, "_retries", 3, raising=False)
    assert new_members() - before == {
        "clusterlab.core.node.Node.reply",
        "clusterlab.protocols.raft.server.Raft.retries",
    }
