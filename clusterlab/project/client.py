"""The base class of the learner's clients, which connects them to tests and users."""

from typing import Any

from clusterlab.core.errors import BadValue, DeclarationError
from clusterlab.core.history import Invoke, Invoked, Returned
from clusterlab.core.node import WORLD, Message, Node, NodeId, Timer, volatile


class OperationDue(Timer):
    """Starts one operation of a test's workload. A busy client skips an optional operation."""

    at_ms: float
    operation: Message
    is_optional: bool = True


class ProjectClient(Node):
    """A client that runs one operation at a time. It does no networking of its own.

    Override `begin`, and call `finish` when you have the result. In between, the operation is
    available as `self.operation`. At all other times, that field is None.

    Args:
        workload: The operations that a test has scheduled for this client.
    """

    # Every timer is set at the start, so that the shrinker can remove each operation separately.
    workload: tuple[OperationDue, ...] = ()

    operation: Any = volatile(None)
    queued_operations: tuple[Message, ...] = volatile(())
    operations_due: int = volatile(0)

    def begin(self, operation: Any) -> None:  # noqa: ARG002 - for subclasses
        """Start working on an operation, usually by sending a request. You must override this."""
        raise DeclarationError(
            f"{type(self).__name__} has no `begin` method. Add `def begin(self, operation):`, "
            "which sends the operation to a server."
        )

    def finish(self, result: Any = None) -> None:
        """Report the result of the current operation.

        This may call `begin` for the next operation, so make it the last line of your handler.

        Raises:
            BadValue: No operation is in progress.
        """
        if self.operation is None:
            raise BadValue(
                f"{self} calls finish({result!r}), but no operation is in progress. Replies can "
                "arrive late or twice, so ignore a reply if `self.operation` is None."
            )
        self.operation = None
        self.send(WORLD, Returned("ok", tuple(result) if isinstance(result, list) else result))
        self._begin_next()

    def on_start(self) -> None:
        """Schedule the workload. If you override this method, call `super().on_start()`."""
        for due in self.workload:
            self.set_timer(due, due.at_ms)

    def on_operation_due(self, t: OperationDue) -> None:
        """Run an operation of the workload."""
        self.operations_due += 1
        if self.operation is None or not t.is_optional:
            self.queued_operations += (t.operation,)
            self._begin_next()

    def on_invoke(self, src: NodeId, m: Invoke) -> None:  # noqa: ARG002 - a handler's signature
        """Run an operation that a user or a test has submitted."""
        self.queued_operations += (m.operation,)
        self._begin_next()

    def _begin_next(self) -> None:
        if self.operation is None and self.queued_operations:
            self.operation = self.queued_operations[0]
            self.queued_operations = self.queued_operations[1:]
            self.send(WORLD, Invoked(self.operation))
            self.begin(self.operation)
