"""The old names of the course's experiments, questions, figures, properties and faults.

Any package may import this module, because commands and progress files contain these names.
"""

import re

NEW_EXPERIMENT_NAMES = {
    "patience-curve": "timeout-tradeoff",
    "learnt-patience": "adaptive-timeout",
    "slow-accuser": "slow-detector",
    "raft-disruptive-server-cured": "raft-disruptive-server-fixed",
    "half-gangs": "gang-scheduling",
    "delivery-sleeper": "delivery-key-eviction",
    "delivery-ways": "delivery-strategies",
    "large-piece": "data-skew",
    "old-mover": "stale-mover",
    "poisonous-request": "poison-request",
    "systems-dial": "systems-comparison",
    "cap-dial": "cap-comparison",
    "kubernetes-liveness-of-itself": "kubernetes-liveness-shallow",
    "mongodb-smaller-half": "mongodb-minority",
    "equal-shares": "round-robin-slow-server",
    "elected-and-split": "failover-split-brain",
    "what-is-sent": "crdt-bandwidth",
    "deleted-comes-back": "tombstone-expiry",
    "hash-trees": "merkle-trees",
    "good-enough": "partial-results",
    "popular-key": "bounded-loads",
    "half-upgraded": "version-skew",
    "kubernetes-dead-machine": "kubernetes-node-crash",
    "kubernetes-silent-node": "kubernetes-unreachable-node",
    "kubernetes-forced": "kubernetes-force-delete",
}
"""Renamed experiments."""

NEW_QUESTION_NAMES = {
    "01/good-enough": "01/partial-results",
    "02/led-to": "02/causality",
    "03/ask-again": "03/retries",
    "05/hasty": "05/short-timeout",
    "06/a-death": "06/server-crash",
    "09/the-cable": "09/partition",
    "09/the-witness": "09/with-witness",
    "10/copy-dies": "10/replica-crash",
    "11/a-death": "11/coordinator-crash",
    "12/smaller-side": "12/minority-side",
    "12/after-the-cut": "12/after-healing",
    "12/the-dial": "12/comparison",
    "12/without-a-cut": "12/no-partition",
    "13/mended": "13/after-healing",
    "14/second-wish": "14/second-proposal",
    "16/cut-off": "16/minority-leader",
    "16/long-away": "16/catch-up",
    "16/quiet-leader": "16/without-no-op",
    "17/away": "17/lagging-follower",
    "17/hand-over": "17/leadership-transfer",
    "18/a-death": "18/server-crash",
    "20/the-map": "20/comparison",
    "23/mended": "23/after-restart",
    "23/too-many": "23/overload",
    "24/forced": "24/force-delete",
    "25/half-gangs": "25/partial-gangs",
}
"""Renamed prediction questions of the labs."""

OLD_PROPERTY_NAMES = {
    "OneUncommittedConfiguration": "CommittedHeldByQuorum",
    "ConfigurationsIntersect": "CommittedHeldByQuorum",
}
"""Maps property names from earlier releases to their replacements."""

OLD_FAULT_NAMES = {
    "is not heard": "loses outgoing messages",
    "hears nothing": "loses incoming messages",
    "answers errors": "returns errors",
}
"""The faults that the learner names in lab 19."""


def experiment_name(name: str) -> str:
    """Return the current name of a renamed experiment. Any other name is returned unchanged."""
    return NEW_EXPERIMENT_NAMES.get(str(name), name)


def question_name(name: str) -> str:
    """Return the current name of a lab's or an experiment's prediction question.

    >>> question_name("13/mended"), question_name("old-mover"), question_name("14/duel")
    ('13/after-healing', 'stale-mover', '14/duel')
    """
    return NEW_QUESTION_NAMES.get(str(name)) or experiment_name(name)


def figure_names(name: str) -> list[str]:
    """Return every name by which `hide`, `reveal` or a claim may refer to a node's figure.

    >>> figure_names("acks for entry 7"), figure_names("votes")
    (['acks for entry 7', 'entry 7 confirmed', 'replicas of #7'], ['votes'])
    """
    found = re.fullmatch(r"acks for entry (\d+)", name)
    return [name, f"entry {found[1]} confirmed", f"replicas of #{found[1]}"] if found else [name]
