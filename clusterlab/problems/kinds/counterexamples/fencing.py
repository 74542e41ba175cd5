"""Clients that each add 1 to a stored counter, protected by a lease and fencing tokens."""

from random import Random
from typing import NamedTuple, Self

from clusterlab.problems.kinds.counterexamples.runs import (
    ImpossibleStepError,
    Rule,
    Step,
    counterexample_problem,
    replaced,
)
from clusterlab.problems.problem import Problem

RULES = {
    "check": Rule(
        "Normally, the storage server rejects lower tokens. With this rule removed, it accepts "
        "every request.",
        "A client must send its write while it has the lease, and the next holder must read before "
        "that write arrives. Both writes then arrive, in either order.",
        "With the rule, the new holder's read would raise the token, and the old write would be "
        "rejected.",
    ),
    "record reads": Rule(
        "Normally, a read raises the highest token that the storage server has seen. "
        "With this rule removed, only a write raises it.",
        "A client must send its write while it has the lease. That write arrives after the next "
        "holder's read, but before the next holder's write.",
        "With the rule, the read would already have fenced off the old holder.",
    ),
    "store": Rule(
        "Normally, the storage server keeps the highest token on disk. With this rule removed, the "
        "storage server forgets that token when it restarts, but it still has the counter.",
        "A client must send its write while it has the lease, and the next holder must read before "
        "that write arrives. The storage server restarts after it last saw the new token, and "
        "then accepts the old write. The new holder's write arrives too.",
        "With the rule, the storage server would remember the new token and reject the old write.",
    ),
}


class Counter(NamedTuple):
    """The state of the storage server and of each client. Client 0 has the first lease."""

    removed: str
    names: tuple[str, ...]
    initial: int
    value: int
    highest: int
    tokens: tuple[int, ...]
    """Each client's token, or 0 if it has never had the lease."""
    reads: tuple[int | None, ...]
    sent: frozenset[int] = frozenset()
    accepted: int = 0

    @property
    def failure(self) -> str:
        """Says so if an accepted increment is missing from the counter."""
        if self.value == self.initial + self.accepted:
            return ""
        return (
            f"The storage server has accepted {self.accepted} increments, but the counter has only "
            f"gone from {self.initial} to {self.value}."
        )

    def _is_fenced(self, client: int) -> bool:
        return self.tokens[client] < self.highest and self.removed != "check"

    def grant(self, client: int) -> tuple[Self, str]:
        """Let the lease expire, and grant it to a client."""
        token = max(self.tokens) + 1
        after = self._replace(tokens=replaced(self.tokens, client, token))
        return after, f"{self.names[client]} gets the lease, with token {token}"

    def read(self, client: int) -> tuple[Self, str]:
        """Let a client read the counter."""
        name, token = self.names[client], self.tokens[client]
        if not token:
            raise ImpossibleStepError(f"{name} has no token yet")
        if self._is_fenced(client):
            return self, f"{name}'s read is rejected"
        highest = self.highest if self.removed == "record reads" else max(self.highest, token)
        after = self._replace(highest=highest, reads=replaced(self.reads, client, self.value))
        return after, f"{name} reads {self.value}"

    def send(self, client: int) -> tuple[Self, str]:
        """Let a client check its lease, and send its write."""
        name, read = self.names[client], self.reads[client]
        if read is None:
            raise ImpossibleStepError(f"{name} hasn't read the counter")
        if self.tokens[client] < max(self.tokens):
            raise ImpossibleStepError(f"{name}'s lease has expired")
        return self._replace(sent=self.sent | {client}), f"{name} sends a write of {read + 1}"

    def arrive(self, client: int) -> tuple[Self, str]:
        """Deliver a client's write."""
        name, read = self.names[client], self.reads[client]
        if read is None or client not in self.sent:
            raise ImpossibleStepError(f"{name} hasn't sent a write")
        if self._is_fenced(client):
            return self, f"{name}'s write is rejected"
        highest = max(self.highest, self.tokens[client])
        after = self._replace(value=read + 1, highest=highest, accepted=self.accepted + 1)
        return after, f"{name}'s write of {read + 1} is accepted"

    def restart(self) -> tuple[Self, str]:
        """Restart the storage server."""
        if self.removed == "store":
            return self._replace(highest=0), "The storage server restarts and forgets the token"
        return self, "The storage server restarts and forgets nothing"


def draw(random: Random, difficulty: int, _: None) -> Problem | None:
    """Return a problem in which the first holder has already read the counter."""
    removed, names = [*RULES][difficulty], tuple(random.sample(("Ann", "Bob", "Kim"), 3))
    value, token = random.randint(2, 9) * 10, random.randint(3, 9)
    highest = 0 if removed == "record reads" else token
    disk = "" if removed == "store" else "It keeps that token and the counter on disk. "
    steps = [Step("The storage server crashes and restarts.", "restart")]
    for client, name in enumerate(names):
        steps += [
            Step(
                f"{name} checks that the lease is still valid, and sends the write.",
                "send",
                (client,),
            ),
            Step(f"{name}'s write reaches the storage server.", "arrive", (client,)),
        ]
        if client:
            steps += [
                Step(
                    f"The current lease expires, and {name} gets the next one.", "grant", (client,)
                ),
                Step(f"{name} reads the counter from the storage server.", "read", (client,)),
            ]
    return counterexample_problem(
        random,
        Counter(removed, names, value, value, highest, (token, 0, 0), (value, None, None)),
        steps,
        situation="Ann, Bob and Kim each want to add 1 to a counter. A client gets a lease with a "
        "new, higher fencing token, reads the counter, and then writes that value plus 1. It sends "
        "the write only while its lease is valid. Reads and writes carry the token, and the "
        "storage server rejects a token that is lower than the highest it has seen. "
        f"{disk}{names[0]} has the lease with token {token}, and has read the value {value}.",
        rule=RULES[removed],
        goal="the counter rises by less than the number of accepted writes",
    )
