"""Tracks when a Git hosting server allows the next API request."""

from __future__ import annotations

import asyncio
from typing import Final

import httpx

from engine.core.clock import SECOND_US, Clock
from engine.dispatch.http.response_headers import parse_response_metadata, retry_after_wait_us

FIRST_BACKOFF_US: Final = 60 * SECOND_US
"""The wait after a rate limit error that names no time. It doubles while the errors continue."""
WAIT_US_MAX: Final = 3600 * SECOND_US
"""The longest wait, which is the length of GitHub's rate limit window."""
QUOTA_HEADER_PREFIXES: Final = ("x-ratelimit-", "ratelimit-")
"""How the names of GitHub's and GitLab's quota headers start."""


class RateLimit:
    """The rate limit of one connection, shared by all repositories that use it."""

    def __init__(self, clock: Clock):
        self._clock = clock
        self._blocked_until_us = 0
        self._backoff_us = FIRST_BACKOFF_US
        self._next_write_us = 0

    @property
    def remaining_wait_us(self) -> int:
        """How long no request may be sent, or 0."""
        return max(0, self._blocked_until_us - self._clock.monotonic_us())

    async def pace_write(self, interval_us: int) -> None:
        """Wait until `interval_us` has passed since the previous request that changed something."""
        now_us = self._clock.monotonic_us()
        start_us = max(now_us, self._next_write_us)
        self._next_write_us = start_us + interval_us
        await asyncio.sleep((start_us - now_us) / SECOND_US)

    def record(self, response: httpx.Response) -> None:
        """Start the wait that a response asks for, if any."""
        wait_us = self._quota_wait_us(response)
        if response.is_error:
            metadata = parse_response_metadata(response.headers)
            wait_us = max(wait_us, retry_after_wait_us(metadata, self._clock.now_us()))
        if not wait_us and _is_rate_limit_error(response):
            wait_us = self._backoff_us
            self._backoff_us = min(2 * wait_us, WAIT_US_MAX)
        elif response.is_success and response.request.method != "GET":
            # Reads may succeed while writes are still limited, so only a write ends the backoff.
            self._backoff_us = FIRST_BACKOFF_US
        until_us = self._clock.monotonic_us() + min(wait_us, WAIT_US_MAX)
        self._blocked_until_us = max(self._blocked_until_us, until_us)

    def _quota_wait_us(self, response: httpx.Response) -> int:
        """Return the time until a used-up quota is reset, or 0 if requests remain."""
        for prefix in QUOTA_HEADER_PREFIXES:
            reset_s = response.headers.get(f"{prefix}reset", "")[:20]
            if response.headers.get(f"{prefix}remaining") == "0" and reset_s.isdecimal():
                return max(0, int(reset_s) * SECOND_US - self._clock.now_us())
        return 0


def _is_rate_limit_error(response: httpx.Response) -> bool:
    """Return whether a response reports a rate limit. GitHub may report one with 403."""
    status = response.status_code
    return status == 429 or (status == 403 and "rate limit" in response.text.lower())
