"""Base class of the legacy client, which sends its requests through `ApiClient`."""

from __future__ import annotations

from typing import Any, Final

import httpx

from app.client.api import ApiClient
from app.sdk.chronos_client.course import data_of

Json = dict[str, Any]
TIMEOUT_S: Final = 30.0
TRIES: Final = 2


class Transport:
    """HTTP connection to one node's REST API.

    Every method raises `ApiError` if the node rejects the request, and `Unreachable` if it does not
    respond.

    Args:
        url: the base URL, such as `http://127.0.0.1:8080`. The scheme defaults to `http://`.
        api_key: sent as a bearer token, for nodes that require authentication.
        timeout_s: the timeout for each call, in seconds.
        confirmed: whether reads are linearizable, so that each call sees every write that any node
            acknowledged before it.
    """

    def __init__(
        self,
        url: str,
        api_key: str | None = None,
        *,
        timeout_s: float = TIMEOUT_S,
        confirmed: bool = False,
    ):
        self._api = ApiClient(url, api_key, timeout_s=timeout_s, confirmed=confirmed)
        self.url = self._api.url
        self.request = self._api.request

    def close(self) -> None:
        """Close the client's HTTP connections."""
        self._api.close()

    def _get(self, path: str, params: Json | None = None) -> Json:
        query = {key: value for key, value in (params or {}).items() if value is not None}
        return self._data(self._call("GET", path, params=query))

    def _write(
        self,
        method: str,
        path: str,
        body: Any = None,
        params: Json | None = None,
        *,
        key: str | None = None,
        headers: dict[str, str] | None = None,
    ) -> Json:
        all_headers = dict(headers or {})
        if key:
            all_headers["Idempotency-Key"] = key
        return self._data(
            self._call(method, path, json=body, params=params or {}, headers=all_headers)
        )

    def _call(self, method: str, path: str, **how: Any) -> httpx.Response:
        return self._api.send(method, path, **how)

    def _data(self, answer: httpx.Response) -> Json:
        data: Json = data_of(answer)
        return data
