"""A figure about alert rules for `explorable`.

explorable(alert_window, window_minutes=[1, 2, 5, 10, 30, 60], threshold_percent=[5, 20, 40])
"""

from functools import cache
from itertools import groupby

from clusterlab.core.display.plot import Plot
from clusterlab.core.errors import ScenarioError
from clusterlab.experiments.operations.synthetic_metrics import (
    MINUTES,
    Nights,
    generate_nights,
    score_alerts,
)

__all__ = ["alert_window"]


@cache
def _ten_nights() -> Nights:
    return generate_nights(seed=0)


def alert_window(window_minutes: int = 1, threshold_percent: float = 20) -> Plot:
    """Plot the error rate that an alert sees in a night with two restarts and one outage.

    The caption counts the alert's false alarms and detected outages over ten such nights, five of
    which have an outage.

    Args:
        window_minutes: How many minutes of requests the error rate covers.
        threshold_percent: The error rate above which the alert fires.
    """
    if window_minutes < 1:
        raise ScenarioError(f"window_minutes must be at least 1, but it is {window_minutes}.")
    samples, outages = _ten_nights()
    rates = []
    for end in range(1, len(samples) + 1):
        window = samples[max(0, end - window_minutes) : end]
        rates.append(
            100
            * sum(sample.errors for sample in window)
            / sum(sample.requests for sample in window)
        )
    periods = groupby(range(len(rates)), lambda minute: rates[minute] > threshold_percent)
    firing = [[*minutes] for fires, minutes in periods if fires]
    result = score_alerts([range(minutes[0], minutes[-1] + 1) for minutes in firing], outages)
    delays = [minutes for minutes in result.noticed if minutes is not None]
    delay = f", after {sum(delays) / len(delays):.1f} min on average" if delays else ""
    return Plot(
        {
            "Error rate in the window": enumerate(rates[MINUTES : 2 * MINUTES]),
            "Threshold": [(0, threshold_percent), (MINUTES, threshold_percent)],
        },
        x_label="Minute of the second night",
        y_label="Error rate (%)",
        caption=(
            f"False alarms in ten nights: {len(result.false)}. "
            f"Outages detected: {len(delays)} of {len(outages)}{delay}."
        ),
        y_max=80,
    )
