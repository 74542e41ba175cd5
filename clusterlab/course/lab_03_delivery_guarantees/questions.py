"""Observations for the prediction questions in lab 03.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from clusterlab.core.trace import Trace
from clusterlab.notebook.playing.network_game import NetworkGame
from clusterlab.protocols.delivery import Paid


def reliable(run: Trace | NetworkGame) -> str | None:
    """Report whether a customer was charged twice although every message arrived at most once."""
    trace = run if isinstance(run, Trace) else run.trace
    delivered = [event for event in trace.of("deliver") if event.node == "bank"]
    sent = [event for event in trace.of("send") if event.node == "shop"]
    if trace.of("drop") or len(delivered) > len(sent):
        return None
    return "slow-reply" if len(trace.notes("made")) > 1 else None


def key_first(game: NetworkGame) -> str | None:
    """Report which wrong charge a crash of the bank has led to."""
    if not game.reached:
        return None
    return "twice" if game.trace.notes("made") else "free"


def one_write(game: NetworkGame) -> str | None:
    """Report what the bank did with a second request for the same payment."""
    if len(game.trace.of("deliver", node="bank")) < 2:
        return None
    if len(game.trace.notes("made")) > 1:
        return "charges"
    replies = [e for e in game.trace.of("send", node="bank") if isinstance(e.data["msg"], Paid)]
    return "replies" if len(replies) > 1 else "ignores"
