"""Tests for request bins over real sockets: exact bytes, bursts and restarts."""

from __future__ import annotations

import hashlib
import socket
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import httpx
import pytest

from analytics.advice.signatures import diagnose
from app.features.webhook_studio.wiring import request_bins
from engine.model.events.signatures import SCHEMES, Hook
from tests.kit.engine.http_bench import scripted_target
from tests.kit.served import ServedNode

GOOD = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Type: text/plain\r\n\r\nok"


@pytest.fixture(scope="module")
def served(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServedNode]:
    served = ServedNode(tmp_path_factory.mktemp("bins"))
    yield served
    served.stop()


@pytest.fixture
def client(served: ServedNode) -> Iterator[httpx.Client]:
    with httpx.Client(base_url=served.url, trust_env=False, timeout=60) as client:
        yield client


def create_bin(client: httpx.Client, name: str, **more: Any) -> str:
    """Create a request bin and return its capture path."""
    response = client.post("/api/v1/bins", json={"name": name, **more})
    assert response.status_code == 201, response.text
    return str(response.json()["data"]["capture_path"])


def send_raw(url: str, *pieces: bytes) -> bytes:
    """Send the pieces in order, and return all bytes received until the server closes."""
    parts = urlsplit(url)
    with socket.create_connection((parts.hostname, parts.port), 60) as link:
        for piece in pieces:
            link.sendall(piece)
            time.sleep(0.01)
        received = b""
        while chunk := link.recv(65536):
            received += chunk
    return received


def raw(client: httpx.Client, name: str, part: str = "all", index: int = 0) -> bytes:
    """Return the raw bytes of a recent capture."""
    captures = client.get(f"/api/v1/bins/{name}/-/captures").json()["data"]["captures"]
    url = f"/api/v1/bins/{name}/-/captures/{captures[index]['id']}/raw"
    return client.get(url, params={"part": part}).content


def test_a_request_is_captured_byte_for_byte(served: ServedNode, client: httpx.Client) -> None:
    path = create_bin(client, "bytes").encode()
    head = (
        b"BREW %b/a%%20b//c?x=1&x=%%FF HTTP/1.1\r\nHost: here\r\nX-Twice: 1\r\nx-TWICE: 2\r\n"
        b"X-Name: gr\xc3\xbcn \xff\r\nConnection: close\r\n" % path
    )
    body = bytes(range(256))
    length = b"Content-Length: %d\r\n\r\n" % len(body)
    assert b" 200 " in send_raw(served.url, head, length + body[:9], body[9:])
    assert raw(client, "bytes") == head + length + body
    chunked = b"Transfer-Encoding: chunked\r\n\r\n"
    pieces = b"".join(b"%x\r\n%b\r\n" % (len(chunk), chunk) for chunk in (body[:7], body[7:], b""))
    assert b" 200 " in send_raw(served.url, head + chunked, pieces[:20], pieces[20:])
    assert raw(client, "bytes") == head + chunked + body


def test_a_bin_returns_its_configured_responses(served: ServedNode, client: httpx.Client) -> None:
    responses = [
        {"status": 418, "headers": {"X-A": "b", "Content-Type": "text/html"}, "body": "<script>"},
        {"drop": "before"},
        {"body": "x" * 1000, "drop": "within"},
        {"body": "slow", "body_time": "200ms", "delay": "100ms"},
    ]
    path = create_bin(client, "answers", answers=responses)
    first = client.post(path)
    assert (first.status_code, first.text, first.headers["x-a"]) == (418, "<script>", "b")
    assert first.headers["content-security-policy"].startswith("sandbox;")
    assert first.headers["x-content-type-options"] == "nosniff"
    for _ in range(2):
        with pytest.raises(httpx.RemoteProtocolError):
            client.get(path)
    for _ in range(2):  # the last response repeats
        begun = time.monotonic()
        assert client.put(path).text == "slow"
        assert time.monotonic() - begun > 0.29
    listed = client.get("/api/v1/bins/answers/-/captures").json()["data"]["captures"]
    assert [capture["status"] for capture in reversed(listed)] == [418, None, 200, 200, 200]


