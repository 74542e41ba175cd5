"""Builds the state graph of a finished search."""

from collections.abc import Sequence

from clusterlab.check.search.breadth_first import Search
from clusterlab.check.search.moves import Move
from clusterlab.check.search.state_graph import GraphEdge, GraphState, StateGraph
from clusterlab.core.errors import ScenarioError

GRAPH_STATES_MAX = 600
"""The maximum number of states in a graph. Larger graphs are too big to draw."""


def build_state_graph(search: Search, path: Sequence[Move]) -> StateGraph:
    """Build the state graph. `path` is the reported path, including any `after` moves.

    With symmetry reduction, each state represents all of its permutations.
    """
    if len(search.visited) > GRAPH_STATES_MAX:
        raise ScenarioError(
            f"This model has more than {GRAPH_STATES_MAX} states, which is too many to draw. Use "
            "fewer nodes, timers or crashes, or remove `keep_graph`."
        )
    tables = search.tables
    index_of = {state: index for index, state in enumerate(search.visited)}
    depths: list[int] = []
    edges: list[GraphEdge] = []
    unfinished: list[int] = []
    violating_steps = list(tables.violating_steps)
    for index, state in enumerate(search.visited):
        parent = search.visited[state]
        depths.append(0 if parent < 0 else depths[index_of[parent]] + 1)
        moves: dict[int, list[str]] = {}
        for move, new in tables.successors(tables.unpack(state)):
            target = index_of.get(search.representative(new))
            if target is None:
                unfinished.append(index)
            elif target != index:
                moves.setdefault(target, []).append(str(move))
        edges += [GraphEdge(index, target, tuple(labels)) for target, labels in moves.items()]
    tables.violating_steps[:] = violating_steps
    run = [move for move in path if move.kind != "start"][len(search.prefix) :]
    return StateGraph(
        tuple(
            _graph_state(search, state, depth)
            for state, depth in zip(index_of, depths, strict=True)
        ),
        tuple(edges),
        tuple(index_of[state] for state in search.path_states),
        str(path[-1]) if search.path_states and len(run) == len(search.path_states) else "",
        tuple(dict.fromkeys(unfinished)),
    )


def _graph_state(search: Search, state: int, depth: int) -> GraphState:
    tables = search.tables
    fields = tables.unpack(state)
    cells = [tables.cells[i][fields[i]] for i in range(tables.node_count)]
    local_states = [tables.step_table.states[i][cell.local] for i, cell in enumerate(cells)]
    return GraphState(
        depth,
        {
            local.node.id: local.node.state() if local.up else local.node.saved()
            for local in local_states
        },
        tuple(local.node.id for local in local_states if not local.up),
        tuple(map(str, tables.messages_in_flight(cells))),
    )
