"""Owners of jobs and resources. A `key` is a job's id or a resource's key."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final, NamedTuple

from engine.guard.need import Known, Need
from engine.model.ownership import Ownership
from engine.state.messages import Command, Event

LEVEL: Final = 4
FEATURE: Final = "owners of resources"


class Review(NamedTuple):
    """A new `ownership`, which applies only while the stored one is still `expected`."""

    key: str
    expected: Ownership | None
    ownership: Ownership


class ReviewOwners(Command, frozen=True, kw_only=True):
    """Suspend and resume jobs and resources, and adopt those of earlier releases."""

    LEVEL = LEVEL
    FEATURE = FEATURE
    IS_AUTOMATIC = True

    epoch: int
    reviews: tuple[Review, ...]


class TransferOwnership(Command, frozen=True, kw_only=True):
    """Give jobs and resources to a new owner, and resume them."""

    LEVEL = LEVEL
    FEATURE = FEATURE

    keys: tuple[str, ...]
    owner: str

    @property
    def about(self) -> str:
        """As in `Command`."""
        return self.keys[0] if len(self.keys) == 1 else f"{len(self.keys)} resources"

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`; the caller cannot resume what they could not have written."""
        yield Need("admin:users")
        for key in self.keys:
            yield from known.delegations(key)


class OwnershipChanged(Event, frozen=True, kw_only=True):
    """A job or resource has another owner, or was suspended or resumed. None: it was deleted."""

    RESCHEDULES = True

    key: str
    ownership: Ownership | None


class OwnershipTransferred(Event, frozen=True, kw_only=True):
    """An administrator gave a job or resource to a new owner; `name` is for the audit log."""

    RESCHEDULES = True

    key: str
    name: str
    previous: str
    owner: str