@pytest.mark.slow
def test_a_burst_is_fully_captured_and_survives_a_restart(tmp_path: Path) -> None:
    number = 300
    served = ServedNode(tmp_path)
    try:
        with httpx.Client(base_url=served.url, trust_env=False, timeout=60) as client:
            path = create_bin(client, "burst", keep=20_000)
        sent: dict[str, bytes] = {}

        def send(first: int) -> None:
            with httpx.Client(base_url=served.url, trust_env=False, timeout=60) as client:
                for index in range(first, number, 8):
                    body = hashlib.shake_128(b"%d" % index).digest(1 + index % 3000)
                    response = client.post(path, content=body)
                    assert response.status_code == 200
                    sent[response.headers["x-chronos-capture"]] = body

        threads = [threading.Thread(target=send, args=[first]) for first in range(8)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    finally:
        served.stop()
    assert len(sent) == number
    store = ServedNode(tmp_path)
    try:
        capture_store = store.api_node.context.get(request_bins).store
        captures = {
            capture.id: capture for capture in capture_store.latest("default/burst", number + 1)
        }
        assert captures.keys() == sent.keys()
        for identity, body in sent.items():
            full = capture_store.get_capture("default/burst", int(identity.partition("-")[0]))
            assert full is not None
            assert full.body == body
    finally:
        store.stop()


def test_a_capture_is_resent_with_changes_and_a_new_signature(client: httpx.Client) -> None:
    secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"
    path = create_bin(client, "again", webhook="standard", secret=secret)
    body = b"\x00\xff${secret:nothing}"
    client.post(path, content=body, headers={"X-Api-Key": "k", "webhook-id": "msg_1"})
    (capture,) = client.get("/api/v1/bins/again/-/captures").json()["data"]["captures"]
    assert capture["signed"] is False
    url = f"/api/v1/bins/again/-/captures/{capture['id']}"
    with scripted_target(GOOD, GOOD) as (target, received):
        options: dict[str, Any] = {"url": f"{target}/hook", "sign": "standard"}
        result = client.post(f"{url}/send", json=options).json()["data"]
        assert (result["status_code"], result["body"], result["success"]) == (200, "ok", True)
        changed = {"url": target, "method": "PUT", "body": "new", "headers": {"X-Api-Key": None}}
        assert client.post(f"{url}/send", json=changed).json()["data"]["success"]
    head, _, sent = received[0].partition(b"\r\n\r\n")
    assert sent == body
    lines = [line.partition(": ") for line in head.decode().split("\r\n")[1:]]
    hook = Hook({name.lower(): text for name, _, text in lines}, sent)
    assert (hook.get_header("x-api-key"), hook.get_header("webhook-id")) == ("k", "msg_1")
    signed_us = int(SCHEMES["standard"].parse_signature(hook).at) * 1_000_000
    assert diagnose("standard", secret, hook, signed_us).is_signed
    assert received[1].startswith(b"PUT / HTTP/1.1")
    assert received[1].endswith(b"\r\n\r\nnew")
    assert b"x-api-key" not in received[1].lower()


def test_resending_respects_the_denied_hosts_of_the_namespace(client: httpx.Client) -> None:
    path = create_bin(client, "walled", namespace="walled")
    client.post(path)
    wall = {"name": "walled", "denied_hosts": ["127.0.0.1"]}
    assert client.post("/api/v1/namespaces", json=wall).is_success
    (capture,) = client.get("/api/v1/bins/walled%2Fwalled/-/captures").json()["data"]["captures"]
    with socket.create_server(("127.0.0.1", 0)) as target:
        target.setblocking(False)
        target_url = f"http://127.0.0.1:{target.getsockname()[1]}"
        url = f"/api/v1/bins/walled%2Fwalled/-/captures/{capture['id']}/send"
        result = client.post(url, json={"url": target_url}).json()["data"]
        tried = {"url": target_url, "namespace": "walled"}
        other = client.post("/api/v1/webhooks/test", json=tried).json()["data"]
        with pytest.raises(BlockingIOError):
            target.accept()
    assert not result["success"]
    assert "127.0.0.1" in result["error"]
    assert not other["success"]
