"""The shop's search: a scatter-gather cluster whose view uses the words of the lab."""

from typing import Any

from clusterlab.core.display import draw
from clusterlab.core.node import Node, volatile
from clusterlab.protocols.load_balancing import Coordinator, Server

__all__ = ["search_nodes"]

WORKERS = ("n1", "n2", "n3", "n4")


class SearchWorker(Server):
    """A server that searches one part of the catalog."""

    def gauges(self) -> dict[str, Any]:
        return {**super().gauges(), "title": "worker"}


class SearchLeader(Coordinator):
    """A coordinator that shows how many parts it has received, and how many it responded with."""

    response_shown: str | None = volatile(None)

    def respond(self, number: int) -> None:
        """Remember the size of the response, and send it."""
        if number in self.missing:
            self.response_shown = self._describe_parts(number)
        super().respond(number)

    def _describe_parts(self, number: int) -> str:
        count = len(self.workers)
        return f"{count - len(self.missing[number])} of {count} parts"

    def gauges(self) -> dict[str, Any]:
        return {**super().gauges(), "title": "coordinator"}

    def drawing(self) -> list[draw.Figure]:
        oldest = next(map(self._describe_parts, self.missing), None)
        return [
            draw.Value("received", oldest, compare=False),
            draw.Value("last response", self.response_shown, compare=False),
        ]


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
