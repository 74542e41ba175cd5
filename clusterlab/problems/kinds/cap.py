"""Problems about the CAP theorem: what a store gave up, and which requirements can be met.

The definitions are those of Gilbert and Lynch (2002). Consistency is linearizability, and
availability means that every request to a running server eventually gets a response.
"""

from collections.abc import Iterator
from itertools import product
from random import Random
from typing import NamedTuple

from clusterlab.core.display.words import join_with_and
from clusterlab.problems.figures import Table
from clusterlab.problems.problem import (
    Kind,
    Misconception,
    Part,
    Problem,
    choice,
    integers,
    selection,
)
from clusterlab.problems.prose import subject

NONE = "none"
UNANSWERED_MEANS_FAILED = Misconception(
    "A write without a response has no effect",
    "Its outcome is unknown. It may take effect at any later moment, or never.",
)
EACH_SIDE_BY_ITSELF = Misconception(
    "It is enough that each side is consistent by itself",
    "Linearizability demands one order for all clients, whichever server they use.",
)
CRASHED_MUST_RESPOND = Misconception(
    "Every request without a response violates availability",
    "The theorem demands a response only from servers that are running.",
)
MAJORITY_IS_AVAILABLE = Misconception(
    "A store is available if its majority side responds",
    "In the CAP theorem, every running server must respond, even in the minority.",
)
SLOW_IS_UNAVAILABLE = Misconception(
    "A slow response violates availability",
    "The theorem sets no time limit. The response only has to arrive eventually.",
)
QUORUMS_ESCAPE_CAP = Misconception(
    "Suitable quorums can meet any requirements",
    "A read on one side can't overlap with a write on the other, whatever R and W are.",
)
NEEDS_MAJORITY = Misconception(
    "Only a side with a majority can serve requests",
    "A small quorum works if stale reads are allowed, or if the other quorum is large enough.",
)
SUM_MAY_EQUAL_N = Misconception(
    "R + W = N is enough",
    "The read can then pick exactly the replicas that the write skipped. The sum must exceed N.",
)


# --- What did the store give up? ---


class Request(NamedTuple):
    """A request. `seconds` is how long its response took, or None if there was none."""

    name: str
    server: int
    is_write: bool
    value: int
    seconds: float | None

    def row(self) -> tuple[str, ...]:
        """Return the request as a row of the table."""
        result = "ok" if self.is_write else f"returns {self.value}"
        response = "never responds" if self.seconds is None else f"{result}, after {self.seconds} s"
        operation = f"write {self.value}" if self.is_write else "read"
        return self.name, f"S{self.server}", operation, response


def _first_violation(requests: list[Request]) -> tuple[Request, Request] | None:
    """Return the first read that isn't linearizable, and the request that it contradicts."""
    latest, undecided = Request("", 0, is_write=True, value=0, seconds=0), set()
    for request in requests:
        if request.seconds is None:
            undecided |= {request.value} if request.is_write else set()
        elif request.is_write or request.value in undecided:
            undecided.discard(request.value)
            latest = request
        elif request.value != latest.value:
            return request, latest
    return None


def _requests(random: Random, difficulty: int, minority: list[int], down: int) -> list[Request]:
    """Return requests whose reads return only values that were written on their own side."""
    requests: list[Request] = []
    known = {True: [0], False: [0]}
    for name in "ABCDEFG"[: 5 + difficulty]:
        server, is_write = random.randint(1, 5), random.random() < 0.4
        values = known[server in minority]
        value = 1 + sum(r.is_write for r in requests) if is_write else random.choice(values[-2:])
        is_silent = server == down or random.random() < 0.25
        if is_write and server != down:
            values.append(value)
        seconds = random.choice((0.1, 0.1, 0.2, 0.3, 40))
        requests.append(Request(name, server, is_write, value, None if is_silent else seconds))
    return requests


