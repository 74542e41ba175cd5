"""The experiments' shared keywords for `explore`, and the functions that accepted more of them."""

from clusterlab._compat.bounded_models import with_keywords
from clusterlab.check.model.keywords import keywords_of
from clusterlab.check.model.model import Model
from clusterlab.course.lab_12_cap.exercises import siblings_model
from clusterlab.experiments.cap import models as cap
from clusterlab.experiments.computing import coupled_models as coupled
from clusterlab.experiments.computing import models as computing
from clusterlab.experiments.delivery import models as delivery
from clusterlab.experiments.election import models as election
from clusterlab.experiments.failover import models as failover
from clusterlab.experiments.raft import amnesia
from clusterlab.experiments.replication import models as replication
from clusterlab.experiments.sharding import models as sharding
from clusterlab.experiments.split_brain import models as split_brain

payments = with_keywords(delivery.payment_model)
slot_moves = with_keywords(sharding.moving_slot)
lost_disk = with_keywords(amnesia.lost_disk_model)

# The keywords don't depend on the nodes, so `list`, which creates none, stands in for them.
ONCE = keywords_of(Model(list, bounds=cap.QUORUM_BOUNDS))
WHOLE = ONCE | {"network": "set"}
JOB_BOUNDS = keywords_of(computing.job_model(list))
RING_BOUNDS = keywords_of(coupled.ring_model(list))
GANG_BOUNDS = keywords_of(coupled.gang_model(list))
LEASE_TICKS = keywords_of(election.lease_model(list))
DEATH = keywords_of(failover.primary_crash_model(list))
READ_BOUNDS = keywords_of(replication.follower_read_model(list))
SLOT_BOUNDS = keywords_of(sharding.slot_model(list))
DIES = keywords_of(sharding.mover_crash_model(list))
SERVER_DIES = keywords_of(sharding.server_crash_model(list))
LEASES = keywords_of(Model(list, bounds=split_brain.LEASE_BOUNDS)) | {"tick_ms": 50}
SWITCHED = {
    name: value
    for name, value in split_brain.power_switch().bounds.items()
    if name not in ("properties", "prune")
}
SIBLINGS = keywords_of(siblings_model(list))
