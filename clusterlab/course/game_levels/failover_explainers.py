"""The explainers about split brain. docs/split-brain.md puts them in order."""

from functools import partial
from typing import TYPE_CHECKING, Any

from clusterlab.core.display import draw
from clusterlab.core.node import Node, NodeId
from clusterlab.course.game_levels.people import SEAT, order, people
from clusterlab.game.level import Explainer
from clusterlab.protocols.client import Reply, Request
from clusterlab.protocols.log_shipping import Replicate, ReplicateDue
from clusterlab.protocols.primary_backup import (
    Granted,
    PartnerSilent,
    PrimaryBackup,
    Vouch,
    Vouched,
    Witness,
    Witnessed,
)

if TYPE_CHECKING:
    from clusterlab.game.explainer_run import ExplainerRun


class Server(PrimaryBackup):
    """Shows only who has the seat. Without a witness, no epoch gives a primary the better claim."""

    def status(self) -> dict[str, Any]:
        return {**super().status(), "epoch": None, "label": ""}

    def drawing(self) -> list[draw.Figure]:
        buyers = (record.client for record in self.log[: self.committed] if record.client)
        buyer = next(buyers, None)
        return [draw.Value(f"seat {SEAT}", buyer or "free", compare=bool(buyer))]


class WitnessedServer(Server, Witnessed):
    """Reports its epoch, so that a replaced primary fades."""

    def status(self) -> dict[str, Any]:
        return {**super().status(), "epoch": self.epoch}


class QuietWitness(Witness):
    """Shows only its role."""

    def status(self) -> dict[str, Any]:
        return {"role": "witness"}


def _pair(server: type[Server] = Server, *others: Node, **options: Any) -> list[Node]:
    servers = [server("West", partner="East", **options), server("East", partner="West", **options)]
    return [*servers, *others, *people(Ada="West", Bob="East")]


def _time_out(run: "ExplainerRun", *servers: NodeId) -> None:
    run.fire(PartnerSilent, *servers)
    run.deliver()


def _heartbeat(run: "ExplainerRun") -> None:
    run.fire(ReplicateDue, "West")
    run.deliver()


def _buy(run: "ExplainerRun", customer: NodeId) -> None:
    run.submit(*order(customer))
    run.deliver()


def _west_leads(run: "ExplainerRun", caption: str) -> None:
    _time_out(run, "West")
    _heartbeat(run)
    run.say(caption, Replicate, claim="West: primary; East: backup")


_WEST_LEADS = "West, the primary, sells the last seat. It sends heartbeats to its backup, East."


def _split_brain(run: "ExplainerRun") -> None:
    _west_leads(run, _WEST_LEADS)
    run.partition("West", "Ada")
    _heartbeat(run)
    run.say(
        "The link between them fails. Both servers keep running, but the heartbeats are lost.",
        Replicate,
        claim="West: cut off from East; West East: up",
    )
    _time_out(run, "West", "East")
    run.say(
        "Each assumes that the other has crashed. West carries on alone, and East takes over.",
        Replicate,
        claim="West East: primary",
    )
    _buy(run, "Ada")
    run.say(
        "West sells the seat to Ada. Its message to East is lost.",
        Replicate,
        Reply,
        claim="Ada: done*; West: seat 7 = Ada; East: seat 7 = free",
    )
    _buy(run, "Bob")
    run.say(
        "East knows nothing of that, and sells the same seat to Bob. This is split brain.",
        Reply,
        claim="Ada Bob: done*; West: seat 7 = Ada; East: seat 7 = Bob",
        steps=2,
    )


def _crash(run: "ExplainerRun") -> None:
    _west_leads(run, _WEST_LEADS)
    run.crash("West")
    run.say(
        "This time West really crashes. To East, that looks exactly like a failed link.",
        claim="West: crashed; East: backup",
    )
    _time_out(run, "East")
    run.say("East times out, and takes over as before.", Replicate, claim="East: primary")
    _buy(run, "Bob")
    run.say(
        "Now that is the right decision. Without it, Bob couldn't buy the ticket at all.",
        Reply,
        claim="Bob: done*; East: seat 7 = Bob; West: seat 7 = free",
    )


def _witness(run: "ExplainerRun") -> None:
    _west_leads(run, "A witness joins the pair. It stores no sales, but it votes.")
    run.partition("West", "Ada")
    _heartbeat(run)
    run.say(
        "A partition cuts off West, together with Ada.",
        Replicate,
        claim="West Ada: cut off from East; West: cut off from witness",
    )
    _time_out(run, "West", "East")
    run.say(
        "East times out, and asks the witness. With two votes of three, it may take over.",
        Granted,
        claim="East: primary",
    )
    _buy(run, "Ada")
    run.say(
        "West still acts as the primary. But a sale needs a second vote, so Ada waits.",
        Request,
        Vouch,
        claim="West: primary; Ada: waiting*; West: seat 7 = free",
    )
    _buy(run, "Bob")
    run.say(
        "The witness backs East's sale, so only Bob gets the ticket.",
        Vouched,
        Reply,
        claim="Bob: done*; Ada: waiting*; East: seat 7 = Bob",
    )


_WITH_WITNESS = partial(_pair, WitnessedServer, QuietWitness("witness"), witness="witness")
_explainer = partial(Explainer, hidden=("epoch", "entry", "replicate", "vouch", "vouched", "reply"))
ALL = (
    _explainer(
        "how-split-brain-happens", "How split brain happens", "split-brain", _pair, _split_brain
    ),
    _explainer(
        "failover-after-a-crash", "The same silence, after a crash", "split-brain", _pair, _crash
    ),
    _explainer("failover-with-a-witness", "A third vote", "split-brain", _WITH_WITNESS, _witness),
)
