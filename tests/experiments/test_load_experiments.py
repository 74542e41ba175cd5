"""Charting the runs of a load experiment, and timing its faults."""

from collections.abc import Sequence

from clusterlab.experiments.load_balancing.balancing import Sinkhole
from clusterlab.experiments.load_balancing.health import HealthChecksEjectAll
from clusterlab.experiments.load_balancing.service import ServiceRun


def test_the_runs_of_a_series_can_be_charted_together() -> None:
    from clusterlab.views import charts

    outcome = Sinkhole().run(seed=1)
    chart = charts.goodput(outcome.traces)
    assert "errors count as load" in chart.summary
    assert outcome.table.column("requests")


def test_a_late_fault_is_measured_from_when_it_took_effect() -> None:
    class Late(HealthChecksEjectAll):
        def parts(self) -> Sequence[ServiceRun]:
            runs = super().parts()
            for run in runs:
                run._faults = [(at_ms + 900, fault) for at_ms, fault in run._faults]
            return runs

    assert not Late().run(seed=1).failures()
