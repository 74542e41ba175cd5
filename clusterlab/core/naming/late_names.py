"""The members that each class has gained since a release that offered it.

`own_names.py` protects users' subclasses from these names. `make golden` generates this file.
"""

# fmt: off
LATE_NAMES: dict[str, str] = {
    "clusterlab.check.properties.Property":
        "needs stays",
    "clusterlab.check.search.budgets.Budgets":
        "cuts free used_up",
    "clusterlab.check.search.node_steps.StepTable":
        "bare bound clock_after_step computed_steps cut_by_bound hears_notes letters notes",
    "clusterlab.check.search.report.Report":
        "diagnose has_properties require set_network_readers unchecked violation was_to_be_shared",
    "clusterlab.check.search.symmetry.NodePermutations":
        "places",
    "clusterlab.check.search.symmetry.SymmetricStepTable":
        "last_deaths letter_at local_at renaming",
    "clusterlab.classroom.sharing.room.Room":
        "changed choose_player discuss display end has_game pause player resume reveal save",
    "clusterlab.core.cluster.BaseCluster":
        "add_server apply_validated cancel_pending_kills check_running ensure finish is_running "
        "log look_ahead network pacer process_details receiver_of recover regions remove_server "
        "rewind roles server_pids situation submit validate_fault",
    "clusterlab.core.faults.DiskFault":
        "change_disk",
    "clusterlab.core.faults.Fault":
        "describe repair strikes undo validate validate_for",
    "clusterlab.core.faults.Kill":
        "health_after",
    "clusterlab.core.faults.Pause":
        "health_after",
    "clusterlab.core.faults.Restart":
        "health_after",
    "clusterlab.core.faults.Resume":
        "health_after",
    "clusterlab.core.faults.Skew":
        "clock",
    "clusterlab.core.history.Call":
        "answer has_caller is_current",
    "clusterlab.core.network.Switch":
        "plain",
    "clusterlab.core.node.Node":
        "drawing gauges only_answers replica_state why_phrases",
    "clusterlab.core.result.Result":
        "coverage explain inconclusive trace",
    "clusterlab.core.spec._BaseSpec":
        "first reads",
    "clusterlab.core.trace.Trace":
        "choices deliveries drawings epoch_names has_origins point select setup_end with_code",
    "clusterlab.exercises.feedback.Feedback":
        "as_html display display_diagnosis display_headline failure_kind help mistake violation "
        "warning",
    "clusterlab.exercises.labeling.LabelingQuiz":
        "synonyms",
    "clusterlab.exercises.state_outside_nodes.SharedState":
        "changed",
    "clusterlab.exercises.unit_tests.MethodTest":
        "at_ms",
    "clusterlab.exercises.unit_tests.UnitTest":
        "begins tells",
    "clusterlab.experiments.base.Check":
        "run_error violation",
    "clusterlab.experiments.base.Experiment":
        "carry_out engine figures group labels record record_last results rows start",
    "clusterlab.experiments.base.Outcome":
        "figures findings labels measured table traces violation",
    "clusterlab.fuzz.fuzzer.CoverageSeeds":
        "trials",
    "clusterlab.fuzz.monitor.MonitoredSimulation":
        "advance_until deliver_again is_down node",
    "clusterlab.fuzz.monitor.PropertyMonitor":
        "ghost_values relapses unmet_preconditions value_of",
    "clusterlab.fuzz.nemesis.SwarmConfig":
        "late_every_ms mutinies",
    "clusterlab.fuzz.report.FuzzReport":
        "broadcast_runs counterexample diagnose effort met models names never_met not_covered "
        "places require restart_runs situation_runs table trials unchecked unrun untested "
        "violation work_s",
    "clusterlab.fuzz.report.ReportBuilder":
        "not_covered trials",
    "clusterlab.fuzz.run.SeedResult":
        "elections happened lines place run_coverage states unmet_needs violation work_s",
    "clusterlab.fuzz.shrinker.passes.Shrinker":
        "begin bits fault how make_operations_explicit name of remove_in_bulk remove_spans say "
        "truncate_after_violation",
    "clusterlab.fuzz.shrinker.pipeline.Counterexample":
        "cut_short ok violation",
    "clusterlab.fuzz.shrinker.pipeline.ShrunkSchedule":
        "end_ms ok property violation",
    "clusterlab.fuzz.shrinker.step_replay.StepReplayer":
        "discard done flying may_crash on_link",
    "clusterlab.fuzz.trial.Trial":
        "allows clock_error_ms clock_ratio cluster down_max feature_names features for_leaders "
        "hygiene_ignore is_recovering lost may_crash mortal mortals names recovering reliable "
        "storm true_clocks without",
    "clusterlab.histories.models.TextStore":
        "state_key",
    "clusterlab.histories.recorded.fields.Fields":
        "name_of report_unused",
    "clusterlab.histories.verdict.Verdict":
        "guarantee in_short is_correctable notes ok violation",
    "clusterlab.histories.versions.Versions":
        "judged",
    "clusterlab.interviews.incidents.incident.Incident":
        "based_on differences from_toml option_names terms",
    "clusterlab.live.cluster.LiveCluster":
        "continue_from fire",
    "clusterlab.maelstrom.cluster.ProgramCluster":
        "start_session wait_for_result",
    "clusterlab.notebook.questions.QuestionWidget":
        "arrows_choose is_question static_html",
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
    "clusterlab.protocols.load_balancing.balancer.Balancer":
        "on_check_health",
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
    "clusterlab.protocols.systems.hosts.Host":
        "as_item",
    "clusterlab.protocols.systems.kubernetes.ControlPlane":
        "is_schedulable max_unavailable",
    "clusterlab.protocols.systems.mongodb.ReplicaSetMember":
        "on_silence_due read_concern",
    "clusterlab.protocols.view_service.ViewServer":
        "backup_life life may_lead on_stateless",
    "clusterlab.protocols.view_service.ViewService":
        "hear lives",
    "clusterlab.real.cluster.ServerCluster":
        "address client_command doors is_ready uncut",
    "clusterlab.real.etcd.EtcdCluster":
        "scheme",
    "clusterlab.replay.reconstruct.Reconstruction":
        "alone copy lives recap",
    "clusterlab.sim.recording.Recording":
        "count_kept outline rare_events told",
    "clusterlab.sim.simulation.Simulation":
        "advance arrive cluster_time fire_timer host in_flight is_idle last_note_seq lose "
        "pause_when_idle rewind_to_event slow_motion submit_at",
    "clusterlab.views.cluster_view.ClusterView":
        "hidden hide leads position reveal show shown_trace watch",
}
