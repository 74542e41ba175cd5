"""A notebook's annotations may name what is defined later, or never, as Python 3.14 allows."""

import nbformat.v4 as notebooks
import pytest

from tools.labs.client import client_of

NODES = """
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from clusterlab import *

if TYPE_CHECKING:
    from elsewhere import Height


@dataclass(frozen=True)
class Block:
    height: Height
    parent: Block | None = None


class Link(NamedTuple):
    rest: Link | None


class Mined(Message):
    block: Block
    links: tuple[Link, Height, ...] = ()


class Miner(Node):
    tip: Block | None = durable(None)
    spare: Later | None = volatile(None)

    def on_start(self) -> Nothing:
        self.broadcast(Mined(self.extend(Block(0)), (Link(None),)), to=["n1", "n2"])

    def on_mined(self, src: NodeName, m: Mined) -> None:
        self.tip = m.block

    def extend(self, block: Block, by: Height = 1) -> Block.Missing:
        return Block(block.height + by, block)


class Later:
    pass
"""
RUN = """
cluster = Cluster([Miner("n1"), Miner("n2")], engine=ENGINE)
cluster.run_until(lambda: cluster.state("n1")["tip"])
assert cluster.state("n1")["tip"] == Block(1, Block(0))
cluster.stop()
"""
SEARCH = """
@always("NeverMined")
def never_mined(state: State) -> Verdict:
    return not any(node.tip for node in state.nodes)


assert explore(Model([Miner("n1"), Miner("n2")], properties=[never_mined])).violation
"""
ANSWER = """
class Strict(Raft):
    last_seen: Position | None = volatile(None)

    def is_up_to_date(self, m: RequestVote) -> bool:
        return Position(m.last_log_term, m.last_log_index) >= self.end()

    def end(self) -> Undefined:
        return Position(self.term_at(self.last_log_index), self.last_log_index)


@dataclass(frozen=True, order=True)
class Position:
    term: int
    index: int


feedback = check_exercise("15/election-restriction", Strict)
assert feedback.ok, feedback
"""


@pytest.mark.long
@pytest.mark.parametrize(
    "cells",
    [
        pytest.param([RUN.replace("ENGINE", "'sim'"), SEARCH, ANSWER], id="sim"),
        pytest.param([RUN.replace("ENGINE", "'live'")], id="live", marks=pytest.mark.ray),
    ],
)
def test_annotations_without_a_value_work_in_a_notebook(cells, tmp_path):
    notebook = notebooks.new_notebook(cells=[*map(notebooks.new_code_cell, [NODES, *cells])])
    client_of(notebook, timeout=600).execute(cwd=tmp_path)
