"""A client for the parts of the Docker Engine API that runs need. Podman serves it too."""

from __future__ import annotations

import asyncio
import math
import socket
import tarfile
from base64 import urlsafe_b64encode
from collections.abc import AsyncGenerator, AsyncIterator, Iterator
from contextlib import asynccontextmanager
from datetime import datetime, timedelta
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from io import BytesIO
from pathlib import Path
from typing import Any, Final

import httpx
import msgspec

from engine.dispatch.credentials.tls import context_by_scheme
from engine.dispatch.pooling import KEEPALIVE_OPTIONS
from engine.dispatch.remote.log import SILENCE_S, Entries, split_timestamp
from engine.dispatch.remote.work import connection_error
from engine.dispatch.replies import Refusal
from engine.logs.frames import Stream
from engine.model.connection import Connection
from engine.model.targets.server import hosts_of

SOCKET: Final = "unix"
"""The URL scheme of a container engine on this machine."""
API_VERSION_MAX: Final = (1, 51)
"""The newest API version that is requested. An older engine is called with its own."""
CONNECT_S: Final = 10.0
CALL_S: Final = 15.0
START_S: Final = 120.0
"""How long creating or starting a container may take, which can involve copying a volume."""
ARCHIVE_DELAYS_S: Final = (0, 0.2, 1.0)
"""The delay before each try to read a file. Just after an exit, Podman may send an empty body."""
GATEWAY_ERRORS: Final = (502, 503, 504)
"""Statuses that a proxy in front of the engine returns while the engine is down."""
RUNNING: Final = ("running", "paused", "restarting", "stopping")
_ZERO_TIME_PREFIX: Final = "0001-"
_FRAME_HEADER_BYTES: Final = 8
"""Size of the header of each log frame: the stream, three zero bytes and the length."""


class Refused(Refusal):
    """The container engine is reachable but rejected a request."""

    def __init__(self, status: int, reason: str):
        super().__init__(reason or f"HTTP {status}", is_final=status == 400)
        self.status = status


class Container(msgspec.Struct, frozen=True):
    """The state of a container, as its engine reports it."""

    name: str
    state: str
    exit_status: int = 0
    is_out_of_memory: bool = False
    error: str = ""
    created: str = ""
    finished: str = ""
    env: tuple[str, ...] = ()

    @property
    def is_running(self) -> bool:
        """Whether the container has started and not yet ended."""
        return self.state in RUNNING

    @property
    def has_ended(self) -> bool:
        """Whether the container ran and has finished, as opposed to running or never started."""
        return not self.is_running and not self.finished.startswith(_ZERO_TIME_PREFIX)

    @property
    def idle_since(self) -> datetime:
        """When the container finished, or when it was created if it never started."""
        return datetime.fromisoformat(self.finished if self.has_ended else self.created)


