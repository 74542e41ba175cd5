"""The shop's search: a scatter-gather cluster whose view uses the words of the lab."""

from typing import Any

from clusterlab.cluster import start_cluster
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display import draw
from clusterlab.core.display.draw import Evidence
from clusterlab.core.display.narration import Caption, Remark
from clusterlab.core.display.words import join_with_and
from clusterlab.core.history import Invoked
from clusterlab.core.message import Message, Tag
from clusterlab.core.network import Network
from clusterlab.core.node import WORLD, Node, NodeId, volatile
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import AnyEvent
from clusterlab.protocols.load_balancing import Coordinator, Done, Server, Users, Work
from clusterlab.protocols.load_balancing.fan_out_narrator import FanOutNarrator
from clusterlab.protocols.load_balancing.users import Arrival

__all__ = ["search_nodes", "start_search"]

WORKERS = ("n1", "n2", "n3", "n4")
ADA = "Ada"
SEARCH_EVERY_MS, TIMEOUT_MS = 1_000, 850


class Search(Message):
    """The operation that the view shows beside Ada."""

    words: str


class Query(Work, says="Find concerts for me"):
    """Ada's request."""

    def tag_in_views(self) -> Tag:
        return Tag("Search")


class Part(Work, says=lambda m: f"Search part {m.key + 1} of the catalog"):
    """One worker's share of a search."""

    key: Any = None

    def tag_in_views(self) -> Tag:
        return Tag(f"Part {self.key + 1}")


class Result(Done, says="Here are the concerts that I found"):
    """A worker's result, or the leader's answer."""

    def tag_in_views(self) -> Tag:
        part = self.request
        return Tag(f"Result {part.key + 1}" if isinstance(part, Part) else "Answer")


class Customer(Users):
    """A user who searches at regular intervals."""

    def on_start(self) -> None:
        self.set_timer(Arrival(), SEARCH_EVERY_MS)

    def on_arrival(self, t: Arrival) -> None:
        self.set_timer(t, SEARCH_EVERY_MS)
        self.by_hand[self._new_number()] = search = Search("jazz")
        self.send(WORLD, Invoked(search))
        self.send_attempt(Query(self.number, self.id))

    def on_result(self, src: NodeId, m: Result) -> None:
        self.on_done(src, m)


class SearchNarrator(FanOutNarrator):
    """Adds a caption for each step of Ada's searches."""

    def __init__(self, trace: Trace) -> None:
        super().__init__(trace)
        self._captions: list[Caption] = []
        self._previous: type | None = None
        """The class of the message that the latest caption was about."""
        self._results: dict[NodeId, int] = {}
        """The results that have reached the leader since it split the latest search."""

    def follow(self, end: int) -> list[Caption]:
        super().follow(end)
        captions, self._captions = self._captions, []
        return captions

    def _read(self, event: AnyEvent, node: NodeId, m: Any) -> None:
        super()._read(event, node, m)
        if event.kind == "return" and node == ADA:
            self._tell_outcome(event, is_answered=event.data["outcome"] == "ok")
        elif event.kind == "deliver" and node == self._leader and isinstance(m, Result):
            self._results[event.data["src"]] = event.cause or 0
            self.evidence[event.seq] = Evidence([*self._results.values()])
            missing = self._open[m.request.number]
            if missing and len(crashed := self._crashed(missing)) == len(missing):
                text = f"The leader has {len(WORKERS) - len(missing)} of 4 results, and keeps"
                self._tell(event, f"{text} waiting for {join_with_and(crashed)}.", is_lost=True)
        elif event.kind == "send":
            self._tell_step(event, node, m)

    def _tell_step(self, event: AnyEvent, node: NodeId, m: Any) -> None:
        if isinstance(m, Query):
            self._tell(event, "Ada sends a search to the leader.")
        elif isinstance(m, Part) and self._previous is Query:
            self._results.clear()
            self._tell(event, "The leader splits the search into 4 parts, one for each worker.")
        elif isinstance(m, Result) and self._previous is Part and node in WORKERS:
            self._tell(event, f"The workers search in parallel. {node} is the first to finish.")
        elif isinstance(m, Result) and isinstance(m.request, Query):
            self.evidence[event.cause or 0] = Evidence([*self._results.values(), event.seq])
            self._tell(event, "The leader has all 4 results. It combines them and answers Ada.")
        else:
            return
        self._previous = type(m)

    def _tell_outcome(self, event: AnyEvent, *, is_answered: bool) -> None:
        if is_answered:
            text = "Ada has her answer. To her, the five machines are one."
        elif self._leader in self._down:
            text = "Ada gives up. The leader is down, and no worker takes its place."
        else:
            text = "Ada gets no answer, and gives up."
        self._tell(event, text, is_lost=not is_answered, ends=True)

    def _tell(
        self, event: AnyEvent, text: str, *, is_lost: bool = False, ends: bool = False
    ) -> None:
        if ADA in self._trace.meta.get("clients", ()):
            kind = "lost request" if is_lost else "request"
            self._captions.append(Caption(kind, Remark(event.seq, text), ends))


