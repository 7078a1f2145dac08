"""Converts between EventBridge schedules and Chronos jobs.

A schedule with a dead-letter queue becomes a two-step workflow. The second step sends the message
to the queue if the first fails permanently, so the dead letter arrives even across a failover.
Client text is escaped because AWS has neither secret references nor expressions.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from app.api.problems import invalid
from app.features.eventbridge.operations.shapes import Schedule
from engine.core.clock import SECOND_US, rfc3339
from engine.core.durations import parse_duration
from engine.model.credentials.references import escape, unescape
from engine.model.jobs.job import AfterLastRun, Document, Job, JobSpec, RetryPolicy
from engine.model.targets import options_of
from engine.model.targets.aws import Aws, arn_of, aws_name
from engine.timing.aws_rates import normalize_rate
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect

AWS: Final = "aws"
TARGET, DEAD_LETTER = "target", "dead-letter"
_PARAMETERS: Final = {
    "sqs": "SqsParameters",
    "events": "EventBridgeParameters",
    "kinesis": "KinesisParameters",
}
_RETRY_BACKOFF: Final = {"initial_interval": "1s", "max_interval": "15m", "multiplier": 2.0}
"""Backoff between attempts. With it, AWS's 185 retries last longer than a day."""
_AGE_S: Final = 86_400
_WORKFLOW_TIMEOUT: Final = "26h"
"""Timeout that covers attempts starting up to a day after the fire time, plus the dead letter."""
EXPRESSION_TAG: Final = "eventbridge-expression"
"""The job tag that holds the client's schedule expression, if it had to be normalized."""


class ScheduleDelivery(NamedTuple):
    """How an EventBridge schedule delivers: its target, retry policy and dead-letter queue."""

    options: Aws
    retries: RetryPolicy
    dead_letter: str


def delivery_of(job: Job) -> ScheduleDelivery | None:
    """Return a job's delivery settings, or None if it is not an EventBridge schedule."""
    spec = job.spec
    if spec.dialect is not Dialect.AWS:
        return None
    if spec.protocol == AWS:
        return ScheduleDelivery(_options(spec), spec.retry_policy, "")
    if spec.steps.keys() != {TARGET, DEAD_LETTER}:
        return None
    first, last = spec.steps[TARGET], spec.steps[DEAD_LETTER]
    if not first.protocol == last.protocol == AWS:
        return None
    return ScheduleDelivery(_options(first), first.retry_policy, _options(last).arn)


def _options(spec: JobSpec) -> Aws:
    assert spec.target is not None
    options = options_of(spec.target)
    assert isinstance(options, Aws)
    return options


def as_job(schedule: Schedule, connections: Mapping[str, str], tags: Mapping[str, str]) -> Document:
    """Convert an EventBridge schedule to a job document.

    Args:
        schedule: the schedule as the client sent it.
        connections: connection names, keyed by AWS service or by `region/service`.
        tags: the tags that the job already has.

    Raises:
        InvalidDocument: no connection is configured for the schedule's target.
    """
    target, window = schedule.target, schedule.flexible_time_window.maximum_window_in_minutes
    age = f"{target.retry_policy.maximum_event_age_in_seconds}s"
    service_parameters = (
        target.sqs_parameters | target.event_bridge_parameters | target.kinesis_parameters
    )
    options = {
        "connection": _connection(target.arn, "Target.Arn", connections),
        "arn": target.arn,
        "body": escape(target.input),
        "parameters": {name: escape(value) for name, value in service_parameters.items()},
        "max_age": age,
        "role": escape(target.role_arn),
    }
    retries = {"max_attempts": target.retry_policy.maximum_retry_attempts + 1, **_RETRY_BACKOFF}
    does: Document = {"dispatch": {"type": AWS, AWS: options}, "retry_policy": retries}
    if queue := target.dead_letter_config.arn:
        letter = {
            "connection": _connection(queue, "Target.DeadLetterConfig.Arn", connections),
            "arn": queue,
            "body": options["body"],
            "headers": _dead_letter_attributes(schedule),
        }
        steps = _steps(options, retries, letter)
        does = {"dispatch": {"type": "workflow", "workflow": steps}, "timeout": _WORKFLOW_TIMEOUT}
    # AWS ignores the start and end dates of a one-time schedule.
    bounds = (None, None) if _is_once(schedule) else (schedule.start_date, schedule.end_date)
    starts, ends = (None if date is None else rfc3339(round(date * SECOND_US)) for date in bounds)
    expression = normalize_rate(schedule.schedule_expression)
    job_tags = {key: value for key, value in tags.items() if key != EXPRESSION_TAG}
    if expression != schedule.schedule_expression:
        job_tags[EXPRESSION_TAG] = schedule.schedule_expression
    return {
        "name": schedule.name,
        "namespace": schedule.group_name,
        "description": schedule.description,
        "tags": job_tags,
        "schedule": expression,
        "dialect": str(Dialect.AWS),
        "timezone": schedule.schedule_expression_timezone,
        "dst": str(DstPolicy.SKIP),
        "starts_at": starts,
        "ends_at": ends,
        "window": f"{window or 0}m",
        "window_start": "drawn",
        "concurrency": "allow",
        "missed_run_policy": "execute_all",
        "catch_up_window": age,
        "after_last_run": "delete" if schedule.action_after_completion == "DELETE" else "keep",
        "enabled": schedule.state == "ENABLED",
        **does,
    }


