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
    a permission that the owner lacks, and suspends the job or resource.

    `is_deleted` means that the owner was deleted, so that whoever has the name now is someone else.
    `lost` has the keys of what another team deleted or renamed during a suspension, which then
    lasts until those references are removed.
    """

    owner: str
    missing: str = ""
    by: str = ""
    is_deleted: bool = False
    lost: tuple[str, ...] = ()

    @property
    def suspension(self) -> str:
        """Why the job or resource is suspended; empty if it is not."""
        if self.lost:
            kind, _, name = self.lost[0].partition("/")
            return f"suspended: the {kind} {name} was deleted or renamed; remove that reference"
        if not self.missing:
            return ""
        owner = f"{self.owner}, who was deleted," if self.is_deleted else self.owner
        return f"suspended: its owner {owner} no longer has {self.missing}"
