"""The regions of a federation, as a majority of them has agreed on."""

from __future__ import annotations

from typing import Final

from engine.core.ids import Instant, JobId
from engine.core.value import Record

ACTIVE: Final = "active"
"""It runs what is placed there."""
RETURNED: Final = "returned"
"""It was away, and is back: only jobs that prefer it run there yet."""
AWAY: Final = "away"
"""Nobody hears of it: others run its jobs."""


class Member(Record, frozen=True, kw_only=True):
    """A region as it described itself when it was agreed on.

    `country` is its code of two letters, `latitude` and `longitude` are in degrees, None where it
    does not say. Of `capacity` 0 it runs nothing, and only votes. `load` is in percent. All fire
    times up to `through_us` that were its own are decided, but for those of the jobs that are
    `behind`, each with its first; 0 where nobody knows. `hands_off` is set once all of its nodes
    support handoffs.
    """

    name: str
    country: str = ""
    latitude: float | None = None
    longitude: float | None = None
    capacity: int = 100
    priority: int = 0
    load: int = 0
    state: str = ACTIVE
    through_us: Instant = 0
    behind: tuple[tuple[JobId, Instant], ...] = ()
    hands_off: bool = False

    def decided(self, job: JobId) -> Instant:
        """Up to when all fire times of a job are decided, if it is this region's."""
        return min([self.through_us, *(first - 1 for key, first in self.behind if key == job)])


class Membership(Record, frozen=True, kw_only=True):
    """All regions, in the order of their names; `former` has them as they were, newest first.

    Without members a cluster is alone, and runs all its jobs.
    """

    members: tuple[Member, ...] = ()
    former: tuple[tuple[Member, ...], ...] = ()

    @property
    def hands_off(self) -> bool:
        """Whether jobs move by confirmed handoffs, which needs the support of every region."""
        return len(self.members) > 1 and all(member.hands_off for member in self.members)

    def member(self, name: str) -> Member | None:
        """One by its name."""
        return next((one for one in self.members if one.name == name), None)
