"""Tests over real sockets that idle connections are closed to admit active ones."""

from __future__ import annotations

import asyncio
import contextlib
import json
import resource
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator
from typing import Any

import httpx
import pytest
import uvicorn

from app.api import connections
from tests.kit.cluster import free_ports, wait_for


class Requests:
    """Synchronization for requests that block until the test releases them."""

    def __init__(self) -> None:
        self.begun = threading.Semaphore(0)
        self.may_end = threading.Event()


@pytest.fixture
def requests() -> Requests:
    return Requests()


@pytest.fixture
def port(requests: Requests) -> Iterator[int]:
    """Port of a server that allows at most four connections."""
    port = free_ports(1)[0]

    async def app(scope: Any, receive: Any, send: Any) -> None:
        if scope["path"] != "/":
            requests.begun.release()
        if scope["path"] == "/stands-still":
            requests.may_end.wait()
        if scope["path"] == "/slow":
            await asyncio.to_thread(requests.may_end.wait)
        await send({"type": "http.response.start", "status": 200, "headers": []})
        await send({"type": "http.response.body", "body": b"ok"})

    protocol = connections.connection_limited_protocol(4)
    config = uvicorn.Config(app, port=port, log_config=None, lifespan="off", http=protocol)
    server = connections.Server(config)
    thread = threading.Thread(target=lambda: asyncio.run(server.serve()), daemon=True)
    thread.start()
    wait_for(lambda: server.started)
    yield port
    server.should_exit = True
    thread.join()


def http_get(port: int, path: str = "/") -> httpx.Response:
    return httpx.get(f"http://127.0.0.1:{port}{path}", trust_env=False, timeout=60)


def test_the_longest_idle_connection_is_closed_first(port: int) -> None:
    with contextlib.ExitStack() as callers:
        silent = [
            callers.enter_context(socket.create_connection(("127.0.0.1", port))) for _ in range(4)
        ]
        assert [http_get(port).text for _ in range(2)] == ["ok", "ok"]
        silent[0].settimeout(60)
        assert silent[0].recv(1) == b""
        silent[3].sendall(b"GET / HTTP/1.1\r\nHost: here\r\n\r\n")
        assert silent[3].recv(65536).startswith(b"HTTP/1.1 200")


def test_a_burst_of_connections_does_not_exhaust_file_descriptors(
    port: int, requests: Requests, caplog: pytest.LogCaptureFixture
) -> None:
    request_thread = threading.Thread(target=http_get, args=[port, "/stands-still"])
    request_thread.start()
    requests.begun.acquire()
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with contextlib.ExitStack() as callers:
        crowd = [
            callers.enter_context(socket.create_connection(("127.0.0.1", port))) for _ in range(300)
        ]
        resource.setrlimit(resource.RLIMIT_NOFILE, (crowd[-1].fileno() + 100, hard))
        try:
            requests.may_end.set()
            assert http_get(port).text == "ok"
        finally:
            resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
    request_thread.join()
    assert "out of system resource" not in caplog.text


def test_a_new_caller_gets_429_when_all_connections_are_busy(port: int, requests: Requests) -> None:
    threads = [threading.Thread(target=http_get, args=[port, "/slow"]) for _ in range(4)]
    for thread in threads:
        thread.start()
        requests.begun.acquire()
    response = http_get(port)
    assert (response.status_code, response.headers["Retry-After"]) == (429, "1")
    assert response.json()["error"]["code"] == "RATE_LIMITED"
    requests.may_end.set()
    for thread in threads:
        thread.join()
    assert http_get(port).text == "ok"


@pytest.mark.parametrize("begun", [b"", b"GET / HTTP/1.1\r\nHost: he"])
def test_a_connection_without_a_complete_request_times_out(
    port: int, begun: bytes, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connections, "IDLE_S", 0.2)
    with socket.create_connection(("127.0.0.1", port), timeout=60) as caller:
        caller.sendall(begun)
        assert caller.recv(65536) == b""


def test_a_node_raises_its_open_file_limit() -> None:
    program = (
        "import resource, json\n"
        "from app.node.descriptors import raise_limit\n"
        "hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]\n"
        "resource.setrlimit(resource.RLIMIT_NOFILE, (256, hard))\n"
        "print(json.dumps([raise_limit(), resource.getrlimit(resource.RLIMIT_NOFILE)[0]]))"
    )
    result = subprocess.run([sys.executable, "-c", program], check=True, capture_output=True)
    raised, soft = json.loads(result.stdout)
    assert raised == soft
    hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    assert soft == (min(hard, 1 << 20) if hard != resource.RLIM_INFINITY else 1 << 20)
