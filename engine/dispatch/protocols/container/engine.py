"""The HTTP API of Docker's engine, which Podman speaks, too: as much of it as runs need."""

from __future__ import annotations

import math
import socket
import ssl
from base64 import urlsafe_b64encode
from collections.abc import AsyncGenerator, AsyncIterator, Iterator
from contextlib import asynccontextmanager
from datetime import datetime, timedelta
from email.utils import parsedate_to_datetime
from pathlib import Path
from typing import Any, Final

import httpx
import msgspec

from engine.dispatch.replies import Refusal, reason_of
from engine.dispatch.tls import context_by_scheme
from engine.model.connection import Connection
from engine.model.targets.server import hosts_of

SOCKET: Final = "unix"
"""The scheme of an engine on this machine."""
NEWEST: Final = (1, 51)
"""The newest version of the API that is asked for; an older engine is spoken to by its own."""
CONNECT_S: Final = 10.0
NOT_FOUND: Final = 404
AWAY: Final = (502, 503, 504)
"""What stands before an engine says so while that is not there."""
RUNNING: Final = ("running", "paused", "restarting", "stopping")
_NEVER: Final = "0001-"
_HEAD: Final = 8
"""Bytes before each piece of a log: its stream, three of nothing, and its length."""
_ALIVE: Final = [
    (socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1),
    (socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 30),
    (socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 10),
    (socket.IPPROTO_TCP, socket.TCP_KEEPCNT, 3),
]
"""Who waits for the end of a container hears nothing for hours, and has to notice a dead peer."""


class Refused(Refusal):
    """The engine is there, and does not do it."""

    def __init__(self, status: int, reason: str):
        super().__init__(reason or f"HTTP {status}", is_final=status == 400)
        self.status = status


class Container(msgspec.Struct, frozen=True):
    """What an engine says of one."""

    name: str
    state: str
    exit_status: int = 0
    is_out_of_memory: bool = False
    error: str = ""
    created: str = ""
    finished: str = ""

    @property
    def is_running(self) -> bool:
        """Whether its end is still to come."""
        return self.state in RUNNING

    @property
    def has_ended(self) -> bool:
        """Whether it ran, and is over; else it may never have begun."""
        return not self.is_running and not self.finished.startswith(_NEVER)

    @property
    def idle_since(self) -> datetime:
        """When it ended; when it was made, if it never began."""
        return datetime.fromisoformat(self.finished if self.has_ended else self.created)


