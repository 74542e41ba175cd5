"""Constants that earlier releases defined and that nothing in the package uses any more.

Each name starts with the last part of the module that offers it.
"""

# ruff: noqa: E501 - citations are easier to search for on one line

HISTORIES_NAME = "12/histories"
COMPARISON_SOURCE = "Gilbert and Lynch 2002, Brewer's Conjecture and the Feasibility of Consistent, Available, Partition-Tolerant Web Services; Abadi 2012, Consistency Tradeoffs in Modern Distributed Database System Design (PACELC)"
PARTITION_RUN_LEASE_MS = 300
PARTITION_RUN_PATIENCE_MS = 400
SPEEDUP_MAPREDUCE = "Dean and Ghemawat 2004, MapReduce"
LIKES_SOURCE = "Shapiro, Preguiça, Baquero and Zawirski 2011, Conflict-free Replicated Data Types, section 2; A Comprehensive Study, section 3.1"
SETS_SOURCE = "Shapiro, Preguiça, Baquero and Zawirski 2011, A Comprehensive Study, section 3.3; Bieniusa et al. 2012, An Optimized Conflict-free Replicated Set"
MEMBERSHIP_SWIM = "Das, Gupta and Motivala 2002, SWIM"
NINES_CHANCE = 0.004
NINES_DRAWS = 10000
RECOVERY_ISO = "ISO 22301:2019, recovery time and recovery point objectives"
BALANCING_SRE = "Beyer et al. 2016, Site Reliability Engineering, chapter 20"
OVERLOAD_BUDGET = "Brooker 2022, Fixing retries with token buckets and circuit breakers"
OVERLOAD_METASTABLE = "Bronson et al. 2021, Metastable Failures in Distributed Systems; Huang et al. 2022, Metastable Failures in the Wild"
SCATTER_GATHER_TAIL = "Dean and Barroso 2013, The Tail at Scale"
FLEXIBLE_QUORUMS_SOURCE = (
    "Howard, Malkhi and Spiegelman 2016, Flexible Paxos: Quorum Intersection Revisited"
)
ELECTIONS_ONGARO = "Ongaro and Ousterhout 2014, In Search of an Understandable Consensus Algorithm"
MEMBERSHIP_DISSERTATION = "Ongaro 2014, Consensus: Bridging Theory and Practice"
READS_DISSERTATION = "Ongaro 2014, Consensus: Bridging Theory and Practice"
PATRONI_BEHIND_MS = 3000
PATRONI_SOURCE = "patroni.readthedocs.io/en/latest/replication_modes.html"
REDIS_SOURCE = "valkey.io/topics/cluster-spec, Write safety"
MIGRATION_LAB = "MIT 6.5840 (Spring 2025), lab 5: Sharded Key/Value Service"
REPORT_LINE_EVERY_S = 10.0
REPORT_PROGRESS_EVERY_S = 1.0
PARALLEL_GOODBYE_S = 5.0
JEPSEN_HOLDER = "holder"
JEPSEN_NS_PER_MS = 1000000.0
JEPSEN_ONLY_KEY = "register"
SESSIONS_LOOKED_AT = 60

FEW = 8
"""The largest count for which the availability chart used to label every integer on its axis."""
