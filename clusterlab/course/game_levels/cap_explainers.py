"""The explainers about the CAP theorem. docs/cap.md puts them in order."""

from functools import partial
from typing import TYPE_CHECKING, Any

from clusterlab.core.display import draw
from clusterlab.core.message import Tag
from clusterlab.core.node import Message, Node, NodeId
from clusterlab.core.spec import Get, Put
from clusterlab.course.game_levels.cap import ReportsErrors
from clusterlab.course.game_levels.people import Person, people
from clusterlab.course.game_levels.show_time import KEY, NEW, OLD
from clusterlab.game.level import Explainer
from clusterlab.protocols import client
from clusterlab.protocols.client import Refused, Reply
from clusterlab.protocols.dynamo.messages import (
    Abandon,
    Fetch,
    Fetched,
    ReplicaWrite,
    Synchronize,
    SynchronizeDue,
)

if TYPE_CHECKING:
    from clusterlab.game.explainer_run import ExplainerRun


class Replica(ReportsErrors):
    """Shows only the time of the show."""

    def status(self) -> dict[str, Any]:
        return {"role": "replica"}

    def drawing(self) -> list[draw.Figure]:
        return [draw.Value(KEY, next((one.value for one in self.versions.get(KEY, ())), None))]


class Request(client.Request):
    """Names only the time, because there is only one key."""

    def tag_in_views(self) -> Tag:
        return Tag("Set", self.operation.value) if isinstance(self.operation, Put) else Tag("When?")


class Visitor(Person):
    """Sets the time of the show, or asks for it."""

    def make_request(self, serial: int, operation: Message) -> Message:
        return Request(serial, operation)

    def react(self, result: Any) -> str:
        return f"It's at {result or (OLD, NEW)[self.serial - 1]}."


def _replicas(*names: NodeId, quorum: int = 1, **options: Any) -> list[Node]:
    options |= {"members": names, "n": len(names), "r": quorum, "w": quorum, "read_repair": False}
    replicas = [Replica(name, **options) for name in names]
    return [*replicas, *people(Visitor, Ada=names[0], Bob=names[-1])]


def _ada_sets(run: "ExplainerRun", time: str) -> None:
    run.submit("Ada", Put(KEY, time))
    run.deliver()


def _bob_asks(run: "ExplainerRun") -> None:
    run.submit("Bob", Get(KEY))
    run.deliver()


def _available(run: "ExplainerRun") -> None:
    _ada_sets(run, OLD)
    run.say(
        "Ada schedules a show for 7 pm. West and East each store the time, and never wait for "
        "each other.",
        Request,
        ReplicaWrite,
        claim="West East: show = 7 pm",
    )
    run.partition("West", "Ada")
    run.say(
        "The link between them fails. This is a partition, the P in CAP.",
        claim="West: cut off from East",
    )
    _ada_sets(run, NEW)
    run.say(
        "Ada moves the show to 9 pm. West confirms the change, but can't tell East.",
        ReplicaWrite,
        Reply,
        claim="Ada: done*9 pm*; West: show = 9 pm; East: show = 7 pm",
    )
    _bob_asks(run)
    run.say(
        "East answers Bob, so it is available. But it says 7 pm, so it isn't consistent.",
        ReplicaWrite,
        Reply,
        claim="Bob: done*; East: show = 7 pm",
        steps=2,
    )
    run.heal()
    run.fire(SynchronizeDue, "West")
    run.deliver()
    run.say(
        "The partition heals, and East catches up. For Bob, that is too late.",
        Synchronize,
        claim="network: connected; East: show = 9 pm",
    )


def _consistent(run: "ExplainerRun") -> None:
    _ada_sets(run, OLD)
    run.say(
        "Now every request needs a majority: two of three servers.",
        ReplicaWrite,
        claim="n1 n2 n3: show = 7 pm",
    )
    run.partition("n3", "Bob")
    run.say("A partition cuts off n3, together with Bob.", claim="n3 Bob: cut off from n1")
    _ada_sets(run, NEW)
    run.say(
        "Ada's side has a majority, so she can move the show to 9 pm.",
        ReplicaWrite,
        Reply,
        claim="Ada: done*9 pm*; n1 n2: show = 9 pm; n3: show = 7 pm",
    )
    _bob_asks(run)
    run.fire(Abandon, "n3")
    run.deliver()
    run.say(
        "n3 can't tell whether 7 pm is still right, so Bob gets an error. That is consistent, but "
        "not available.",
        Fetch,
        Refused,
        claim="Bob: failed*; n3: show = 7 pm",
    )
    run.heal()
    _bob_asks(run)
    run.say(
        "The partition heals. n3 can now ask the others, and tells Bob the newest time: 9 pm.",
        Fetched,
        Reply,
        claim="network: connected; Bob: done*",
    )


def _latency(run: "ExplainerRun") -> None:
    _ada_sets(run, OLD)
    run.say(
        "The link works, but West and East are far apart.",
        ReplicaWrite,
        claim="network: connected; West East: show = 7 pm",
    )
    run.submit("Ada", Put(KEY, NEW))
    run.deliver_among("Ada", "West")
    run.say(
        "West confirms Ada's change at once. Its message to East is still on its way.",
        ReplicaWrite,
        Reply,
        claim="Ada: done*9 pm*; West: sends ReplicaWrite to East",
    )
    run.submit("Bob", Get(KEY))
    run.deliver_among("Bob", "East")
    run.say(
        "Bob asks in the meantime. His answer is fast, but stale.",
        ReplicaWrite,
        Reply,
        claim="Bob: done*; East: show = 7 pm",
    )
    run.deliver()
    run.say(
        "The change arrives. If West had waited for this, Ada would have waited too, and no later "
        "read would be stale.",
        ReplicaWrite,
        claim="East: show = 9 pm",
    )


_TWO = partial(_replicas, "West", "East", synchronize_ms=1_000)
_THREE = partial(_replicas, "n1", "n2", "n3", quorum=2)
_explainer = partial(Explainer, hidden=("key", "replicawrite", "synchronize", "fetched", "reply"))
ALL = (
    _explainer("cap-available", "Choosing availability", "stale-read", _TWO, _available),
    _explainer("cap-consistent", "Choosing consistency", "cap", _THREE, _consistent),
    _explainer("cap-latency", "Without a partition", "quorums", _TWO, _latency),
)
