"""Problems that remove a rule from a protocol, and ask for a run that goes wrong.

Each module models one protocol, in steps that are large enough to follow on paper. The tests replay
the runs on the labs' own protocols.
"""

from clusterlab.problems.kinds.counterexamples import election, fencing, paxos, replication
from clusterlab.problems.problem import Kind

KINDS = tuple(
    Kind(
        f"{name}-counterexample",
        f"{title} without a rule",
        topic,
        lab,
        6,
        "Says what each step of the run does, and identifies a step that the removed rule "
        "would have prevented or changed.",
        module.draw,
        edition=2,
        explain="Say what happens in your run. Where would it go differently with the rule?",
        reasoning_points=4,
    )
    for name, title, topic, lab, module in (
        ("fencing", "Fencing", "split-brain", "09", fencing),
        ("paxos", "Paxos", "paxos", "14", paxos),
        ("election", "Raft elections", "raft", "15", election),
        ("replication", "Raft replication", "raft", "16", replication),
    )
)
