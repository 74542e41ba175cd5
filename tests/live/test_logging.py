"""A program sees the same log records from a live cluster as from the simulator."""

import importlib
import logging
import os
import sys

import pytest

from clusterlab import Cluster, Get

pytestmark = pytest.mark.ray

MODULE = """
import logging, pathlib, sys
from clusterlab import WORLD, Invoked, Node, Returned

log = logging.getLogger("logging_node")
log.propagate = False
log.setLevel(logging.INFO)
file = logging.FileHandler(pathlib.Path(__file__).with_suffix(".log"), "w")
file.setFormatter(logging.Formatter("%(levelname)s %(funcName)s %(node)s %(message)s"))
log.addHandler(file)
log.info("imported", extra={"node": "-"})

class Talker(Node):
    def on_invoke(self, src, m):
        self.send(WORLD, Invoked(m.operation))
        extra = {"node": self.id}
        log.debug("100%% detail of %r", m.operation, extra=extra)
        try:
            {}["x"]
        except KeyError:
            log.exception("failed", extra=extra)
        own = log.getChild(self.id)
        if not own.handlers:
            own.setLevel(logging.DEBUG)
            own.addHandler(logging.StreamHandler(sys.stdout))
        own.debug("own", extra=extra)
        if m.operation.key == "stop":
            breakpoint()
        self.send(WORLD, Returned("ok"))
"""


def test_records_follow_the_programs_configuration(tmp_path, monkeypatch, capsys):
    (tmp_path / "logging_node.py").write_text(MODULE)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "breakpointhook", lambda: None)
    seen = {}
    for engine in ("live", "sim"):
        module = importlib.import_module("logging_node")
        try:
            with Cluster([module.Talker("n1")], engine=engine) as cluster:
                cluster.invoke("n1", Get("x"))
                cluster.run(50)
                assert len(cluster.trace.of("return")) == 1
                module.log.setLevel(logging.DEBUG)
                cluster.invoke("n1", Get("stop"))
        finally:
            module.log.removeHandler(module.file)
            module.log.getChild("n1").handlers.clear()
            module.file.close()
            del sys.modules["logging_node"]
        output = capsys.readouterr()
        seen[engine] = (tmp_path / "logging_node.log").read_text(), output.out.count("own\n")
        assert ("Skipping the breakpoint" in output.err) == (engine == "live")
    assert "ray" not in os.environ.get("PYTHONBREAKPOINT", "")
    assert seen["live"] == seen["sim"]
    text, own = seen["live"]
    assert (text.count("100% detail"), text.count("KeyError"), own) == (1, 2, 2)
