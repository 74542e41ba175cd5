"""IPython's %autoreload picks up changes to the fields of nodes and messages."""

import importlib
import sys

import pytest
from IPython.extensions.autoreload import superreload

from clusterlab.core.node import Deliver, step

SOURCE = """
from clusterlab.core.node import Message, Node, durable

class Reloaded(Message):
    '''Carries the fields.'''
{message_fields}

class Receiver(Node):
{node_fields}

    def on_reloaded(self, src, m):
        for name, value in vars(m).items():
            setattr(self, name, value)
"""


def source(names):
    return SOURCE.format(
        message_fields="\n".join(f"    {name}: int" for name in names),
        node_fields="\n".join(f"    {name}: int = durable(0)" for name in names),
    )


@pytest.mark.long
@pytest.mark.parametrize(("before", "after"), [("a", "ab"), ("ab", "a"), ("", "a"), ("a", "")])
def test_classes_imported_earlier_get_the_new_fields(tmp_path, monkeypatch, before, after):
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)
    file = tmp_path / "edited_protocol.py"
    file.write_text(source(before))
    module = importlib.import_module("edited_protocol")
    message, node = module.Reloaded, module.Receiver
    instances = message(**dict.fromkeys(before, 1)), node("n1")
    file.write_text(source(after))
    try:
        superreload(module)
    finally:
        del sys.modules["edited_protocol"]
    assert [*map(type, instances)] == [module.Reloaded, module.Receiver]
    values = dict.fromkeys(after, 7)
    assert len({message(**values), message(**values)}) == 1
    assert step(node("n1"), Deliver("n2", message(**values))).node.saved() == values
