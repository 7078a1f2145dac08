"""Counts the runs that were due during a period of a chaos experiment.

Finished runs are in the history and unfinished ones are in the state. The jobs' schedules reveal
any that are in neither.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from engine.core.clock import rfc3339
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Job
from engine.model.jobs.selectors import matches_name
from engine.model.runs.reason import Reason
from engine.model.trial import Measured
from engine.model.workflows.workflow import workflow_id
from engine.state.view import View
from engine.timing.schedule import Every, Schedule

if TYPE_CHECKING:
    from app.features.chaos.schemas import TrialPoint

EXCLUDED: Final = [Reason.PAUSE.value, Reason.POLICY.value, Reason.OTHER_REGION.value]
"""The reasons of deliberate skips. Every other skip counts against an experiment."""


class OpenRun(NamedTuple):
    """An unfinished run or, without an `id`, fire times not yet started or skipped."""

    job: Job
    scheduled_us: Instant
    id: ExecutionId = ""
    times: int = 1

    def __str__(self) -> str:
        return f"{self.job.name} at {rfc3339(self.scheduled_us)} ({self.id or 'not started'})"


def watched_jobs(view: View, namespace: str, patterns: Sequence[str]) -> list[Job]:
    """Return the jobs that match a pattern, and the workflows with a step that matches."""

    def is_watched(job: Job) -> bool:
        names = (job.name, *(f"{job.name}.{step}" for step in job.spec.steps))
        return any(matches_name(patterns, job.id, name) for name in names)

    return [job for job in view.jobs() if job.namespace == namespace and is_watched(job)]


class DueRuns:
    """The runs of some jobs that were due from `since` on and before `until`.

    A workflow's run counts once, without its steps. Jobs that were deleted or renamed since then
    are included. Backfills are not, because they repeat earlier scheduled times.
    """

    def __init__(
        self,
        view: View,
        history: Readable,
        namespace: str,
        patterns: Sequence[str],
        since: Instant,
        until: Instant,
    ):
        self._view = view
        self._history = history
        self._namespace = namespace
        self._since = since
        self._until = until
        self._jobs = {job.id: job for job in watched_jobs(view, namespace, patterns)}
        parameters = {"namespace": namespace, "since": since, "until": until}
        recorded = fetch_all(history, sql("trial_jobs"), parameters)
        former = {workflow_id(key) for key, name in recorded if matches_name(patterns, key, name)}
        self._ids = [*former | self._jobs.keys()]
        self._jobs |= {key: job for key in former if (job := view.job(key))}

    def open(self) -> list[OpenRun]:
        """Return the due runs that have no outcome yet, oldest first."""
        open_runs = []
        for job in self._jobs.values():
            # In this order, so that a time that is decided meanwhile is found as a run.
            next_us = self._view.next_us(job.id)
            open_runs += [
                OpenRun(job, run.scheduled_us, run.id)
                for run in self._view.open_executions(job.id)
                if self._since <= run.scheduled_us < self._until and not run.is_repeat
            ]
            if next_us is not None and next_us < self._until:
                open_runs += self._undecided_runs(job, next_us)
        return sorted(open_runs, key=lambda run: run.scheduled_us)

    def _undecided_runs(self, job: Job, next_us: Instant) -> list[OpenRun]:
        schedule = self._view.fires(job)
        first = next_us if next_us >= self._since else schedule.next_after(self._since - 1)
        if first is None or first >= self._until:
            return []
        return [OpenRun(job, first, times=1 + schedule.count(first, self._until - 1))]

    def count(self, open_runs: Sequence[OpenRun], *, is_complete: bool = False) -> Measured:
        """Count the due runs by their outcome.

        Args:
            open_runs: the result of `open`.
            is_complete: whether the history has every entry that was applied when `open` returned,
                so that a scheduled time that it lacks has no record at all.
        """
        parameters = {"jobs": self._ids, "since": self._since, "until": self._until}
        parameters |= {"excluded": EXCLUDED, "open": [run.id for run in open_runs]}
        rows = fetch_all(self._history, sql("trial_runs"), parameters)
        outcomes: Counter[str] = Counter()
        recorded_counts: Counter[JobId] = Counter()
        for job_id, outcome, is_scheduled, first, last, fires, retried, _ in rows:
            within = fires if first is None else self._count_within(job_id, first, last, fires)
            outcomes.update({outcome: within, "retried": retried})
            recorded_counts[job_id] += within if is_scheduled else 0
        for run in open_runs:
            recorded_counts[run.job.id] += run.times
        return Measured(
            runs=outcomes["succeeded"] + outcomes["failed"],
            failed=outcomes["failed"],
            missed=outcomes["missed"],
            again=outcomes["retried"],
            late_us=rows[0][-1] if rows else 0,
            skipped=outcomes["skipped"],
            unrecorded=self._count_unrecorded(recorded_counts) if is_complete else 0,
            open=sum(run.times for run in open_runs),
            excluded=outcomes["excluded"],
        )

    def _count_within(self, job_id: JobId, first: Instant, last: Instant, fires: int) -> int:
        """Return how many of a range of skipped fire times fall within the experiment period."""
        job = self._jobs.get(job_id)
        schedule: Schedule | None = self._view.fires(job) if job else None
        if schedule is None or schedule.count(first - 1, last) != fires:
            # The schedule of that time is gone, so assume even spacing.
            period_us = max(1, (last - first) // max(1, fires - 1))
            schedule = Every(period_us, first % period_us)
        return schedule.count(max(first, self._since) - 1, min(last, self._until - 1))

    def _count_unrecorded(self, recorded_counts: Counter[JobId]) -> int:
        """Return how many of the jobs' fire times during a chaos experiment have no record.

        Jobs are left out if their current schedule does not show when they were due: the job or its
        calendar has changed, or it is a heartbeat, whose times follow its pings.
        """
        parameters = {"namespace": self._namespace, "since": self._since}
        changed = {
            row[0] for row in fetch_all(self._history, sql("trial_changed_jobs"), parameters)
        }
        calendars = {
            calendar.name
            for calendar in self._view.calendars()
            if calendar.updated_at >= self._since
        }
        return sum(
            max(
                0,
                self._view.fires(job).count(self._since - 1, self._until - 1)
                - recorded_counts[job.id],
            )
            for job in self._jobs.values()
            if job.enabled
            and not (job.id in changed or job.spec.calendar in calendars or job.spec.runs_elsewhere)
        )

    def points(self, step_us: int) -> list[TrialPoint]:
        """Return a time series of finished run counts, omitting intervals without runs."""
        parameters = {"jobs": self._ids, "since": self._since, "until": self._until}
        parameters |= {"excluded": EXCLUDED, "step": step_us}
        rows = fetch_all(self._history, sql("trial_points"), parameters)
        return [
            {
                "time": rfc3339(at_us),
                "runs": runs,
                "failed": failed,
                "missed": missed,
                "skipped": skipped,
                "late_ms": late_us / 1000,
            }
            for at_us, runs, failed, missed, skipped, late_us in rows
        ]