class Engine:
    """Client for one Docker or Podman engine.

    Any call may raise `Refused`, or `OSError` if the engine does not respond.

    Args:
        server: the engine's address: `docker://` for TLS, `docker+tcp://` for plain TCP, or
            `unix://` and a path.
        ca_file: additional certificate authorities to trust.

    Raises:
        ValueError: the connection is not valid for a container engine.
    """

    def __init__(self, server: Connection, ca_file: Path | None):
        self._is_lost = False
        client_options = dict[str, Any](base_url="http://localhost")
        transport_options = dict[str, Any](socket_options=KEEPALIVE_OPTIONS)
        if server.scheme == SOCKET:
            transport_options = {"uds": server.path, "verify": False}
        else:
            endpoint, *other_hosts = hosts_of(server)
            if other_hosts:
                raise ValueError(
                    "the connection lists several hosts, but a container engine can have only one"
                )
            context = context_by_scheme(server, "docker", ca_file)
            transport_options["verify"] = context or False
            client_options["base_url"] = (
                f"{'https' if context else 'http'}://{endpoint}/{server.path}"
            )
        if server.username:
            client_options["auth"] = (server.username, server.password)
        self._client = httpx.AsyncClient(
            transport=httpx.AsyncHTTPTransport(
                limits=httpx.Limits(max_connections=None), **transport_options
            ),
            timeout=_timeout(CALL_S),
            trust_env=False,
            **client_options,
        )
        self._version = ""

    @property
    def is_reachable(self) -> bool:
        """Whether no request to the engine has failed with a connection error."""
        return not self._is_lost

    async def negotiate_version(self) -> None:
        """Check that the engine responds, and choose the API version to use."""
        async with self._request("GET", "/_ping") as response:
            header = response.headers.get("api-version", "")
        try:
            engine_version = tuple(int(part) for part in header.split("."))
        except ValueError:
            raise Refused(
                0, "the server at this address is not a Docker or Podman engine"
            ) from None
        self._version = "/v" + ".".join(map(str, min(engine_version, API_VERSION_MAX)))

    async def create(self, name: str, config: dict[str, Any]) -> str:
        """Create a container without starting it, and return its ID."""
        created = await self._call(
            "POST", "/containers/create", {"name": name}, json=config, timeout=_timeout(START_S)
        )
        return str(created["Id"])

    async def copy_in(self, container: str, archive: AsyncIterator[bytes]) -> None:
        """Unpack a tar archive into the root directory of a container."""
        await self._call(
            "PUT",
            f"/containers/{container}/archive",
            {"path": "/"},
            content=archive,
            headers={"Content-Type": "application/x-tar"},
            timeout=_timeout(START_S),
        )

    async def copy_out(self, container: str, path: str) -> AsyncGenerator[bytes]:
        """Stream a tar archive of a folder in a container, which need not be running."""
        url, timeout = f"{self._version}/containers/{container}/archive", _timeout(START_S)
        async with self._request("GET", url, params={"path": path}, timeout=timeout) as response:
            async for data in response.aiter_bytes():
                yield data

    @asynccontextmanager
    async def attach_stdin(self, container: str, text: str) -> AsyncIterator[None]:
        """Send text to the standard input of a container that is started inside the block.

        Leave the block only after the container has ended, because Docker then discards unread
        input.
        """
        path = f"{self._version}/containers/{container}/attach"
        params = {"stream": "true", "stdin": "true", "detachKeys": ""}
        headers = {"Connection": "Upgrade", "Upgrade": "tcp"}
        async with self._request("POST", path, params=params, headers=headers) as response:
            stream = response.extensions["network_stream"]
            await stream.write(text.encode())
            stream.get_extra_info("socket").shutdown(socket.SHUT_WR)
            yield

    async def start(self, container: str) -> None:
        """Start a container. This does nothing if it is already running."""
        await self._call("POST", f"/containers/{container}/start", timeout=_timeout(START_S))

    async def wait(self, container: str) -> None:
        """Wait until a container is no longer running."""
        await self._call("POST", f"/containers/{container}/wait", timeout=_timeout(None))

    async def stop(self, container: str, within_s: int) -> None:
        """Ask a container to stop, and kill it after `within_s` seconds."""
        await self._call(
            "POST",
            f"/containers/{container}/stop",
            {"t": within_s},
            timeout=_timeout(within_s + CALL_S),
        )

    async def remove(self, container: str) -> None:
        """Remove a finished container and its anonymous volumes."""
        await self._call("DELETE", f"/containers/{container}", {"v": "true"})

    async def inspect_container(self, container: str) -> Container | None:
        """Return a container's state, or None if it does not exist."""
        try:
            details = await self._call("GET", f"/containers/{container}/json")
        except Refused as refusal:
            if refusal.status == HTTPStatus.NOT_FOUND:
                return None
            raise
        state = details["State"]
        return Container(
            name=details["Name"].removeprefix("/"),
            state=state["Status"],
            exit_status=state["ExitCode"],
            is_out_of_memory=state.get("OOMKilled", False),
            error=state.get("Error") or "",
            created=details["Created"],
            env=tuple(details["Config"].get("Env") or ()),
            finished=state["FinishedAt"],
        )

    async def memory(self, container: str) -> int:
        """Return a running container's memory use in MiB, excluding any reported file cache."""
        params = {"stream": "false", "one-shot": "true"}
        stats = (await self._call("GET", f"/containers/{container}/stats", params))["memory_stats"]
        parts = stats.get("stats") or {}
        cached = parts.get("total_inactive_file", parts.get("inactive_file", 0))
        used: int = max(0, stats.get("usage", 0) - cached)
        return math.ceil(used / (1 << 20))

    async def read_file(self, container: str, path: str, size_max: int) -> bytes:
        """Return the beginning of a file in a container, or nothing if it does not exist."""
        try:
            for delay_s in ARCHIVE_DELAYS_S:
                await asyncio.sleep(delay_s)
                if archive := await self._archive(container, path, 2 * size_max):
                    break
            with tarfile.open(fileobj=BytesIO(archive), mode="r|") as tar:
                member = tar.next()
        except tarfile.TarError as error:
            raise Refused(0, f"the engine sent no valid archive: {error}") from None
        except Refused as refusal:
            if refusal.status == HTTPStatus.NOT_FOUND:
                return b""
            raise
        return archive[member.offset_data :][: min(member.size, size_max)] if member else b""

    async def _archive(self, container: str, path: str, size_max: int) -> bytes:
        url, archive = f"{self._version}/containers/{container}/archive", b""
        async with self._request("GET", url, params={"path": path}) as response:
            async for data in response.aiter_bytes():
                if len(archive := archive + data) > size_max:
                    break
        return archive

    async def list_by_label(self, label: str) -> list[Container]:
        """Return all containers with a label, whether or not they are running."""
        params = {"all": "true", "filters": msgspec.json.encode({"label": [label]}).decode()}
        listed = await self._call("GET", "/containers/json", params)
        return [
            container
            for summary in listed
            if (container := await self.inspect_container(summary["Id"]))
        ]

    async def ended_before(self, label: str, ago: timedelta) -> list[str]:
        """Return the labelled containers that have been idle for `ago`, by the engine's clock."""
        async with self._request("GET", "/_ping") as response:
            now = parsedate_to_datetime(response.headers["date"])
        return [
            container.name
            for container in await self.list_by_label(label)
            if not container.is_running and now - container.idle_since > ago
        ]

    async def pull(self, image: str, user: str, password: str) -> AsyncIterator[str]:
        """Pull an image, yielding progress messages."""
        named = image.rpartition("/")[2]
        if ":" not in named and "@" not in named:
            image += ":latest"  # otherwise all tags would be pulled
        login = msgspec.json.encode({"username": user, "password": password})
        headers = {"X-Registry-Auth": urlsafe_b64encode(login).decode()} if user else {}
        path, params = f"{self._version}/images/create", {"fromImage": image}
        async with self._request(
            "POST", path, params=params, headers=headers, timeout=_timeout(None)
        ) as response:
            async for line in response.aiter_lines():
                event = msgspec.json.decode(line) if line.strip() else {}
                # API 1.48 deprecated `error` in favor of `errorDetail`.
                if error := (event.get("errorDetail") or {}).get("message") or event.get("error"):
                    raise Refused(response.status_code, str(error))
                if (status := event.get("status")) and not event.get("progressDetail"):
                    yield " ".join(filter(None, (event.get("id"), status)))

    async def log(
        self, container: str, since: int = 0, *, follows: bool = False, stderr: bool = True
    ) -> AsyncGenerator[Entries]:
        """Stream a container's output from a Unix time on. With `follows`, until it exits."""
        path = f"{self._version}/containers/{container}/logs"
        params = {"follow": follows, "stdout": True, "stderr": stderr, "timestamps": True}
        query = params | ({"since": since} if since else {})
        frames, timeout = LogDemultiplexer(), _timeout(SILENCE_S if follows else CALL_S)
        async with self._request("GET", path, params=query, timeout=timeout) as response:
            async for data in response.aiter_raw():
                yield [(*split_timestamp(text), stream) for stream, text in frames.take(data)]

    async def close(self) -> None:
        """Close the connections to the engine."""
        await self._client.aclose()

    async def _call(
        self, method: str, path: str, params: dict[str, Any] | None = None, **options: Any
    ) -> Any:
        async with self._request(
            method, self._version + path, params=params, **options
        ) as response:
            body = await response.aread()
        return msgspec.json.decode(body) if body.strip() else None

    @asynccontextmanager
    async def _request(self, method: str, path: str, **how: Any) -> AsyncIterator[httpx.Response]:
        try:
            async with self._client.stream(method, path, **how) as response:
                if response.status_code >= 400:
                    reason = _error_message(await response.aread())
                    if response.status_code in GATEWAY_ERRORS:
                        raise ConnectionError(reason or f"HTTP {response.status_code}")
                    raise Refused(response.status_code, reason)
                yield response
        except httpx.TransportError as error:
            self._is_lost |= not isinstance(error, httpx.ReadTimeout)  # a log may just be silent
            raise connection_error(error) from None


