"""Identifies the local user at the other end of a connection, which ASGI does not expose."""

from __future__ import annotations

from asyncio import BaseTransport
from functools import cached_property
from typing import Final

from engine.core.system.socket_owner import peer_uid

PEER: Final = "chronos.peer"
"""The key of a connection's `Peer` in `scope["state"]`."""


class Peer:
    """The client of one connection."""

    def __init__(self, transport: BaseTransport):
        self._socket = transport.get_extra_info("socket")

    @cached_property
    def uid(self) -> int | None:
        """The user who opened the connection, or None if that is unknown or it is closed."""
        return None if self._socket is None else peer_uid(self._socket)