def _history(random: Random, difficulty: int, outcome: tuple[bool, bool]) -> Problem | None:
    minority = sorted(random.sample(range(1, 6), 2))
    down = random.randint(1, 5) if difficulty else 0
    requests = _requests(random, difficulty, minority, down)
    silent = [r for r in requests if r.seconds is None]
    refused, violation = [r for r in silent if r.server != down], _first_violation(requests)
    reads = [r for r in requests if not r.is_write and r.seconds]
    if (violation is None, not refused) != outcome or len(reads) < 3 or len(refused) > 2:
        return None
    if not any(r.value for r in reads) or len({r.server in minority for r in reads}) < 2:
        return None
    if difficulty and silent == refused:
        return None  # no request went to the crashed server

    def verdict(*histories: list[Request]) -> list[str]:
        return [min((v[0].name for h in histories if (v := _first_violation(h))), default=NONE)]

    def names(some: list[Request]) -> list[str]:
        return [request.name for request in some] or [NONE]

    answered = [r for r in requests if r.seconds]
    if difficulty == 2 and refused and verdict(answered) == verdict(requests):
        return None  # no read depends on a write without a response
    sides = [[r for r in requests if (r.server in minority) == side] for side in (True, False)]
    consistency = choice(
        "Which is the first read that violates consistency in the CAP theorem's sense, which is "
        "linearizability?",
        [*names(reads), NONE],
        *verdict(requests),
    ).mistaken_as(
        (verdict(answered), UNANSWERED_MEANS_FAILED), (verdict(*sides), EACH_SIDE_BY_ITSELF)
    )
    availability = selection(
        "Which requests show a violation of availability, as the CAP theorem defines it?",
        [*names(requests), NONE],
        names(refused),
    ).mistaken_as(
        (names(silent), CRASHED_MUST_RESPOND),
        (names([r for r in refused if r.server not in minority]), MAJORITY_IS_AVAILABLE),
        (names([r for r in requests if r in refused or r.seconds == 40]), SLOW_IS_UNAVAILABLE),
    )
    return Problem(
        "Five servers, S1 to S5, store a register whose value is 0. Then a lasting network "
        f"partition splits them into two sides, one of which is S{minority[0]} and S{minority[1]}"
        f"{f'. S{down} crashes' if down else ''}. After that, different clients send the "
        "requests below, one minute apart and each to one server. A client that gets no response "
        "keeps waiting.",
        Table(("request", "server", "operation", "response"), tuple(r.row() for r in requests)),
        (consistency, availability),
        tuple(_explain_history(requests, down)),
        {"down": f"S{down}"},
    )


def _explain_history(requests: list[Request], down: int) -> Iterator[str]:
    silent = [r for r in requests if r.seconds is None]
    unknown = [r.name for r in silent if r.is_write and r.server != down]
    finding = "Every read fits one order of the requests, so there is no violation."
    if violation := _first_violation(requests):
        read, earlier = violation
        finding = (
            f"{earlier.name} {'wrote' if earlier.is_write else 'returned'} {earlier.value} and "
            f"finished before {read.name} began, but {read.name} returns {read.value}, which is "
            "an older value."
        )
    yield (
        "Consistency means linearizability. "
        + (
            f"A write without a response, such as {unknown[0]}, may take effect. "
            if unknown
            else ""
        )
        + finding
    )
    refused = [r.name for r in silent if r.server != down]
    excused = [r.name for r in silent if r.server == down]
    yield (
        "Availability means that every running server responds eventually, however slowly. "
        + (
            f"{subject(refused, 'gets', 'get')} no response from a running server."
            if refused
            else "Here, they all do."
        )
        + (
            f" {subject(excused, 'does', 'do')}n't count, because S{down} crashed."
            if excused
            else ""
        )
    )
    yield (
        "One run may satisfy both, but no store can guarantee it. A server can't tell whether the "
        "other side has acknowledged a write, so it must either wait or risk a stale read."
    )


# --- Which requirements can be met? ---


class Needs(NamedTuple):
    """The sites in which an application must read and write during the partition."""

    reads: tuple[str, ...]
    writes: tuple[str, ...]
    is_fresh: bool


def _price(served: str, total: int, small: int) -> tuple[Part, str]:
    """Ask what it costs to serve reads, or writes, in both sites. Return the solution too."""
    own, other = ("R", "W") if served == "reads" else ("W", "R")
    price = integers(
        f"Another application needs {served} in both sites during the partition, and allows no "
        f"stale reads. Its {'writes' if own == 'R' else 'reads'} may fail. What is the smallest "
        f"{other} that it can use?",
        total - small + 1,
    ).mistaken_as(([total - small], SUM_MAY_EQUAL_N))
    return price, (
        f"For {served} in both sites, {own} is at most {small}, so {other} is at least "
        f"{total - small + 1}. Neither site has that many replicas running, so all "
        f"{'writes' if own == 'R' else 'reads'} fail during the partition."
    )


