"""Bearer tokens for cloud vaults, obtained with credentials and renewed before expiry."""

from __future__ import annotations

import asyncio
from typing import Final

from engine.core.clock import SECOND_US
from engine.core.errors import ChronosError
from engine.dispatch.credentials.grants import TokenRequest, fetch_token
from engine.dispatch.vaults.calls import SecretUnavailable
from engine.dispatch.vaults.provider import ProviderContext
from engine.model.connection import Connection, CredentialLease
from engine.model.credentials.vault import NODE_AUTH, VaultAccess

TOKEN_LIFETIME_FRACTION: Final = 0.8
"""Fraction of a token's lifetime after which it is renewed."""


class BearerToken:
    """Cached bearer token for one vault login. It must be used from a single event loop."""

    def __init__(self, access: VaultAccess, tools: ProviderContext):
        self._uses_node_identity = access.auth == NODE_AUTH
        self._lease: CredentialLease | None = None
        self._tools = tools
        self._lock = asyncio.Lock()
        self._text = ""
        self._ends_us = 0

    async def headers(self, server: Connection) -> dict[str, str]:
        """Return the Authorization header for a vault, fetching a new token if needed.

        Raises:
            SecretUnavailable: no token could be obtained.
        """
        if self._uses_node_identity:
            server = await self._tools.with_node_identity(server)
            self._lease = server.lease
            return {"Authorization": f"Bearer {server.password}"}
        async with self._lock:
            if self._tools.clock.monotonic_us() >= self._ends_us:
                await self._get(server)
            return {"Authorization": f"Bearer {self._text}"}

    def forget(self) -> None:
        """Discard the bearer token because a server rejected it."""
        self._ends_us = 0
        if self._lease is not None:
            self._lease.discard()

    async def _get(self, server: Connection) -> None:
        loop, clock = asyncio.get_running_loop(), self._tools.clock

        def send(call: TokenRequest) -> tuple[int, bytes]:
            method = "GET" if call.form is None else "POST"
            request = self._tools.calls.call(method, call.url, headers=call.headers, form=call.form)
            response = asyncio.run_coroutine_threadsafe(request, loop).result()
            return response.status, response.content

        begun_us = clock.monotonic_us()
        try:
            token = await asyncio.to_thread(
                fetch_token, server, self._tools.own, send, clock.now_us()
            )
        except SecretUnavailable:
            raise
        except ChronosError as error:
            raise SecretUnavailable(str(error)) from None
        self._text = token.text
        self._ends_us = begun_us + int(token.lasts_s * TOKEN_LIFETIME_FRACTION * SECOND_US)
