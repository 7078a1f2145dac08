"""Applies jobs and calendars one by one, for nodes of releases that cannot apply them together."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from app.cli.documents import FileDocument, reference
from app.client.api import ApiClient
from app.client.errors import ApiError

_NO_ROUTE: Final = (404, 405)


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
