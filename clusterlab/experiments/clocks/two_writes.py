"""Two writes to a last-write-wins store with a skewed clock, as a plot for `explorable`."""

from clusterlab.core.display.plot import Plot
from clusterlab.core.network import Network
from clusterlab.core.spec import Get, Put
from clusterlab.protocols.clocks import WallClockStore
from clusterlab.sim import Simulation

__all__ = ["two_writes"]

START_MS, END_MS = 50, 400


def two_writes(skew_ms: int = 0, pause_ms: int = 100) -> Plot:
    """Write `first` on n2 and then `second` on n1, and plot both writes on their nodes' clocks.

    Args:
        skew_ms: How far n2's clock is ahead.
        pause_ms: The time between the two writes.
    """
    store = Simulation(WallClockStore.group(2), network=Network(delay_ms=(1, 5)))
    store.skew("n2", offset_ms=skew_ms)
    store.run(START_MS)
    first = (store.now_ms, store.now_ms + skew_ms)
    store.invoke("n2", Put("x", "first"))
    store.run(pause_ms)
    second = (store.now_ms, store.now_ms)
    store.invoke("n1", Put("x", "second"))
    store.run(END_MS)
    return Plot(
        {
            "n1's clock": [(0, 0), (END_MS, END_MS)],
            "n2's clock": [(0, skew_ms), (END_MS, END_MS + skew_ms)],
        },
        dots={"first (on n2)": [first], "second (on n1)": [second]},
        x_label="True time (ms)",
        y_label="Timestamp (ms)",
        caption=(
            f"The first write has the timestamp {first[1]:.0f}, and the second has "
            f"{second[1]:.0f}. A read returns “{store.invoke('n1', Get('x'))}”."
        ),
        y_max=700,
    )
