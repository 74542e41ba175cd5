"""The tours in the engines' docstrings cite only files and names that exist."""

import re
from importlib import import_module
from pathlib import Path

import pytest

import clusterlab
from clusterlab import live, sim
from clusterlab.sim import world


def missing(tour: str, package, engine: type) -> list[str]:
    """The cited files that `package` lacks, and the names that no cited file or the engine has."""
    cited = re.findall(r"`([\w.]+)`", tour)
    assert cited, "nothing was looked at"
    folder = Path(package.__file__).parent
    files = [name for name in cited if (folder / name).is_file()]
    modules = [import_module(f"{package.__name__}.{Path(name).stem}") for name in files]

    def exists(name: str) -> bool:
        first, _, member = name.partition(".")
        scopes = [*modules, engine, clusterlab]
        found = [getattr(scope, first) for scope in scopes if hasattr(scope, first)]
        return any(not member or hasattr(owner, member) for owner in found)

    return [name for name in cited if name not in files and not exists(name)]


def test_the_tour_of_the_live_engine_cites_what_exists():
    pytest.importorskip("ray")
    assert missing(live.__doc__, live, live.LiveCluster) == []


def test_the_tour_of_the_simulator_cites_what_exists():
    assert missing(sim.__doc__, sim, sim.Simulation) == []
    files = "`world.py` `simulation.py`"
    assert missing(world.__doc__ + files, sim, world.World) == ["send", "self.send"]  # a node's


def test_an_outdated_citation_is_found():
    tour = "`Host.crash` (`host.py`), `Host.explode`, `Ghost` (`ghost.py`)"
    assert missing(tour, live, live.LiveCluster) == ["Host.explode", "Ghost", "ghost.py"]
