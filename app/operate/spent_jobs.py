"""What a leader does about jobs that are to be deleted after their last run."""

from __future__ import annotations

import asyncio
from typing import Final

import structlog

from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.raft.store import Store
from engine.state.messages.jobs import DeleteJob

LOOK_S: Final = 2.0
log = structlog.get_logger(__name__)


class SpentJobs:
    """Looks while this node leads.

    Args:
        node: this node's id, the actor of its proposals.
    """

    def __init__(self, node: str, store: Store):
        self._node = node
        self._store = store

    async def run(self) -> None:
        """Look again and again, until cancelled."""
        while True:
            await asyncio.sleep(LOOK_S)
            try:
                await self.look()
            except ChronosError as error:
                log.warning("jobs after their last run not deleted, tried again", error=str(error))

    async def look(self) -> None:
        """Delete the jobs whose last run is over, unless something still refers to them."""
        view = self._store.view
        for job in await asyncio.to_thread(view.spent_jobs):
            is_deletable = False
            with contained("job", job.id):
                # Where another region runs it, its last run may not be over there.
                is_deletable = not view.is_referenced(job) and not view.run_elsewhere(job)
            if is_deletable:
                # Refused where somebody was quicker, and has it run again.
                command = DeleteJob(id=job.id, is_exact=True, if_spent=True)
                await self._store.propose(command, actor=self._node)
