"""Tests that stalled clients are disconnected and others are served, over real sockets."""

from __future__ import annotations

import asyncio
import contextlib
import socket
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
import uvicorn
from fastapi import FastAPI
from starlette.requests import Request
from starlette.responses import Response

from app.api.middleware.timeouts import TimeoutMiddleware
from app.api.problems import Refusal, install_handlers
from tests.kit.cluster import free_ports, wait_for

CHUNK = b"x" * (1 << 20)


@contextlib.contextmanager
def served(app: Any, grace_s: int = 5) -> Iterator[int]:
    port = free_ports(1)[0]
    config = uvicorn.Config(
        app,
        host="127.0.0.1",
        port=port,
        log_config=None,
        lifespan="off",
        timeout_graceful_shutdown=grace_s,
    )
    server = uvicorn.Server(config)
    thread = threading.Thread(target=lambda: asyncio.run(server.serve()), daemon=True)
    thread.start()
    wait_for(lambda: server.started)
    try:
        yield port
    finally:
        server.should_exit = True
        thread.join()


@pytest.fixture
def port() -> Iterator[int]:
    app = FastAPI()
    install_handlers(app)

    @app.post("/")
    async def read(request: Request) -> Response:
        return Response(str(len(await request.body())))

    app.add_middleware(TimeoutMiddleware, read_us=300_000, write_us=300_000)
    with served(app) as server_port:
        yield server_port


def test_an_incomplete_body_gets_408_and_the_next_client_is_served(port: int) -> None:
    with socket.create_connection(("127.0.0.1", port)) as caller:
        caller.sendall(b"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 10\r\n\r\nhalf")
        response = b""
        while b"REQUEST_TIMEOUT" not in response:
            piece = caller.recv(65536)
            assert piece, response
            response += piece
    assert response.startswith(b"HTTP/1.1 408")
    assert b'"field":"body"' in response
    assert httpx.post(f"http://127.0.0.1:{port}/", content=b"whole").text == "5"


@pytest.mark.parametrize(("client_s", "node_s", "parts"), [(0, 100, 5), (12, 0, 2)])
async def test_only_the_clients_time_counts_for_a_body(monkeypatch, client_s, node_s, parts):
    loop, received = asyncio.get_running_loop(), []

    async def spend(seconds):
        later = loop.time() + seconds
        monkeypatch.setattr(loop, "time", lambda: later)
        for _ in range(3):  # an expired timer needs a turn of the loop
            await asyncio.sleep(0)

    async def receive():
        await spend(client_s)
        return {"more_body": True}

    async def read_body(_scope, receive, _send):
        for _ in range(5):
            received.append(await receive())
            await spend(node_s)

    app = TimeoutMiddleware(read_body, read_us=30_000_000, write_us=30_000_000)
    with contextlib.suppress(Refusal):
        await app({"type": "http"}, receive, None)
    assert len(received) == parts


def test_a_response_that_the_client_does_not_read_is_dropped(tmp_path: Path) -> None:
    ended: list[int] = []

    async def endless(scope: Any, receive: Any, send: Any) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": []})
        for _ in range(1000):
            await send({"type": "http.response.body", "body": CHUNK, "more_body": True})
        ended.append(1)

    with (
        served(TimeoutMiddleware(endless, read_us=300_000, write_us=300_000)) as port,
        socket.create_connection(("127.0.0.1", port)) as caller,
    ):
        caller.sendall(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
        wait_for(lambda: ended)
        # The server has closed the connection, so EOF follows the buffered data.
        while caller.recv(1 << 20):
            pass


def test_a_request_interrupted_by_shutdown_gets_503(caplog: pytest.LogCaptureFixture) -> None:
    inside = threading.Event()

    async def waits(scope: Any, receive: Any, send: Any) -> None:
        inside.set()
        await asyncio.sleep(60)

    responses: list[httpx.Response] = []
    with served(TimeoutMiddleware(waits, read_us=1_000_000, write_us=1_000_000), grace_s=1) as port:
        url = f"http://127.0.0.1:{port}/"
        client_thread = threading.Thread(
            target=lambda: responses.append(httpx.get(url, timeout=30))
        )
        client_thread.start()
        assert inside.wait(20)
    client_thread.join()
    assert responses[0].status_code == 503
    assert "Traceback" not in caplog.text
