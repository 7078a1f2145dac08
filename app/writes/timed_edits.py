"""Builds the command that edits a job, with what the edit does to its due and next fire times."""

from __future__ import annotations

from msgspec import structs

from app.writes.fire_times import FireTimes
from app.writes.policies import REQUEST_WARNINGS
from engine.model.jobs.job import Job, JobSpec
from engine.state.messages.jobs import UpdateJob


class TimedEdits:
    """Plans edits from the current state. They are refused if a fire time is decided meanwhile."""

    def __init__(self, fires: FireTimes):
        self._fires = fires

    def edit(self, job: Job, spec: JobSpec, enabled: bool, cause: str) -> UpdateJob:
        """Return an edit with its next fire time, and with the due ones that it skips."""
        keeps = spec.has_same_fire_times(job.spec) and enabled
        if enabled and not (keeps and job.enabled):
            self._fires.warn_if_passed(spec)
        by_calendar = self._fires.calendar_version(spec)
        return UpdateJob(
            id=job.id,
            spec=spec,
            enabled=enabled,
            next_us=self._fires.resumed(structs.replace(job, spec=spec)) if enabled else None,
            superseded=None if keeps else self._fires.due(job, cause),
            is_exact=True,
            by_calendar=by_calendar,
        )

    def with_handover(self, command: UpdateJob, job: Job, *, is_move: bool) -> UpdateJob:
        """Make an edit hand over the job's pending fire time, where that keeps or records a day."""
        spec = command.spec
        if command.enabled and (handover := self._fires.calendar_handover(job, spec)):
            self._fires.warn_about_handovers([(job, handover)])
            return structs.replace(command, handover=handover, superseded=None)
        if is_move and not spec.covers:
            return self._as_move(command, job)
        is_being_disabled = job.enabled and not command.enabled
        keeps_dates = (job.spec.timezone, job.spec.covers) == (spec.timezone, spec.covers)
        # Disabling a job loses no day, unless the same edit changes how its days are dated.
        if is_being_disabled and keeps_dates:
            return command
        handover = self._fires.schedule_handover(job, spec, is_move=is_move)
        # A disabled job has no pending fire time, so it starts from the one that the edit computed.
        if handover and not job.enabled:
            handover = structs.replace(handover, next_us=command.next_us)
        if handover is None or is_being_disabled:
            return structs.replace(command, handover=handover)
        return structs.replace(command, handover=handover, superseded=None)

    def derived_edit(self, job: Job, spec: JobSpec, *, is_move: bool) -> UpdateJob:
        """Return the edit that gives a dependent the new name or fire times of its upstream."""
        is_renamed = (spec.depends_on, spec.report) != (job.spec.depends_on, job.spec.report)
        comment = f"an upstream job {'was renamed' if is_renamed else 'has a new schedule'}"
        command = self.edit(job, spec, job.enabled, "an edit of its upstream job")
        command = structs.replace(command, if_version=job.version, comment=comment)
        token = REQUEST_WARNINGS.set(None)  # the caller may not be allowed to see this job
        try:
            return self.with_handover(command, job, is_move=is_move and not is_renamed)
        finally:
            REQUEST_WARNINGS.reset(token)

    def _as_move(self, command: UpdateJob, job: Job) -> UpdateJob:
        """Make an edit move the pending fire time. A trial begins with the period after that."""
        handover = self._fires.handover(job, command.spec)
        if handover is None or command.enabled != job.enabled:
            return command
        if (rule := command.canary) and rule.trial:
            pending_us = handover.pending_us
            handover = structs.replace(handover, next_us=pending_us, past=job.past)
            since_us = max([pending_us or 0, *(span.until_us for span in job.past)])
            trial = structs.replace(rule.trial, since_us=since_us)
            command = structs.replace(command, canary=structs.replace(rule, trial=trial))
        return structs.replace(command, handover=handover, superseded=None)
