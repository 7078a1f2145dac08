"""Applies documents to nodes of earlier releases, which lack some routes and fields."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from app.cli.documents import FileDocument, is_job, reference
from app.client.api import ApiClient
from app.client.errors import ApiError
from engine.core.durations import format_duration

_NO_ROUTE: Final = (404, 405)
_OPTIONAL_JOB_FIELDS: Final = ("defaulted", "keep_log", "repeatable", "separate_streams")
"""The fields that release 0.1.4 rejects. Without them, a job runs as it always did there."""


def without_rejected_fields(
    entries: Sequence[FileDocument], error: ApiError
) -> tuple[list[FileDocument], list[str]]:
    """Return the documents without the job fields that a node is too old for, and those fields.

    Raises:
        ApiError: `error`, unless it shows that the node does not know one of these fields.
    """
    unknown = [
        detail["field"]
        for detail in error.details
        if detail.get("reason") == "is not a known field"
    ]
    accepted, removed = [], set[str]()
    for entry in entries:
        fields = entry.document.keys() & (_OPTIONAL_JOB_FIELDS if is_job(entry.document) else ())
        dropped = fields | _unstated_fields(entry.document) if "defaulted" in fields else fields
        kept = {name: value for name, value in entry.document.items() if name not in dropped}
        accepted.append(entry._replace(document=kept))
        removed |= fields
    if not any(field.endswith((*removed,)) for field in unknown):
        raise error
    return accepted, sorted(removed)


def _unstated_fields(job: Mapping[str, Any]) -> set[str]:
    """Return the fields that `defaulted` lists, and that still have the built-in default."""
    from engine.model.jobs.document import Defaults, retry_policy_document  # slow to import

    defaults = {
        "retry_policy": retry_policy_document(Defaults().retry_policy),
        "timeout": format_duration(Defaults().timeout_us),
    }
    listed = job["defaulted"] if isinstance(job["defaulted"], list) else []
    return {name for name, value in defaults.items() if name in listed and job.get(name) == value}


def apply_singly(
    client: ApiClient, batch: Sequence[FileDocument], error: ApiError, *, dry_run: bool
) -> list[Any]:
    """Apply a batch that a node refused, and return results in the form of both apply routes.

    Raises:
        ApiError: `error`, unless it shows that the node lacks the route or the kind.
    """
    kinds = {str(entry.document.get("kind", "job")) for entry in batch}
    if kinds == {"job"} and error.status in _NO_ROUTE:
        return [_apply_job(client, _fields(entry), dry_run) for entry in batch]
    if kinds == {"calendar"} and (error.status in _NO_ROUTE or "not a kind" in error.message):
        return [_apply_calendar(client, _fields(entry), dry_run) for entry in batch]
    raise error


def _fields(entry: FileDocument) -> Any:
    return {name: value for name, value in entry.document.items() if name != "kind"}


def _stored(client: ApiClient, path: str) -> Any:
    try:
        return client.request("GET", f"/api/v1/{path}")
    except ApiError as error:
        if error.code != "NOT_FOUND":
            raise
    return None


def _apply_job(client: ApiClient, job: Any, dry_run: bool) -> dict[str, Any]:
    name = reference(job)
    if (live := _stored(client, f"jobs/{name}")) is None:
        result, after = "created", client.jobs.create(job, dry_run=dry_run)
    else:
        after = client.jobs.update(live["id"], job, if_match=live["version"], dry_run=dry_run)
        result = "unchanged" if after["version"] == live["version"] else "updated"
    details = {"before": live, "after": after, "effect": after.get("effect")}
    return {"kind": "job", "name": name, "job": name, "result": result, **details}


def _apply_calendar(client: ApiClient, calendar: Any, dry_run: bool) -> dict[str, Any]:
    name = str(calendar.get("name") or "-")
    if (live := _stored(client, f"calendars/{name}")) is None or dry_run:
        after = client.calendars.create(calendar, dry_run=dry_run)
    else:
        after = client.calendars.update(name, calendar, if_match=live["version"])
    result = "updated" if live else "created"
    return {"kind": "calendar", "name": name, "result": result, "before": live, "after": after}
