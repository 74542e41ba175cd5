"""The old names in `clusterlab.protocols`, which are listed here so that learners don't meet them.

`import_hook.py` applies these tables when a module is imported. Each table is keyed by module,
without the leading "clusterlab.", and each innermost pair is `"old name": "current name"`.
"""

# Classes, functions and constants, as for `module_aliases`. A package whose submodules have moved
# needs an entry, even an empty one.
GLOBALS: dict[str, dict[str, str]] = {
    "protocols": {},
    "protocols.client": {"Wanderer": "RoundRobinClient"},
    "protocols.clocks.vector": {"as_text": "format_vector"},
    "protocols.computing": {
        "AskAgain": "RetryDue",
        "BeatDue": "HeartbeatDue",
        "added": "vector_sum",
    },
    "protocols.computing.all_reduce": {"added": "vector_sum"},
    "protocols.computing.batch": {"AskAgain": "RetryDue"},
    "protocols.computing.example_jobs": {"HOT": "HOT_EDGE", "warmed": "diffuse"},
    "protocols.computing.word_count": {"divide": "split_text", "in_order": "by_frequency"},
    "protocols.computing.worker": {"BeatDue": "HeartbeatDue"},
    "protocols.convergent": {"Rumour": "Rumor"},
    "protocols.crdt": {"Did": "Operations", "Heard": "OperationsAck", "TellDue": "GossipDue"},
    "protocols.crdt.operations": {"Did": "Operations", "Heard": "OperationsAck"},
    "protocols.crdt.replica": {"TellDue": "GossipDue"},
    "protocols.delivery": {"AsksOnce": "AtMostOnceShop", "RemembersTheLast": "BoundedDedupBank"},
    "protocols.delivery.flawed_dedup": {"RemembersTheLast": "BoundedDedupBank"},
    "protocols.delivery.shop": {"AsksOnce": "AtMostOnceShop"},
    "protocols.distinguished_proposer": {
        "Silent": "HeartbeatTimeout",
        "Wanted": "ForwardedProposal",
    },
    "protocols.dynamo": {"Keep": "ReplicaWrite", "Kept": "ReplicaWriteAck"},
    "protocols.dynamo.contexts": {"together": "merge_carts"},
    "protocols.dynamo.coordinator": {"NOTHING": "NO_VERSION"},
    "protocols.dynamo.messages": {
        "Keep": "ReplicaWrite",
        "Kept": "ReplicaWriteAck",
        "NOBODY": "NO_TICKET",
    },
    "protocols.dynamo.versions": {"advanced": "next_vector", "merged": "latest_versions"},
    "protocols.election": {"WordDue": "HeartbeatDue"},
    "protocols.election.ring": {"WordDue": "HeartbeatDue"},
    "protocols.failover": {"BornAnew": "Rebooted"},
    "protocols.failover.manager": {"STARTING": "STARTUP_TIMEOUT_FACTOR"},
    "protocols.failover.power_fencing": {"BornAnew": "Rebooted"},
    "protocols.failover.raft_managers": {"ROLE": "PRIMARY_KEY"},
    "protocols.load_balancing": {
        "AskAgain": "RetryDue",
        "Asker": "RetryingClient",
        "Numbering": "RequestNumbering",
        "SAVINGS_MAX": "RETRY_TOKENS_MAX",
        "place_of": "stable_hash",
    },
    "protocols.load_balancing.balancer": {"WELL": "HEALTHY_STATUS"},
    "protocols.load_balancing.messages": {
        "Numbering": "RequestNumbering",
        "RESERVED": "NUMBERS_RESERVED",
    },
    "protocols.load_balancing.retries": {
        "AskAgain": "RetryDue",
        "Asker": "RetryingClient",
        "SAVINGS_MAX": "RETRY_TOKENS_MAX",
    },
    "protocols.load_balancing.ring": {"place_of": "stable_hash"},
    "protocols.load_balancing.users": {"USERS": "USERS_STATUS", "between_ms": "interarrival_ms"},
    "protocols.log_shipping": {
        "Copied": "ReplicateAck",
        "Copier": "Replicator",
        "Copy": "Replicate",
        "CopyDue": "ReplicateDue",
        "Lacking": "LogGap",
    },
    "protocols.membership": {
        "AnswerLate": "PingTimeout",
        "BeatDue": "HeartbeatDue",
        "News": "MemberUpdate",
        "Silent": "HeartbeatTimeout",
    },
    "protocols.membership.accrual": {"ENOUGH": "SAMPLES_MIN"},
    "protocols.membership.heartbeat": {"BeatDue": "HeartbeatDue", "Silent": "HeartbeatTimeout"},
    "protocols.membership.lifeguard": {"DOUBT_MAX": "HEALTH_MULTIPLIER_MAX"},
    "protocols.membership.swim": {
        "AnswerLate": "PingTimeout",
        "NEWS_MAX": "UPDATES_MAX",
        "News": "MemberUpdate",
    },
    "protocols.monitoring": {"BusyProcessors": "HighCpu"},
    "protocols.monitoring.alerts": {"BusyProcessors": "HighCpu"},
    "protocols.multi_paxos": {
        "CANDIDATE": "protocols.multi_paxos.messages:CANDIDATE",
        "CHOSEN": "protocols.multi_paxos.messages:CHOSEN",
        "Command": "protocols.multi_paxos.messages:Command",
        "FOLLOWER": "protocols.multi_paxos.messages:FOLLOWER",
        "LEADER": "protocols.multi_paxos.messages:LEADER",
        "Snapshot": "protocols.multi_paxos.messages:Snapshot",
    },
    "protocols.paxos": {"LONGEST_WAIT": "BACKOFF_FACTOR_MAX", "roles": "paxos_cluster"},
    "protocols.primary_backup": {
        "Copied": "ReplicateAck",
        "Copy": "Replicate",
        "CopyDue": "ReplicateDue",
        "Lacking": "LogGap",
    },
    "protocols.raft": {"OVERDUE": "OVERDUE_HEARTBEATS"},
    "protocols.raft.flow_control": {"OVERDUE": "OVERDUE_HEARTBEATS"},
    "protocols.raft.leader_contact": {"Contact": "LeaderContact"},
    "protocols.raft.recovery": {
        "EntriesLost": "protocols.raft.messages:EntriesLost",
        "WHOLE": "NOTHING_LOST",
    },
    "protocols.raft.server": {
        "Elections": "_compat.raft_layers:Elections",
        "OVERDUE": "protocols.raft.flow_control:OVERDUE_HEARTBEATS",
        "Replication": "_compat.raft_layers:Replication",
        "State": "_compat.raft_layers:State",
        "StateMachine": "_compat.raft_layers:StateMachine",
    },
    "protocols.records": {
        "Bystander": "AuxiliaryNode",
        "Recorder": "LogServer",
        "in_records": "format_record_count",
    },
    "protocols.sharding": {"moves": "moves_between"},
    "protocols.sharding.slots": {"held_by": "slots_by_server", "moves": "moves_between"},
    "protocols.shared_storage": {
        "BeatDue": "HeartbeatDue",
        "HALVES": "BLOCKS_PER_RECORD",
        "corrupted": "corrupted_positions",
        "readable": "parse_records",
        "whole": "intact_records",
    },
    "protocols.snapshot": {"Underway": "InFlightAmount"},
    "protocols.systems": {"Look": "ReconcileDue", "PodDies": "PodCrash"},
    "protocols.systems.cassandra": {"answers": "required_replies"},
    "protocols.systems.controller": {"PodDies": "PodCrash"},
    "protocols.systems.ecs": {"threshold": "failure_threshold"},
    "protocols.systems.hosts": {"Look": "ReconcileDue"},
    "protocols.systems.kubernetes": {"SPARE_PERCENT": "ROLLOUT_PERCENT"},
}

