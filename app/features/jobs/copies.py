"""Reads and describes a backup job's copies, for the command line and the console."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from app.client.api import ApiClient

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

_ACCEPTED_DUMP: Final = re.compile(r"-\d{8}T\d{6}Z\.(dump|sql\.gz)\Z")
"""The name of a dump that counts for rotation. Any other has "unverified" before its extension."""


def read_copies(client: ApiClient, job_id: str) -> types.BackupCopies | None:
    """Return a job's latest copies, or None if it has reported none."""
    copies = client.jobs.read_copies(job_id)
    return copies if any(copies.values()) else None


def shown_copy(copies: types.BackupCopies) -> tuple[str, types.BackupCopy | None]:
    """Return the copy to restore, with its heading.

    Without `restore_check`, templates of version 2 replace verified dumps with unverified ones.
    """
    newest = copies["unverified"]
    if newest and _ACCEPTED_DUMP.search(newest["location"]):
        return "Last copy", newest
    return "Last verified copy", copies["verified"]


def created_at(copy: types.BackupCopy) -> str:
    """Return when a copy was made. A script may not say so, and then its report counts."""
    return copy.get("created_at") or copy["reported_at"]


def restore_commands(copy: types.BackupCopy) -> list[tuple[str, str]]:
    """Return the commands that restore a copy, each after a sentence that says who runs it."""
    commands = (
        ("To restore it, run on that machine, as the job's user:", copy["restore_command"]),
        (
            "To restore it with its events and its tables' owners and privileges, "
            "an administrator runs as root:",
            copy.get("admin_restore_command", ""),
        ),
    )
    return [(sentence, command) for sentence, command in commands if command]


def describe_copy(copy: types.BackupCopy, time: str | None) -> str:
    """Return a copy's formatted time, its machine and its size as one line."""
    sizes = (f"{value:,.0f} {name}" for name, value in copy["size"].items())
    return ", ".join([f"{time} on {copy['machine']}", *sizes])


def unverified_warning(copies: types.BackupCopies) -> str:
    """Return a warning if the newest copy is not verified, or else ""."""
    verified, newest = copies["verified"], copies["unverified"]
    reason = f" The log of run {newest['execution_id']} says why." if newest else ""
    if newest and shown_copy(copies)[1] is newest:
        return "This copy is not verified, because restore_check is off."
    if not (verified and newest):
        return "" if verified else f"No verified copy was found.{reason}"
    if newest["location"] == verified["location"]:
        return f"A newer copy that is not verified has replaced this one.{reason}"
    return f"A newer copy is not verified: {newest['location']}.{reason}"
