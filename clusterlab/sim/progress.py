"""Print progress during long simulations."""

import sys
import time
from collections.abc import Iterator

from clusterlab._runtime.waiting import kernel_shell
from clusterlab.core.display.words import format_duration

PARTS = 100
PRINT_DELAY_S = 2.0
"""Print nothing for this many seconds, unless the run is expected to take minutes."""
REMAINING_S_MIN = 3.0
"""Print nothing if fewer than this many seconds remain."""
MINUTE_S = 60.0


def with_progress(begin_ms: float, until_ms: float) -> Iterator[float]:
    """Split a run into parts, yielding each part's end time and printing progress in between.

    If the run is expected to take minutes, progress is printed after the first 1%.
    """
    started = last_printed = time.monotonic()
    has_printed = False
    # A notebook shows stderr in red, and would keep an empty red bar after the line is erased.
    stream = sys.stderr if kernel_shell() is None else sys.stdout
    try:
        for part in range(1, PARTS):
            yield begin_ms + (until_ms - begin_ms) * part / PARTS
            now = time.monotonic()
            elapsed = now - started
            remaining_s = elapsed / part * (PARTS - part)
            is_long = remaining_s > MINUTE_S and not has_printed
            if is_long or (
                elapsed > PRINT_DELAY_S and remaining_s > REMAINING_S_MIN and now - last_printed > 1
            ):
                has_printed, last_printed = True, now
                stream.write(f"\r{part}% simulated, {format_duration(remaining_s)} to go   ")
                stream.flush()
        yield until_ms
    finally:  # an error must not be printed after the progress line
        if has_printed:
            stream.write(f"\r{'':40}\r")
