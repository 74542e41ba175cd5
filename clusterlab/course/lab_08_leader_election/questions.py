"""Observations for the prediction questions in lab 08.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from collections.abc import Mapping

from clusterlab.core.trace import Trace
from clusterlab.experiments.election.metrics import stale_actions


def comes_back(roles: Mapping[str, str]) -> str | None:
    """Report which servers are leaders after n5 has restarted."""
    leading = [node for node, role in roles.items() if role == "leader"]
    return {("n4",): "n4-stays", ("n5",): "n5-takes-over", ("n4", "n5"): "two-leaders"}.get(
        (*leading,)
    )


def whose_number(hops: Mapping[int, int]) -> str | None:
    """Report which IDs went all the way around the ring, based on each ID's hop count."""
    whole = [number for number, steps in hops.items() if steps >= len(hops)]
    if whole == [max(hops, default=0)]:
        return "highest-id"
    if len(whole) == len(hops):
        return "every-id"
    return None


def how_soon(took_ms: float) -> str:
    return "at-once" if took_ms < 150 else "after-timeout" if took_ms < 900 else "lease-expiry"


def paused_leader(trace: Trace) -> str | None:
    """Report whether a replaced leader ran its task when it resumed."""
    return "acts-anyway" if stale_actions(trace) else None


def partition(roles: Mapping[str, str]) -> str | None:
    """Report how many servers are leaders during a partition."""
    return {0: "none", 1: "one", 2: "two"}.get(list(roles.values()).count("leader"))
