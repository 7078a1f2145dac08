"""The worker's requests to the cluster, sent with the SDK's failover."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine, Sequence
from contextlib import suppress
from copy import copy
from pathlib import Path
from typing import Any, Final

import httpx
import msgspec
import structlog

from app.client.connection import connection_options
from app.sdk.chronos_client.course import PASSING, Nodes, data_of, refused
from app.sdk.chronos_client.errors import ApiError, Unreachable
from app.sdk.chronos_client.sending import retry_async
from engine.core.errors import ChronosError
from engine.core.files import write_atomically

log = structlog.get_logger(__name__)

TIMEOUT_S: Final = 10.0
DOWNLOAD_S: Final = httpx.Timeout(300.0, connect=TIMEOUT_S)
"""A node may first have to fetch the content from another."""
CHUNK_BYTES: Final = 1 << 20
PROBE_S: Final = 2.0
"""How often a node with an open request is probed, and how long it has to respond."""
STATE_CODES: Final = ("CONFLICT", "NOT_FOUND")
"""Error codes about the worker's registration."""


class NoNodeAvailable(ChronosError):
    """No node could handle a worker's request. The message gives the last node's error."""


class Denied(ChronosError):
    """The cluster rejected a request. `field` names the offending field."""

    def __init__(self, code: str, message: str, field: str = ""):
        super().__init__(message)
        self.code = code
        self.field = field
        self.is_temporary = False


