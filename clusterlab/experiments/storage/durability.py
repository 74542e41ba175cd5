"""The probability that simultaneous failures destroy a chunk, measured and by formula.

Source: Cidon et al., "Copysets: Reducing the Frequency of Data Loss in Cloud Storage" (2013).
"""

from collections import Counter
from functools import lru_cache
from itertools import combinations
from random import Random
from typing import NamedTuple

from clusterlab.core.display.plot import Plot
from clusterlab.core.errors import ScenarioError
from clusterlab.protocols.storage import across_racks, copysets, loss_probability

RACK_SIZE = 10
RACKS = {f"{rack}{number}": rack for rack in "abcdef" for number in range(RACK_SIZE)}
SERVERS = tuple(RACKS)
REPLICAS = 3
PLACEMENTS = ("random", "rack-aware", "copysets")
CHUNKS_MAX = 100_000
OUTAGES = 2_000
FAILED_MAX = 9
REPORTED = 6
"""The number of failed servers that the caption describes."""


class Losses(NamedTuple):
    """The results of the simulated outages. Each list is indexed by the number of failures."""

    copysets: int
    outages: list[int]
    """How many outages destroyed at least one chunk."""
    chunks: list[int]
    """How many chunks all outages destroyed in total."""


def _place(placement: str, chunks: int, random: Random) -> Counter[frozenset[str]]:
    """Place the chunks, and return how many of them each copyset stores."""
    groups = copysets([random.sample(SERVERS, len(SERVERS))], REPLICAS)

    def one_chunk() -> list[str]:
        if placement == "random":
            return random.sample(SERVERS, REPLICAS)
        if placement == "copysets":
            return random.choice(groups)
        # This many candidates can't all be in one rack.
        return across_racks([], random.sample(SERVERS, RACK_SIZE + 1), REPLICAS, RACKS)

    return Counter(frozenset(one_chunk()) for _ in range(chunks))


@lru_cache(maxsize=32)
def measure_losses(placement: str, chunks: int) -> Losses:
    """Place the chunks, and count the losses in outages that destroy random servers."""
    if placement not in PLACEMENTS or type(chunks) is not int or not 0 < chunks <= CHUNKS_MAX:
        raise ScenarioError(
            f"Can't place {chunks!r} chunks with the placement {placement!r}. Use 1 to "
            f"{CHUNKS_MAX:,} chunks, and one of {', '.join(PLACEMENTS)}."
        )
    random = Random(0)
    stored = _place(placement, chunks, random)
    losses = Losses(len(stored), [0] * (FAILED_MAX + 1), [0] * (FAILED_MAX + 1))
    for _ in range(OUTAGES):
        failed, lost = random.sample(SERVERS, FAILED_MAX), 0
        for earlier, server in enumerate(failed):
            others = combinations(failed[:earlier], REPLICAS - 1)
            lost += sum(stored.get(frozenset((server, *pair)), 0) for pair in others)
            losses.outages[earlier + 1] += lost > 0
            losses.chunks[earlier + 1] += lost
    return losses


def data_loss(placement: str = "random", chunks: int = 10_000) -> Plot:
    """Plot the probability of losing a chunk when some of 60 servers fail at the same time.

    The servers are in 6 racks, and each chunk has 3 replicas. The dots show the results of 2,000
    random outages with a fixed seed, and the line shows `loss_probability`.

    Args:
        placement: "random" (any three servers), "rack-aware" (servers in different racks) or
            "copysets" (one of 20 fixed groups).
        chunks: The number of chunks, up to 100,000.
    """
    losses = measure_losses(placement, chunks)
    failures = range(FAILED_MAX + 1)
    formula = [loss_probability(len(SERVERS), n, losses.copysets, REPLICAS) for n in failures]
    bad = losses.outages[REPORTED]
    caption = (
        f"The chunks use {losses.copysets:,} copysets. With {REPORTED} failed servers, "
        f"{bad / OUTAGES:.1%} of {OUTAGES:,} outages lose data (formula: {formula[REPORTED]:.1%})."
    )
    if bad:
        caption += (
            f" Chunks lost in such an outage: {losses.chunks[REPORTED] / bad:,.0f} on average."
        )
    return Plot(
        {"Formula": [(n, 100 * formula[n]) for n in failures]},
        dots={"Measured": [(n, 100 * losses.outages[n] / OUTAGES) for n in failures]},
        x_label="Servers that fail at the same time, out of 60",
        y_label="Probability of data loss (%)",
        caption=caption,
        y_max=100,
    )
