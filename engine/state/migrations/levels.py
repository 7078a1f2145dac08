"""The differences between the log format levels up to the oldest one that a live node may have.

Only the replay of a stored log needs them: they all apply to every entry that is proposed today.
"""

from __future__ import annotations

from typing import Final


class ReplayRules:
    """Which of those differences apply at one level."""

    def __init__(self, level: int):
        # Release 0.1.0 of `chronos-cron`.
        self.cancelling_ends_attempts: Final = level >= 3
        self.dates_pause_changes: Final = level >= 3
        self.disabling_ends_retries: Final = level >= 3
        self.honors_retry_after: Final = level >= 3
        self.ignores_unchanged_saves: Final = level >= 3
        self.leases_accepted_attempts: Final = level >= 3
        self.notes_clock_leaps: Final = level >= 3
        self.records_attempt_versions: Final = level >= 3
        self.refuses_stale_run_lookups: Final = level >= 3
        self.traces_interrupted_attempts: Final = level >= 3

        # Release 0.1.2. `state.rules` knows only the differences from here on.
        self.stores_level_in_state: Final = level >= 4
        # Runs and attempts
        self.accepts_reported_losses: Final = level >= 4
        self.cancels_unstarted_backfill_runs: Final = level >= 4
        self.dispatchers_report_doubt: Final = level >= 4
        self.expects_polled_states: Final = level >= 4
        self.ignores_repeated_start_pings: Final = level >= 4
        self.leases_commands: Final = level >= 4
        self.manual_runs_cover_latest_fire: Final = level >= 4
        self.names_exceeded_timeouts: Final = level >= 4
        self.propagates_trace_context: Final = level >= 4
        self.skips_unsent_scheduled_runs: Final = level >= 4
        self.waits_for_cancelled_work: Final = level >= 4
        self.yields_slots_while_target_is_down: Final = level >= 4
        # Workflows
        self.applies_concurrency_to_steps: Final = level >= 4
        self.captures_step_outputs: Final = level >= 4
        self.cleans_up_stopped_workflows: Final = level >= 4
        self.disabling_ends_workflow_retries: Final = level >= 4
        self.drains_fan_outs: Final = level >= 4
        self.has_checkpoints: Final = level >= 4
        self.holds_steps_until_retry: Final = level >= 4
        self.lends_slots_to_steps: Final = level >= 4
        self.records_workflow_of_steps: Final = level >= 4
        self.resolves_deadlocks: Final = level >= 4
        # Incidents and chaos experiments
        self.ignores_outdated_incidents: Final = level >= 4
        self.labels_injected_faults: Final = level >= 4
        # Access, resources and the audit log
        self.approvers_block_erasure: Final = level >= 4
        self.erases_listed_records: Final = level >= 4
        self.protects_started_jobs: Final = level >= 4
        self.records_owners: Final = level >= 4
        self.records_worker_namespaces: Final = level >= 4
        self.salts_audit_signatures: Final = level >= 4

        # Release 0.1.3.
        self.is_0_1_3_or_later: Final = level >= 5
        # Runs and attempts
        self.backfills_wait_for_open_work: Final = level >= 5
        self.has_run_contexts: Final = level >= 5
        self.holds_rare_fires_on_overlap: Final = level >= 5
        self.holds_waiting_runs: Final = level >= 5
        self.ignores_skips_of_ended_pauses: Final = level >= 5
        self.marks_restored_versions: Final = level >= 5
        self.names_circuits_opened_by_users: Final = level >= 5
        self.pauses_after_failures: Final = level >= 5
        self.records_losses: Final = level >= 5
        self.records_repairs: Final = level >= 5
        self.separates_repeats_from_fires: Final = level >= 5
        self.time_correction_shifts_waits: Final = level >= 5
        self.tracks_remote_work: Final = level >= 5
        # Workflows
        self.checks_nested_at_most_once_steps: Final = level >= 5
        self.remembers_stopped_steps: Final = level >= 5
        self.repeats_undone_steps: Final = level >= 5
        # Alerts and events
        self.discards_events_of_deleted_triggers: Final = level >= 5
        self.has_subscription_cursors: Final = level >= 5
        self.records_alerted_index: Final = level >= 5
        # Access and resources
        self.channels_change_owners: Final = level >= 5
        self.follows_references: Final = level >= 5
        self.limits_each_namespace: Final = level >= 5
        self.reserves_worker_names: Final = level >= 5

        # Release 0.1.4.
        self.groups_anomalies: Final = level >= 6
        self.keeps_behavior_of_stored_jobs: Final = level >= 6
        self.knows_machines: Final = level >= 6
        self.leases_node_attempts: Final = level >= 6
        self.keeps_runs_in_namespace: Final = level >= 6
        self.lends_reserved_worker_names: Final = level >= 6
        self.limits_worker_waits_separately: Final = level >= 6
        self.records_attempt_reports: Final = level >= 6
        self.records_causes_of_steps: Final = level >= 6
        self.records_work: Final = level >= 6
        self.retries_unconfirmed_work: Final = level >= 6

        # Release 0.2.0.
        self.hands_over_commands: Final = level >= 7
        self.reassigns_runs_by_namespace: Final = level >= 7
        self.records_version_origins: Final = level >= 7
        self.shows_behavior_in_documents: Final = level >= 7
        self.upstream_results_change_owners: Final = level >= 7
