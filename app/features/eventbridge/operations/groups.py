"""EventBridge schedule groups, stored as `namespace` resources whose labels are the tags."""

from __future__ import annotations

from typing import Any, Final

from app.api.paging import page_of
from app.api.problems import Refusal, invalid
from app.features.eventbridge.operations.jobs import delivery_of
from app.features.eventbridge.operations.operations import AwsCall, AwsDocument, operation
from app.features.eventbridge.operations.shapes import (
    Group,
    OneGroup,
    Page,
    Tagged,
    Tagging,
    Untagging,
)
from engine.core.clock import SECOND_US
from engine.core.ids import sub_request_id
from engine.model.jobs.job_references import deletion_order
from engine.model.kinds import KINDS
from engine.model.resource import NAMESPACE, Resource, as_written, key_of
from engine.model.targets.aws import aws_name

DEFAULT: Final = "default"
_KIND: Final = KINDS[NAMESPACE]
_IMPLICIT_DEFAULT_GROUP: Final = Resource(kind=NAMESPACE, namespace="", name=DEFAULT, body={})
"""The default schedule group, which exists without having been created."""


def find_group(call: AwsCall, name: str) -> Resource:
    """Return the schedule group with the given name.

    Raises:
        Refusal: NOT_FOUND if the group does not exist.
    """
    group = call.services.view.resource(key_of(NAMESPACE, "", name))
    if group is None and name == DEFAULT:
        return _IMPLICIT_DEFAULT_GROUP
    if group is None:
        raise Refusal("NOT_FOUND", f"Schedule group {aws_name(name)} does not exist.")
    return group


def _arn(call: AwsCall, name: str) -> str:
    return f"arn:aws:scheduler:{call.region}:000000000000:schedule-group/{aws_name(name)}"


def _group_document(call: AwsCall, group: Resource) -> dict[str, Any]:
    dates = {"CreationDate": group.created_us, "LastModificationDate": group.updated_us}
    return {
        "Arn": _arn(call, group.name),
        "Name": aws_name(group.name),
        "State": "ACTIVE",
        **{name: instant / SECOND_US for name, instant in dates.items() if instant},
    }


@operation("POST", "/schedule-groups/{Name}", Group)
async def create_schedule_group(call: AwsCall, asked: Group) -> AwsDocument:
    """Create a schedule group as a `namespace` resource."""
    labels = {tag.key: tag.value for tag in asked.tags}
    await _save(call, {"name": asked.name, "labels": labels}, if_version=0)
    return {"ScheduleGroupArn": _arn(call, asked.name)}


@operation("GET", "/schedule-groups/{Name}", OneGroup)
async def get_schedule_group(call: AwsCall, asked: OneGroup) -> AwsDocument:
    """Return a schedule group."""
    return _group_document(call, find_group(call, asked.name))


@operation("GET", "/schedule-groups", Page)
async def list_schedule_groups(call: AwsCall, asked: Page) -> AwsDocument:
    """List schedule groups, ordered by name."""
    groups = {DEFAULT: _IMPLICIT_DEFAULT_GROUP} | {
        group.name: group for group in call.services.view.resources(NAMESPACE)
    }
    matching = [
        group for name, group in groups.items() if aws_name(name).startswith(asked.name_prefix)
    ]
    page, cursor = page_of(
        matching, lambda group: (group.name,), asked.max_results, asked.next_token
    )
    next_token = {"NextToken": cursor} if cursor else {}
    return {"ScheduleGroups": [_group_document(call, group) for group in page], **next_token}


@operation("DELETE", "/schedule-groups/{Name}", OneGroup)
async def delete_schedule_group(call: AwsCall, asked: OneGroup) -> AwsDocument:
    """Delete a schedule group and its schedules, unless it contains other kinds of jobs."""
    if asked.name == DEFAULT:
        raise invalid(
            "Name", "is the default group, which cannot be deleted", "delete its schedules instead"
        )
    services = call.services
    if services.gate.proposer.earlier_result(call.key) is not None:
        return {}
    group = find_group(call, asked.name)
    jobs = [job for job in services.view.jobs() if job.namespace == asked.name]
    if other_jobs := [job.name for job in jobs if delivery_of(job) is None]:
        reason = f"{asked.name} contains jobs that are not schedules, such as {other_jobs[0]}"
        raise Refusal("CONFLICT", f"{reason}: delete or move them first")
    for number, job in enumerate(deletion_order(jobs), 1):
        key = sub_request_id(call.key, number)
        await services.gate.jobs.delete(job.id, actor=call.actor, request_id=key)
    await services.gate.resources.delete(group, actor=call.actor, request_id=call.key)
    return {}


@operation("GET", "/tags/{ResourceArn:path}", Tagged)
async def list_tags_for_resource(call: AwsCall, asked: Tagged) -> AwsDocument:
    """List a schedule group's tags, which are the labels of its namespace."""
    labels = find_group(call, asked.resource_arn).body.get("labels", {})
    return {"Tags": [{"Key": key, "Value": value} for key, value in labels.items()]}


@operation("POST", "/tags/{ResourceArn:path}", Tagging)
async def tag_resource(call: AwsCall, asked: Tagging) -> AwsDocument:
    """Add or update tags on a schedule group."""
    group = find_group(call, asked.resource_arn)
    labels = group.body.get("labels", {}) | {tag.key: tag.value for tag in asked.tags}
    return await _set_labels(call, group, labels)


@operation("DELETE", "/tags/{ResourceArn:path}", Untagging)
async def untag_resource(call: AwsCall, asked: Untagging) -> AwsDocument:
    """Remove tags from a schedule group."""
    group = find_group(call, asked.resource_arn)
    remaining = {
        key: value
        for key, value in group.body.get("labels", {}).items()
        if key not in asked.tag_keys
    }
    return await _set_labels(call, group, remaining)


async def _set_labels(call: AwsCall, group: Resource, labels: dict[str, str]) -> AwsDocument:
    is_known = group is not _IMPLICIT_DEFAULT_GROUP
    document = as_written(group) | {"labels": labels}
    await _save(call, document, if_version=group.version if is_known else 0)
    return {}


async def _save(call: AwsCall, document: dict[str, Any], if_version: int) -> None:
    await call.services.gate.resources.save(
        _KIND, document, if_version=if_version, actor=call.actor, request_id=str(call.key)
    )
