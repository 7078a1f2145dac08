"""Leader task that deletes jobs that are configured to be deleted after their last run."""

from __future__ import annotations

import asyncio
from typing import Final

import structlog

from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.core.waiting import wait_for_next_poll
from engine.raft.store import Store
from engine.state.messages.jobs import DeleteJob

POLL_INTERVAL_S: Final = 2.0
log = structlog.get_logger(__name__)


class FinishedJobCleaner:
    """Deletes finished one-off jobs while this node is the leader.

    Args:
        node: this node's ID, recorded as the actor of its commands.
    """

    def __init__(self, node: str, store: Store):
        self._node = node
        self._store = store

    async def run(self) -> None:
        """Delete finished jobs periodically, until cancelled."""
        while True:
            await wait_for_next_poll(POLL_INTERVAL_S)
            try:
                await self.delete_finished()
            except ChronosError as error:
                log.warning("finished jobs not deleted; retrying", error=str(error))

    async def delete_finished(self) -> None:
        """Delete the jobs whose last run is over, unless something still refers to them."""
        view = self._store.view
        for job in await asyncio.to_thread(view.spent_jobs, self._store.now_us()):
            is_deletable = False
            with contained("job", job.id):
                # If another region runs the job, its last run may still be in progress there.
                is_deletable = not view.is_referenced(job) and not view.run_elsewhere(job)
            if is_deletable:
                # The command is refused if a user has meanwhile made the job run again.
                command = DeleteJob(id=job.id, is_exact=True, if_spent=True)
                await self._store.propose(command, actor=self._node)
