"""Plotly charts of what clients experienced during a run, and of what the nodes were doing.

Each function returns a Plotly figure that displays itself in a notebook. The subtitle states the
main result and also serves as the chart's alt text.

The following charts take one trace. Their x axis is cluster time in seconds. `availability`
also compares a dict of traces, such as several futures of one moment.

| Function | Shows |
|---|---|
| `operations` | The latency and outcome of each operation |
| `availability` | One mark per acknowledged operation, so that an outage is a gap |
| `outages` | The recovery time, and any acknowledged writes that were lost |
| `messages` | The messages that were delivered or dropped |
| `queues` | The number of messages in flight to each node |
| `roles` | Each node's role over time, including crashes |
| `tasks` | Which worker ran which task, and how much work was wasted |
| `alarms` | The error rate, and when each alert fired |

`following(tasks)` redraws a task chart while its run is in progress. `links(graph)` draws the
network that `clusterlab.exports.reachability` returns.

The following charts show a service under load. To compare runs, pass a dict of traces, as in
`latency({"before": a, "after": b})`.

| Function | Shows |
|---|---|
| `goodput` | The rates at which requests are sent, answered and answered on time |
| `latency` | The median, p95 and p99 latency over time |
| `latency_distribution` | The fraction of responses that are slower than each latency |
| `shares` | The number of requests that each server answered |
| `backlog` | Each node's queue length over time |

The following charts take an experiment's table of results, or your own list of rows.

| Function | Shows |
|---|---|
| `bars` | A bar chart of selected columns |
| `scatter` | A scatter plot of one column against another |
"""

from clusterlab.views.charts.alerting import alarms
from clusterlab.views.charts.clients import availability, operations, outages
from clusterlab.views.charts.following import following
from clusterlab.views.charts.graphs import links
from clusterlab.views.charts.jobs import tasks
from clusterlab.views.charts.nodes import DEAD, messages, queues, roles
from clusterlab.views.charts.parts import Band, Gap, bands, gaps
from clusterlab.views.charts.service import backlog, goodput, latency, latency_distribution, shares
from clusterlab.views.charts.table import bars, scatter

__all__ = [
    "DEAD",
    "Band",
    "Gap",
    "alarms",
    "availability",
    "backlog",
    "bands",
    "bars",
    "following",
    "gaps",
    "goodput",
    "latency",
    "latency_distribution",
    "links",
    "messages",
    "operations",
    "outages",
    "queues",
    "roles",
    "scatter",
    "shares",
    "tasks",
]