# Messages, timers and named tuples that appear in stored traces, as for `@formerly`.
STORED_CLASSES: dict[str, dict[str, str]] = {
    "protocols.computing.batch": {"AskAgain": "RetryDue"},
    "protocols.computing.worker": {"BeatDue": "HeartbeatDue"},
    "protocols.convergent": {"Rumour": "Rumor"},
    "protocols.crdt.operations": {"Did": "Operations", "Heard": "OperationsAck"},
    "protocols.crdt.replica": {"TellDue": "GossipDue"},
    "protocols.distinguished_proposer": {
        "Wanted": "ForwardedProposal",
        "Silent": "HeartbeatTimeout",
    },
    "protocols.dynamo.messages": {"Keep": "ReplicaWrite", "Kept": "ReplicaWriteAck"},
    "protocols.election.ring": {"WordDue": "HeartbeatDue"},
    "protocols.failover.power_fencing": {"BornAnew": "Rebooted"},
    "protocols.load_balancing.retries": {"AskAgain": "RetryDue"},
    "protocols.log_shipping": {
        "Copy": "Replicate",
        "Copied": "ReplicateAck",
        "Lacking": "LogGap",
        "CopyDue": "ReplicateDue",
    },
    "protocols.membership.heartbeat": {"BeatDue": "HeartbeatDue", "Silent": "HeartbeatTimeout"},
    "protocols.membership.swim": {"News": "MemberUpdate", "AnswerLate": "PingTimeout"},
    "protocols.shared_storage": {"BeatDue": "HeartbeatDue"},
    "protocols.snapshot": {"Underway": "InFlightAmount"},
    "protocols.systems.controller": {"PodDies": "PodCrash"},
    "protocols.systems.hosts": {"Look": "ReconcileDue"},
}

