"""Short-lived encrypted tokens that one node issues and any node can read."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import orjson

from app.node.keyring import Keyring, KeyringError
from engine.core.clock import Clock


class SealedTokens:
    """Encodes values as encrypted, expiring tokens, and decodes them again."""

    def __init__(self, keyring: Keyring, clock: Clock):
        self._keyring = keyring
        self._clock = clock

    async def write(self, label: str, content: Sequence[Any], length_us: int) -> str:
        """Encrypt values into a token for URLs and cookies that expires after `length_us`.

        Raises:
            NotReady: the encryption key could not be distributed to enough nodes.
        """
        await self._keyring.ready()
        text = orjson.dumps([self._clock.now_us() + length_us, *content]).decode()
        return self._keyring.seal(text, label, for_urls=True)

    def read(self, label: str, text: str) -> list[Any] | None:
        """Decrypt a token's values, or return None if it is invalid or has expired."""
        try:
            ends_us, *content = orjson.loads(self._keyring.open_token(text, label))
        except KeyringError, ValueError:
            return None
        return content if self._clock.now_us() < ends_us else None
