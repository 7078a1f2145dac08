"""Base classes for the SDK's groups of API methods."""

from __future__ import annotations

from collections.abc import Awaitable, Mapping
from typing import Any, Protocol


class Asks(Protocol):
    """A function that sends an API request and returns the `data` of its response."""

    def __call__(
        self,
        method: str,
        path: str,
        params: Mapping[str, Any] | None = None,
        *,
        document: object = None,
        key: str | None = None,
        if_match: int | str | None = None,
    ) -> Any:
        """Send an API request, and return its response data or raise the server's error."""


class AsyncAsks(Protocol):
    """An async function that sends an API request and returns the `data` of its response."""

    def __call__(
        self,
        method: str,
        path: str,
        params: Mapping[str, Any] | None = None,
        *,
        document: object = None,
        key: str | None = None,
        if_match: int | str | None = None,
    ) -> Awaitable[Any]:
        """Send an API request, and return its response data or raise the server's error."""


class Asking:
    """Base class for a group of synchronous API methods."""

    def __init__(self, asks: Asks):
        self._asks = asks


class AsyncAsking:
    """Base class for a group of asynchronous API methods."""

    def __init__(self, asks: AsyncAsks):
        self._asks = asks
