"""Lifeguard: a SWIM extension in which a member that misses replies questions its own health.

Source: Dadgar, Phillips and Currey, "Lifeguard: SWIM-ing with Situational Awareness" (2017), and
the implementation in HashiCorp's memberlist (`awareness.go`).

An overloaded member processes every reply late, so it ends up suspecting all the others. It is much
more likely that this one member is slow than that all the others have failed at once. Each member
therefore keeps a local health multiplier. The multiplier goes up when a probe fails or when the
member has to refute a suspicion about itself, and down when a probe succeeds. The higher the
multiplier, the longer the member's timeouts and the less often the member probes.

In the paper, the suspicion timeout stays long until other members confirm the suspicion. Here the
timeout scales with the health multiplier instead. Negative acknowledgments for indirect probes
aren't implemented.
"""

from clusterlab.core.node import NodeId, volatile
from clusterlab.protocols.membership.swim import Ack, MemberUpdate, Swim

HEALTH_MULTIPLIER_MAX = 8


class Lifeguard(Swim):
    """A SWIM member that lengthens its timeouts when it appears to be slow itself."""

    health_multiplier: int = volatile(0)

    def scale_timeout(self, ms: int) -> int:
        """Multiply a timeout by a factor of up to nine, depending on the health multiplier."""
        return ms * (1 + self.health_multiplier)

    def mark_suspect(self, member: NodeId) -> None:
        """Suspect a member, and raise the health multiplier in case the fault is local."""
        self.health_multiplier = min(HEALTH_MULTIPLIER_MAX, self.health_multiplier + 1)
        super().mark_suspect(member)

    def handle_update(self, update: MemberUpdate) -> None:
        """Process an update. If this member has to refute it, raise the health multiplier."""
        incarnation_before = self.incarnation
        super().handle_update(update)
        if self.incarnation > incarnation_before:
            self.health_multiplier = min(HEALTH_MULTIPLIER_MAX, self.health_multiplier + 1)

    def on_ack(self, src: NodeId, m: Ack) -> None:
        """Process an acknowledgment, and lower the health multiplier if the probe succeeded."""
        was_probing = self.asked is not None
        super().on_ack(src, m)
        if was_probing and self.asked is None:
            self.health_multiplier = max(0, self.health_multiplier - 1)
