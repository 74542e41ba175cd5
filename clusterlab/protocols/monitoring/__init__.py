"""Monitoring: a log collector, and alerting rules that page the on-call engineer.

| Module | Contents |
|---|---|
| `collector` | Merges the logs of many machines in causal order |
| `alerts` | Decides from per-minute metrics when to page someone |
"""

from typing import TYPE_CHECKING

from clusterlab.core.naming.lazy import lazy_exports

if TYPE_CHECKING:
    from clusterlab.protocols.monitoring.alerts import (
        Alarm,
        HighCpu,
        OneBadMinute,
        Sample,
        WholeHour,
    )
    from clusterlab.protocols.monitoring.collector import Collector
else:
    __getattr__ = lazy_exports(__name__, "alerts", "collector")

__all__ = ["Alarm", "Collector", "HighCpu", "OneBadMinute", "Sample", "WholeHour"]