class PlainLabels(Node):
    """Sends `Work` and `Done` as the subclasses that a view labels in plain words."""

    def send(self, dst: NodeId, m: Message) -> None:
        if type(m) is Work:
            m = Part(m.number, m.user, m.key, m.work, m.attempt)
        elif type(m) is Done and isinstance(m.request, Query | Part):
            m = Result(m.request, m.value)
        super().send(dst, m)


class SearchWorker(PlainLabels, Server):
    """A server that searches one part of the catalog."""

    def on_part(self, src: NodeId, m: Part) -> None:
        self.on_work(src, m)

    def gauges(self) -> dict[str, Any]:
        return {"role": "server", "title": "worker", "label": "searching" if self.working else ""}

    def drawing(self) -> list[draw.Figure]:
        return []


class SearchLeader(PlainLabels, Coordinator):
    """A leader that shows how many results it has for the latest search."""

    response_shown: str | None = volatile(None)

    narrator_class = SearchNarrator

    def on_query(self, src: NodeId, m: Query) -> None:
        self.on_work(src, m)

    def on_result(self, src: NodeId, m: Result) -> None:
        self.on_done(src, m)

    def respond(self, number: int) -> None:
        """Remember the size of the response, and send it."""
        if number in self.missing:
            self.response_shown = self._describe_parts(number)
        super().respond(number)

    def _describe_parts(self, number: int) -> str:
        count = len(self.workers)
        return f"{count - len(self.missing[number])} of {count} parts"

    def gauges(self) -> dict[str, Any]:
        is_open = self.gathered in self.missing
        label = f"has {self._describe_parts(self.gathered)}" if is_open else ""
        return {"role": "leader", "title": "leader", "label": label}

    def drawing(self) -> list[draw.Figure]:
        if self.deadline_ms is None:
            return []
        return [draw.Value("last response", self.response_shown, compare=False)]


def search_nodes(leader: type[Node] = Coordinator, **options: Any) -> list[Node]:
    """Create a `leader` and four workers.

    Args:
        leader: The leader's class, which is `Coordinator` or a subclass.
        **options: Options for the leader, such as `deadline_ms=400`.
    """
    shown: type[SearchLeader] = SearchLeader
    if leader is not Coordinator:
        shown = type(leader.__name__, (SearchLeader, leader), {"__module__": __name__})
    workers = (SearchWorker(name, service_ms=(60, 120), slots=4) for name in WORKERS)
    return [shown("leader", workers=WORKERS, **options), *workers]


def start_search() -> BaseCluster:
    """Start a leader and four workers in slow motion. Their client, Ada, searches once a second."""
    cluster = start_cluster(search_nodes(), speed=0.25, network=Network(delay_ms=(100, 120)))
    cluster.add_client(Customer(ADA, to=("leader",), timeout_ms=TIMEOUT_MS))
    return cluster
