"""An ECS service that is scaled in, and then gets a version that crashes."""

from clusterlab import Cluster
from clusterlab.course.lab_34_autoscaling.shop import ecs_nodes
from clusterlab.protocols.systems import UpdateService

cluster = Cluster(ecs_nodes(), engine="sim")
cluster.run(1000)
for version, desired in ((1, 4), (1, 2), (2, 2)):
    cluster.invoke("ecs", UpdateService("shop", version=version, desired=desired))
    cluster.run(6000)
    running = {host: len(cluster.state(host)["running"]) for host in ("i1", "i2", "i3")}
    print(version, desired, running)
