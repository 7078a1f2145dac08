"""EventBridge operations that create, get, list, update and delete schedules."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator
from itertools import islice
from typing import Any, Final

from starlette.concurrency import run_in_threadpool

from app.api.paging import decode_cursor, encode_cursor
from app.api.problems import Refusal
from app.features.eventbridge.operations.groups import find_group
from app.features.eventbridge.operations.jobs import (
    ScheduleDelivery,
    as_job,
    delivery_of,
    schedule_details,
    summary,
)
from app.features.eventbridge.operations.operations import AwsCall, AwsDocument, operation
from app.features.eventbridge.operations.shapes import OneSchedule, Schedule, Schedules
from engine.model.jobs.job import Job
from engine.model.jobs.job_document import job_document
from engine.model.targets.aws import arn_of, aws_name
from engine.state.view import View

_CHRONOS_ONLY_FIELDS: Final = (
    *("semaphores", "on_full", "calendar", "on_closed", "inputs", "success_condition"),
    *("dependencies", "region_config", "anomaly_sensitivity", "pause_after_failures", "metrics"),
    *("mail_output", "schedule_seed"),
)
"""Job fields that AWS clients cannot send, and that an update therefore preserves."""


def _find(call: AwsCall, name: str, group: str) -> tuple[Job, ScheduleDelivery]:
    """Return the job and delivery settings of the schedule with the given name.

    Raises:
        Refusal: NOT_FOUND if the schedule does not exist.
    """
    job = call.services.view.job(f"{group}/{name}")
    sends = delivery_of(job) if job is not None else None
    if job is None or sends is None:
        raise Refusal("NOT_FOUND", f"Schedule {aws_name(name)} does not exist.")
    return job, sends


def _arn_response(schedule: Schedule) -> AwsDocument:
    return {"ScheduleArn": arn_of(schedule.target.arn).schedule(schedule.group_name, schedule.name)}


@operation("POST", "/schedules/{Name}", Schedule)
async def create_schedule(call: AwsCall, asked: Schedule) -> AwsDocument:
    """Create an EventBridge schedule in an existing group."""
    find_group(call, asked.group_name)
    document = as_job(asked, call.services.config.server.eventbridge, {})
    await call.services.gate.jobs.create([document], actor=call.actor, request_id=call.key)
    return _arn_response(asked)


@operation("GET", "/schedules/{Name}", OneSchedule)
async def get_schedule(call: AwsCall, asked: OneSchedule) -> AwsDocument:
    """Return an EventBridge schedule."""
    return schedule_details(*_find(call, asked.name, asked.group_name))


@operation("PUT", "/schedules/{Name}", Schedule)
async def update_schedule(call: AwsCall, asked: Schedule) -> AwsDocument:
    """Replace an EventBridge schedule. Omitted fields are reset to their defaults."""
    job, _ = _find(call, asked.name, asked.group_name)
    stored = job_document(job)
    document = {name: value for name, value in stored.items() if name in _CHRONOS_ONLY_FIELDS}
    document |= as_job(asked, call.services.config.server.eventbridge, job.spec.tags)
    job_writer = call.services.gate.jobs
    await job_writer.update(job.id, document, actor=call.actor, request_id=call.key)
    return _arn_response(asked)


@operation("DELETE", "/schedules/{Name}", OneSchedule)
async def delete_schedule(call: AwsCall, asked: OneSchedule) -> AwsDocument:
    """Delete an EventBridge schedule."""
    if call.services.gate.proposer.earlier_result(call.key) is None:
        job, _ = _find(call, asked.name, asked.group_name)
        await call.services.gate.jobs.delete(job.id, actor=call.actor, request_id=call.key)
    return {}


@operation("GET", "/schedules", Schedules)
async def list_schedules(call: AwsCall, asked: Schedules) -> AwsDocument:
    """List schedules, ordered by group and name."""
    if asked.group_name is not None:
        find_group(call, asked.group_name)
    # Run off the event loop, because there may be 100,000 jobs to scan.
    return await run_in_threadpool(_page, call.services.view, asked)


def _page(view: View, query: Schedules) -> AwsDocument:
    matches = list(islice(_matching_schedules(view, query), query.max_results + 1))
    page = matches[: query.max_results]
    response: dict[str, Any] = {"Schedules": [summary(*entry) for entry in page]}
    if len(matches) > len(page):
        last, _ = page[-1]
        response["NextToken"] = encode_cursor(last.namespace, last.name)
    return response


def _matching_schedules(view: View, query: Schedules) -> Iterator[tuple[Job, ScheduleDelivery]]:
    """Yield the schedules that match a list request, starting after its page token."""
    jobs, first = view.jobs(), 0
    if query.next_token is not None:
        cursor = decode_cursor(query.next_token, (str, str))
        first = bisect_right(jobs, cursor, key=lambda job: (job.namespace, job.name))
    for job in islice(jobs, first, None):
        if (
            query.group_name in (None, job.namespace)
            and aws_name(job.name).startswith(query.name_prefix)
            and query.state in (None, "ENABLED" if job.enabled else "DISABLED")
            and (sends := delivery_of(job)) is not None
        ):
            yield job, sends
