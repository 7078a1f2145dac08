"""Standby mode: a node serves requests but runs no jobs, so a restore can be inspected."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

POLL_INTERVAL_S: Final = 0.1
Work = Callable[[int], Awaitable[None]]


class StandbyGate:
    """Blocks a leader's work until the node is released from standby, from any thread."""

    def __init__(self, is_held: bool):
        self.is_held = is_held

    def release(self) -> None:
        """Take the node out of standby for the rest of this process's life."""
        self.is_held = False

    def before(self, work: Work) -> Work:
        """Wrap a leader's work so that it starts only once the node is out of standby."""

        async def released(epoch: int) -> None:
            while self.is_held:  # noqa: ASYNC110  # it is released in another thread
                await asyncio.sleep(POLL_INTERVAL_S)
            await work(epoch)

        return released
