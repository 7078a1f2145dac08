"""The SDK's client, as `chronosctl` and the console configure it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import closing
from typing import Any

import httpx

from app.client.connection import connection_options
from app.client.policy_warnings import record_warnings
from app.sdk.chronos_client.calls import Calls
from app.sdk.chronos_client.client import TIMEOUT_S, Client, ConnectionSettings
from app.sdk.chronos_client.course import Patience, refused
from app.sdk.chronos_client.errors import Unreachable
from app.sdk.chronos_client.sending import send
from app.sdk.chronos_client.urls import split_urls

__all__ = ["TIMEOUT_S", "ApiClient"]


class ApiClient(Client):
    """A client for programs whose user is waiting.

    It differs from the SDK's defaults in three ways. It gives up after one round of the nodes, and
    adds no idempotency keys. It takes no API key from the environment. Policy warnings go to
    `collect_warnings` instead of the log.

    Args:
        url: the nodes' base URLs, separated by commas. The scheme defaults to `http://`.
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
        count = len(split_urls(url))
        # The first node is tried twice, because a pooled connection may have just closed.
        one_round = Patience(count, after_answers=count > 1, backs_off=count == 1)
        self._settings = ConnectionSettings(
            [url], api_key, timeout_s, one_round, confirmed, adds_keys=False
        )
        self.http = httpx.Client(
            params=self._settings.consistency, **connection_options(*self.nodes)
        )
        Calls.__init__(self, self.request)

    @property
    def url(self) -> str:
        """The URL of the node that is currently in use."""
        return self._settings.nodes.current

    def download(self, path: str, params: Mapping[str, Any]) -> Iterator[bytes]:
        """Yield the body of a GET response as it arrives, without holding all of it in memory."""
        options = self._settings.request("GET", path, params, None, None, None)
        nodes, patience = self._settings.nodes, self._settings.patience
        response = send(self.http, nodes, patience, "GET", path, options, is_streamed=True)
        try:
            with closing(response):
                if not response.is_success:
                    raise refused(response)
                yield from response.iter_bytes()
        except httpx.HTTPError as error:
            raise Unreachable(self.url, str(error) or type(error).__name__) from error

    def _report_warnings(self, header: str | None) -> None:
        record_warnings(header)