# Fields and methods, as for `@aliases` on a class. List a base class before its subclasses.
MEMBERS: dict[str, dict[str, dict[str, str]]] = {
    "protocols.byzantine.faulty": {
        "Disguised": {"inside": "current_copy", "own_timer": "wrap_timer"}
    },
    "protocols.byzantine.generals": {
        "OralGeneral": {"hear": "record_order", "missing": "missing_paths"}
    },
    "protocols.byzantine.pbft": {
        "PBFT": {
            "objection": "rejection_reason",
            "carry_over": "new_view_pre_prepares",
            "move_to": "reset_for_view",
            "is_proof": "is_checkpoint_proof",
        }
    },
    "protocols.client": {
        "BaseClient": {
            "back_off_ms": "backoff_ms",
            "wish": "request_payload",
            "ask": "send_current_request",
            "after": "server_after",
        }
    },
    "protocols.clocks.store": {
        "ClockStore": {
            "hear": "receive_timestamp",
            "reading": "current_timestamp",
            "unpacked": "decode_timestamp",
            "shown": "format_timestamp",
            "tell": "note_event",
            "keep": "store_version",
            "is_older": "is_superseded",
        }
    },
    "protocols.clocks.vector": {"VectorStore": {"is_before": "happened_before"}},
    "protocols.computing.all_reduce": {
        "Member": {
            "patience_ms": "timeout_ms",
            "go_on": "process_buffer",
            "tell": "send_chunk",
            "take": "buffer_chunk",
            "lacks": "missing_chunks",
            "pass_on": "queue_transfer",
            "passed": "finish_transfer",
            "listen": "reset_timeout",
            "begin": "begin_round",
            "end": "finish_round",
            "place": "rank",
            "number_ms": "ms_per_value",
            "numbers": "vector",
        },
        "Tree": {
            "fan": "fan_out",
            "share": "broadcast_result",
            "above": "parent",
            "below": "child_ranks",
        },
        "Ring": {"use": "process_chunk", "right": "right_neighbor"},
    },
    "protocols.computing.batch": {
        "Job": {"most_ms": "time_limit_ms"},
        "Machine": {"leave": "stop_run"},
        "Scheduler": {
            "silence_ms": "failure_timeout_ms",
            "line": "job_queue",
            "free": "free_machines",
            "go_on": "start_jobs",
            "begin": "start_run",
            "order": "send_assignment",
            "lasts_ms": "run_duration_ms",
            "end": "report_outcome",
            "listen": "reset_failure_timer",
        },
        "Submitter": {"again_ms": "retry_ms", "on_ask_again": "on_retry_due"},
    },
    "protocols.computing.client": {"JobClient": {"again": "repeat"}},
    "protocols.computing.leader": {
        "JobLeader": {
            "copies": "backup_tasks",
            "silence_ms": "failure_timeout_ms",
            "lost": "reassign_work",
            "add": "add_counts",
            "go_on": "assign_pieces",
            "give": "send_piece",
            "ask_again": "reset_fetches",
            "listen": "reset_failure_timer",
            "begin": "start_job",
            "end": "finish_job",
        }
    },
    "protocols.computing.policies": {"Backfill": {"promised": "reservation_for"}},
    "protocols.computing.worker": {
        "Worker": {
            "beat_ms": "heartbeat_ms",
            "on_beat_due": "on_heartbeat_due",
            "tell": "report_done",
        }
    },
    "protocols.convergent": {"ConvergentStore": {"on_rumour": "on_rumor"}},
    "protocols.crdt.counters": {"PlainNumber": {"join": "merge_values"}},
    "protocols.crdt.inventory": {"Stock": {"holding": "with_stock", "left": "available_stock"}},
    "protocols.crdt.operations": {
        "OperationCounter": {"on_did": "on_operations"},
        "NumberedOperationCounter": {"on_heard": "on_operations_ack"},
    },
    "protocols.crdt.replica": {
        "Replica": {
            "tell_ms": "gossip_ms",
            "only_news": "send_deltas",
            "on_tell_due": "on_gossip_due",
            "change": "apply_update",
            "carry_out": "perform",
            "show": "refresh_value",
            "tell": "propagate",
            "news": "delta_since",
            "shares": "replicated_fields",
        }
    },
    "protocols.delivery.bank": {"Bank": {"make": "execute_payment"}},
    "protocols.delivery.flawed_dedup": {"BoundedDedupBank": {"room": "capacity"}},
    "protocols.delivery.shop": {
        "Shop": {"patience_ms": "timeout_ms", "ask": "send_payment", "tell": "settle"}
    },
    "protocols.distinguished_proposer": {
        "Distinguished": {
            "beat_ms": "heartbeat_ms",
            "silence_ms": "failure_timeout_ms",
            "errand": "forwarded",
            "on_silent": "on_heartbeat_timeout",
            "on_wanted": "on_forwarded_proposal",
        }
    },
    "protocols.dynamo.contexts": {
        "ContextStore": {"add": "add_version", "context": "causal_context"}
    },
    "protocols.dynamo.coordinator": {
        "Coordinator": {
            "newest": "newest_version",
            "is_written": "has_write_quorum",
            "may_answer": "may_finish_read",
        },
        "ReadRepair": {"behind": "stale_replicas"},
    },
    "protocols.dynamo.merkle": {"TreeStore": {"below": "items_under"}},
    "protocols.dynamo.replica": {
        "Replica": {
            "on_keep": "on_replica_write",
            "keep": "store_versions",
            "survivors": "drop_superseded",
        }
    },
    "protocols.dynamo.store": {
        "QuorumStore": {
            "on_kept": "on_replica_write_ack",
            "homes": "preference_list",
            "answer_again": "resend_reply",
            "know": "finish_read_phase",
            "awaited": "replies_needed",
            "counted": "count_acks",
            "plan_synchronization": "schedule_anti_entropy",
        }
    },
    "protocols.dynamo.tombstones": {"DeletingStore": {"is_over": "is_expired_tombstone"}},
    "protocols.election.bully": {
        "Bully": {
            "answer_ms": "reply_timeout_ms",
            "patience_ms": "timeout_ms",
            "beat_ms": "heartbeat_ms",
            "elect": "start_election",
            "lead": "become_leader",
            "above": "higher_ranked",
        }
    },
    "protocols.election.lease": {
        "LeaseStore": {"admits": "has_current_version"},
        "LeaseCandidate": {
            "is_over": "may_acquire",
            "lead": "become_leader",
            "follow": "become_follower",
            "try_ms": "retry_ms",
        },
    },
    "protocols.election.ring": {
        "Ring": {
            "patience_ms": "timeout_ms",
            "beat_ms": "heartbeat_ms",
            "on_word_due": "on_heartbeat_due",
            "stand": "start_election",
            "lead": "become_leader",
            "after": "successor_of",
            "pass_further": "forward_around",
            "pass_on": "send_to_successor",
            "pass_ms": "ack_timeout_ms",
        }
    },
    "protocols.failover.cold_cache": {"Busy": {"time_for": "service_time_ms"}},
    "protocols.failover.manager": {
        "FailoverManager": {"heir": "transfer_to", "hand_over": "start_switchover"}
    },
    "protocols.failover.power_fencing": {
        "DiskManager": {
            "patience_ms": "failure_timeout_ms",
            "beat_ms": "heartbeat_ms",
            "on_born_anew": "on_rebooted",
            "tell": "announce",
            "watch": "monitor_primary",
            "replace": "fail_over",
        }
    },
    "protocols.failover.raft_managers": {
        "ElectedManager": {
            "patience_ms": "failure_timeout_ms",
            "beat_ms": "announce_ms",
            "appointed": "current_primary",
            "replace": "fail_over",
        }
    },
    "protocols.load_balancing.balancer": {
        "Balancer": {
            "under_way": "in_flight",
            "look_who_is_up": "update_up_servers",
            "count_off": "decrement_in_flight",
            "errors_count_ms": "error_penalty_ms",
            "check_ms": "health_check_ms",
        }
    },
    "protocols.load_balancing.fan_out": {
        "Coordinator": {"ask_also": "hedge", "tell": "respond", "part": "work_per_part"}
    },
    "protocols.load_balancing.messages": {
        "RequestNumbering": {"number_after": "next_request_number"}
    },
    "protocols.load_balancing.policies": {
        "ConsistentHashing": {"points": "virtual_nodes"},
        "BoundedLoads": {"cap": "load_factor"},
    },
    "protocols.load_balancing.retries": {
        "RetryingClient": {
            "back_off_ms": "backoff_ms",
            "savings": "retry_tokens",
            "on_ask_again": "on_retry_due",
            "ask": "send_attempt",
            "missed": "retry_or_fail",
            "earn": "earn_tokens",
        }
    },
    "protocols.load_balancing.server": {
        "Server": {
            "patience_ms": "queue_timeout_ms",
            "answer": "compute_result",
            "needs": "dependency",
        },
        "AdmissionControl": {
            "is_in_time": "can_meet_deadline",
            "ahead": "requests_ahead",
            "takes_ms": "expected_service_ms",
        },
    },
    "protocols.load_balancing.users": {
        "Users": {"come": "issue_request", "popular": "hot_key_fraction", "per_s": "requests_per_s"}
    },
    "protocols.lock_service": {
        "LockService": {"bury": "expire_session", "lives": "check_session"},
        "LockClient": {"extend": "extend_lease", "usable": "usable_lease_ms"},
    },
    "protocols.log_shipping": {
        "Replicator": {"keep": "store_records", "follows": "is_prefix_in_epoch"}
    },
    "protocols.membership.accrual": {
        "PhiDetector": {"likely_ms": "phi_timeout_ms", "spread_min_ms": "stddev_min_ms"}
    },
    "protocols.membership.heartbeat": {
        "HeartbeatDetector": {
            "beat_ms": "heartbeat_ms",
            "patience_ms": "timeout_ms",
            "more_ms": "timeout_increment_ms",
            "waits_ms": "timeouts_ms",
            "on_beat_due": "on_heartbeat_due",
            "on_silent": "on_heartbeat_timeout",
            "beat": "broadcast_heartbeat",
        }
    },
    "protocols.membership.lifeguard": {"Lifeguard": {"doubt": "health_multiplier"}},
    "protocols.membership.swim": {
        "Swim": {
            "answer_ms": "reply_timeout_ms",
            "helpers": "indirect_probes",
            "news_for": "updates_for",
            "patient": "scale_timeout",
            "accuse": "mark_suspect",
            "on_answer_late": "on_ping_timeout",
            "hear": "handle_update",
            "believe": "apply_update",
            "spread": "queue_gossip",
            "ask": "probe_next",
            "hear_all": "handle_updates",
        }
    },
    "protocols.monitoring.alerts": {"Alarm": {"should_wake": "should_page"}},
    "protocols.multi_paxos.acceptor": {"Acceptor": {"report": "build_promise"}},
    "protocols.multi_paxos.leader": {
        "Leadership": {
            "gather_ms": "batch_delay_ms",
            "beat": "broadcast_heartbeat",
            "close": "close_round",
            "repeat_rounds": "retransmit_rounds",
        }
    },
    "protocols.multi_paxos.replica": {"Replica": {"at": "proposal_at"}},
    "protocols.multi_paxos.server": {
        "MultiPaxos": {"refusal": "validate_command", "receive": "queue_command"}
    },
    "protocols.paxos": {
        "Acceptor": {"turn_down": "reject_ballot"},
        "Proposer": {
            "wish": "user_request",
            "wishes": "queued_requests",
            "take_up_next": "start_next_request",
            "begin": "start_ballot",
            "wait_ms": "retry_delay_ms",
            "has_promises": "has_phase_1_quorum",
            "free_value": "requested_value",
            "answer": "reply_to_user",
            "back_off": "backoff_factor",
        },
    },
    "protocols.primary_backup": {
        "PrimaryBackup": {
            "patience_ms": "timeout_ms",
            "beat_ms": "heartbeat_ms",
            "on_lacking": "on_log_gap",
            "on_copy": "on_replicate",
            "on_copied": "on_replicate_ack",
            "on_copy_due": "on_replicate_due",
            "serve": "become_primary",
            "copy_from": "replicate_from",
            "copy_all": "replicate_all",
            "meet_another": "resolve_primary_conflict",
            "safe_length": "committable_length",
        },
        "Witnessed": {"trio": "with_witness"},
        "Witness": {"length_under": "length_in_epoch"},
    },
    "protocols.raft.administration": {"Administered": {"tell_administrator": "reply_to_admin"}},
    "protocols.raft.configuration": {
        "Configurable": {
            "meet_peers": "update_peer_progress",
            "configure": "reload_configuration",
            "settled_config": "committed_config",
        }
    },
    "protocols.raft.disk_queue": {"DiskQueue": {"under_way": "in_flight"}},
    "protocols.raft.leader_contact": {
        "LeaderContact": {
            "keep_to_the_leader": "record_leader_contact",
            "hears_leader": "has_recent_leader",
        }
    },
    "protocols.raft.membership": {
        "Membership": {
            "reason_against": "validate_change",
            "has_committed": "has_committed_in_term",
            "go_on": "continue_change",
            "enter": "append_configuration",
            "transition": "next_configuration",
        }
    },
    "protocols.raft.reads": {
        "ReadIndex": {
            "take_read": "queue_read",
            "begin_reads": "process_queued_reads",
            "open_reads": "start_read_round",
            "close_reads": "finish_read_round",
            "ask_quorum": "send_read_heartbeats",
            "answer_reads": "serve_reads",
        }
    },
    "protocols.raft.recovery": {
        "Recovery": {"leave_out_damage": "discard_corrupt_data", "miss": "record_lost_entries"}
    },
    "protocols.raft.server": {
        "Raft": {
            "take_over": "merge_entries",
            "take_state": "restore_state",
            "back_up": "decrement_next_index",
            "held_by_quorum": "quorum_match_index",
            "refusal": "validate_command",
            "answer": "reply_to_client",
            "gather_ms": "batch_delay_ms",
            "is_majority_free": "is_quorum_ready",
            "forget_leadership": "clear_leader_state",
            "see_higher_term": "handle_higher_term",
            "send_from": "lower_next_index",
            "follow_commit": "adopt_leader_commit",
        }
    },
    "protocols.raft.snapshots": {
        "Snapshots": {
            "needs": "needs_snapshot",
            "entries_behind": "entries_to_keep",
            "is_next": "is_next_chunk",
        }
    },
    "protocols.raft.transfer": {
        "LeadershipTransfer": {"may_take_over": "is_valid_target", "hand_over": "try_transfer"}
    },
    "protocols.records": {
        "LogServer": {
            "begin_anew": "reset_state",
            "take": "append_request",
            "answer": "reply_to_client",
            "turn_away": "redirect_clients",
        }
    },
    "protocols.replicated_log": {
        "Replica": {
            "enter": "enter_epoch",
            "begin_to_lead": "become_leader",
            "count": "advance_high_watermark",
            "follow": "become_follower",
            "ask_end": "request_epoch_end",
        },
        "Controller": {
            "patience_ms": "failure_timeout_ms",
            "beat_ms": "heartbeat_ms",
            "close": "close_epoch",
            "tell": "announce",
            "order": "announcement",
            "has_heard_enough": "has_enough_replies",
        },
    },
    "protocols.replication.chain": {"Chain": {"next_one": "next_in_chain"}},
    "protocols.replication.reads": {"WithToken": {"remember": "update_token"}},
    "protocols.replication.store": {
        "Store": {
            "heir": "transfer_to",
            "on_lacking": "on_log_gap",
            "on_copy": "on_replicate",
            "on_copied": "on_replicate_ack",
            "on_copy_due": "on_replicate_due",
            "serve": "become_primary",
            "enter": "enter_epoch",
            "copy_out": "replicate_up_to",
            "admit": "admit_standby",
            "commit_what_is_safe": "commit_safe_records",
            "confirmed": "confirmed_lengths",
            "safe_length": "committable_length",
            "finish_handing_over": "finish_switchover",
        }
    },
    "protocols.sharding.mover": {"Mover": {"is_now": "is_current_move", "begin": "start_move"}},
    "protocols.sharding.server": {"SlotServer": {"refuse": "reject_outdated"}},
    "protocols.shared_storage": {
        "Storage": {"raise_fence": "record_token", "admits": "accepts_token"},
        "DiskServer": {
            "beat_ms": "heartbeat_ms",
            "ask_disk": "send_to_disk",
            "is_late": "is_epoch_contested",
        },
        "DiskPair": {"patience_ms": "timeout_ms", "on_beat_due": "on_heartbeat_due"},
    },
    "protocols.snapshot": {
        "Account": {
            "on_underway": "on_in_flight_amount",
            "pays": "payment_max",
            "count": "add_to_total",
        }
    },
    "protocols.storage.metadata": {
        "MetadataServer": {"up_to_date": "up_to_date_servers", "place": "place_replicas"}
    },
    "protocols.systems.cassandra": {"CassandraNode": {"level": "consistency_level"}},
    "protocols.systems.controller": {
        "PodStore": {"on_pod_dies": "on_pod_crash", "keep": "set_pods"}
    },
    "protocols.systems.ecs": {
        "EcsScheduler": {"keep": "reconcile_service", "gone_ms": "instance_timeout_ms"}
    },
    "protocols.systems.hosts": {
        "Manager": {
            "look_ms": "resync_ms",
            "on_look": "on_reconcile_due",
            "tell": "send_assignments",
            "make": "create_unit",
            "of": "units_of",
        }
    },
    "protocols.systems.kubernetes": {
        "ControlPlane": {
            "keep_deployment": "reconcile_deployment",
            "keep_stateful_set": "reconcile_stateful_set",
        }
    },
    "protocols.transactions.saga": {"SagaService": {"places": "capacity"}},
    "protocols.two_phase_commit": {
        "Coordinator": {"patience_ms": "timeout_ms"},
        "Participant": {"places": "capacity", "ask_ms": "poll_ms"},
    },
    "protocols.view_service": {
        "ViewService": {
            "patience_ms": "timeout_ms",
            "hear": "mark_alive",
            "go_on": "advance_view",
            "may_go_on": "may_advance_view",
        },
        "ViewServer": {"lead": "become_primary", "hand_over": "transfer_state"},
    },
}

