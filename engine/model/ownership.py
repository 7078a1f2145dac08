"""The owner of a job or resource that acts with that owner's permissions."""

from __future__ import annotations

from typing import Final

from engine.core.value import Record

REPOSITORY_PREFIX: Final = "repository:"
"""Starts the name under which a Git repository writes, and so owns, its documents."""
SUSPENSION_ALARM: Final = "resources are suspended because their owners lack permissions"
"""The title of the one alarm that suspended notification channels still receive."""


class Ownership(Record, frozen=True, kw_only=True):
    """Whose permissions a job or resource uses.

    `owner` is empty for one that an earlier release stored and that no owner was found for; `by`
    is then its last editor before the upgrade, who may still become the owner.
    `missing` describes a permission that the owner lacks, and is empty unless it is suspended.
    """

    owner: str
    missing: str = ""
    by: str = ""

    @property
    def suspension(self) -> str:
        """Why the job or resource is suspended; empty if it is not."""
        if not self.missing:
            return ""
        return f"suspended: its owner {self.owner} no longer has {self.missing}"
