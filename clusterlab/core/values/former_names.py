"""The names that some classes have in traces and scenarios from before they were renamed.

A value in such a trace loads as an instance of today's class.
"""

FORMER_NAMES = {
    "clusterlab.protocols.computing.batch:RetryDue": "AskAgain",
    "clusterlab.protocols.computing.worker:HeartbeatDue": "BeatDue",
    "clusterlab.protocols.convergent:Rumor": "Rumour",
    "clusterlab.protocols.crdt.operations:Operations": "Did",
    "clusterlab.protocols.crdt.operations:OperationsAck": "Heard",
    "clusterlab.protocols.crdt.replica:GossipDue": "TellDue",
    "clusterlab.protocols.distinguished_proposer:ForwardedProposal": "Wanted",
    "clusterlab.protocols.distinguished_proposer:HeartbeatTimeout": "Silent",
    "clusterlab.protocols.dynamo.messages:ReplicaWrite": "Keep",
    "clusterlab.protocols.dynamo.messages:ReplicaWriteAck": "Kept",
    "clusterlab.protocols.election.ring:HeartbeatDue": "WordDue",
    "clusterlab.protocols.failover.power_fencing:Rebooted": "BornAnew",
    "clusterlab.protocols.load_balancing.retries:RetryDue": "AskAgain",
    "clusterlab.protocols.log_shipping:Replicate": "Copy",
    "clusterlab.protocols.log_shipping:ReplicateAck": "Copied",
    "clusterlab.protocols.log_shipping:LogGap": "Lacking",
    "clusterlab.protocols.log_shipping:ReplicateDue": "CopyDue",
    "clusterlab.protocols.membership.heartbeat:HeartbeatDue": "BeatDue",
    "clusterlab.protocols.membership.heartbeat:HeartbeatTimeout": "Silent",
    "clusterlab.protocols.membership.swim:MemberUpdate": "News",
    "clusterlab.protocols.membership.swim:PingTimeout": "AnswerLate",
    "clusterlab.protocols.shared_storage:HeartbeatDue": "BeatDue",
    "clusterlab.protocols.snapshot:InFlightAmount": "Underway",
    "clusterlab.protocols.systems.controller:PodCrash": "PodDies",
    "clusterlab.protocols.systems.hosts:ReconcileDue": "Look",
}
"""Maps the origin of a class to the name that it used to have."""


def former_names(cls: type) -> tuple[str, ...]:
    """The name that a class used to have, or nothing if it wasn't renamed."""
    name = FORMER_NAMES.get(f"{cls.__module__}:{cls.__qualname__}")
    return () if name is None else (name,)
