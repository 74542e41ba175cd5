"""The coordinator of a two-phase commit crashes, once before it decides and once afterward."""

from contextlib import suppress

from clusterlab.check.invariants.transactions import ALL_OR_NONE
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.check.properties import sometimes
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.errors import OperationUnknown
from clusterlab.experiments.base import Check, Experiment, Results, RunContext
from clusterlab.experiments.bounded_model import BoundedModel
from clusterlab.protocols.two_phase_commit import Book, InDoubt, Participant

DOWNTIME_MS = 2_000
DESK, SERVERS = "desk", ("n1", "n2", "n3")
"""The IDs of the coordinator and the participants."""


class GivesUp(Participant):
    """Buggy: releases its reservation if the decision doesn't arrive in time."""

    def on_in_doubt(self, t: InDoubt) -> None:
        self.kept = frozenset()


def _bounded_model(participant: type[Participant], about: str, breaks: str | None) -> BoundedModel:
    return BoundedModel(
        f"Two participants, one transaction and one crash; {about}",
        participant,
        lambda kind: Model(
            kind.group(2),
            properties=(
                ALL_OR_NONE,
                sometimes("Booked", lambda w: any(node.booked for node in w.having("booked"))),
            ),
            invoke=((DESK, Book("ada")),),
            bounds=Bounds(timers=2, crashes=1),
        ),
        breaks=breaks,
    )


def count_in_doubt(cluster: BaseCluster) -> int:
    """Count the participants that have voted yes but don't know the decision."""
    return sum(bool(cluster.state(name)["kept"]) for name in SERVERS)


class CommitInDoubt(Experiment):
    """Book two trips, crashing the coordinator during each booking.

    The first crash happens before the coordinator decides, and the second happens afterward.
    """

    name = "commit-in-doubt"
    models = (
        _bounded_model(GivesUp, "an in-doubt participant aborts after a timeout", str(ALL_OR_NONE)),
        _bounded_model(Participant, "an in-doubt participant waits", None),
    )
    group = Participant.group(len(SERVERS))

    def script(self, cluster: BaseCluster, run: RunContext) -> Results:
        waited = [
            self.dies(cluster, run, "ada", decided=False),
            self.dies(cluster, run, "bob", decided=True),
        ]
        run.say(
            "Both times, the participants learn the decision only after the coordinator restarts."
        )
        yield {"coordinator downtime (ms)": DOWNTIME_MS, "participants still in doubt": min(waited)}
        booked = [sorted(cluster.state(name)["booked"]) for name in SERVERS]
        ok = waited == [len(SERVERS)] * 2
        detail = (
            f"{waited[0]} of {len(SERVERS)} participants were in doubt after the first crash, and "
            f"{waited[1]} after the second"
        )
        yield Check("every participant is in doubt while the coordinator is down", ok, detail)
        yield Check(
            "the first trip is aborted everywhere, and the second is committed everywhere",
            booked == [["bob"]] * len(SERVERS),
            f"{SERVERS[0]} has booked {', '.join(booked[0]) or 'nothing'}",
        )

    def dies(self, cluster: BaseCluster, run: RunContext, trip: str, *, decided: bool) -> int:
        """Crash and restart the coordinator, and return how many participants stayed in doubt."""
        for name in SERVERS:
            cluster.link(name, DESK, block=True)
        with suppress(OperationUnknown):
            cluster.invoke(DESK, Book(trip), limit_ms=1)
        cluster.run_until(
            lambda: count_in_doubt(cluster) == len(SERVERS), what="every participant to vote yes"
        )
        if decided:
            for name in SERVERS:  # deliver the votes, but block the decision
                cluster.link(DESK, name, block=True)
                cluster.link(name, DESK)
            cluster.run_until(
                lambda: trip in cluster.state(DESK)["decided"], what="the coordinator to decide"
            )
        cluster.kill(DESK)
        cluster.heal()
        when = (
            "decides to commit, but crashes before sending the decision"
            if decided
            else "crashes before deciding"
        )
        run.say(f"Every participant votes yes for {trip.title()}'s trip. The coordinator {when}.")
        cluster.run(DOWNTIME_MS)
        waiting = count_in_doubt(cluster)
        cluster.restart(DESK)
        cluster.run_until(
            lambda: not count_in_doubt(cluster), what="every participant to learn the decision"
        )
        return waiting
