"""Generates and rotates API key secrets.

A secret is shown once, and is stored only as a hash with its expiry time.
"""

from __future__ import annotations

import hashlib
import re
import secrets
from collections.abc import Mapping
from datetime import datetime
from typing import Final

from engine.core.clock import from_datetime, rfc3339
from engine.core.ids import Instant

PREFIX: Final = "chr_"
BYTES: Final = 32
SECRETS_MAX: Final = 5
"""Maximum number of secrets valid at once for one API key. The oldest is dropped."""
HASHES: Final = "hashes"


def new_key_secret() -> str:
    """Generate a new secret for an API key."""
    return PREFIX + secrets.token_urlsafe(BYTES)


def personal_name(owner: str, name: str) -> str:
    """Return the name of a personal key whose plain name another owner has taken."""
    return f"{re.sub('[@+]', '-', owner)}.{name}"


def digest(text: str) -> str:
    """Return the hash under which an API key's secret is stored.

    The secret has so much entropy that a slow hash is not needed.
    """
    return hashlib.sha256(text.encode()).hexdigest()


def is_past(end: str, now: Instant) -> bool:
    """Return whether an RFC 3339 time has passed. An empty string never has."""
    return bool(end) and from_datetime(datetime.fromisoformat(end)) <= now


def rotate_hashes(
    hashes: Mapping[str, str], text: str, overlap_us: int, now: Instant
) -> dict[str, str]:
    """Return an API key's hashes after adding a new secret.

    The old secrets expire no later than the end of the overlap period.
    """
    end = rfc3339(now + overlap_us) or ""
    old = {
        key_hash: until if until and is_past(until, now + overlap_us) else end
        for key_hash, until in hashes.items()
        if overlap_us and not is_past(until, now)
    }
    return dict(list(old.items())[-SECRETS_MAX + 1 :]) | {digest(text): ""}