# Keyword arguments, as for `@aliases` on a function or method.
ARGUMENTS: dict[str, dict[str, dict[str, str]]] = {
    "protocols.clocks.vector": {"VectorStore.happened_before": {"one": "first", "other": "second"}},
    "protocols.computing.all_reduce": {
        "Member.group": {"numbers": "vector_size"},
        "Member.start": {"mine": "vector"},
        "Member.send_chunk": {"numbers": "chunk"},
        "Tree.start": {"mine": "vector"},
        "Ring.start": {"mine": "vector"},
        "Ring.process_chunk": {"numbers": "chunk"},
        "vector_sum": {"some": "first", "others": "second"},
    },
    "protocols.convergent": {"ConvergentStore.merge": {"one": "mine", "other": "theirs"}},
    "protocols.dynamo.contexts": {"ContextStore.add_version": {"here": "stored"}},
    "protocols.dynamo.coordinator": {
        "Coordinator.newest_version": {"answers": "replies"},
        "ReadRepair.stale_replicas": {"answers": "replies"},
    },
    "protocols.load_balancing.retries": {"RetryingClient.earn_tokens": {"part": "tokens"}},
    "protocols.load_balancing.ring": {
        "build_ring": {"points": "virtual_nodes"},
        "clockwise": {"points": "virtual_nodes"},
    },
    "protocols.load_balancing.users": {"interarrival_ms": {"per_s": "requests_per_s"}},
    "protocols.membership.lifeguard": {"Lifeguard.handle_update": {"news": "update"}},
    "protocols.membership.swim": {
        "Swim.handle_update": {"news": "update"},
        "Swim.apply_update": {"news": "update"},
        "Swim.queue_gossip": {"news": "update"},
        "Swim.handle_updates": {"news": "updates"},
    },
    "protocols.raft.membership": {
        "Membership.propose": {"wanted": "target"},
        "Membership.validate_change": {"wanted": "target"},
        "Membership.next_configuration": {"wanted": "target"},
    },
    "protocols.raft.sessions": {"Sessions.is_open": {"wish": "operation"}},
    "protocols.records": {
        "LogServer.append_request": {"ask": "leader"},
        "LogServer.redirect_clients": {"ask": "leader"},
    },
    "protocols.replication.store": {
        "Store.group": {"by": "manager_class", "managing": "manager_options"}
    },
    "protocols.systems.controller": {"Controller.reconcile": {"wanted": "replicas"}},
}
