"""Client for another cluster's REST API, with the SDK's failover and a size limit.

Another cluster is not trusted, so its responses are validated here instead of parsed by the SDK.
Every node imports this module at start-up, so the SDK is imported on use.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import Any, Final, Self

import msgspec

from app.node.context import NodeContext
from engine.core.errors import ChronosError, Problem
from engine.core.lazy_imports import httpx
from engine.dispatch.egress import Egress, Route
from engine.dispatch.http.headers import auth_header
from engine.dispatch.http.webhook_connection import SCHEMES, static_auth_of
from engine.model.connection import Connection
from engine.model.jobs.job import WebhookAuth
from engine.model.resource import Resource
from engine.model.targets.server import hosts_of

RESPONSE_BYTES_MAX: Final = 8 << 20
RESPONSE_TIMEOUT_S: Final = 5.0
"""How long to wait for a node to respond before trying the next one."""


class ClusterRequestError(ChronosError):
    """Raised when a cluster does not respond or rejects a request. `status` is the HTTP code."""

    def __init__(self, message: str, status: int = 0):
        super().__init__(message)
        self.status = status

    @property
    def is_refusal(self) -> bool:
        """Whether the cluster rejected the request, so that retrying it would not help."""
        return 400 <= self.status < 500 and self.status not in (408, 429)


class Detail(msgspec.Struct):
    """One problem in the error response to a rejected request."""

    field: str = ""
    reason: str = ""
    hint: str = ""


class Failure(msgspec.Struct):
    """The error in an API response. Its message usually names only the first problem."""

    message: str = ""
    details: list[Detail] = []  # a struct copies its default

    def __str__(self) -> str:
        problems = (
            str(Problem(detail.field, detail.reason, detail.hint)) for detail in self.details
        )
        return "; ".join(
            [self.message, *(problem for problem in problems if problem not in self.message)]
        )


class ResponseEnvelope(msgspec.Struct):
    """The envelope of every API response: its data or its error."""

    data: Any = None
    error: Failure | None = None


class ClusterClient:
    """Client for the REST API of one fleet cluster. Use it with `async with`.

    Args:
        server: the connection, with the addresses of the cluster's nodes and the credentials.
        route: the connection's network route.

    Raises:
        ClusterRequestError: the connection is not suitable for a cluster's API.
    """

    def __init__(self, server: Connection, route: Route):
        from app.sdk.chronos_client.course import Nodes, Patience
        from engine.dispatch.http.http_client import http_client  # imports httpx

        if not server.url.startswith(SCHEMES):
            raise ClusterRequestError(
                f"the connection to the remote cluster points to {server.url}, "
                "which is not an HTTP or HTTPS URL"
            )
        path = f"/{server.path}".rstrip("/")
        self._nodes = Nodes([f"{server.scheme}://{host}{path}" for host in hosts_of(server)])
        # The first node is tried twice, because a pooled connection may have just closed.
        self._retries = Patience(len(self._nodes.urls), backs_off=False)
        self._http = http_client(
            route, server, headers=_auth_headers(server), timeout=RESPONSE_TIMEOUT_S
        )

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._http.aclose()

    async def request(
        self,
        method: str,
        path: str,
        document: Any = None,
        *,
        params: Mapping[str, str] | None = None,
        key: str = "",
        silent_s: float = RESPONSE_TIMEOUT_S,
    ) -> Any:
        """Send a request and return the response's `data`. A write needs an idempotency `key`.

        Raises:
            ClusterRequestError: no node responds, or the responding node rejects the request.
        """
        from app.sdk.chronos_client.course import PASSING
        from app.sdk.chronos_client.errors import Unreachable
        from app.sdk.chronos_client.sending import retry_async

        headers = {"Idempotency-Key": key} if key else {}
        options = {"params": params, "headers": headers, "json": document, "timeout": silent_s}
        errors = dict[str, str]()
        refusals = list[ClusterRequestError]()

        async def send(node: str) -> Any:
            try:
                return await self._request_node(method, node, path, options)
            except ClusterRequestError as error:
                if error.status not in PASSING or len(self._nodes.urls) == 1:
                    raise
                refusals.append(error)
                raise httpx.HTTPError(str(error)) from error
            except (httpx.HTTPError, httpx.InvalidURL) as error:
                is_late = isinstance(error, httpx.TimeoutException)
                reason = f"no response within {silent_s:g} s" if is_late else str(error)
                errors[node] = f"{node}: {reason or type(error).__name__}"
                raise httpx.HTTPError(reason) from error

        try:
            return await retry_async(self._nodes, self._retries, send)
        except Unreachable:
            message = "; ".join(sorted(errors.values()))  # sorted, so the message is stable
            raise min(refusals, key=str, default=ClusterRequestError(message)) from None

    async def _request_node(
        self, method: str, node: str, path: str, options: Mapping[str, Any]
    ) -> Any:
        content = bytearray()
        async with self._http.stream(method, node + path, **options) as response:
            async for part in response.aiter_bytes():
                content += part
                if len(content) > RESPONSE_BYTES_MAX:
                    raise ClusterRequestError(
                        f"the response from {node}{path} "
                        f"is larger than {RESPONSE_BYTES_MAX >> 20} MiB"
                    )
        try:
            envelope = msgspec.json.decode(content, type=ResponseEnvelope)
        except msgspec.DecodeError, UnicodeDecodeError:
            message = (
                f"{node} returned HTTP {response.status_code} with a body that is not a Chronos "
                "response"
            )
            raise ClusterRequestError(message, response.status_code) from None
        if response.is_success:
            return envelope.data
        message = str(envelope.error or "") or response.reason_phrase
        raise ClusterRequestError(
            f"{node} returned HTTP {response.status_code}: {message}", response.status_code
        )


def _auth_headers(server: Connection) -> dict[str, str]:
    """Return a connection's authentication header. A password without a user is an API key."""
    auth = static_auth_of(server)
    if server.auth == "password" and server.password and not server.username:
        auth = WebhookAuth(type="bearer", token=server.password)
    if auth is None:
        if server.auth != "password":
            raise ClusterRequestError(
                f"the connection to the remote cluster authenticates with {server.auth}, "
                "but a cluster requires an API key"
            )
        return {}
    name, _, value = auth_header(auth).partition(": ")
    return {name: value}


class ClusterConnector:
    """Creates API clients for the clusters of the fleet.

    Args:
        egress: opens the connections that the clusters refer to.
    """

    def __init__(self, egress: Egress):
        self._egress = egress

    async def calls(self, cluster: Resource) -> ClusterClient:
        """Return an API client for a cluster, using its connection's current secrets.

        Raises:
            ChronosError: the secrets are unavailable, or the connection is not suitable.
            ValueError: the connection's certificate cannot be used.
        """
        server, route = await self._egress.open_for_cluster(cluster.body["connection"])
        return await asyncio.to_thread(ClusterClient, server, route)  # it may load CA certificates


def cluster_connector(node: NodeContext) -> ClusterConnector:
    return ClusterConnector(node.egress)
