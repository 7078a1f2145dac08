"""Tests of the client against a real server with scripted responses."""

from __future__ import annotations

import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import pytest

from app.client.api import ApiClient
from app.client.errors import ApiError, Unreachable


class Script:
    """Responses to send next (None drops the connection) and the requests received."""

    def __init__(self) -> None:
        self.answers: list[tuple[int, Any] | None] = []
        self.asked: list[tuple[str, str, dict[str, str], bytes]] = []


@pytest.fixture
def script() -> Script:
    return Script()


@pytest.fixture
def client(script: Script) -> Iterator[ApiClient]:
    class Handler(BaseHTTPRequestHandler):
        def answer(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
            script.asked.append((self.command, self.path, dict(self.headers), body))
            response = script.answers.pop(0)
            if response is None:
                self.close_connection = True
                return
            status, data = response
            text = data if isinstance(data, bytes) else json.dumps(data).encode()
            self.send_response(status)
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)

        do_GET = do_POST = do_PUT = answer  # noqa: N815  # the names that http.server looks for

        def log_message(self, *_: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    opened = ApiClient(f"http://127.0.0.1:{server.server_address[1]}/", "key-1", timeout_s=5)
    yield opened
    opened.close()
    server.shutdown()
    server.server_close()


def ok_response(data: Any) -> tuple[int, Any]:
    return 200, {"success": True, "data": data, "error": None}


def test_result_is_the_data_of_the_envelope(client: ApiClient, script: Script) -> None:
    script.answers = [ok_response({"jobs": [], "total": 0})]
    assert client.request("GET", "/api/v1/jobs", {"q": "a b"}) == {"jobs": [], "total": 0}
    method, path, headers, _ = script.asked[0]
    assert (method, path) == ("GET", "/api/v1/jobs?q=a+b")
    assert headers["Authorization"] == "Bearer key-1"


def test_api_error_carries_code_status_and_details(client: ApiClient, script: Script) -> None:
    details = [{"field": "name", "reason": "is taken", "hint": "another"}]
    error = {"code": "CONFLICT", "message": "name is taken", "details": details}
    script.answers = [(409, {"success": False, "data": None, "error": error})]
    with pytest.raises(ApiError) as raised:
        client.jobs.create({"name": "a"})
    assert (raised.value.code, raised.value.status) == ("CONFLICT", 409)
    assert raised.value.details == details


@pytest.mark.parametrize("status", [200, 502])
@pytest.mark.parametrize("answer", [b"<html>a proxy</html>", b"[]", b'{"error": null}'])
def test_response_that_is_not_from_chronos_is_reported(
    client: ApiClient, script: Script, answer: bytes, status: int
) -> None:
    for call in (
        client.health,
        lambda: client.jobs.trigger("a"),
        lambda: next(client.follow_events()),
    ):
        script.answers = [(status, answer)]
        with pytest.raises(Unreachable, match=f"the HTTP {status} response is not from Chronos"):
            call()


def test_read_is_retried_when_the_connection_breaks(client: ApiClient, script: Script) -> None:
    script.answers = [None, ok_response({"status": "healthy"})]
    assert client.health() == {"status": "healthy"}


def test_write_without_an_idempotency_key_is_sent_once(client: ApiClient, script: Script) -> None:
    script.answers = [None]
    with pytest.raises(Unreachable):
        client.jobs.trigger("default/a")
    assert len(script.asked) == 1


def test_write_is_retried_with_the_same_idempotency_key(client: ApiClient, script: Script) -> None:
    script.answers = [None, ok_response({"id": "exe_a"})]
    client.jobs.trigger("default/a", wait="30s", idempotency_key="k")
    assert [request[2]["Idempotency-Key"] for request in script.asked] == ["k", "k"]
    assert script.asked[0][1] == "/api/v1/jobs/default/a/trigger?wait=30s"


def test_reference_is_escaped_in_the_path(client: ApiClient, script: Script) -> None:
    script.answers = [ok_response({})]
    client.jobs.read("a b?limit=1#x")
    assert script.asked[0][1] == "/api/v1/jobs/default/a%20b%3Flimit%3D1%23x"


def test_update_sends_if_match(client: ApiClient, script: Script) -> None:
    script.answers = [ok_response({})]
    client.jobs.update("job_a", {"name": "a"}, if_match=2, comment="why", idempotency_key="k")
    method, path, headers, body = script.asked[0]
    assert (method, path) == ("PUT", "/api/v1/jobs/job_a?comment=why")
    assert headers["If-Match"] == '"2"'
    assert json.loads(body) == {"name": "a"}


def test_address_without_a_scheme_is_accepted(client: ApiClient, script: Script) -> None:
    script.answers = [ok_response({"status": "healthy"})]
    schemeless = ApiClient(client.url.removeprefix("http://"))
    assert schemeless.health() == {"status": "healthy"}
    schemeless.close()


def test_refused_connection_raises_unreachable_with_the_url() -> None:
    client = ApiClient("http://127.0.0.1:9", timeout_s=1)
    with pytest.raises(Unreachable) as raised:
        client.health()
    client.close()
    assert raised.value.url == "http://127.0.0.1:9"
