"""The SDK's client, as `chronosctl` and the console configure it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

import httpx

from app.client.connection import connection_options
from app.client.policy_warnings import record_warnings
from app.sdk.chronos_client.calls import Calls
from app.sdk.chronos_client.client import TIMEOUT_S, Client, ConnectionSettings
from app.sdk.chronos_client.course import Patience, refused
from app.sdk.chronos_client.errors import Unreachable

__all__ = ["TIMEOUT_S", "ApiClient"]


class ApiClient(Client):
    """A client for one node, for programs whose user is waiting.

    It differs from the SDK's defaults in three ways. It retries once, only after a broken
    connection, and a write only if the caller gave it an idempotency key. It takes no API key from
    the environment. Policy warnings go to `collect_warnings` instead of the log.

    Args:
        url: the node's base URL. The scheme defaults to `http://`.
        api_key: sent as a bearer token.
        timeout_s: the timeout of each call, in seconds.
        confirmed: whether reads are linearizable, including those that are sent with POST.
    """

    def __init__(
        self,
        url: str,
        api_key: str | None = None,
        *,
        timeout_s: float = TIMEOUT_S,
        confirmed: bool = False,
    ):
        retry_once = Patience(1, after_answers=False)
        self._settings = ConnectionSettings(
            [url], api_key, timeout_s, retry_once, confirmed, adds_keys=False
        )
        self.url = self._settings.nodes.current
        self.http = httpx.Client(params=self._settings.consistency, **connection_options(self.url))
        Calls.__init__(self, self.request)

    def download(self, path: str, params: Mapping[str, Any]) -> Iterator[bytes]:
        """Yield the body of a GET response as it arrives, without holding all of it in memory."""
        options = self._settings.request("GET", path, params, None, None, None)
        try:
            with self.http.stream("GET", self.url + path, **options) as response:
                if not response.is_success:
                    response.read()
                    raise refused(response)
                yield from response.iter_bytes()
        except httpx.HTTPError as error:
            raise Unreachable(self.url, str(error) or type(error).__name__) from error

    def _report_warnings(self, header: str | None) -> None:
        record_warnings(header)
