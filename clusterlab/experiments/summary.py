"""Format an experiment's metrics as the explanation of a check."""

from collections.abc import Mapping


def summary(metrics: Mapping[str, object]) -> str:
    """List the metrics on one line.

    >>> summary({"errors": 3, "duration (s)": 1.5})
    'errors: 3, duration (s): 1.5'
    """
    return ", ".join(
        f"{key}: {'n/a' if value is None else value}" for key, value in metrics.items()
    )
