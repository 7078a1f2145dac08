"""The exposure of a node to callers without credentials, as reported to consoles."""

from __future__ import annotations

from contextlib import suppress
from typing import Any, Final, NamedTuple

from engine.core.lazy_imports import httpx

PATH: Final = "/internal/exposure"
TIMEOUT_S: Final = 5.0


class Exposure(NamedTuple):
    """A node's exposure to local users. The defaults are the most cautious assumption.

    Attributes:
        authenticates: whether callers need credentials.
        restricted: whether only trusted users may use it, because it has no logins.
        trusted_uids: the node's own user and those in `auth.trusted_users`.
    """

    authenticates: bool = False
    restricted: bool = True
    trusted_uids: tuple[int, ...] = ()


async def fetch_exposure(url: str, options: dict[str, Any]) -> Exposure | None:
    """Fetch a node's exposure settings, or return None if it gives no usable response.

    Args:
        url: the node's base URL.
        options: options for httpx, such as the certificates to trust.
    """
    with suppress(httpx.HTTPError, ValueError, LookupError, TypeError):
        async with httpx.AsyncClient(timeout=TIMEOUT_S, **options) as client:
            response = await client.get(url.rstrip("/") + PATH)
        if response.status_code == httpx.codes.UNAUTHORIZED:  # a proxy in front of the node
            return Exposure(authenticates=True, restricted=False)
        data = response.raise_for_status().json()["data"]
        return Exposure(data["authenticates"], data["restricted"], tuple(data["trusted_uids"]))
    return None
