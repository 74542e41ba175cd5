"""Observations for the prediction questions in lab 02.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from clusterlab.core.cluster import BaseCluster
from clusterlab.core.history import Operation
from clusterlab.core.spec import Put
from clusterlab.course.described_run import (
    require_only,
)
from clusterlab.course.lab_02_time_and_order.ticket import LostLastWrite
from clusterlab.experiments.clocks.bank import TOTAL_BALANCE
from clusterlab.experiments.question import OtherRun, Waiting
from clusterlab.protocols.snapshot import Balance


def _puts(cluster: BaseCluster) -> list[Operation]:
    return [item for item in cluster.history if isinstance(item.call, Put)]


def bank(cluster: BaseCluster) -> str | None:
    """Report how often reading the accounts one at a time gave the wrong total."""
    balances = [item.value for item in cluster.history if isinstance(item.call, Balance)]
    size = len(cluster.servers)
    sums = [sum(balances[at : at + size]) for at in range(0, len(balances) - size + 1, size)]
    if not sums:
        raise Waiting("the balances to be read")
    require_only(cluster.trace)  # a transfer that an earlier fault has lost changes every total
    wrong = sum(item != TOTAL_BALANCE for item in sums)
    if not wrong:
        return "always-right"
    if wrong > len(sums) / 2:
        return "usually-wrong"
    return "sometimes-wrong"


def last_write(game: LostLastWrite) -> str | None:
    """Report whether a sync discarded the last write for one that its office hadn't heard of."""
    turn = game.meeting
    return "unheard" if turn and game.writes[-1].new[0] not in turn.after else None


def lower_timestamp(game: LostLastWrite) -> str | None:
    """Report how the last write is related to the older write that has a higher timestamp."""
    if not game.reached:
        raise Waiting("you to win the puzzle above")
    seqs = {item.call.value: item.invoke_seq for item in _puts(game.cluster)}  # type: ignore[attr-defined]
    causes = {event.seq for event in game.trace.causes(max(seqs.values()))}
    return None if seqs[game.rivals[0].value] in causes else "not-after"


def which_names(game: LostLastWrite) -> str | None:
    """Report which names an office kept when the last write met a concurrent one."""
    if (turn := game.meeting) is None:
        return None
    if not game.writes[0].office == game.writes[1].office != game.writes[2].office:
        raise OtherRun("Bob and Cy weren't written at one office, and Dee at the other")
    has_last = game.writes[-1].new[0] in turn.after
    return "concurrent" if len(turn.after) > 1 else "last" if has_last else "higher"
