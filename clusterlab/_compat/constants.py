"""Constants that earlier releases defined and that nothing in the package uses any more."""

# ruff: noqa: E501 - citations are easier to search for on one line

OLD_CONSTANTS: dict[str, dict[str, str | float]] = {
    "course.lab_12_cap.histories": {"NAME": "12/histories"},
    "experiments.cap.comparison": {
        "SOURCE": "Gilbert and Lynch 2002, Brewer's Conjecture and the Feasibility of Consistent, Available, Partition-Tolerant Web Services; Abadi 2012, Consistency Tradeoffs in Modern Distributed Database System Design (PACELC)"
    },
    "experiments.cap.partition_run": {"LEASE_MS": 300, "PATIENCE_MS": 400},
    "experiments.computing.speedup": {"MAPREDUCE": "Dean and Ghemawat 2004, MapReduce"},
    "experiments.convergence.likes": {
        "SOURCE": "Shapiro, Preguiça, Baquero and Zawirski 2011, Conflict-free Replicated Data Types, section 2; A Comprehensive Study, section 3.1"
    },
    "experiments.convergence.sets": {
        "SOURCE": "Shapiro, Preguiça, Baquero and Zawirski 2011, A Comprehensive Study, section 3.3; Bieniusa et al. 2012, An Optimized Conflict-free Replicated Set"
    },
    "experiments.detection.membership": {"SWIM": "Das, Gupta and Motivala 2002, SWIM"},
    "experiments.failover.nines": {"CHANCE": 0.004, "DRAWS": 10000},
    "experiments.failover.recovery": {
        "ISO": "ISO 22301:2019, recovery time and recovery point objectives"
    },
    "experiments.load_balancing.balancing": {
        "SRE": "Beyer et al. 2016, Site Reliability Engineering, chapter 20"
    },
    "experiments.load_balancing.overload": {
        "BUDGET": "Brooker 2022, Fixing retries with token buckets and circuit breakers",
        "METASTABLE": "Bronson et al. 2021, Metastable Failures in Distributed Systems; Huang et al. 2022, Metastable Failures in the Wild",
    },
    "experiments.load_balancing.scatter_gather": {
        "TAIL": "Dean and Barroso 2013, The Tail at Scale"
    },
    "experiments.paxos.flexible_quorums": {
        "SOURCE": "Howard, Malkhi and Spiegelman 2016, Flexible Paxos: Quorum Intersection Revisited"
    },
    "experiments.raft.elections": {
        "ONGARO": "Ongaro and Ousterhout 2014, In Search of an Understandable Consensus Algorithm"
    },
    "experiments.raft.membership": {
        "DISSERTATION": "Ongaro 2014, Consensus: Bridging Theory and Practice"
    },
    "experiments.raft.reads": {
        "DISSERTATION": "Ongaro 2014, Consensus: Bridging Theory and Practice"
    },
    "experiments.real.patroni": {
        "BEHIND_MS": 3000,
        "SOURCE": "patroni.readthedocs.io/en/latest/replication_modes.html",
    },
    "experiments.real.redis": {"SOURCE": "valkey.io/topics/cluster-spec, Write safety"},
    "experiments.sharding.migration": {
        "LAB": "MIT 6.5840 (Spring 2025), lab 5: Sharded Key/Value Service"
    },
    "fuzz.report": {"LINE_EVERY_S": 10.0, "PROGRESS_EVERY_S": 1.0},
    "fuzz.parallel": {"GOODBYE_S": 5.0},
    "histories.recorded.jepsen": {
        "HOLDER": "holder",
        "NS_PER_MS": 1000000.0,
        "ONLY_KEY": "register",
    },
    "histories.sessions": {"LOOKED_AT": 60},
}

FEW = 8
"""The largest count for which the availability chart used to label every integer on its axis."""