class ClusterClient:
    """HTTP client that a worker uses to call the cluster, with failover between nodes.

    Args:
        urls: the URLs of the nodes. The first is used for as long as it responds.
        api_key: the worker's API key, if the cluster requires one.
        members_file: stores the URLs that the cluster reports. Without it, only `urls` are used.
        ca_file: additional certificates to trust, if the file exists.
        spare_key: replaces `api_key` once the cluster no longer accepts that.
    """

    def __init__(
        self,
        urls: Sequence[str],
        api_key: str | None,
        members_file: Path | None = None,
        ca_file: Path | None = None,
        spare_key: str | None = None,
    ):
        self._spare_key = spare_key
        self._ca_file = ca_file
        self._headers = {"Content-Type": "application/json"}
        if api_key:
            self._headers["Authorization"] = f"Bearer {api_key}"
        self._configured = urls
        self._members_file = members_file
        self._members: list[str] = []
        if members_file and members_file.exists():
            self._members = members_file.read_text(encoding="utf-8", errors="replace").split()
        self._was_accepted = False
        self._clients: dict[str, httpx.AsyncClient] = {}
        self._use([*urls, *self._members])

    def _use(self, urls: Sequence[str]) -> None:
        self._nodes = Nodes(urls)
        for url in set(self._nodes.urls) - self._clients.keys():
            self._clients[url] = httpx.AsyncClient(
                headers=self._headers, **connection_options(url, ca_file=self._ca_file)
            )

    def learn_members(self, urls: Sequence[str]) -> None:
        """Use and store the URLs of the cluster's current nodes, but never give up TLS."""
        current = self._nodes.current
        members = sorted(
            url for url in urls if url.startswith("https:") or current.startswith("http:")
        )
        if not self._members_file or not members or members == self._members:
            return
        self._members = members
        self._use([current, *members, *self._configured])
        try:
            write_atomically(self._members_file, "\n".join(members).encode(), fsync=True)
        except OSError as error:
            log.warning("cannot store the URLs of the nodes", error=str(error))

    async def close(self) -> None:
        """Close the connections to all nodes."""
        for client in self._clients.values():
            await client.aclose()

    async def call[T](
        self, method: str, path: str, body: Any, answer: type[T], *, patience_s: float = 0.0
    ) -> T:
        """Send a request to the first node that can handle it, and return the decoded data.

        Args:
            method: the HTTP method.
            path: the REST API path.
            body: the request body, sent as JSON unless it is bytes.
            answer: the type to decode the response into.
            patience_s: seconds to add to the usual timeout.

        Raises:
            Denied: no node accepted the request, and a majority rejected it. One node is enough
                for `STATE_CODES`, because it has recognized the API key.
            NoNodeAvailable: no node responds, or none knows a leader.
        """
        if not isinstance(body, bytes):
            body = b"" if body is None else msgspec.json.encode(body)
        # A copy, so that concurrent requests cannot make this one skip a node.
        nodes = copy(self._nodes)
        timeout = nodes.timeout(TIMEOUT_S + patience_s)
        denials: list[Denied] = []
        untried = set(nodes.urls)
        sent_with = self._headers.get("Authorization")

        async def send(node: str) -> T:
            untried.discard(node)
            try:
                request = self._clients[node].request(
                    method, node + path, content=body, timeout=timeout
                )
                response = await (self._unless_frozen(node, request) if untried else request)
                if response.is_success:
                    data = msgspec.convert(data_of(response), answer)
                    self._was_accepted = True
                    return data
                denied = _denial(response)
                # A proxy's own error means a wrong URL only if the worker has never got through.
                if not denied.is_temporary and (denied.code or not self._was_accepted):
                    denials.append(denied)
                reason = str(denied)
            except (
                httpx.HTTPError,
                httpx.InvalidURL,
                msgspec.ValidationError,
                Unreachable,
            ) as error:
                reason = str(error) or type(error).__name__
            log.warning("request to a node failed, trying the next one", url=node, reason=reason)
            self._nodes.leave(node)
            raise httpx.HTTPError(reason)

        try:
            return await retry_async(nodes, nodes.each_once(), send)
        except Unreachable as error:
            for denied in denials:
                if denied.code in STATE_CODES:
                    raise denied from None
            if len(denials) * 2 > len(self._members or nodes.urls):
                if denials[0].code == "UNAUTHENTICATED" and self._uses_spare_key_since(sent_with):
                    raise NoNodeAvailable("the stored key was rejected; trying another") from None
                raise denials[0] from None
            raise NoNodeAvailable(error.reason) from None

    def _uses_spare_key_since(self, rejected: str | None) -> bool:
        """Switch to the spare key, and return whether that differs from the rejected header."""
        if self._spare_key:
            self._headers["Authorization"] = f"Bearer {self._spare_key}"
            for client in self._clients.values():
                client.headers.update(self._headers)
        return self._headers.get("Authorization") != rejected

    async def download(self, path: str, target: Path) -> None:
        """Write the body of a GET response to a file, from the first node that can send it.

        Raises:
            ChronosError: no node could. The message gives the reason of one that responded.
            OSError: the file cannot be written.
        """
        failure: ChronosError | None = None
        for node in dict.fromkeys((self._nodes.current, *self._nodes.urls)):
            try:
                request = self._clients[node].stream("GET", node + path, timeout=DOWNLOAD_S)
                async with request as response:
                    if response.is_success:
                        with target.open("wb") as file:
                            async for chunk in response.aiter_bytes(CHUNK_BYTES):
                                await asyncio.to_thread(file.write, chunk)
                        return
                    await response.aread()
                    failure = _denial(response)
            except httpx.HTTPError as error:
                failure = failure or NoNodeAvailable(str(error) or type(error).__name__)
        assert failure is not None
        raise failure

    async def _unless_frozen(
        self, node: str, request: Coroutine[Any, Any, httpx.Response]
    ) -> httpx.Response:
        """Await a response, but raise `httpx.TimeoutException` if the node stops responding."""
        response, probe = asyncio.create_task(request), asyncio.create_task(self._probe(node))
        try:
            await asyncio.wait({response, probe}, return_when=asyncio.FIRST_COMPLETED)
            if response.done():
                return response.result()
            raise httpx.TimeoutException("the node does not respond")
        finally:
            response.cancel()
            probe.cancel()

    async def _probe(self, node: str) -> None:
        """Return once a node is silent. Any response or refusal shows that it is not."""
        while True:
            await asyncio.sleep(PROBE_S)
            try:
                await self._clients[node].get(f"{node}/live", timeout=PROBE_S)
            except httpx.HTTPError as error:
                if isinstance(error, httpx.TimeoutException):
                    return


def _denial(response: httpx.Response) -> Denied:
    denied = _read_denial(response)
    denied.is_temporary = response.is_server_error or response.status_code in PASSING
    return denied


def _read_denial(response: httpx.Response) -> Denied:
    with suppress(LookupError, TypeError):  # a gateway's error may have other details
        if isinstance(error := refused(response), ApiError):
            field = error.details[0]["field"] if error.details else ""
            return Denied(error.code, error.message, field)
    return Denied("", f"received an HTTP {response.status_code} response that is not from Chronos")
