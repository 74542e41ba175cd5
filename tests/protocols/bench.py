"""Test single nodes step by step: hand a node an event, and look at its effects.

Each class under test has one name here, so that `test_buggy_servers.py` can replace it with a buggy
one and see the tests fail.
"""

from typing import Any, Self, TypeVar

from clusterlab import Invoke, Put
from clusterlab.core.effects import Env
from clusterlab.core.node import (
    WORLD,
    Deliver,
    Effect,
    Fire,
    Message,
    Node,
    NodeId,
    Note,
    Save,
    Send,
    SetTimer,
    Start,
    Timer,
    restart,
    step,
)
from clusterlab.protocols.paxos import Acceptor, Ballot, Learner, Propose, Proposer
from clusterlab.protocols.raft import (
    AppendEntries,
    AppendReply,
    Command,
    ElectionTimeout,
    Entry,
    HeartbeatDue,
    Raft,
    VoteReply,
)
from clusterlab.protocols.raft.prevote import PRE_CANDIDATE, PreVoteReply

RAFT: type[Raft] = Raft
M = TypeVar("M", bound=Message)


class Bench:
    """A node under test, with the effects of its last step."""

    now_ms = 0
    """The time on the node's clock."""

    def __init__(self, node: Node, **fields: Any) -> None:
        for name, value in fields.items():
            setattr(node, name, value)
        self.node: Any = node
        self.effects: tuple[Effect, ...] = ()
        self._step(Start())

    def at(self, now_ms: int) -> Self:
        """Set the node's clock."""
        self.now_ms = now_ms
        return self

    def receive(self, src: NodeId, *messages: Message) -> Self:
        for message in messages:
            self._step(Deliver(src, message))
        return self

    def fire(self, timer: Timer) -> Self:
        return self._step(Fire(timer))

    def restart(self) -> Self:
        self.node = restart(self.node)
        return self._step(Start())

    def _step(self, event: Any) -> Self:
        self.node, self.effects = step(self.node, event, Env(self.now_ms))
        return self

    # --- what the last step did ---

    def sent(self, kind: type[M]) -> list[tuple[NodeId, M]]:
        return [
            (e.dst, e.msg) for e in self.effects if isinstance(e, Send) and isinstance(e.msg, kind)
        ]

    def only(self, kind: type[M], dst: NodeId | None = None) -> M:
        """The message of this class that the last step sent, to `dst` if given; there is just one.

        Several receivers make it several messages; see `only_value`.
        """
        sent = [msg for to, msg in self.sent(kind) if dst in (None, to)]
        assert len(sent) == 1, f"{len(sent)} {kind.__name__} instead of one: {self.effects}"
        return sent[0]

    def only_value(self, kind: type[M]) -> M:
        """The message of this class that the last step sent, to one or several nodes."""
        sent = {msg for _, msg in self.sent(kind)}
        assert len(sent) == 1, f"{len(sent)} {kind.__name__} instead of one: {self.effects}"
        return sent.pop()

    def to(self, dst: NodeId, kind: type[M]) -> M:
        return self.only(kind, dst)

    def sent_to_user(self) -> list[Message]:
        return [e.msg for e in self.effects if isinstance(e, Send) and e.dst == WORLD]

    def notes(self, name: str) -> list[Any]:
        return [e.data for e in self.effects if isinstance(e, Note) and e.name == name]

    def saves(self) -> dict[str, Any]:
        """The fields that the last step saved; the save must be its first effect."""
        saves = [i for i, e in enumerate(self.effects) if isinstance(e, Save)]
        assert saves in ([], [0]), "a save that is not the first effect"
        return dict(self.effects[0].values) if saves else {}  # type: ignore[union-attr]

    def set_timers(self) -> dict[str, Any]:
        return {type(e.timer).__name__: e.after_ms for e in self.effects if isinstance(e, SetTimer)}


# --- Raft ---


def put(n: int) -> Put:
    return Put("x", n)


def entry(term: int, n: int = 0) -> Entry:
    return Entry(term, Command(f"w{n}", 1, put(n)))


def log(*terms: int) -> tuple[Entry, ...]:
    """A log with entries of these terms; entries with equal index and term are equal."""
    return tuple(entry(term, index) for index, term in enumerate(terms, 1))


def server(
    size: int = 3, *, raft: type[Raft] | None = None, options: Any = None, **fields: Any
) -> Bench:
    """The server n1 of a cluster. `options` configure its class, and `fields` are its state."""
    return Bench((raft or RAFT).group(size, **(options or {}))[0], **fields)


def candidate(size: int = 3, **given: Any) -> Bench:
    return server(size, **given).fire(ElectionTimeout())


def elect(bench: Bench, *voters: NodeId) -> Bench:
    """Let a candidate win with these votes, and with their pre-votes if it asks for them."""
    if bench.node.role == PRE_CANDIDATE:
        term = bench.node.current_term
        for voter in voters:
            bench.receive(voter, PreVoteReply(term, term + 1, True))
    for voter in voters:
        bench.receive(voter, VoteReply(bench.node.current_term, True))
    assert bench.node.role == "leader"
    return bench


def leader(size: int = 3, **given: Any) -> Bench:
    """A leader that was just elected; no follower has acknowledged its no-op."""
    return elect(candidate(size, **given), *(f"n{i}" for i in range(2, size // 2 + 2)))


def acknowledge(bench: Bench, *followers: NodeId, index: int | None = None) -> Bench:
    """Let followers acknowledge the leader's log up to `index` (default: all of it)."""
    index = len(bench.node.log) if index is None else index
    for follower in followers:
        bench.receive(follower, AppendReply(bench.node.current_term, True, index))
    return bench


def established(size: int = 3, **given: Any) -> Bench:
    """A leader whose log all followers have acknowledged."""
    bench = leader(size, **given)
    return acknowledge(bench, *(f"n{i}" for i in range(2, size + 1)))


def append(
    term: int,
    prev: tuple[int, int] = (0, 0),
    entries: tuple[Entry, ...] = (),
    commit: int = 0,
) -> AppendEntries:
    """An AppendEntries message; `prev` is (index, term)."""
    return AppendEntries(term, prev[0], prev[1], entries, commit)


def beat(bench: Bench, times: int = 1) -> Bench:
    for _ in range(times):
        bench.fire(HeartbeatDue())
    return bench


# --- Paxos ---

ACCEPTOR: type[Acceptor] = Acceptor
PROPOSER: type[Proposer] = Proposer
LEARNER: type[Learner] = Learner


def ballot(round_: int, proposer: NodeId = "p1") -> Ballot:
    return Ballot(round_, proposer)


def acceptor(**fields: Any) -> Bench:
    return Bench(ACCEPTOR("a1", learners=("l1", "l2")), **fields)


def proposer(value: Any = "mine", acceptors: int = 3, **fields: Any) -> Bench:
    """The proposer p1, which was asked to propose `value` (unless that is None)."""
    names = tuple(f"a{i}" for i in range(1, acceptors + 1))
    bench = Bench(PROPOSER("p1", acceptors=names), **fields)
    return bench if value is None else bench.receive(WORLD, Invoke(Propose(value)))


def learner(acceptors: int = 3) -> Bench:
    return Bench(LEARNER("l1", acceptors=tuple(f"a{i}" for i in range(1, acceptors + 1))))
