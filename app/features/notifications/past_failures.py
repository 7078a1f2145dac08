"""Rebuilds the events of failed and missed runs from the history, for use in alerts."""

from __future__ import annotations

import orjson

from app.features.notifications.alerts import recorded_job
from engine.history.queries.recent_failures import PastFailure
from engine.model.jobs.success_condition import FALSE_CONDITION
from engine.model.runs.execution import (
    EXTERNAL_EPOCH,
    AttemptOutcome,
    AttemptResult,
    Execution,
    Status,
    Trigger,
)
from engine.model.runs.reason import Reason
from engine.model.runs.report import AttemptReport
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.view import View


def failure_event(view: View, failure: PastFailure) -> ExecutionEnded | FiresSkipped | None:
    """Rebuild the event for a past failure, using the job's current definition if there is one."""
    job = view.job(failure.job_id) or recorded_job(
        failure.job_id, failure.name, orjson.loads(failure.tags)
    )
    if failure.trigger == Trigger.WORKFLOW and not job.enabled:
        return None  # whether a user watched a step of a disabled job is no longer known
    fire_us, ended_us = failure.scheduled_us, failure.recorded_us
    if failure.status == Status.SKIPPED and failure.trigger == Trigger.SCHEDULE:
        return FiresSkipped(
            id=failure.execution_id,
            job=job,
            first_us=fire_us,
            last_us=fire_us,
            fires=1,
            next_us=view.next_us(job.id),
            experiment=failure.experiment,
            reason=failure.reason,
            reason_code=Reason(failure.reason_code),
        )
    run = Execution(
        id=failure.execution_id,
        job_id=job.id,
        job_version=job.version,
        trigger=Trigger(failure.trigger),
        scheduled_us=fire_us,
        status=Status.RUNNING,
        attempt_started_us=ended_us if failure.error else 0,
        epoch=EXTERNAL_EPOCH if job.spec.runs_elsewhere else 0,
    )
    if failure.experiment:
        run = run.with_exposure(failure.experiment, fails_attempt=True)
    result = AttemptResult(
        execution_id=run.id,
        attempt=run.attempt,
        outcome=AttemptOutcome.FAILED,
        started_us=ended_us,
        finished_us=ended_us,
        status_code=failure.status_code,
        error=failure.error,
        is_definite=failure.error.startswith(FALSE_CONDITION),
        report=AttemptReport(cause_line=failure.cause_line),
    )
    return ExecutionEnded(
        execution=run,
        job=job,
        status=Status(failure.status),
        reason=failure.reason,
        reason_code=Reason(failure.reason_code) if failure.reason_code else None,
        completed_us=ended_us,
        result=result if failure.error else None,
    )
