"""Moving slots while clients write: a crashed mover, an unsafe copy, and a stale mover."""

from collections.abc import Iterable, Sequence

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.message import Message
from clusterlab.core.network import Network
from clusterlab.core.spec import Get
from clusterlab.experiments.base import Check, Comparison, Experiment, Results, RunContext
from clusterlab.experiments.client_requests import linearizable
from clusterlab.experiments.sharding import models as sharding_models
from clusterlab.histories.models import AppendText, TextStore
from clusterlab.protocols.client import counting_writes
from clusterlab.protocols.sharding import Mover, Planner, SlotClient, SlotServer, moves_between
from clusterlab.protocols.sharding.buggy_servers import CopiesFirst, Unfenced
from clusterlab.protocols.sharding.slots import Move

USERS = {"pat": 0, "sam": 4, "rob": 8, "ida": 7}
"""The slot that holds each user's key. The first three slots move when n4 joins."""
COPY_MS = 600
SLOW = Network(delay_ms=(10, 30))


def rebalancing_moves(servers: Sequence[SlotServer]) -> tuple[Move, ...]:
    """Return the moves that give every server an equal number of slots."""
    before = dict(enumerate(servers[0].owners))
    return moves_between(2, before, Planner("p").plan(before, [server.id for server in servers]))


class MoverDies(Experiment):
    """Add a fourth server, crash the mover partway through a move, and then restart the mover."""

    name = "mover-dies"
    network = SLOW
    models = sharding_models.MIGRATION_MODELS
    group = SlotServer.group(4, serving=3)

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        for user in USERS:
            write = counting_writes(user)
            client = SlotClient(user, servers=cluster.servers, workload=write, every_ms=50)
            cluster.add_client(client)
        cluster.run(500)
        plan = rebalancing_moves(SlotServer.group(4, serving=3))
        cluster.add_client(Mover("mover", plan=plan, copy_ms=COPY_MS))
        cluster.run_until(
            lambda: cluster.state("mover")["carries"] is not None, what="a slot to be in transit"
        )
        cluster.kill("mover")
        context.say(f"the mover crashes while slot {plan[0].slot} is in transit")
        crashed_ms = cluster.now_ms
        cluster.run(1_500)
        answered = [op.client for op in cluster.history.ok() if (op.returned_ms or 0) > crashed_ms]
        self.answered = {user: answered.count(user) for user in USERS}
        context.say(f"successful writes per user while the mover is down: {self.answered}")
        cluster.restart("mover")
        cluster.run_until(
            lambda: cluster.state("mover")["done"] == len(plan), what="all slots to be moved"
        )
        cluster.run(500)
        context.say("the mover restarts and finishes all the moves")
        waited = [user for user, count in self.answered.items() if count <= 1]
        shares = [len(cluster.state(server)["serving"]) for server in cluster.servers]
        blocked = f"blocked users: {', '.join(waited) or 'none'}"
        yield Check("only the slot in transit is unavailable", waited == ["pat"], blocked)
        yield Check(
            "the slots end up evenly distributed",
            shares == [3, 3, 3, 3],
            f"{shares} slots per server",
        )
        yield linearizable(cluster, "no write is lost")


class CopyFirst(Experiment):
    """Move a slot unsafely: the old server sends a copy and keeps serving requests."""

    name = "copy-first"
    network = SLOW
    models = (sharding_models.COPY_FIRST,)
    group = CopiesFirst.group(4, serving=3, spec=TextStore())

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        cluster.add_client(
            SlotClient("pat", servers=cluster.servers, workload=append_request, every_ms=20)
        )
        plan = rebalancing_moves(CopiesFirst.group(4, serving=3))[:1]
        cluster.add_client(Mover("mover", plan=plan))
        cluster.run_until(lambda: cluster.state("mover")["done"] == 1, what="the move")
        cluster.run(1_000)
        written = sum(op.client == "pat" for op in cluster.history.ok())
        cluster.add_client(SlotClient("guest", servers=(plan[0].dst,)))
        read = len(cluster.invoke("guest", Get("pat")) or "")
        detail = f"{written} entries were acknowledged, but another client reads only {read}"
        context.say(detail)
        yield Check("the reader misses acknowledged writes", read < written - 10, detail)


def append_request(serial: int) -> Message:  # noqa: ARG001 - every workload takes it
    """Generate a request that appends one character to a string."""
    return AppendText("pat", ".")


class PausedMoverRun(Experiment):
    """Pause a mover partway through a move.

    A second mover finishes the move, and then the first mover resumes.
    """

    network = SLOW

    def __init__(self, name: str, server: type[SlotServer]) -> None:
        self.name, self.server = name, server
        self.group = server.group(4, serving=3, spec=TextStore())

    def script(self, cluster: BaseCluster, context: RunContext) -> Results:
        cluster.add_client(
            SlotClient("pat", servers=cluster.servers, workload=append_request, every_ms=20)
        )
        cluster.run(500)
        plan = rebalancing_moves(self.server.group(4, serving=3))[:1]
        cluster.add_client(Mover("mover-1", plan=plan, copy_ms=COPY_MS))
        cluster.run_until(
            lambda: cluster.state("mover-1")["carries"] is not None,
            what="the slot to be in transit",
        )
        cluster.pause("mover-1")
        context.say(f"mover-1 is paused while slot {plan[0].slot} is in transit")
        cluster.add_client(Mover("mover-2", plan=plan, copy_ms=COPY_MS))
        cluster.run_until(lambda: cluster.state("mover-2")["done"] == 1, what="mover-2")
        cluster.run(1_500)
        context.say("mover-2 completes the move, and the user keeps writing")
        cluster.resume("mover-1")
        cluster.run(1_500)
        self.acknowledged = sum(op.client == "pat" for op in cluster.history.ok())
        held = dict(cluster.state(plan[0].dst)["values"][plan[0].slot])
        self.there = len(held.get("pat", ""))
        context.say(
            f"mover-1 resumes; {self.acknowledged} entries were acknowledged, and {self.there} are "
            "stored"
        )
        yield {"entries acknowledged": self.acknowledged, "entries stored": self.there}


class StaleMover(Comparison):
    """Compare servers that obey any mover with servers that reject a stale mover.

    A stale mover is recognized by its configuration number.
    """

    name = "stale-mover"
    models = sharding_models.STALE_MOVER
    compared = (
        PausedMoverRun("no fencing", Unfenced),
        PausedMoverRun("fencing by configuration number", SlotServer),
    )

    def compare(self) -> Iterable[Check]:
        lost = [run.acknowledged - run.there for run in self.runs]
        yield Check(
            "without fencing, a stale mover destroys writes",
            lost[0] >= 10,
            f"{lost[0]} writes lost",
        )
        yield Check("with fencing, no write is lost", lost[1] <= 0, "")
