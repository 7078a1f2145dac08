"""HTTP transport for one node's REST API: unwraps responses, raises errors and retries.

Requests are sent with the SDK's code, which also supports clusters. A read is retried once if the
connection breaks. A write is retried only if it has an idempotency key.
"""

from __future__ import annotations

from typing import Any, Final

import httpx

from app.client.api import Api
from app.client.hearing import HEADER, hear
from app.client.reaching import reaching
from app.sdk.chronos_client.course import Nodes, Patience, data_of, refused
from app.sdk.chronos_client.sending import send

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
        self._nodes = Nodes([url])
        self.url = self._nodes.current
        self.api = Api(url, api_key, timeout_s=timeout_s, is_confirmed=confirmed)
        headers = {"Authorization": f"Bearer {api_key}"} if api_key else {}
        self._http = httpx.Client(
            base_url=self.url,
            headers=headers,
            params={"consistency": "linearizable"} if confirmed else {},
            timeout=timeout_s,
            **reaching(self.url),
        )

    def close(self) -> None:
        """Close the client's HTTP connections."""
        self._http.close()
        self.api.close()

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
        retry_policy = Patience(TRIES - 1, after_answers=False)
        safe = method == "GET" or "Idempotency-Key" in how.get("headers", {})
        response = send(
            self._http, self._nodes, retry_policy, method, path, how, is_repeatable=safe
        )
        if not response.is_success:
            raise refused(response)
        hear(response.headers.get(HEADER))
        return response

    def _data(self, answer: httpx.Response) -> Json:
        data: Json = data_of(answer)
        return data

    def _refusal(self, answer: httpx.Response) -> Exception:
        return refused(answer)
