"""Waits for the deliveries of a subscription."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any


async def until(condition: Callable[[], Any]) -> None:
    """Wait until the condition is true."""
    async with asyncio.timeout(30):
        while not condition():  # noqa: ASYNC110  # set by other threads
            await asyncio.sleep(0.01)
