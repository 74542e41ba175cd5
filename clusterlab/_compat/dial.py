"""The functions that lab 12 of the first release calls.

`run_experiment("cap-dial")` has replaced them.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from clusterlab.core.display.tables import Table
from clusterlab.experiments.cap.comparison import CapComparison
from clusterlab.experiments.cap.partition_run import StoreMetrics

if TYPE_CHECKING:
    from clusterlab.views.charts.chart import Chart


def turn_dial(engine: str) -> list[StoreMetrics]:
    """Run every store of `cap-dial` on `live` or `sim`, then display and return the results."""
    from IPython.display import display  # noqa: PLC0415 - a notebook has it loaded

    dial = CapComparison()
    dial.run(engine=engine, say=print)
    display(dial_table(dial.measures))  # type: ignore[no-untyped-call]
    return dial.measures


def dial_table(measures: Sequence[StoreMetrics]) -> Table:
    """Return a table of each store's availability, lost updates and latency."""
    return Table({one.store: one.figures() for one in measures})


def dial_chart(measures: Sequence[StoreMetrics]) -> Chart:
    """Return the results as a bar chart."""
    from clusterlab.views import charts  # noqa: PLC0415 - plotly is heavy, and loads when used

    answered = ("minority availability (%)", "majority availability (%)")
    wrong = ("stale reads", "divergent keys", "lost updates")
    return charts.bars(dial_table(measures), answered, ("read (ms)", "write (ms)"), wrong)
