"""Reads and describes a backup job's copies, for the command line and the console."""

from __future__ import annotations

from http import HTTPStatus
from typing import TYPE_CHECKING

from app.client.api import ApiClient
from app.client.errors import ApiError

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def read_copies(client: ApiClient, job_id: str) -> types.BackupCopies | None:
    """Return a job's latest copies, or None if it has reported none."""
    try:
        copies = client.jobs.read_copies(job_id)
    except ApiError as error:
        if error.status != HTTPStatus.NOT_FOUND:  # older nodes do not have the route
            raise
        return None
    return copies if any(copies.values()) else None


def describe_copy(copy: types.BackupCopy, time: str | None) -> str:
    """Return a copy's formatted time, its machine and its size as one line."""
    sizes = (f"{value:,.0f} {name}" for name, value in copy["size"].items())
    return ", ".join([f"{time} on {copy['machine']}", *sizes])


def unverified_warning(copies: types.BackupCopies) -> str:
    """Return a warning if the newest copy is not verified, or else ""."""
    verified, newest = copies["verified"], copies["unverified"]
    reason = f" The log of run {newest['execution_id']} says why." if newest else ""
    if not (verified and newest):
        return "" if verified else f"No run in the history has verified its copy.{reason}"
    if newest["location"] == verified["location"]:
        return f"A newer copy that is not verified has replaced this one.{reason}"
    return f"A newer copy is not verified: {newest['location']}.{reason}"
