"""Lists and resolves conflicts: edits that a concurrent edit in another region overruled."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from app.features.calendars.writes import CalendarWrites
from app.features.regions.edits_schemas import DifferingField, RegionConflict
from app.features.regions.sharing import (
    HoldsSecret,
    body_of,
    calendar_in,
    job_in,
    without_internal_fields,
)
from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core.clock import rfc3339
from engine.federation.merging import leaf_fields
from engine.model.jobs.hidden_commands import without_passwords
from engine.model.jobs.job import Document, Job
from engine.model.kinds import KINDS
from engine.model.resource import Resource
from engine.state.replicas import CALENDAR, JOB, OPEN, Conflict
from engine.state.view import View


def conflicts_of(view: View) -> list[RegionConflict]:
    """Return all replication conflicts, unresolved ones first and then the most recent."""
    conflicts = sorted(
        view.replicated.conflicts(), key=lambda conflict: (conflict.state != OPEN, -conflict.at)
    )
    return [_conflict_document(view, conflict) for conflict in conflicts]


def _conflict_document(view: View, conflict: Conflict) -> RegionConflict:
    resource = view.replicated.document(conflict.thing)
    try:
        now = without_internal_fields(body_of(resource)) if resource is not None else None
    except HoldsSecret:
        now = {}
    edit = without_internal_fields(conflict.body)
    now, edit = now and without_passwords(now), edit and without_passwords(edit)
    return {
        "conflict": conflict.id,
        "resource": conflict.thing,
        "state": conflict.state,
        "region": conflict.region,
        "edited_at": rfc3339(conflict.at),
        "edit": edit,
        "present": now,
        "fields": [*_differences(now, edit)] if now is not None and edit is not None else [],
    }


def _differences(now: Document, edit: Document) -> Iterator[DifferingField]:
    """Yield the fields in which the current document and an overruled edit differ."""
    current, edited = dict(leaf_fields(now)), dict(leaf_fields(edit))
    for path in sorted({*current, *edited}):
        if current.get(path) != edited.get(path):
            field = path.strip("/").replace("/", ".").replace("~1", "/").replace("~0", "~")
            yield {"field": field, "present": current.get(path), "edit": edited.get(path)}


async def apply_overruled_edit(
    view: View, gate: Gate, conflict: Conflict, context: dict[str, Any]
) -> None:
    """Apply the edit that lost a conflict. `context` has the actor and the request ID.

    Raises:
        ChronosError: the caller may not write the document, or the edit is no longer valid.
    """
    resource, body = view.replicated.document(conflict.thing), conflict.body
    kind, _, name = conflict.thing.split("/", 2)
    if body is None:
        if isinstance(resource, Job):
            await gate.jobs.delete(resource.id, **context)
        elif isinstance(resource, Resource):
            await gate.resources.delete(resource, **context)
        elif resource is not None:
            await gate.writer(CalendarWrites).delete(name, **context)
    elif kind == JOB:
        if authors := ", ".join(body.get("authored_by", ())):
            reason = f"the edit has changes by {authors} that were never approved"
            raise Refused("CONFLICT", f"{reason}; keep the current version, and edit the job again")
        document, _ = job_in(body)
        if isinstance(resource, Job):
            comment = f"the edit of {conflict.region}"
            await gate.jobs.update(
                resource.id, document, comment=comment, is_restored=True, **context
            )
        else:
            await gate.jobs.create([document], **context)
    elif kind == CALENDAR:
        await gate.writer(CalendarWrites).save(calendar_in(body), if_version=None, **context)
    elif kind in KINDS:
        await gate.resources.apply([(KINDS[kind], body)], **context)
    else:
        raise Refused(
            "CONFLICT", f"this node does not support the resource kind {kind}; upgrade it first"
        )
