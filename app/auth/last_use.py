"""Tracks when API keys were last used, and writes the times to the Raft log in batches."""

from __future__ import annotations

import asyncio
from typing import Final

import structlog

from engine.core.errors import ChronosError
from engine.core.ids import Instant, new_request_id
from engine.raft.store import Store
from engine.state.messages.callers import NoteUses

log = structlog.get_logger(__name__)

FLUSH_INTERVAL_S: Final = 300.0


class LastUse:
    """The last use of each API key that this node accepted. `note` is thread-safe."""

    def __init__(self) -> None:
        self._uses: dict[str, Instant] = {}
        self._new: dict[str, Instant] = {}

    def note(self, key: str, at_us: Instant) -> None:
        """Record a use of an API key, identified by its resource key."""
        self._uses[key] = self._new[key] = at_us

    def used_at(self, key: str) -> Instant:
        """Return when an API key was last used on this node since it started, or 0."""
        return self._uses.get(key, 0)

    async def run(self, node: str, store: Store) -> None:
        """Write new API key uses to the Raft log every few minutes, until cancelled."""
        while True:
            await asyncio.sleep(FLUSH_INTERVAL_S)
            await self.flush_uses(node, store)

    async def flush_uses(self, node: str, store: Store) -> None:
        """Write new API key uses to the Raft log, keeping them for the next try on failure."""
        if not self._new:
            return
        batch, self._new = self._new, {}
        try:
            command = NoteUses(used=dict(batch))
            await store.propose(command, actor=node, request_id=new_request_id())
        except ChronosError as error:
            log.info("API key usage could not be recorded yet", reason=str(error))
            self._new = batch | self._new
