"""A schedule as a job, and back.

With a dead-letter queue the job is a workflow of two steps, of which the second sends the message
to the queue if the first one fails for good. So whatever fails over in between, it arrives there.
Text from a client is escaped, because AWS knows neither secret references nor expressions.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from app.api.aws.shapes import Schedule
from app.api.problems import invalid
from engine.core.clock import SECOND_US, rfc3339
from engine.core.durations import parse_duration
from engine.model.job import AfterLastRun, Document, Job, JobSpec, RetryPolicy
from engine.model.references import escape, unescape
from engine.model.targets import options_of
from engine.model.targets.aws import Aws, arn_of
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect

AWS: Final = "aws"
TARGET, DEAD_LETTER = "target", "dead-letter"
_PARAMETERS: Final = {
    "sqs": "SqsParameters",
    "events": "EventBridgeParameters",
    "kinesis": "KinesisParameters",
}
_WAITS: Final = {"initial_interval": "1s", "max_interval": "15m", "multiplier": 2.0}
"""Between attempts: 185 of them take a day and more."""
_AGE_S: Final = 86_400
_ENDS: Final = "26h"
"""When attempts are over that may begin a day after the fire time, and the dead letter is sent."""


class Carried(NamedTuple):
    """What a schedule sends: to whom, how often it tries, and which queue gets the rest."""

    options: Aws
    retries: RetryPolicy
    dead_letter: str


def carried_by(job: Job) -> Carried | None:
    """What the schedule sends that a job is; None where a job is none."""
    spec = job.spec
    if spec.dialect is not Dialect.AWS:
        return None
    if spec.protocol == AWS:
        return Carried(_options(spec), spec.retry_policy, "")
    if spec.steps.keys() != {TARGET, DEAD_LETTER}:
        return None
    first, last = spec.steps[TARGET], spec.steps[DEAD_LETTER]
    if not first.protocol == last.protocol == AWS:
        return None
    return Carried(_options(first), first.retry_policy, _options(last).arn)


def _options(spec: JobSpec) -> Aws:
    assert spec.target is not None
    options = options_of(spec.target)
    assert isinstance(options, Aws)
    return options


def as_job(schedule: Schedule, connections: Mapping[str, str]) -> Document:
    """The document of the job that a schedule is.

    Args:
        schedule: what a client wrote.
        connections: by services of AWS, or `region/service`.

    Raises:
        InvalidDocument: no connection leads to its target.
    """
    target, window = schedule.target, schedule.flexible_time_window.maximum_window_in_minutes
    age = f"{target.retry_policy.maximum_event_age_in_seconds}s"
    own = target.sqs_parameters | target.event_bridge_parameters | target.kinesis_parameters
    options = {
        "connection": _connection(target.arn, "Target.Arn", connections),
        "arn": target.arn,
        "body": escape(target.input),
        "parameters": {name: escape(value) for name, value in own.items()},
        "max_age": age,
        "role": escape(target.role_arn),
    }
    retries = {"max_attempts": target.retry_policy.maximum_retry_attempts + 1, **_WAITS}
    does: Document = {"dispatch": {"type": AWS, AWS: options}, "retry_policy": retries}
    if queue := target.dead_letter_config.arn:
        letter = {
            "connection": _connection(queue, "Target.DeadLetterConfig.Arn", connections),
            "arn": queue,
            "body": options["body"],
            "headers": _about(schedule),
        }
        steps = _steps(options, retries, letter)
        does = {"dispatch": {"type": "workflow", "workflow": steps}, "timeout": _ENDS}
    # AWS ignores both where a schedule fires once.
    bounds = (None, None) if _is_once(schedule) else (schedule.start_date, schedule.end_date)
    starts, ends = (None if at is None else rfc3339(round(at * SECOND_US)) for at in bounds)
    return {
        "name": schedule.name,
        "namespace": schedule.group_name,
        "description": schedule.description,
        "schedule": schedule.schedule_expression,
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


def _about(schedule: Schedule) -> dict[str, str]:
    """What a dead letter says beside its message, by AWS's names."""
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
            DEAD_LETTER: {"type": AWS, "config": letter},
        },
        "edges": [f"{TARGET} -> {DEAD_LETTER}: failure"],
    }


def _connection(text: str, field: str, connections: Mapping[str, str]) -> str:
    arn = arn_of(text)
    found = connections.get(f"{arn.region}/{arn.service}") or connections.get(arn.service)
    if found is None:
        hint = f"server: {{eventbridge: {{{arn.service}: NAMESPACE/CONNECTION}}}}"
        raise invalid(field, f"is of {arn.service}, for which the node names no connection", hint)
    return found


def _is_once(schedule: Schedule) -> bool:
    return schedule.schedule_expression.strip().startswith("at(")


def summary(job: Job, sends: Carried) -> dict[str, Any]:
    """A schedule as lists show it."""
    return {
        "Arn": arn_of(sends.options.arn).schedule(job.namespace, job.name),
        "Name": job.name,
        "GroupName": job.namespace,
        "State": "ENABLED" if job.enabled else "DISABLED",
        "CreationDate": job.created_at / SECOND_US,
        "LastModificationDate": job.updated_at / SECOND_US,
        "Target": {"Arn": sends.options.arn},
    }


def whole(job: Job, sends: Carried) -> dict[str, Any]:
    """A schedule with all that `UpdateSchedule` wants to be told again."""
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
        **{name: at / SECOND_US for name, at in bounds.items() if at is not None},
        "Description": spec.description,
        "ScheduleExpression": spec.schedule,
        "ScheduleExpressionTimezone": spec.timezone,
        "FlexibleTimeWindow": window,
        "ActionAfterCompletion": "DELETE" if is_deleted else "NONE",
        "Target": target,
    }
