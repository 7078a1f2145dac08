"""The two rate limits on every request: per client address, then per caller.

The address limit applies before authentication. Sending events has only a limit of its own.
"""

from __future__ import annotations

from collections.abc import Callable

from app.api.limits.buckets import Bucket, Limit
from app.api.limits.lending import TokenBorrower
from app.config.load import Config
from engine.core.rates import Rate, parse_rate


class Limits:
    """The per-address and per-caller rate limits. A disabled limit is None.

    Args:
        config: provides the rates. Without authentication, only the local machine can call, so
            there are no limits.
        clock_us: returns monotonic time in microseconds.
        borrower: borrows unused tokens from the other nodes.
    """

    def __init__(self, config: Config, clock_us: Callable[[], int], borrower: TokenBorrower):
        self._borrower = borrower

        def limit(name: str, rate: Rate | None) -> Limit | None:
            if rate is None or config.auth.type == "none":
                return None
            return Limit(name, rate, clock_us=clock_us, others=borrower.peer_count)

        settings = config.server.http.limits
        self.address = limit("address", parse_rate(settings.per_address))
        self.caller = limit("caller", parse_rate(settings.per_caller))
        self.events = limit("sender", parse_rate(settings.events_per_caller))

    @property
    def are_on(self) -> bool:
        """Whether at least one rate limit is enabled."""
        return any((self.address, self.caller, self.events))

    async def take(self, limit: Limit, key: str) -> tuple[Bucket, bool]:
        """Take a rate limit token for a request; return the bucket and whether it had one."""
        bucket = limit.bucket(key)
        if bucket.here < 1:
            await self._borrower.borrow(limit, key, bucket)
        if bucket.here < 1:
            bucket.elsewhere = 0.0
            return bucket, False
        bucket.here -= 1
        return bucket, True

    def lend(self, name: str, key: str, requested: float) -> tuple[float, float]:
        """Give tokens of the named rate limit to another node; see `Limit.lend`."""
        for limit in (self.address, self.caller, self.events):
            if limit is not None and limit.name == name:
                return limit.lend(key, requested)
        return 0.0, 0.0
