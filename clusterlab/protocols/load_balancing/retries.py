"""Timeouts, retries and retry budgets.

Retries add load just when a service is already overloaded. A **retry budget** limits that load with
a token bucket: each success earns a fraction of a token, and each retry costs a whole token
(Brooker, "Fixing retries with token buckets and circuit breakers", 2022).
"""

from typing import Any

from clusterlab.core.delays import Delay
from clusterlab.core.errors import BadValue
from clusterlab.core.history import Outcome
from clusterlab.core.node import Node, NodeId, Timer, volatile
from clusterlab.protocols.load_balancing.messages import Done, Rejected, RequestNumbering, Work

RETRY_TOKENS_MAX = 10.0
"""The capacity of the retry token bucket, which starts out full."""


class Overdue(Timer):
    """Fires when an attempt times out."""

    number: int
    attempt: int


class RetryDue(Timer):
    """Fires when the backoff before the next attempt has elapsed."""

    request: Work


class RetryingClient(Node):
    """A client that sends concurrent requests and retries those that fail or time out.

    Args:
        to: Where to send requests: a load balancer, or several servers to use in turn.
        timeout_ms: The timeout for each attempt. None waits forever.
        attempts: The maximum number of attempts per request. 1 disables retries.
        backoff_ms: The delay before each retry.
        budget: The retry tokens earned per success, such as 0.1. None disables the budget.
    """

    to: tuple[NodeId, ...]
    timeout_ms: int | None = 1_000
    attempts: int = 1
    backoff_ms: Delay = 0
    budget: float | None = None

    asked: dict[int, Work] = volatile({})
    retry_tokens: float = volatile(RETRY_TOKENS_MAX)
    retries: int = volatile(0)

    def __post_init__(self) -> None:
        if not self.to or isinstance(self.to, str):
            raise BadValue(
                f"{self} has to={self.to!r}. Pass a tuple of at least one node ID, "
                "such as to=('lb',)."
            )
        if self.attempts < 1 or (self.timeout_ms is not None and self.timeout_ms <= 0):
            raise BadValue(
                f"{self} has attempts={self.attempts} and timeout_ms={self.timeout_ms}. "
                "Use at least 1 attempt, and a timeout that is above 0 or None."
            )

    def send_attempt(self, m: Work) -> None:
        """Send an attempt and start its timeout."""
        self.asked[m.number] = m
        to = self.to
        self.send(to[0] if len(to) == 1 else to[(m.number + m.attempt) % len(to)], m)
        if self.timeout_ms is not None:
            self.set_timer(Overdue(m.number, m.attempt), self.timeout_ms)

    def on_done(self, src: NodeId, m: Done) -> None:
        """Accept the first reply to any attempt, and ignore later replies."""
        asked = self.asked.pop(m.request.number, None)
        if asked is None:
            return  # a late or duplicate reply, so the server's work was wasted
        if self.timeout_ms is not None:
            self.cancel_timer(Overdue(asked.number, asked.attempt))
        if self.budget is not None:
            self.earn_tokens(self.budget)
        self.succeeded(asked, m.value)

    def on_rejected(self, src: NodeId, m: Rejected) -> None:
        """Handle an error reply to the current attempt."""
        asked = self.asked.get(m.request.number)
        if asked is not None and asked.attempt == m.request.attempt:
            if self.timeout_ms is not None:
                self.cancel_timer(Overdue(asked.number, asked.attempt))
            self.retry_or_fail(asked, "fail", m.why)

    def on_overdue(self, t: Overdue) -> None:
        """Handle a timeout of the current attempt."""
        asked = self.asked.get(t.number)
        if asked is not None and asked.attempt == t.attempt:
            self.retry_or_fail(asked, "info", "no answer in time")

    def retry_or_fail(self, m: Work, outcome: Outcome, why: str) -> None:
        """Retry a failed attempt, or give up if the attempts or the budget have run out."""
        if m.attempt >= self.attempts or not (self.budget is None or self.may_retry()):
            del self.asked[m.number]
            self.failed(m, outcome, why)
            return
        self.retries += 1
        retry = Work(m.number, m.user, m.key, m.work, m.attempt + 1)
        self.asked[m.number] = retry
        if self.backoff_ms == 0:
            self.send_attempt(retry)
        else:
            self.set_timer(RetryDue(retry), self.backoff_ms)

    def earn_tokens(self, tokens: float) -> None:
        """Add a fraction of a token after a success, up to `RETRY_TOKENS_MAX`."""
        self.retry_tokens = min(RETRY_TOKENS_MAX, self.retry_tokens + tokens)

    def may_retry(self) -> bool:
        """Try to spend a retry token. Return whether a token was available."""
        if self.retry_tokens < 1:
            return False
        self.retry_tokens -= 1
        return True

    def on_retry_due(self, t: RetryDue) -> None:
        """Send the retry, unless a reply arrived during the backoff."""
        if self.asked.get(t.request.number) == t.request:
            self.send_attempt(t.request)

    # --- Hooks for subclasses ---

    def succeeded(self, m: Work, value: Any) -> None:
        """Handle a request that succeeded. Subclasses must override this."""
        raise NotImplementedError

    def failed(self, m: Work, outcome: Outcome, why: str) -> None:
        """Handle a request whose last attempt failed. Subclasses must override this."""
        raise NotImplementedError


class Tier(RequestNumbering, RetryingClient):
    """One tier of a multi-tier service, which only forwards requests to the next tier.

    Tiers show **retry amplification**: if three tiers each make three attempts, one request at the
    top becomes 27 at the bottom.
    """

    origins: dict[int, tuple[NodeId, Work]] = volatile({})
    begun: int = volatile(0)

    def on_work(self, src: NodeId, m: Work) -> None:
        """Forward a request to the next tier under a new request number."""
        self.begun = self.next_request_number(self.begun)
        self.origins[self.begun] = (src, m)
        self.send_attempt(Work(self.begun, self.id, m.key, m.work))

    def succeeded(self, m: Work, value: Any) -> None:
        """Return the result to the caller."""
        src, request = self.origins.pop(m.number)
        self.send(src, Done(request, value))

    def failed(self, m: Work, outcome: Outcome, why: str) -> None:
        """Return the error to the caller."""
        src, request = self.origins.pop(m.number)
        self.send(src, Rejected(request, why))

    def gauges(self) -> dict[str, Any]:
        return {"role": "tier", "working": len(self.origins)}
