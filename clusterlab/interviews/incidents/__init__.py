"""On-call practice: diagnose and fix an outage in a simulated cluster.

The learner sees only symptoms, and chooses a mitigation, a root cause and a long-term fix. The
simulation then runs with that fix to test whether it prevents a recurrence.

| module | purpose |
|---|---|
| `content` | The schema of the TOML files in course/incidents |
| `incident` | An incident's definition, and the test of whether a fix works |
| `scene` | A running cluster that can be inspected and changed |
| `building_blocks` | Building blocks that several incidents share |
| `play` | One attempt at an incident: checks, choices and user impact |
| `dashboards` | Dashboards and logs as text |
| `terminal`, `widgets`, `page` | The interfaces for a terminal, a notebook and the site |
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
