"""Imports Amazon EventBridge schedules as jobs that call the same AWS targets."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime
from functools import partial
from typing import Final

from app.features.imports.importers.aws import UnsupportedTarget, convert_aws_target
from app.features.imports.importers.delays import window_of
from app.features.imports.importers.documents import documents_of
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import (
    Importer,
    ImportOptions,
    SourceJob,
    convert_or_refuse,
    importers,
    refused_job,
)
from app.features.imports.importers.source_fields import SourceFields
from engine.core.clock import MINUTE_US, from_datetime, rfc3339
from engine.model.jobs.job import Document
from engine.timing.aws_rates import normalize_rate
from engine.timing.cron import DstPolicy
from engine.timing.dialects import Dialect
from engine.timing.parse import Timing

_TEXT_FIELDS: Final = (
    *("Name", "GroupName", "Id", "Description", "Input"),
    *("MessageGroupId", "PartitionKey", "DetailType", "Source"),
)
_DEFAULT_RETRIES: Final = 185
"""EventBridge's default number of retries."""
_ATTEMPTS_MAX: Final = 100
_RETRIES_REMARK: Final = (
    f"EventBridge's default of {_DEFAULT_RETRIES} retries becomes {_ATTEMPTS_MAX} "
    "attempts, after which the run is listed on the Work page"
)
_STATES: Final = {
    "ENABLED": True,
    "ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS": True,
    "DISABLED": False,
}
_EXPORTS: Final = (
    "aws scheduler list-schedules --query 'Schedules[].[GroupName,Name]' --output text | "
    'while read -r group name; do aws scheduler get-schedule --group-name "$group" '
    '--name "$name"; done > schedules.json',
    "aws events list-rules --query 'Rules[?ScheduleExpression].[Name]' --output text | "
    'while read -r rule; do echo "{\\"Rule\\": $(aws events describe-rule --name "$rule"),"; '
    'aws events list-targets-by-rule --rule "$rule" | tail -n +2; done > rules.json',
)


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    for document in documents_of(files, options.encoding, _TEXT_FIELDS):
        if not isinstance(document, dict):
            continue
        if isinstance(document.get("Rule"), dict):
            name = f"rules/{document['Rule'].get('Name')}"
            yield from convert_or_refuse(name, partial(_convert_rule, name, document))
            continue
        for schedule in document.get("Schedules") or document.get("Rules") or [document]:
            if isinstance(schedule, dict) and "Name" in schedule:
                name = f"{schedule.get('GroupName') or 'default'}/{schedule['Name']}"
                yield from convert_or_refuse(name, partial(_convert_schedule, name, schedule))


def _convert_rule(name: str, document: Document) -> Iterator[SourceJob]:
    """Yield one job for each target of a scheduled EventBridge rule. Rules use UTC."""
    targets = document.get("Targets") or []
    if not targets:
        expression = str(document["Rule"].get("ScheduleExpression") or "")
        hint = "if it should have some, export it again; otherwise no action is needed"
        yield refused_job(name, "has no targets, so it does nothing", hint, expression)
    for index, target in enumerate(targets):
        job_name = name + (f"/{target.get('Id')}" if len(targets) > 1 else "")
        convert = partial(_convert_rule_target, job_name, document, index)
        yield from convert_or_refuse(job_name, convert)


def _convert_rule_target(name: str, document: Document, index: int) -> SourceJob:
    export = SourceFields(document)
    rule = export.section("Rule")
    target = SourceFields(export.whole("Targets")[index], f"Targets[{index}]")
    target.ignore("Id", because="it only names the target")
    rule.accept("EventBusName", "default")
    rule.ignore("CreatedBy", "ManagedBy", because="they only name the rule's owner")
    rule.ignore("RoleArn", because="the connection provides the credentials")
    return _convert(name, rule, target, (export, target), rule=rule)


