"""Waits for something on the cluster by polling, also through restarts and leader changes."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable
from datetime import timedelta
from time import monotonic, sleep
from typing import Any, Final, TypeVar

from .course import PASSING
from .errors import ApiError, Unreachable, WaitTimeout
from .values import seconds_of

T = TypeVar("T")
Duration = timedelta | str | float
"""A `timedelta`, a text such as `1h30m`, or a number of seconds."""
OPEN: Final = ("pending", "running")
"""The statuses of a run that has not finished."""
FIRST_INTERVAL_S: Final = 0.05
LONGEST_INTERVAL_S: Final = 2.0


def has_finished(run: Any) -> bool:
    """Return whether a run has finished, successfully or not."""
    return run["status"] not in OPEN


class _Polling:
    """Decides when to poll again and when to give up, for both kinds of client."""

    def __init__(self, timeout: Duration | None, outage_s: float):
        self._begun = self._responded = monotonic()
        self._timeout_s = math.inf if timeout is None else seconds_of(timeout)
        self._outage_s = outage_s
        self._last: Any = None

    def after_result(self, result: object) -> float:
        """Record a result that is not final, and return the seconds until the next poll."""
        self._last, self._responded = result, monotonic()
        return self._pause(None)

    def after_error(self, error: ApiError | Unreachable) -> float:
        """Return the seconds until the next poll, or raise an error that will not pass."""
        is_refused = isinstance(error, ApiError) and error.status not in (*PASSING, 500)
        if is_refused or monotonic() - self._responded > self._outage_s:
            raise error
        return self._pause(error)

    def _pause(self, cause: Exception | None) -> float:
        waited_s = monotonic() - self._begun
        if waited_s >= self._timeout_s:
            raise WaitTimeout(self._timeout_s, self._last) from cause
        interval_s = min(max(FIRST_INTERVAL_S, waited_s / 10), LONGEST_INTERVAL_S)
        return min(interval_s, self._timeout_s - waited_s)


def wait_until(
    read: Callable[[], T],
    is_done: Callable[[T], bool] = lambda _: True,
    timeout: Duration | None = None,
    *,
    outage_s: float = math.inf,
    on_outage: Callable[[Exception], None] = lambda _: None,
) -> T:
    """Call `read` until its result `is_done`, and return that. By default, any result is.

    Args:
        read: sends a request that is safe to repeat.
        is_done: returns whether a result is final.
        timeout: how long to wait. By default, there is no limit.
        outage_s: how many seconds the cluster may be unavailable before its error is raised.
        on_outage: called with each error after which the request is repeated.

    Raises:
        WaitTimeout: the time ran out.
        ApiError: the cluster refused the request, for a reason that will not pass.
    """
    polling = _Polling(timeout, outage_s)
    while True:
        try:
            result = read()
        except (ApiError, Unreachable) as error:
            pause_s = polling.after_error(error)
            on_outage(error)
            sleep(pause_s)
            continue
        if is_done(result):
            return result
        sleep(polling.after_result(result))


async def wait_until_async(
    read: Callable[[], Awaitable[T]], is_done: Callable[[T], bool], limit: Duration | None
) -> T:
    """Await `read` until its result `is_done`, as `wait_until` does."""
    import asyncio  # slow to import, and the synchronous client does not need it

    polling = _Polling(limit, math.inf)
    while True:
        try:
            result = await read()
        except (ApiError, Unreachable) as error:
            await asyncio.sleep(polling.after_error(error))
            continue
        if is_done(result):
            return result
        await asyncio.sleep(polling.after_result(result))
