"""The released import path `app.client.crontab_import`, for scripts that build their own rows.

A row is a dataclass with the fields `number`, `document`, `outcome`, `reason` and `hint`.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from app.client.errors import ApiError
from app.features.imports.calls import ssh_users
from app.features.imports.importers.crontab.origins import recorded_line
from app.features.imports.importers.placement import JobPlacement
from engine.core.ids import new_request_id

from .client import Client

BATCH: Final = 500
_PLACE: Final = re.compile(r"jobs\[([0-9]+)\]\.(.+)")


def present_jobs(client: Client, namespace: str) -> dict[str, str]:
    """Map each job name in a namespace to the crontab line it was imported from, or ""."""
    jobs = client._api.jobs.list(namespace=namespace, limit=1_000)
    return {job["name"]: recorded_line(job["description"]) for job in jobs}


def over_ssh(client: Client) -> dict[str, JobPlacement]:
    """Return the placement of commands for each SSH connection, by `namespace/name`."""
    users = ssh_users(client._api)
    return {ref: JobPlacement(connection=ref, user=user) for ref, user in users.items()}


def create_jobs(client: Client, rows: Sequence[Any]) -> Iterator[list[tuple[Any, str]]]:
    """Create a job for each crontab row that defines one.

    A rejected job does not block the rest.

    An interrupted import can be restarted and creates the remaining jobs, provided that
    `present_jobs` is called again first.

    Yields:
        After each request, its rows. Each has the ID of its new job, or is marked as rejected with
        the reason.

    Raises:
        Unreachable: no node responds.
    """
    chosen = [row for row in rows if row.document is not None]
    for start in range(0, len(chosen), BATCH):
        yield _create(client, chosen[start : start + BATCH])


def _create(client: Client, rows: list[Any]) -> list[tuple[Any, str]]:
    done: list[tuple[Any, str]] = []
    remaining = rows
    while remaining:
        documents = [row.document for row in remaining]
        try:
            ids = client._api.jobs.create_batch(
                {"jobs": documents}, idempotency_key=new_request_id()
            )["ids"]
        except ApiError as error:
            refused = _refused(remaining, error)
            done += [(row, "") for row in refused.values()]
            remaining = [row for index, row in enumerate(remaining) if index not in refused]
        else:
            done += zip(remaining, ids, strict=True)
            break
    return sorted(done, key=lambda pair: pair[0].number)


def _refused(rows: list[Any], error: ApiError) -> dict[int, Any]:
    """Return the crontab rows that an API error rejects, by index; all if it names none."""
    refused: dict[int, Any] = {}
    for detail in error.details:
        if match := _PLACE.fullmatch(str(detail.get("field", ""))):
            index = int(match[1])
            reason = f"{match[2]}: {detail.get('reason', error.message)}"
            hint = detail.get("hint", "")
            refused.setdefault(
                index, replace(rows[index], outcome="refused", reason=reason, hint=hint)
            )
    if refused:
        return refused
    return {
        index: replace(row, outcome="refused", reason=error.message)
        for index, row in enumerate(rows)
    }
