"""Import everything, as people do in notebooks."""

from clusterlab import *
from clusterlab.protocols.delivery import *
from clusterlab.protocols.primary_backup import *

cluster = Cluster(PrimaryBackup.pair(), engine="sim", seed=7)
cluster.put("x", 1)
cluster.run(100)
sent = [event.data["msg"] for event in cluster.trace.of("send")]
print(sum(isinstance(message, Copy) for message in sent), issubclass(AsksOnce, Shop))
print(issubclass(load.Server, Node), load.Balancer("lb", servers=("n1",)).under_way)