class LogDemultiplexer:
    """Splits a container's multiplexed log stream into its frames."""

    def __init__(self) -> None:
        self._buffer = bytearray()

    def take(self, data: bytes) -> Iterator[tuple[Stream, bytes]]:
        r"""Yield the stream and the contents of each frame that the next bytes complete.

        >>> frames = LogDemultiplexer()
        >>> [*frames.take(b"\x01\0\0\0\0\0\0\x03on")], [*frames.take(b"e\x02\0\0\0\0\0\0\x01!")]
        ([], [(<Stream.STDOUT: 1>, b'one'), (<Stream.STDERR: 2>, b'!')])
        """
        buffer, header = self._buffer, _FRAME_HEADER_BYTES
        buffer += data
        while len(buffer) >= (end := header + int.from_bytes(buffer[4:header])):
            yield (
                Stream.STDERR if buffer[0] == Stream.STDERR else Stream.STDOUT,
                bytes(buffer[header:end]),
            )
            del buffer[:end]


def _timeout(read_s: float | None) -> httpx.Timeout:
    return httpx.Timeout(read_s, connect=CONNECT_S)


def _error_message(body: bytes) -> str:
    """Extract the error message from a response of Docker, Podman or a proxy."""
    try:
        document = msgspec.json.decode(body)
    except msgspec.DecodeError:
        document = body.decode(errors="replace")
    return " ".join(
        str(document.get("message") if isinstance(document, dict) else document).split()
    )[:500]
