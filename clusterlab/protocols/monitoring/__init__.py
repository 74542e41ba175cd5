"""Monitoring: a log collector, and alerting rules that page the on-call engineer.

| Module | Contents |
|---|---|
| `collector` | Merges the logs of many machines in causal order |
| `alerts` | Decides from per-minute metrics when to page someone |
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