def _client_expression(spec: JobSpec) -> str:
    """Return a job's schedule as the client wrote it, unless it has since been edited."""
    written = spec.tags.get(EXPRESSION_TAG, "")
    return written if normalize_rate(written) == spec.schedule else spec.schedule


def _dead_letter_attributes(schedule: Schedule) -> dict[str, str]:
    """Return the message attributes of a dead letter, using AWS's names."""
    return {
        "ERROR_MESSAGE": f"${{{{ steps.{TARGET}.error }}}}",
        "EXECUTION_ID": "${{ run.id }}",
        "SCHEDULED_TIME": "${{ run.scheduled_time }}",
        "SCHEDULE_ARN": arn_of(schedule.target.arn).schedule(schedule.group_name, schedule.name),
        "TARGET_ARN": schedule.target.arn,
    }


def _steps(options: Document, retries: Document, letter: Document) -> Document:
    return {
        "nodes": {
            TARGET: {"type": AWS, "config": options, "retry_policy": retries},
            DEAD_LETTER: {"type": AWS, "config": letter, "undoes": [], "recovers": True},
        },
        "edges": [f"{TARGET} -> {DEAD_LETTER}: failure"],
    }


def _connection(text: str, field: str, connections: Mapping[str, str]) -> str:
    arn = arn_of(text)
    connection = connections.get(f"{arn.region}/{arn.service}") or connections.get(arn.service)
    if connection is None:
        hint = f"server: {{eventbridge: {{{arn.service}: NAMESPACE/CONNECTION}}}}"
        raise invalid(
            field,
            f"refers to {arn.service}, but this node has no connection configured for that service",
            hint,
        )
    return connection


def _is_once(schedule: Schedule) -> bool:
    return schedule.schedule_expression.strip().startswith("at(")


def summary(job: Job, sends: ScheduleDelivery) -> dict[str, Any]:
    """Return a job as an entry in a `ListSchedules` response."""
    return {
        "Arn": arn_of(sends.options.arn).schedule(job.namespace, job.name),
        "Name": aws_name(job.name),
        "GroupName": aws_name(job.namespace),
        "State": "ENABLED" if job.enabled else "DISABLED",
        "CreationDate": job.created_at / SECOND_US,
        "LastModificationDate": job.updated_at / SECOND_US,
        "Target": {"Arn": sends.options.arn},
    }


def schedule_details(job: Job, sends: ScheduleDelivery) -> dict[str, Any]:
    """Return a job as a full schedule, with every field that `UpdateSchedule` expects back."""
    spec, options = job.spec, sends.options
    age_us = parse_duration(options.max_age) if options.max_age else _AGE_S * SECOND_US
    target = {
        "Arn": options.arn,
        "RoleArn": unescape(options.role),
        "RetryPolicy": {
            "MaximumEventAgeInSeconds": age_us // SECOND_US,
            "MaximumRetryAttempts": sends.retries.max_attempts - 1,
        },
    }
    if options.body:
        target["Input"] = unescape(options.body)
    if options.parameters:
        parameters = {name: unescape(value) for name, value in options.parameters.items()}
        target[_PARAMETERS[arn_of(options.arn).service]] = parameters
    if sends.dead_letter:
        target["DeadLetterConfig"] = {"Arn": sends.dead_letter}
    minutes = spec.window_us // (60 * SECOND_US)
    window = {"Mode": "FLEXIBLE", "MaximumWindowInMinutes": minutes} if minutes else {"Mode": "OFF"}
    bounds = {"StartDate": spec.starts_us, "EndDate": spec.ends_us}
    is_deleted = spec.after_last_run is AfterLastRun.DELETE
    return {
        **summary(job, sends),
        **{name: instant / SECOND_US for name, instant in bounds.items() if instant is not None},
        "Description": spec.description,
        "ScheduleExpression": _client_expression(spec),
        "ScheduleExpressionTimezone": spec.timezone,
        "FlexibleTimeWindow": window,
        "ActionAfterCompletion": "DELETE" if is_deleted else "NONE",
        "Target": target,
    }
