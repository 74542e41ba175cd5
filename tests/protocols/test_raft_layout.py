"""A reader can tell which code a Raft server runs without tracing its base classes."""

import inspect
import re

from clusterlab import Node, Raft
from clusterlab.protocols.raft.production import CompleteRaft


def call_order(method):
    """The classes whose definitions run when a CompleteRaft calls `method`, outermost first."""
    order = []
    for cls in CompleteRaft.__mro__:
        if method in vars(cls):
            order.append(cls.__name__)
            definition = getattr(vars(cls)[method], "fget", vars(cls)[method])
            if cls is Raft or f"super().{method}" not in inspect.getsource(definition):
                break
    return " > ".join(order)


def test_raft_inherits_no_part_of_the_algorithm():
    assert Raft.__bases__ == (Node,)


def test_complete_raft_documents_the_call_order_of_every_overridden_method():
    overridden = [
        name
        for name in vars(Raft)
        if not name.startswith("_")
        and not isinstance(vars(Raft)[name], str)
        and inspect.getattr_static(CompleteRaft, name) is not vars(Raft)[name]
    ]
    documented = dict(re.findall(r"\| `(\w+)` \| (.+) \|", CompleteRaft.__doc__))
    assert documented == {name: call_order(name) for name in overridden}
