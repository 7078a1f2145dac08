"""Deletes the former states of working folders, and fetches the current ones."""

from __future__ import annotations

import asyncio
from typing import Final

import structlog

from app.features.files.copier import ContentCopier
from app.features.files.working_folders import WorkingFolders
from app.node.context import NodeContext
from engine.core.clock import MINUTE_US
from engine.core.errors import ChronosError
from engine.core.ids import Instant, JobId
from engine.core.waiting import wait_for_next_poll
from engine.files.store import Area, ContentId

log = structlog.get_logger(__name__)

INTERVAL_S: Final = 60.0
"""A frequent job stores its whole database each time, so the hourly maintenance would be late."""
MARGIN_US: Final = 2 * MINUTE_US
"""Allows for the difference between this node's clock and the log's."""


class FolderMaintenance:
    """Does a round every minute, on each node."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents

    async def run(self) -> None:
        while True:
            try:
                await self.maintain()
            except (ChronosError, OSError) as error:
                log.info("maintenance of working folders postponed", reason=str(error))
            await wait_for_next_poll(INTERVAL_S)

    async def maintain(self) -> None:
        node = self._node
        await node.gate.proposer.barrier()
        # An attempt that ends from now on is either still open here, or among the retained.
        now_us, open_since = node.clock.now_us(), self._oldest_attempts()
        retained = await node.get(WorkingFolders).retained()

        def is_unused(content: ContentId, stored_us: Instant) -> bool:
            needed = retained.get(content.namespace, ())
            if needed is None or content in needed:
                return False
            return stored_us < open_since.get(content.namespace, now_us) - MARGIN_US

        entries = self._store.entries(Area.FOLDERS)
        unused = (entry for entry in entries if is_unused(entry.id, entry.used_us))
        await asyncio.to_thread(self._store.delete, unused)
        for job_id, contents in retained.items():
            await self._fetch(job_id, contents or set())

    def _oldest_attempts(self) -> dict[JobId, Instant]:
        """Return since when each job has had a running attempt, whose content is not recorded."""
        oldest: dict[JobId, Instant] = {}
        for run in self._node.view.open_executions():
            if started_us := run.attempt_started_us:
                oldest[run.job_id] = min(started_us, oldest.get(run.job_id, started_us))
        return oldest

    async def _fetch(self, job_id: JobId, contents: set[ContentId]) -> None:
        try:
            for content in contents:
                await self._node.get(ContentCopier).fetch(content)
        except ChronosError as error:
            log.warning("a working folder cannot be fetched", job=job_id, reason=str(error))
