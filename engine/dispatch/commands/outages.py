"""Waits for what a command needs before it can start, such as a file whose node is away.

None of the user's code has run by then, so an outage is no reason to use up an attempt.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Awaitable, Callable
from typing import Final

from engine.core.errors import NotReady

WAIT_S_MAX: Final = 3600.0
"""After this long, the cause is more likely a wrong setting than an outage."""
FIRST_DELAY_S, DELAY_S_MAX = 0.5, 30.0


async def despite_outages[T](
    call: Callable[[], Awaitable[T]], deadline_s: float, notice: Callable[[str], None]
) -> T:
    """Return the result of a call, which is repeated while it raises `NotReady`.

    Args:
        call: fetches or installs what the command needs.
        deadline_s: the value of `time.monotonic()` at which the attempt times out.
        notice: writes a line to the attempt's log.

    Raises:
        NotReady: the outage has lasted until the deadline, or for `WAIT_S_MAX`.
    """
    give_up_s = min(deadline_s, time.monotonic() + WAIT_S_MAX)
    delay_s = FIRST_DELAY_S
    while True:
        try:
            return await call()
        except NotReady as outage:
            if time.monotonic() + delay_s >= give_up_s:
                raise
            if delay_s == FIRST_DELAY_S:
                notice(f"[waiting, because {outage}]")
        await asyncio.sleep(delay_s)
        delay_s = min(2 * delay_s, DELAY_S_MAX)
