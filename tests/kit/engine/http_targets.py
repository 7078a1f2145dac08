"""Targets on raw sockets, for responses that no ordinary server sends."""

from __future__ import annotations

import contextlib
import socket
import threading
from collections.abc import Iterator
from functools import partial
from typing import Any

from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.protocols.http import HttpDispatcher
from tests.kit.engine.http_bench import OK, Bench
from tests.kit.jobs import SECOND

GOOD = OK + b"Content-Length: 2\r\n\r\nok"


@contextlib.contextmanager
def working(**settings: Any) -> Iterator[Bench]:
    """Yield a worker with the given HTTP settings."""
    instance = Bench(own={"http": partial(HttpDispatcher, settings=HttpSettings(**settings))})
    yield instance
    instance.worker.stop(SECOND)


def answer(status: str, *headers: str, body: bytes = b"") -> bytes:
    lines = [f"HTTP/1.1 {status}", *headers, f"Content-Length: {len(body)}"]
    return "\r\n".join(lines).encode("latin-1") + b"\r\n\r\n" + body


def request_headers_of(raw_request: bytes) -> dict[str, str]:
    """Return the headers of a raw request by name."""
    return dict(
        line.split(": ", 1) for line in raw_request.decode().split("\r\n\r\n")[0].split("\r\n")[1:]
    )


@contextlib.contextmanager
def serving(response: bytes, idle_s: float = 30) -> Iterator[tuple[str, list[bytes]]]:
    """Serve one fixed response, and close connections that are idle for `idle_s` seconds."""
    received: list[bytes] = []
    server = socket.create_server(("127.0.0.1", 0))

    def serve(connection: socket.socket) -> None:
        connection.settimeout(idle_s)
        with connection, contextlib.suppress(OSError):
            while data := connection.recv(65536):
                received.append(data)
                connection.sendall(response)

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=[server.accept()[0]], daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    yield f"http://127.0.0.1:{server.getsockname()[1]}", received
    server.close()
