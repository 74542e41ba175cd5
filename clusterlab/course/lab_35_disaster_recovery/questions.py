"""Observations for the prediction questions in lab 35.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from typing import TYPE_CHECKING

from clusterlab.core.display.tables import Table
from clusterlab.course.lab_35_disaster_recovery.backups import Accident
from clusterlab.course.lab_35_disaster_recovery.drills import LOST
from clusterlab.views.traffic.samples import Sample

if TYPE_CHECKING:
    from clusterlab.notebook.design_run import DesignRun


def power_cut(run: "DesignRun") -> str | None:
    """Report how many orders succeed once us/a, with three of five replicas, has been down."""
    design = run.design
    zones = [design.zone_of(node) for node in design.machines_in("db")]
    if (zones.count("us/a"), len(zones)) != (3, 5):
        return None
    if getattr(design["db"], "replication", "") != "raft" or run.sim.network_faults:
        return None
    down = [sample.down for sample in run.steady(3_500)]
    if not down or any(machines != {*design.machines_in("us/a")} for machines in down):
        return None
    share = Sample.total(run.recent(1_000)).share()
    return "all" if share > 0.7 else "some" if share else "none"


def active_active(results: Table) -> str | None:
    """Compare the tickets that the two asynchronous plans lost."""
    lost = results.rows.get(f"us fails, {LOST}", {})
    active, passive = lost.get("active-active"), lost.get("active-passive")
    if not isinstance(active, int) or not isinstance(passive, int):
        return None
    return "none" if not active else "fewer" if active < passive else "as-many"


def failback(results: Table) -> str:
    """Report which tickets are missing after the abrupt failback."""
    row = results.rows["stop the eu primary"]
    if row["lost in the failback"]:
        return "more"
    return "same" if row["lost in the outage"] else "recovered"


def deletion(accident: Accident) -> str:
    """Report how many replicas still had any sales."""
    intact = sum(map(bool, accident.sales_left.values()))
    return "none" if not intact else "minority" if intact <= 2 else "followers"
