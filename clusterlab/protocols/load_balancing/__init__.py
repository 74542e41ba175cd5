"""Load balancing and overload: users, load balancers, and servers with request queues.

| Module | Contents |
|---|---|
| `users` | An open-loop load generator |
| `retries` | Timeouts, retries, retry budgets and multi-tier services |
| `balancer`, `policies`, `ring` | Health checks and load-balancing policies |
| `server` | A server with worker slots, a queue and a service time |
| `fan_out` | Scatter-gather with deadlines and hedged requests |
| `sessions` | Local, external and replicated session state |
| `deployments` | Deploying a new version under live traffic |

>>> from clusterlab.sim import Simulation
>>> cluster = Simulation(behind_balancer("two choices", servers=5, service_ms=20))
>>> cluster.add_client(Users("users", to=("lb",), requests_per_s=100))
>>> cluster.run(10_000)
>>> len(cluster.history) > 900
True
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
