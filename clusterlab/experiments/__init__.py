"""Experiments are named runs that each answer one question about a distributed system.

Each folder covers one topic, and the experiments in `real/` run on real servers. To add an
experiment, define a subclass of `Experiment` with a `name` in any module of these folders. The
subclass is discovered automatically.

| Purpose | Module |
|---|---|
| Base classes for experiments and comparisons | `base` |
| Terminal output of `clusterlab run` | `printing` |
| Multiple-choice questions | `question` |
| Plots and measurements of a service, for notebooks | `services` |
| Bounded models for `--engine check` | `bounded_model`, and `models` in each folder |
| Helpers that send requests and check the history | `client_requests` |
| Finding and running an experiment by name | `catalog` |
| Shared code for experiments on real servers | `real.base` |

Running an experiment imports only its module. `known` imports all of them.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
