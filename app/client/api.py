"""The SDK's client, as `chronosctl`, the console and the fleet configure it."""

from __future__ import annotations

import httpx

from app.client.hearing import hear
from app.client.reaching import reaching
from app.sdk.chronos_client.calls import Calls
from app.sdk.chronos_client.client import TIMEOUT_S, Client, ConnectionSettings
from app.sdk.chronos_client.course import Patience


class Api(Client):
    """A client for one node, for programs with a user who is waiting.

    Unlike the SDK's default, it retries only a broken connection, and only once. It never takes a
    key from the environment, which could be meant for another cluster. Policy warnings go to
    `hearing` instead of the log.
    """

    def __init__(
        self,
        url: str,
        api_key: str | None = None,
        *,
        timeout_s: float = TIMEOUT_S,
        is_confirmed: bool = False,
    ):
        patience = Patience(1, after_answers=False)
        self._settings = ConnectionSettings([url], api_key, timeout_s, patience, is_confirmed)
        self.url = self._settings.nodes.current
        self.http = httpx.Client(**reaching(self.url))
        Calls.__init__(self, self.request)

    def _report_warnings(self, header: str | None) -> None:
        hear(header)
