"""The members that each class has gained since a release that offered it.

`own_names.py` protects users' subclasses from these names. `make golden` generates this file.
"""

# fmt: off
LATE_NAMES: dict[str, str] = {
    "clusterlab.check.search.report.Report":
        "diagnose require unchecked violation was_to_be_shared",
    "clusterlab.core.cluster.BaseCluster":
        "add_server ensure finish is_running look_ahead recover regions roles situation submit",
    "clusterlab.core.faults.Fault":
        "strikes",
    "clusterlab.core.node.Node":
        "drawing gauges only_answers replica_state",
    "clusterlab.core.result.Result":
        "coverage explain inconclusive trace",
    "clusterlab.core.trace.Trace":
        "drawings",
    "clusterlab.exercises.feedback.Feedback":
        "help mistake violation warning",
    "clusterlab.experiments.base.Check":
        "violation",
    "clusterlab.experiments.base.Experiment":
        "carry_out engine figures group labels record record_last results rows start",
    "clusterlab.experiments.base.Outcome":
        "figures findings labels measured table traces violation",
    "clusterlab.fuzz.fuzzer.SteeredSeeds":
        "trials",
    "clusterlab.fuzz.monitor.MonitoredSimulation":
        "advance_until is_down node",
    "clusterlab.fuzz.monitor.PropertyMonitor":
        "relapses unmet_needs",
    "clusterlab.fuzz.nemesis.Swarm":
        "late_every_ms mutinies",
    "clusterlab.fuzz.report.FuzzReport":
        "counterexample diagnose effort met models names never_met places require table trials "
        "unchecked unrun violation work_s",
    "clusterlab.fuzz.report.ReportBuilder":
        "trials",
    "clusterlab.fuzz.shrinker.step_replay.StepReplayer":
        "discard may_crash",
    "clusterlab.fuzz.trial.Trial":
        "allows clock_error_ms clock_ratio cluster down_max feature_names features for_leaders "
        "hygiene_ignore is_recovering lost may_crash mortal mortals names recovering reliable "
        "storm true_clocks without",
    "clusterlab.histories.recorded.fields.Fields":
        "report_unused",
    "clusterlab.histories.verdict.Verdict":
        "guarantee in_short notes ok violation",
    "clusterlab.interviews.incidents.incident.Incident":
        "based_on differences from_toml option_names terms",
    "clusterlab.protocols.client.BaseClient":
        "complete make_request redirect reject",
    "clusterlab.protocols.computing.leader.JobLeader":
        "numbered",
    "clusterlab.protocols.crdt.replica.Replica":
        "news",
    "clusterlab.protocols.crdt.sets.VectorSet":
        "apart",
    "clusterlab.protocols.dynamo.replica.Replica":
        "survivors",
    "clusterlab.protocols.dynamo.store.QuorumStore":
        "awaited on_synchronize on_synchronize_due plan_synchronization result synchronize_ms",
    "clusterlab.protocols.failover.manager.FailoverManager":
        "complete failback hand_over heir held hold_down_ms is_in_time last on_handed_over "
        "on_hold_down_over on_invoke on_standby_silent timeout_ms",
    "clusterlab.protocols.failover.power_fencing.DiskManager":
        "on_born_anew",
    "clusterlab.protocols.load_balancing.messages.RequestNumbering":
        "number_after reserved usable",
    "clusterlab.protocols.log_shipping.Replicator":
        "keep",
    "clusterlab.protocols.primary_backup.PrimaryBackup":
        "was_up",
    "clusterlab.protocols.raft.server.Raft":
        "on_entries_lost on_still_there send_from",
    "clusterlab.protocols.records.LogServer":
        "answer",
    "clusterlab.protocols.replicated_log.Controller":
        "appoint close ends has_heard_enough leader members on_leader_silent on_led on_log_end "
        "on_order_due order pick",
    "clusterlab.protocols.replication.store.Store":
        "admit commit_what_is_safe manager_knows",
    "clusterlab.protocols.shared_storage.DiskServer":
        "is_late pair",
    "clusterlab.protocols.systems.cassandra.CassandraNode":
        "down_after_ms is_down",
    "clusterlab.protocols.systems.mongodb.ReplicaSetMember":
        "on_silence_due read_concern",
    "clusterlab.protocols.view_service.ViewServer":
        "backup_life life may_lead on_stateless",
    "clusterlab.protocols.view_service.ViewService":
        "hear lives",
    "clusterlab.real.cluster.ServerCluster":
        "uncut",
    "clusterlab.real.etcd.EtcdCluster":
        "scheme",
    "clusterlab.sim.simulation.Simulation":
        "lose",
}
