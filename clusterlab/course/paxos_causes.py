"""The sentences with which the Paxos puzzles of lab 14 end."""

from dataclasses import replace

from clusterlab.core.display.narration import Point
from clusterlab.protocols.paxos import Accept
from clusterlab.protocols.paxos_narrator import PaxosNarrator
from clusterlab.replay.drawings import Drawings
from clusterlab.sim import Simulation


def _narrated(sim: Simulation) -> PaxosNarrator:
    narrator = PaxosNarrator(sim.trace)
    narrator.follow(len(sim.trace))
    return narrator


def two_values(sim: Simulation) -> Point | None:
    """Explain why two values are chosen."""
    if (point := _narrated(sim).damage()) is None:
        return None
    drawings = Drawings(sim.trace)
    drawings.follow(len(sim.trace))
    labels = {
        change.node: f"forgot promise {figure['forgot']}"
        for change in drawings.changes
        for figure in change.figures
        if figure["name"] == "promised" and "forgot" in figure
    }
    return point._replace(evidence=replace(point.evidence, labels=labels))


def last_proposal(sim: Simulation) -> Point:
    """Explain the value that the last move made a proposer pick."""
    return _narrated(sim).points[sim.trace.of("deliver")[-1].seq]


def vote_passed_over(first: str, second: str, sim: Simulation) -> Point:
    """Explain why `second` could be chosen after a1 had accepted `first`."""
    accepts = (event for event in sim.trace.of("send") if isinstance(event.data["msg"], Accept))
    proposal = next(event for event in accepts if event.data["msg"].value == second)
    return Point(
        f"Why could {second} be chosen, although a1 had accepted {first}?",
        f"p2 was free to propose {second}, because a2 and a3 reported no vote. a1's single vote "
        f"hadn't chosen {first}, and their promises kept that ballot from getting a second one.",
        _narrated(sim).points[proposal.seq].remarks,
    )


def preempted(sim: Simulation) -> Point:
    """Explain why an `Accept` of each proposer was rejected."""
    return _narrated(sim).duel()
