"""Leader task that suspends jobs and resources whose owner lacks a permission, and resumes them."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from typing import Final

import structlog
from msgspec import structs

from app.auth.owners import Owners
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.core.waiting import wait_for_next_poll
from engine.guard.caller import responsible_user
from engine.guard.delegation import is_job_takeover, is_resource_takeover
from engine.model.ownership import Ownership
from engine.raft.store import Store
from engine.state.messages.owners import Review, ReviewOwners

log = structlog.get_logger(__name__)

POLL_S: Final = 0.25
REVIEW_US: Final = 30 * SECOND_US
"""How often owners are reviewed when nothing was edited, because keys expire and runs end."""
BATCH_MAX: Final = 1_000


class OwnerMonitor:
    """Reviews all owners after each change to a job, user, team, role, key or other resource.

    Args:
        node: this node's ID, recorded as the actor of its commands.
        owners: returns the object that looks up owners' permissions.
        epoch: returns the epoch of this node's leadership.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        clock: Clock,
        owners: Callable[[], Owners],
        epoch: Callable[[], int],
    ):
        self._node = node
        self._store = store
        self._view = store.view
        self._clock = clock
        self._owners = owners
        self._epoch = epoch

    async def run(self) -> None:
        """Review the permissions of owners after changes and periodically, until cancelled."""
        reviewed, due_us = None, 0
        while True:
            await wait_for_next_poll(POLL_S)
            edition = self._view.resource_changes, self._view.job_changes
            began_us = self._clock.monotonic_us()
            if edition == reviewed and began_us < due_us:
                continue
            try:
                await self.review(adopts=reviewed is None)
            except ChronosError as error:
                log.warning("owners not reviewed", error=str(error))
                continue
            reviewed, due_us = edition, began_us + REVIEW_US
            # Reviews of many owners take at most half of the time.
            await asyncio.sleep((self._clock.monotonic_us() - began_us) / SECOND_US)

    async def review(self, *, adopts: bool = True) -> None:
        """Check the permissions of all owners, and record any suspensions and resumptions.

        With `adopts`, first find the jobs and resources that have no recorded owner.
        """
        owners = self._owners()
        if adopts and owners.is_enforced:
            await self._propose(self._reviews_without_owner())
        if owners.is_enforced or self._view.suspensions():
            await self._propose(self._changes(owners))

    async def _propose(self, reviews: Iterator[Review]) -> None:
        pending: list[Review] = await asyncio.to_thread(list, reviews)
        for start in range(0, len(pending), BATCH_MAX):
            batch = tuple(pending[start : start + BATCH_MAX])
            command = ReviewOwners(epoch=self._epoch(), reviews=batch)
            await self._store.propose(command, actor=self._node)

    def _reviews_without_owner(self) -> Iterator[Review]:
        """Yield the jobs and resources that earlier releases stored without a required owner."""
        recorded = self._view.ownerships()
        for job in self._view.jobs():
            if job.id not in recorded:
                with contained("job", job.id):
                    if is_job_takeover(job.spec):
                        yield self._unowned_review(job.id, job.updated_by)
        for resource in self._view.resources():
            if resource.key not in recorded:
                with contained("resource", resource.key):
                    if is_resource_takeover(resource):
                        yield self._unowned_review(resource.key, resource.updated_by)

    def _unowned_review(self, key: str, editor: str) -> Review:
        return Review(key, None, Ownership(owner="", by=responsible_user(self._view, editor)))

    def _changes(self, owners: Owners) -> Iterator[Review]:
        for key, recorded in self._view.ownerships().items():
            with contained("owner", key):
                current = self._review_ownership(owners, key, recorded)
                if current != recorded:
                    log.info(
                        "ownership changed",
                        resource=key,
                        owner=current.owner,
                        missing=current.missing,
                    )
                    yield Review(key, recorded, current)

    def _review_ownership(self, owners: Owners, key: str, recorded: Ownership) -> Ownership:
        if recorded.owner:
            missing = owners.missing(recorded.owner, key, is_deleted=recorded.is_deleted)
            return structs.replace(recorded, missing=missing)
        # An upgrade must not stop anything, so an editor who lacks a permission is not the owner.
        if recorded.by and self._view.delegations(key) and not owners.missing(recorded.by, key):
            return Ownership(owner=recorded.by)
        return recorded
