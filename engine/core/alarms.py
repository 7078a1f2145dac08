"""Alarms: problems that last, and that need an operator or a team.

Programs identify an alarm by its code, namespace and subject. Its message is only for people.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import StrEnum
from typing import Final, Self

_HELP: Final = "operations/troubleshooting"
_QUANTITY: Final = re.compile(r"(?<!\w)(?<!\w[.-])\d[\w.,:+-]*")
"""A number, duration or timestamp, but not the digits in a name such as `node-2`."""


class AlarmCode(StrEnum):
    """The kinds of alarm. The values appear in the API and in the keys of incidents.

    A new code needs a row in `docs/operations/troubleshooting.md`.
    """

    topic: str
    """The section of the manual that helps with the alarm, as `PAGE#ANCHOR`."""

    def __new__(cls, value: str, topic: str = "") -> Self:
        code = str.__new__(cls, value)
        code._value_, code.topic = value, topic
        return code

    # Nodes and clocks
    NO_LEADER = "no_leader", f"{_HELP}#there-is-no-leader"
    NODE_UNREACHABLE = "node_unreachable", "operations/recovery#node-failures"
    PEERS_NOT_REACHED = "peers_not_reached", "operations/recovery#replace-a-lost-disk"
    NODE_REJOINING = "node_rejoining", f"{_HELP}#nodes-and-clocks"
    UNKNOWN_PEER = "unknown_peer", f"{_HELP}#nodes-and-clocks"
    NODE_JOINING = "node_joining", "operations/membership#add-a-node"
    NODE_EXCLUDED = "node_excluded", "operations/membership#refused-nodes"
    FOREIGN_NODE = "foreign_node", "operations/membership#refused-nodes"
    DUPLICATE_NODE_ID = "duplicate_node_id", "operations/membership#refused-nodes"
    COMMITS_STALLED = "commits_stalled", f"{_HELP}#nodes-and-clocks"
    NODE_STALLED = "node_stalled", f"{_HELP}#nodes-and-clocks"
    NODE_STOPPED = "node_stopped", f"{_HELP}#nodes-and-clocks"
    NODE_OUTDATED = "node_outdated", "operations/membership#refused-nodes"
    NODE_HELD = "node_held", f"{_HELP}#nodes-and-clocks"
    CLOCK_SKEW = "clock_skew", "operations/recovery#clock-skew"
    LOG_TIME_AHEAD = "log_time_ahead", f"{_HELP}#nodes-and-clocks"
    CLOCK_JUMPED = "clock_jumped", f"{_HELP}#nodes-and-clocks"
    TASK_FAILED = "task_failed", "monitoring/health-checks#background-tasks"
    TASK_ITEMS_FAILING = "task_items_failing", "monitoring/health-checks#background-tasks"
    FEATURE_FAILED = "feature_failed", f"{_HELP}#nodes-and-clocks"
    RESTART_NEEDED = "restart_needed", f"{_HELP}#nodes-and-clocks"
    SETTINGS_DIFFER = "settings_differ", f"{_HELP}#nodes-and-clocks"
    # Disks and history
    DISK_FAILED = "disk_failed", "operations/recovery#disk-failures"
    DISK_ALMOST_FULL = "disk_almost_full", f"{_HELP}#disks-and-history"
    RESULTS_FILLING_DISK = "results_filling_disk", f"{_HELP}#disks-and-history"
    LOGS_HELD = "logs_held", f"{_HELP}#disks-and-history"
    LOGS_DROPPED = "logs_dropped", f"{_HELP}#disks-and-history"
    DISK_HUNG = "disk_hung", "operations/recovery#disk-failures"
    DISK_SLOW = "disk_slow", "operations/recovery#disk-failures"
    SNAPSHOT_FAILED = "snapshot_failed", f"{_HELP}#the-disk-is-full"
    FILE_QUARANTINED = "file_quarantined", "operations/recovery#damaged-files"
    HISTORY_WRITES_FAILING = "history_writes_failing", "operations/recovery#disk-failures"
    HISTORY_UNAVAILABLE = "history_unavailable", f"{_HELP}#disks-and-history"
    HISTORY_INCOMPLETE = "history_incomplete", f"{_HELP}#disks-and-history"
    HISTORY_LOST = "history_lost", f"{_HELP}#disks-and-history"
    RETENTION_BLOCKED = "retention_blocked", f"{_HELP}#disks-and-history"
    BACKUP_FAILING = "backup_failing", f"{_HELP}#disks-and-history"
    BACKUPS_LOST = "backups_lost", f"{_HELP}#disks-and-history"
    RECOVERY_KEY_MISSING = "recovery_key_missing", "operations/backup-and-restore#the-recovery-key"
    COLD_STORAGE_FAILING = "cold_storage_failing", f"{_HELP}#disks-and-history"
    # Jobs and workers
    LONG_WAIT = "long_wait", f"{_HELP}#a-run-is-stuck"
    WORKER_MISSING = "worker_missing", f"{_HELP}#jobs-and-workers"
    WORKER_LOST = "worker_lost", f"{_HELP}#jobs-and-workers"
    WORKER_SILENT = "worker_silent", f"{_HELP}#jobs-and-workers"
    CRON_RUNNING = "cron_running", f"{_HELP}#jobs-and-workers"
    CRONTAB_PROBLEM = "crontab_problem", f"{_HELP}#jobs-and-workers"
    CRONTAB_LINE_HELD = "crontab_line_held", f"{_HELP}#jobs-and-workers"
    CRONTAB_CHANGED = "crontab_changed", f"{_HELP}#jobs-and-workers"
    CRONTABS_NOT_WATCHED = "crontabs_not_watched", f"{_HELP}#jobs-and-workers"
    JOB_NOT_SCHEDULED = "job_not_scheduled", f"{_HELP}#jobs-and-workers"
    JOB_BEHAVIOR_CHANGED = "job_behavior_changed", f"{_HELP}#jobs-and-workers"
    CALENDAR_EXPIRING = "calendar_expiring", f"{_HELP}#jobs-and-workers"
    LIMIT_REACHED = "limit_reached", f"{_HELP}#jobs-and-workers"
    EXPERIMENT_FAILED = "experiment_failed", f"{_HELP}#jobs-and-workers"
    FAULT_INJECTED = "fault_injected", f"{_HELP}#jobs-and-workers"
    # Security
    ENCRYPTION_KEY_MISSING = (
        "encryption_key_missing",
        "operations/backup-and-restore#missing-encryption-key",
    )
    CERTIFICATE_EXPIRING = "certificate_expiring", f"{_HELP}#security"
    RESOURCES_SUSPENDED = "resources_suspended", f"{_HELP}#security"
    AUDIT_LOG_ALTERED = "audit_log_altered", "security/audit-log#resolve-an-alarm"
    # Integrations
    TRIGGER_SOURCE_FAILING = "trigger_source_failing", f"{_HELP}#integrations"
    TRIGGER_LOST_EVENT = "trigger_lost_event", f"{_HELP}#integrations"
    TRIGGER_SILENT = "trigger_silent", f"{_HELP}#integrations"
    SUBSCRIPTION_FAILING = "subscription_failing", f"{_HELP}#integrations"
    EVENTS_ABANDONED = "events_abandoned", f"{_HELP}#integrations"
    CHANNEL_FAILING = "channel_failing", f"{_HELP}#integrations"
    GIT_SYNC_FAILING = "git_sync_failing", f"{_HELP}#integrations"
    GIT_SYNC_NEEDS_APPROVAL = "git_sync_needs_approval", f"{_HELP}#integrations"
    PULL_REQUEST_PLANS_FAILING = "pull_request_plans_failing", f"{_HELP}#integrations"
    TRACES_LOST = "traces_lost", f"{_HELP}#integrations"
    # Regions and fleets
    REGION_AWAY = "region_away", f"{_HELP}#regions-and-fleets"
    REGION_OUTDATED = "region_outdated", f"{_HELP}#regions-and-fleets"
    REGION_SILENT = "region_silent", f"{_HELP}#regions-and-fleets"
    SHARED_RUNS_OVERDUE = "shared_runs_overdue", f"{_HELP}#regions-and-fleets"
    JOBS_MISPLACED = "jobs_misplaced", f"{_HELP}#regions-and-fleets"
    JOBS_STRANDED = "jobs_stranded", f"{_HELP}#regions-and-fleets"
    REGION_NAME_CLASH = "region_name_clash", f"{_HELP}#regions-and-fleets"
    FLEET_CLUSTER_UNREACHABLE = "fleet_cluster_unreachable", f"{_HELP}#regions-and-fleets"
    # Plain text from an extension
    OTHER = "other", f"{_HELP}#alarms"


@dataclass(frozen=True, slots=True)
class Alarm:
    """A problem that needs attention for as long as it lasts.

    Attributes:
        code: an `AlarmCode`, unless the alarm comes from an extension or a newer node.
        message: the problem, and then optionally a colon and its cause or remedy. In a
            notification, the part before the colon is the title.
        subject: the node or resource, if several alarms can have this code at once.
        namespace: if set, the alarm is shown and sent only to those who may read this namespace.
            Every user can read the other alarms.
    """

    code: str
    message: str
    subject: str = ""
    namespace: str = ""

    @property
    def key(self) -> str:
        """The alarm's identity, which is the same on all nodes. Plain text is its own identity."""
        subject = self.message if self.code == AlarmCode.OTHER else self.subject
        return f"alarm:{self.code}:{self.namespace}:{subject}"

    @property
    def text_without_numbers(self) -> str:
        """What identifies the incident of an alarm that is only plain text."""
        return _QUANTITY.sub("", self.message)[:200]

    @property
    def text_key(self) -> str:
        """The key of an incident that is identified by `text_without_numbers`."""
        return f"alarm:{self.text_without_numbers}"

    @property
    def topic(self) -> str:
        """The section of the manual that helps with this alarm."""
        return next((code for code in AlarmCode if code == self.code), AlarmCode.OTHER).topic