def _quorums(random: Random, difficulty: int, count: int) -> Problem | None:
    sizes = dict(zip(("West", "East"), random.sample(range(2, 10), 2), strict=True))
    total, larger = sum(sizes.values()), max(sizes, key=lambda site: sizes[site])
    crashed = random.randint(1, 2) if difficulty == 2 else 0
    running = sizes | {larger: sizes[larger] - crashed}
    places = [("West",), ("East",), ("West", "East"), ()]
    every = [Needs(*needs) for needs in product(places, places, (True, False))]
    fresh = [needs for needs in every if needs.is_fresh and (needs.reads or needs.writes)]
    stale = [needs for needs in every if not needs.is_fresh and needs.reads and needs.writes]
    chosen = [*random.sample(fresh, 3 + (difficulty > 0)), random.choice(stale)]
    applications = dict(zip("ABCDE", random.sample(chosen, len(chosen)), strict=False))

    def largest(sites: tuple[str, ...]) -> int:
        return min((running[site] for site in sites), default=total)

    def is_possible(needs: Needs) -> bool:
        return not needs.is_fresh or largest(needs.reads) + largest(needs.writes) > total

    def explain(name: str, needs: Needs) -> str:
        r, w = largest(needs.reads), largest(needs.writes)
        if not needs.is_fresh:
            return f"{name} allows stale reads, so R = W = 1 works."
        if is_possible(needs):
            return f"For {name}, R = {r} and W = {w} work."
        return f"{name} needs R ≤ {r} and W ≤ {w}, so R + W can't exceed {total}."

    possible = [name for name, needs in applications.items() if is_possible(needs)]
    if len(possible) != count:
        return None
    on_majority = [
        name for name, n in applications.items() if 2 * largest(n.reads + n.writes) > total
    ]
    which = selection(
        "For which applications is there a choice of R and W that meets all requirements?",
        [*applications],
        possible,
    ).mistaken_as((applications, QUORUMS_ESCAPE_CAP), (on_majority, NEEDS_MAJORITY))
    served = random.choice(("reads", "writes"))
    price, explanation = _price(served, total, min(running.values()))
    rows = (
        (
            name,
            *(join_with_and(sites) if sites else "not needed" for sites in needs[:2]),
            "forbidden" if needs.is_fresh else "allowed",
        )
        for name, needs in applications.items()
    )
    crash = f", while {crashed} of the replicas in {larger} {'are' if crashed > 1 else 'is'} down"
    return Problem(
        f"A store has N = {total} replicas, {sizes['West']} in West and {sizes['East']} in East. A "
        "read waits for any R of them, and a write for any W. Each application chooses its R and W "
        "once and for all. A read is stale if it misses a write that was acknowledged before the "
        f"read began. Now a partition separates the two sites{crash if crashed else ''}. The "
        "table lists the sites in which each application's requests must still succeed.",
        Table(("application", "reads in", "writes in", "stale reads"), tuple(rows)),
        (which, price),
        (
            "A quorum must fit into the running replicas of each site that uses it, and stale "
            f"reads are ruled out only if R + W > {total}. "
            + " ".join(explain(*application) for application in applications.items()),
            explanation,
            (
                "No other protocol could serve fresh reads in one site and writes in the other, "
                "because no message can tell the reader's site about the write."
            ),
        ),
        {"total": total, "running": running, "served": served},
    )


KINDS = (
    Kind(
        "cap-history",
        "CAP: what did the store give up?",
        "cap",
        "12",
        4,
        "Uses linearizability and a response from every running server as the definitions, and "
        "argues that one side can't know whether the other has acknowledged a write.",
        _history,
        tuple(product((True, False), repeat=2)) + ((False, False),) * 3,
        edition=2,
        explain="Justify both answers. Why can no store guarantee both properties in every run "
        "with this partition?",
        reasoning_points=3,
    ),
    Kind(
        "cap-quorums",
        "CAP: which requirements can be met?",
        "cap",
        "12",
        5,
        "Bounds R and W by the sites' running replicas, requires R + W > N, and argues that no "
        "protocol can tell one site about a write in the other.",
        _quorums,
        (2, 2, 3),
        edition=2,
        explain=(
            "Justify your answers. During the partition, could some other protocol accept writes "
            "in West and also serve reads in East that are never stale? Why?"
        ),
        reasoning_points=3,
    ),
)
