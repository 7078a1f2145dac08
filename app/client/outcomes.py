"""Maps other systems' run status words to the five Chronos statuses, without any I/O.

It covers the words of GitHub Actions, GitLab, Jenkins, Azure, Airflow, Prefect, Dagster, Argo,
Kubernetes, Nomad, systemd, Slurm, Databricks, AWS, Google Cloud, Rundeck, Quartz, Spring Batch,
Celery, Control-M, Oracle, Healthchecks and others. Users can add their own.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final
from unicodedata import normalize

SUCCESS: Final = "success"
FAILED: Final = "failed"
SKIPPED: Final = "skipped"
CANCELLED: Final = "cancelled"
UNKNOWN: Final = "unknown"
STATUSES: Final = (SUCCESS, FAILED, SKIPPED, CANCELLED, UNKNOWN)

OVER: Final = frozenset(
    {
        *("complete", "completed", "done", "end", "ended", "exited", "finish", "finished"),
        *("inactive", "terminated", "closed"),
    }
)
"""Status words that only mean that a run has finished.

Another column may give the outcome. If none does, the run counts as successful.
"""

_WORDS: Final[Mapping[str, str]] = {
    SUCCESS: """
        success successful successfully succeeded succ su ok okay pass passed good true yes up fixed
        neutral normal ended_ok finished_ok completed_successfully success_with_warnings
        success_with_info succeeded_with_issues cached""",
    FAILED: """
        failed failure fail fa error errored err errors exception crashed crash bad false no down
        broken unstable timeout timed_out timedout time_out execution_timed_out deadline
        deadline_exceeded backoff_limit_exceeded startup_failure start_failed boot_fail
        node_fail launch_failed infrastructure_fail infrastructure_failure internal_error
        system_error out_of_memory oom oom_killed oom_kill evicted preempted core_dump
        signal exit_code watchdog resources start_limit_hit protocol expired abend abended
        not_ok ended_not_ok unsuccessful partially_succeeded partial partial_success
        success_with_failures succeeded_with_errors completed_with_errors failed_with_retry
        rejected action_required failed_permanently""",
    SKIPPED: """
        skipped skip missed misfired misfire upstream_failed upstream_canceled upstream_cancelled
        not_run not_built excluded omitted noop ignored disabled vetoed declined
        maximum_concurrent_runs_reached exec_condition missed_start_deadline unchanged""",
    CANCELLED: """
        cancelled canceled cancel abort aborted killed kill revoked stopped stop interrupted
        abandoned deleted removed terminated_by_user user_cancelled stale superseded te term
        force_stopped manually_stopped""",
    UNKNOWN: "unknown lost",
}
STATUS_WORDS: Final = {
    **dict.fromkeys(OVER, SUCCESS),
    **{word: status for status, words in _WORDS.items() for word in words.split()},
}

_GOING_ON: Final = """
    running queued pending scheduled waiting in_progress inprogress started starting start
    active activating created requested preparing executing processing retrying retry
    up_for_retry up_for_reschedule deferred restarting blocked paused on_hold manual
    canceling cancelling stopping terminating enqueued not_started submitted suspended
    sending connecting waiting_for_resource waiting_for_retry building new log ign"""
GOING_ON: Final = frozenset(_GOING_ON.split())
"""Status words for a run that has not finished, or for a record that is not a run."""

_NOT_LETTERS: Final = re.compile(r"[\W_]+")
_HUMP: Final = re.compile(r"(?<=[a-z0-9])(?=[A-Z])")
_BY_WHOM: Final = re.compile(r"_by_.*")


def plain(name: str) -> str:
    """Normalize a column name or status word to lower-case snake_case.

    >>> plain("startedAt"), plain("Duration (s)"), plain("TIMED OUT"), plain("成功")
    ('started_at', 'duration_s', 'timed_out', '成功')
    """
    return _joined(_HUMP.sub("_", name))


def _joined(name: str) -> str:
    # Unicode has several forms of one letter, such as é as two characters or a full-width a.
    name = normalize("NFKC", name).lower().strip()
    # some statuses are only a symbol, such as ✓
    return _NOT_LETTERS.sub("_", name).strip("_") or name


def status_of(word: str, own: Mapping[str, str]) -> str | None:
    """Return the run status that a word means, or None if the word is unknown.

    The user's own mapping takes precedence over the built-in one.

    >>> status_of("TimedOut", {}), status_of("CANCELLED by 1000", {}), status_of("UNSTABLE", {})
    ('failed', 'cancelled', 'failed')
    >>> status_of("Yellow", {"yellow": "success"}), status_of("Yellow", {})
    ('success', None)
    """
    for name in (plain(word), _joined(word)):
        status = own.get(name) or STATUS_WORDS.get(name) or STATUS_WORDS.get(_BY_WHOM.sub("", name))
        if status:
            return status
    return None