def _convert_schedule(name: str, document: Document) -> SourceJob:
    schedule = SourceFields(document)
    schedule.ignore("GroupName", because="it is part of the item's name")
    schedule.ignore("CreationDate", "LastModificationDate", because="AWS only reports them")
    schedule.ignore("ResponseMetadata", because="boto3 adds it to every response")
    schedule.ignore("KmsKeyArn", because="it only encrypts the schedule where AWS stores it")
    schedule.accept("ActionAfterCompletion", "NONE", "DELETE")  # neither changes a run
    return _convert(name, schedule, schedule.section("Target"), (schedule,))


def _convert(
    name: str,
    schedule: SourceFields,
    target: SourceFields,
    sources: tuple[SourceFields, ...],
    rule: SourceFields | None = None,
) -> SourceJob:
    """Convert a schedule, or one target of a rule, which has the same fields for its timing."""
    expression = str(schedule.get("ScheduleExpression") or "")
    if not expression or len(target) < 2:  # list-schedules shows only the target's ARN
        return refused_job(
            name, "has no schedule or no target in this file", _EXPORTS[0], expression
        )
    try:
        call = convert_aws_target(target, rule)
    except UnsupportedTarget as error:
        return refused_job(name, str(error), error.hint, expression)
    timing = Timing(
        text=normalize_rate(expression),
        timezone=schedule.get("ScheduleExpressionTimezone") or "UTC",
        dialect=Dialect.AWS,
        dst=DstPolicy.SKIP,
    )
    retries = int(target.section("RetryPolicy").get("MaximumRetryAttempts", _DEFAULT_RETRIES))
    schedule.ignore("Name", "Arn", because="they identify the item")
    document: Document = {
        "name": name.partition("/")[2],
        "description": str(schedule.get("Description") or f"EventBridge {name}"),
        "schedule": timing.text,
        "timezone": timing.timezone,
        "dialect": str(timing.dialect),
        "dst": str(timing.dst),
        **call.job_fields,
        "concurrency": "allow",
        "missed_run_policy": "execute_one",
        "retry_policy": {"max_attempts": min(retries + 1, _ATTEMPTS_MAX), "max_interval": "15m"},
    }
    differs = [*call.differs]
    if retries >= _ATTEMPTS_MAX and retries != _DEFAULT_RETRIES:
        differs.append(f"retries {_ATTEMPTS_MAX - 1} times, whereas the original retries {retries}")
    for field, key in (("starts_at", "StartDate"), ("ends_at", "EndDate")):
        if schedule.get(key):
            document[field] = _to_rfc3339(schedule[key])
    if timing.text.startswith("rate("):
        start = "its StartDate" if schedule.get("StartDate") else "when the schedule was created"
        differs.append(
            f"runs {timing.text} at fixed times, whereas EventBridge counts from {start}"
        )
    flexible = schedule.section("FlexibleTimeWindow")
    flexible.accept("Mode", "OFF", "FLEXIBLE")
    if minutes := flexible.get("MaximumWindowInMinutes"):
        window = window_of(timing, int(minutes) * MINUTE_US)
        document["window"] = window.window
        differs += window.differs
    state = str(schedule.get("State") or "ENABLED")
    if state not in _STATES:
        differs.append(f"is disabled, because its state {state[:60]!r} is unknown")
    return SourceJob(
        name=name,
        schedule=expression,
        document=document,
        differs=tuple(differs),
        sources=sources,
        notes=call.notes,
        remarks=(_RETRIES_REMARK,) if retries == _DEFAULT_RETRIES else (),
        is_off=not _STATES.get(state),
        connection=call.connection,
        connect=call.connect,
    )


def _to_rfc3339(written: object) -> str | None:
    """Convert a date from the AWS CLI (ISO 8601) or API (Unix time) to RFC 3339."""
    if isinstance(written, int | float):
        return rfc3339(int(written * 1_000_000))
    return rfc3339(from_datetime(datetime.fromisoformat(str(written))))


importers.register("eventbridge")(
    Importer(
        title="Amazon EventBridge",
        things="schedules",
        export=_EXPORTS,
        read=_read,
        remarks=(
            "EventBridge may start at any time within the minute, whereas a job starts on time",
        ),
    )
)
