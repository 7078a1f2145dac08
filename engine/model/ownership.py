"""The owner of a job or resource that acts with that owner's permissions."""

from __future__ import annotations

from typing import Final

from engine.core.value import Record

REPOSITORY_PREFIX: Final = "repository:"
"""The prefix of the actor name under which a Git repository writes and owns its documents."""


class Ownership(Record, frozen=True, kw_only=True):
    """The user or key whose permissions a job or resource uses.

    `owner` is empty if an earlier release stored the job or resource and no owner was found. `by`
    is then its last editor before the upgrade, who may still become the owner. `missing` describes
    a permission that the owner lacks, and is empty unless the job or resource is suspended.
    """

    owner: str
    missing: str = ""
    by: str = ""

    @property
    def suspension(self) -> str:
        """Why the job or resource is suspended over its owner's permissions; empty if it is not."""
        if not self.missing:
            return ""
        return f"suspended: its owner {self.owner} no longer has {self.missing}"