class Engine:
    """A client of one engine; any of its calls may raise `Refused`, and `OSError` without answer.

    Args:
        server: where it is: `docker://` by TLS, `docker+tcp://` without, or `unix://` and a path.
        ca_file: authorities that the node trusts besides.

    Raises:
        ValueError: the server cannot be one.
    """

    def __init__(self, server: Connection, ca_file: Path | None):
        self._is_lost = False
        where = dict[str, Any](base_url="http://localhost")
        how = dict[str, Any](socket_options=_ALIVE)
        if server.scheme == SOCKET:
            how = {"uds": server.path, "verify": False}
        else:
            place, *others = hosts_of(server)
            if others:
                raise ValueError("its address has several hosts; a run needs one")
            context = context_by_scheme(server, "docker", ca_file)
            how["verify"] = context or False
            where["base_url"] = f"{'https' if context else 'http'}://{place}/{server.path}"
        if server.username:
            where["auth"] = (server.username, server.password)
        self._client = httpx.AsyncClient(
            transport=httpx.AsyncHTTPTransport(limits=httpx.Limits(max_connections=None), **how),
            timeout=httpx.Timeout(None, connect=CONNECT_S),
            trust_env=False,
            **where,
        )
        self._version = ""

    @property
    def is_there(self) -> bool:
        """Whether it answered when it was asked last."""
        return not self._is_lost

    async def greet(self) -> None:
        """Find out whether it is there, and what it understands."""
        async with self._asked("GET", "/_ping") as answer:
            said = answer.headers.get("api-version", "")
        try:
            theirs = tuple(int(part) for part in said.split("."))
        except ValueError:
            raise Refused(0, "what answers there is no engine of Docker or Podman") from None
        self._version = "/v" + ".".join(map(str, min(theirs, NEWEST)))

    async def create(self, name: str, config: dict[str, Any]) -> None:
        """Make a container; it does not run yet."""
        await self._call("POST", "/containers/create", {"name": name}, json=config)

    @asynccontextmanager
    async def given(self, container: str, text: str) -> AsyncIterator[None]:
        """Let a container read this from standard input, once it is started within the context.

        It is to be left when the container has ended: Docker forgets what was not read by then.
        """
        path = f"{self._version}/containers/{container}/attach"
        asked = {"stream": "true", "stdin": "true", "detachKeys": ""}
        headers = {"Connection": "Upgrade", "Upgrade": "tcp"}
        async with self._asked("POST", path, params=asked, headers=headers) as answer:
            stream = answer.extensions["network_stream"]
            await stream.write(text.encode())
            stream.get_extra_info("socket").shutdown(socket.SHUT_WR)
            yield

    async def start(self, container: str) -> None:
        """Have it run; one that does already is left alone."""
        await self._call("POST", f"/containers/{container}/start")

    async def wait(self, container: str) -> None:
        """Wait until it does not run any more."""
        await self._call("POST", f"/containers/{container}/wait")

    async def stop(self, container: str, within_s: int) -> None:
        """Ask it to end, and end it after a while."""
        await self._call("POST", f"/containers/{container}/stop", {"t": within_s})

    async def remove(self, container: str) -> None:
        """Forget one that has ended, and the volumes that have no name."""
        await self._call("DELETE", f"/containers/{container}", {"v": "true"})

    async def look(self, container: str) -> Container | None:
        """What became of it; None where there is none."""
        try:
            found = await self._call("GET", f"/containers/{container}/json")
        except Refused as no:
            if no.status == NOT_FOUND:
                return None
            raise
        state = found["State"]
        return Container(
            name=found["Name"].removeprefix("/"),
            state=state["Status"],
            exit_status=state["ExitCode"],
            is_out_of_memory=state.get("OOMKilled", False),
            error=state.get("Error") or "",
            created=found["Created"],
            finished=state["FinishedAt"],
        )

    async def memory(self, container: str) -> int:
        """How many MiB one that runs uses, without cached files where the engine tells them."""
        asked = {"stream": "false", "one-shot": "true"}
        found = (await self._call("GET", f"/containers/{container}/stats", asked))["memory_stats"]
        parts = found.get("stats") or {}
        cached = parts.get("total_inactive_file", parts.get("inactive_file", 0))
        used: int = max(0, found.get("usage", 0) - cached)
        return math.ceil(used / (1 << 20))

    async def labelled(self, label: str) -> list[Container]:
        """All containers that have it, whether they run or not."""
        asked = {"all": "true", "filters": msgspec.json.encode({"label": [label]}).decode()}
        listed = await self._call("GET", "/containers/json", asked)
        return [one for each in listed if (one := await self.look(each["Id"]))]

    async def ended_before(self, label: str, ago: timedelta) -> list[str]:
        """Those with a label that ended so long ago, or never began, by the engine's clock."""
        async with self._asked("GET", "/_ping") as answer:
            now = parsedate_to_datetime(answer.headers["date"])
        return [
            one.name
            for one in await self.labelled(label)
            if not one.is_running and now - one.idle_since > ago
        ]

    async def pull(self, image: str, user: str, password: str) -> AsyncIterator[str]:
        """Fetch an image; gives what there is to tell meanwhile."""
        named = image.rpartition("/")[2]
        if ":" not in named and "@" not in named:
            image += ":latest"  # else all that the registry has of it
        login = msgspec.json.encode({"username": user, "password": password})
        headers = {"X-Registry-Auth": urlsafe_b64encode(login).decode()} if user else {}
        path, asked = f"{self._version}/images/create", {"fromImage": image}
        async with self._asked("POST", path, params=asked, headers=headers) as answer:
            async for line in answer.aiter_lines():
                said = msgspec.json.decode(line) if line.strip() else {}
                if error := said.get("error"):
                    raise Refused(answer.status_code, str(error))
                if (status := said.get("status")) and not said.get("progressDetail"):
                    yield " ".join(filter(None, (said.get("id"), status)))

    async def log(self, container: str, *, stderr: bool = True) -> AsyncGenerator[bytes, None]:
        """Stream its standard output, by default together with standard error, until it ends."""
        path = f"{self._version}/containers/{container}/logs"
        asked = {"follow": "true", "stdout": "true", "stderr": str(stderr).lower()}
        pieces = Pieces()
        async with self._asked("GET", path, params=asked) as answer:
            async for data in answer.aiter_raw():
                if found := pieces.take(data):
                    yield found

    async def close(self) -> None:
        """Give its connections back."""
        await self._client.aclose()

    async def _call(
        self, method: str, path: str, params: dict[str, Any] | None = None, **how: Any
    ) -> Any:
        async with self._asked(method, self._version + path, params=params, **how) as answer:
            body = await answer.aread()
        return msgspec.json.decode(body) if body.strip() else None

    @asynccontextmanager
    async def _asked(self, method: str, path: str, **how: Any) -> AsyncIterator[httpx.Response]:
        try:
            async with self._client.stream(method, path, **how) as answer:
                if answer.status_code >= 400:
                    reason = _said(await answer.aread())
                    if answer.status_code in AWAY:
                        raise ConnectionError(reason or f"HTTP {answer.status_code}")
                    raise Refused(answer.status_code, reason)
                yield answer
        except httpx.TransportError as fault:
            self._is_lost = True
            raise ConnectionError(_beneath(fault)) from None


class Pieces:
    """Both streams of a container out of one, as an engine sends them."""

    def __init__(self) -> None:
        self._held = b""
        self._left = 0

    def take(self, data: bytes) -> bytes:
        r"""What a container wrote, of the bytes that came next.

        >>> pieces = Pieces()
        >>> pieces.take(b"\x01\0\0\0\0\0\0\x03on"), pieces.take(b"e\x02\0\0\0\0\0\0\x01!")
        (b'on', b'e!')
        """
        return b"".join(self._pieces(self._held + data))

    def _pieces(self, data: bytes) -> Iterator[bytes]:
        at = 0
        while True:
            piece = data[at : at + self._left]
            at += len(piece)
            self._left -= len(piece)
            yield piece
            if self._left or len(data) - at < _HEAD:
                break
            self._left = int.from_bytes(data[at + 4 : at + _HEAD])
            at += _HEAD
        self._held = data[at:]


def _said(body: bytes) -> str:
    """Why an engine refuses, as Docker and Podman say it; or what stands before it."""
    try:
        said = msgspec.json.decode(body)
    except msgspec.DecodeError:
        said = body.decode(errors="replace")
    return " ".join(str(said.get("message") if isinstance(said, dict) else said).split())[:500]


def _beneath(fault: BaseException) -> str:
    """What the system said, where the client's own words hide it."""
    found: BaseException | None = fault
    while found is not None:
        if isinstance(found, ssl.SSLError) or (isinstance(found, OSError) and found.errno):
            return reason_of(found)
        found = found.__cause__ or found.__context__
    return reason_of(fault)
