"""Idempotency keys, which make a request take effect once even if it is retried."""

from __future__ import annotations

import secrets


def new_key() -> str:
    """Return a new random idempotency key."""
    return secrets.token_urlsafe(18)
