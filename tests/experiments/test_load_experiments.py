"""Experiments on load hold for what they are about, and for nothing else."""

from collections.abc import Sequence

from clusterlab.experiments.load_balancing.balancing import Sinkhole
from clusterlab.experiments.load_balancing.health import HealthChecksEjectAll
from clusterlab.experiments.load_balancing.service import ServiceRun


def test_the_runs_of_a_series_can_be_drawn_side_by_side() -> None:
    from clusterlab.views import charts

    outcome = Sinkhole().run(seed=1)
    chart = charts.goodput(outcome.traces)
    assert "errors count as load" in chart.summary
    assert outcome.table.column("requests")


def test_a_fault_that_strikes_late_as_on_a_busy_machine_is_counted_from_then_on() -> None:
    class Late(HealthChecksEjectAll):
        def parts(self) -> Sequence[ServiceRun]:
            runs = super().parts()
            for run in runs:
                run._faults = [(at_ms + 900, fault) for at_ms, fault in run._faults]
            return runs

    assert not Late().run(seed=1).failures()
