"""The ways in which a background task waits: for an event, or for its next poll."""

from __future__ import annotations

import asyncio
from typing import Final

POLL_STEP_S: Final = 0.25


async def wait_for_event(event: asyncio.Event, timeout_s: float | None) -> bool:
    """Wait until an event is set. Return False if the timeout expired first."""
    try:
        async with asyncio.timeout(timeout_s):
            await event.wait()
    except TimeoutError:
        return False
    return True


async def wait_for_next_poll(interval_s: float) -> None:
    """Sleep for about `interval_s`, until a moment at which the other polling tasks also wake.

    Waking an idle event loop costs more CPU time than most polls do. The sleep therefore ends on
    the nearest multiple of `POLL_STEP_S`, unless the interval is shorter than that.
    """
    if interval_s >= POLL_STEP_S:
        now_s = asyncio.get_running_loop().time()
        interval_s = round((now_s + interval_s) / POLL_STEP_S) * POLL_STEP_S - now_s
    await asyncio.sleep(interval_s)
