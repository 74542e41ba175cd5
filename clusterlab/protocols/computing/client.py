"""A client that submits a job and, by default, waits for it indefinitely."""

from typing import Any

from clusterlab.core.history import Outcome
from clusterlab.core.node import NodeId
from clusterlab.protocols.load_balancing.messages import Work
from clusterlab.protocols.load_balancing.users import Users


class JobClient(Users):
    """A client that submits its job to the leader as soon as it starts.

    Args:
        job: The text to process, or a tuple with one string per piece. If None, the client sends
            only the jobs that you invoke manually.
        repeat: Whether to resubmit the job each time it finishes or times out.
    """

    to: tuple[NodeId, ...] = ("leader",)
    timeout_ms: int | None = None
    job: str | tuple[str, ...] | None = None
    repeat: bool = False

    def on_start(self) -> None:
        """Submit the configured job, if there is one."""
        if self.job is not None:
            self.issue_request(Work(self._new_number(), self.id, self.job))

    def end(self, m: Work, outcome: Outcome, value: Any) -> None:
        """Record the job's outcome, and resubmit it if `repeat` is set."""
        super().end(m, outcome, value)
        if self.repeat:
            self.on_start()
