"""Groups of schedules: namespaces that somebody described, whose labels are their tags."""

from __future__ import annotations

from typing import Any, Final

from app.api.aws.jobs import carried_by
from app.api.aws.operations import Call, Said, operation
from app.api.aws.shapes import Group, OneGroup, Page, Tagged, Tagging, Untagging
from app.api.paging import page_of
from app.api.problems import Refusal, invalid
from engine.core.clock import SECOND_US
from engine.core.ids import part_of
from engine.model.job_references import deletion_order
from engine.model.kinds import KINDS
from engine.model.resource import NAMESPACE, Resource, as_written, key_of

DEFAULT: Final = "default"
_KIND: Final = KINDS[NAMESPACE]
_NOBODYS: Final = Resource(kind=NAMESPACE, namespace="", name=DEFAULT, body={})
"""The group that is there although nobody made it."""


def find_group(call: Call, name: str) -> Resource:
    """The group of that name.

    Raises:
        Refusal: NOT_FOUND.
    """
    found = call.services.view.resource(key_of(NAMESPACE, "", name))
    if found is None and name == DEFAULT:
        return _NOBODYS
    if found is None:
        raise Refusal("NOT_FOUND", f"Schedule group {name} does not exist.")
    return found


def _arn(call: Call, name: str) -> str:
    return f"arn:aws:scheduler:{call.region}:000000000000:schedule-group/{name}"


def _shown(call: Call, group: Resource) -> dict[str, Any]:
    dates = {"CreationDate": group.created_us, "LastModificationDate": group.updated_us}
    return {
        "Arn": _arn(call, group.name),
        "Name": group.name,
        "State": "ACTIVE",
        **{name: at / SECOND_US for name, at in dates.items() if at},
    }


@operation("POST", "/schedule-groups/{Name}", Group)
async def create_schedule_group(call: Call, asked: Group) -> Said:
    """Describe a namespace."""
    labels = {tag.key: tag.value for tag in asked.tags}
    await _save(call, {"name": asked.name, "labels": labels}, if_version=0)
    return {"ScheduleGroupArn": _arn(call, asked.name)}


@operation("GET", "/schedule-groups/{Name}", OneGroup)
async def get_schedule_group(call: Call, asked: OneGroup) -> Said:
    """Show a group."""
    return _shown(call, find_group(call, asked.name))


@operation("GET", "/schedule-groups", Page)
async def list_schedule_groups(call: Call, asked: Page) -> Said:
    """List groups by name."""
    groups = {DEFAULT: _NOBODYS} | {
        one.name: one for one in call.services.view.resources(NAMESPACE)
    }
    found = [one for name, one in groups.items() if name.startswith(asked.name_prefix)]
    page, cursor = page_of(found, lambda one: (one.name,), asked.max_results, asked.next_token)
    next_token = {"NextToken": cursor} if cursor else {}
    return {"ScheduleGroups": [_shown(call, one) for one in page], **next_token}


@operation("DELETE", "/schedule-groups/{Name}", OneGroup)
async def delete_schedule_group(call: Call, asked: OneGroup) -> Said:
    """Delete a group and its schedules; jobs that are no schedules keep it."""
    if asked.name == DEFAULT:
        raise invalid("Name", "is that of the group that every account has", "delete its schedules")
    services = call.services
    if services.gate.proposer.accepted(call.key) is not None:
        return {}
    group = find_group(call, asked.name)
    jobs = [job for job in services.view.jobs() if job.namespace == asked.name]
    if others := [job.name for job in jobs if carried_by(job) is None]:
        reason = f"{asked.name} has jobs that are no schedules, such as {others[0]}"
        raise Refusal("CONFLICT", f"{reason}: delete or move them first")
    for number, job in enumerate(deletion_order(jobs), 1):
        key = part_of(call.key, number)
        await services.gate.jobs.delete(job.id, actor=call.actor, request_id=key)
    await services.gate.resources.delete(group, actor=call.actor, request_id=call.key)
    return {}


@operation("GET", "/tags/{ResourceArn:path}", Tagged)
async def list_tags_for_resource(call: Call, asked: Tagged) -> Said:
    """Show the labels of a namespace."""
    labels = find_group(call, asked.resource_arn).body.get("labels", {})
    return {"Tags": [{"Key": key, "Value": value} for key, value in labels.items()]}


@operation("POST", "/tags/{ResourceArn:path}", Tagging)
async def tag_resource(call: Call, asked: Tagging) -> Said:
    """Add labels, or change some."""
    group = find_group(call, asked.resource_arn)
    labels = group.body.get("labels", {}) | {tag.key: tag.value for tag in asked.tags}
    return await _label(call, group, labels)


@operation("DELETE", "/tags/{ResourceArn:path}", Untagging)
async def untag_resource(call: Call, asked: Untagging) -> Said:
    """Take labels away."""
    group = find_group(call, asked.resource_arn)
    kept = {
        key: value
        for key, value in group.body.get("labels", {}).items()
        if key not in asked.tag_keys
    }
    return await _label(call, group, kept)


async def _label(call: Call, group: Resource, labels: dict[str, str]) -> Said:
    is_known = group is not _NOBODYS
    document = as_written(group) | {"labels": labels}
    await _save(call, document, if_version=group.version if is_known else 0)
    return {}


async def _save(call: Call, document: dict[str, Any], if_version: int) -> None:
    await call.services.gate.resources.save(
        _KIND, document, if_version=if_version, actor=call.actor, request_id=str(call.key)
    )
