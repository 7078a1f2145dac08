"""Commands and events about the owners of jobs and resources.

A `key` is a job's id or a resource's key.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from engine.guard.need import Need, StateLookup
from engine.model.ownership import Ownership
from engine.state.messages import Command, Event


class Review(NamedTuple):
    """A change of ownership that only applies if the stored ownership is still `expected`."""

    key: str
    expected: Ownership | None
    ownership: Ownership


class ReviewOwners(Command, frozen=True, kw_only=True):
    """Suspend or resume jobs and resources, and assign owners to those of earlier releases."""

    LEVEL = 4
    IS_AUTOMATIC = True

    epoch: int
    reviews: tuple[Review, ...]


class TransferOwnership(Command, frozen=True, kw_only=True):
    """Transfer jobs and resources to a new owner, and resume them."""

    LEVEL = 4

    keys: tuple[str, ...]
    owner: str

    @property
    def audit_subject(self) -> str:
        """The key of the job or resource, or their number if there are several."""
        return self.keys[0] if len(self.keys) == 1 else f"{len(self.keys)} resources"

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `admin:users`, and the permissions to write everything that is resumed."""
        yield Need("admin:users")
        for key in self.keys:
            yield from known.delegations(key)


class OwnershipChanged(Event, frozen=True, kw_only=True):
    """A job or resource has a new owner, or was suspended or resumed.

    `ownership` is None if it was deleted.
    """

    RESCHEDULES = True

    key: str
    ownership: Ownership | None


class OwnershipTransferred(Event, frozen=True, kw_only=True):
    """An administrator transferred a job or resource. `name` is for the audit log."""

    RESCHEDULES = True

    key: str
    name: str
    previous: str
    owner: str
