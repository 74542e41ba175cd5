"""Say what a view shows: real processes, a simulation or a recording."""

from typing import NamedTuple

from clusterlab.core.display.words import pluralize
from clusterlab.core.trace import Trace

_NOUNS = {
    "live": ("process on Ray", "processes on Ray"),
    "real": ("real server", "real servers"),
    "program": ("process", "processes"),
}
"""What the servers of each engine are, in the singular and the plural."""


class Source(NamedTuple):
    """The words for what produces a run."""

    running: str
    """The header of a view while the cluster runs."""
    recorded: str
    """The header of a replay."""
    subject: str
    """The running cluster as the subject of a sentence."""

    @classmethod
    def of(cls, trace: Trace) -> Source:
        """Describe the engine that a trace comes from.

        >>> Source.of(Trace(engine="live", servers=["n1", "n2"])).recorded
        'Recording of 2 processes on Ray'
        """
        engine, count = str(trace.meta.get("engine")), len(trace.meta.get("servers", ()))
        if engine not in _NOUNS or not count:
            return _WITHOUT_SERVERS.get(engine, cls("Running", "Recording", "The cluster"))
        servers = pluralize(count, *_NOUNS[engine])
        return cls(servers, f"Recording of {servers}", f"The cluster of {servers}")


_WITHOUT_SERVERS = {
    "sim": Source("Simulation", "Recording of a simulation", "The simulated cluster"),
    # Such a run comes from the model checker, a scenario file or a shrunk fuzz run.
    "explore": Source("Model checker", "Recording of a step-by-step simulation", "The model"),
}
