"""A failed attempt to export as a span."""

from __future__ import annotations

from app.features.tracing.buffer import TraceRecord
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Execution, Status, Trigger
from tests.kit.jobs import known, spec


def failed_attempt(number: int = 1) -> TraceRecord:
    execution = Execution(
        id=f"exe_{number}",
        job_id="job_a",
        job_version=1,
        trigger=Trigger.SCHEDULE,
        scheduled_us=1_000,
        status=Status.RUNNING,
        attempt_started_us=2_000,
    )
    result = AttemptResult(
        execution_id=execution.id,
        attempt=1,
        outcome=AttemptOutcome.FAILED,
        started_us=3_000,
        finished_us=4_000,
        error="HTTP 500",
        status_code=500,
    )
    return TraceRecord(known("job_a", spec()), execution, result, None)
