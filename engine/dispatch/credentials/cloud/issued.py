"""The credentials that a cloud's library returns."""

from __future__ import annotations

from datetime import UTC, datetime

import msgspec

from engine.core.clock import from_datetime
from engine.core.ids import Instant


class IssuedCredentials(msgspec.Struct, frozen=True):
    """An AWS access key, or a bearer token in `secret`. `expires_us` is None if it is unknown."""

    secret: str
    key_id: str = ""
    session_token: str = ""
    expires_us: Instant | None = None

    def __repr__(self) -> str:
        return f"IssuedCredentials(key_id={self.key_id!r})"


def expiry_of(moment: datetime | None) -> Instant | None:
    """Convert a library's expiry time, which is in UTC if it has no time zone."""
    if moment is None:
        return None
    return from_datetime(moment if moment.tzinfo else moment.replace(tzinfo=UTC))
