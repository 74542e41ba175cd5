"""The checks of failure detectors."""

from functools import partial
from typing import Any

from clusterlab.check.invariants import membership
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.fuzz.builtin_models import target
from clusterlab.protocols.membership import HeartbeatDetector, Lifeguard, PhiDetector, Swim


@target("heartbeats", HeartbeatDetector, HeartbeatDetector, PhiDetector, sizes=(5,))
@target("swim", Swim, Swim, Lifeguard, sizes=(5,))
def failure_detector_model(node: type[Any], size: int) -> Model:
    """Crashes are eventually detected, and false suspicions are cleared."""
    gossip = membership.SAFETY if "known" in node.__dataclass_fields__ else ()
    return Model(
        partial(node.group, size),
        properties=(*gossip, membership.ACCURACY, membership.COMPLETENESS),
        faults=Faults(tolerated_failures=1),
    )
