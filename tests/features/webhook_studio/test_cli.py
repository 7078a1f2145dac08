"""Tests for `chronosctl event studio`: request bins, captures and local forwarding."""

from __future__ import annotations

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import httpx
import pytest

from app.client.errors import ApiError, Unreachable
from app.features.webhook_studio import cli as studio
from app.sdk.chronos_client.calls import Bins
from tests.kit.fixtures.cli import Run
from tests.kit.served import ServedNode


@pytest.fixture(autouse=True)
def _own_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(studio, "user_config_dir", lambda: tmp_path / "own")


def test_captures_are_shown_diagnosed_and_converted(run: Run) -> None:
    address = run("event", "studio", "new", "hooks", "--status", "202").output.strip()
    headers = {"X-Hub-Signature-256": "sha256=00", "X-Api-Key": "k"}
    assert httpx.post(f"{address}/a", json={"b": 1}, headers=headers).status_code == 202
    assert "/a" in run("event", "studio", "captures", "hooks").output
    assert "***" in run("event", "studio", "capture", "hooks").output
    assert "X-Api-Key: k" in run("event", "studio", "capture", "hooks", "--reveal").output
    output = run("event", "studio", "diagnose", "hooks", "--secret", "s").output
    assert "has no valid GitHub signature" in output
    assert "another secret" in output
    job = run("event", "studio", "convert", "hooks", "job", "--url", "http://127.0.0.1:9/")
    assert run("job", "create", "-f", "-", stdin=job.stdout).exit_code == 0
    assert run("event", "studio", "job", "hooks", "default/hooks").exit_code == 0
    (newest, first) = json.loads(run("event", "studio", "captures", "hooks", "-o", "json").output)[
        "captures"
    ]
    assert "headers.x-chronos-job" in run("event", "studio", "compare", "hooks", first["id"]).output
    assert newest["client"] == "anonymous"
    sent = run("event", "studio", "send", "hooks", address, "-X", "PUT", "-H", "X-Api-Key:")
    assert sent.output.startswith("202 in ")
    assert run("event", "studio", "try", address, "-X", "POST").output.startswith("202 in ")
    httpx.post(address, content=b"\x1b[2J", headers={"X-A": b"\xc2\x9b2J"})
    output = run("event", "studio", "capture", "hooks").output
    assert "X-A: \ufffd2J" in output
    assert "4 bytes of binary data" in output
    assert run("event", "studio", "renew", "hooks").output.strip() != address
    assert run("event", "studio", "clear", "hooks").exit_code == 0
    assert "(none)" in run("event", "studio", "captures", "hooks").output


class LocalServer(HTTPServer):
    """Local HTTP server that records the requests forwarded to it."""

    heard: list[tuple[str, str, bytes]]


@pytest.mark.slow
def test_listen_forwards_new_captures_and_those_missed_while_stopped(
    run: Run, served: ServedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    address = run("event", "studio", "new", "hooks").output.strip()

    class Handler(BaseHTTPRequestHandler):
        server: LocalServer

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["Content-Length"]))
            twice = ",".join(self.headers.get_all("X-Twice") or ())
            self.server.heard.append((self.path, twice, body))
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    def stop_when_idle(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    local = LocalServer(("127.0.0.1", 0), Handler)
    local.heard = []
    thread = threading.Thread(target=local.serve_forever, daemon=True)
    thread.start()
    forward_url = f"http://127.0.0.1:{local.server_port}/app"
    twice = [("X-Twice", "1"), ("X-Twice", "2")]
    try:
        httpx.post(f"{address}/before")
        monkeypatch.setattr(studio, "WAIT", "10ms")
        original = Bins.list_captures

        def once(self: object, *args: object, **kwargs: object) -> object:
            page = original(self, *args, **kwargs)  # type: ignore[arg-type]
            return page if page["captures"] or "after" not in kwargs else stop_when_idle()

        monkeypatch.setattr(Bins, "list_captures", once)
        run("event", "studio", "listen", "hooks", "--forward", forward_url)
        assert local.heard == []
        httpx.post(f"{address}/a?x=%20", content=b"\x00\xff", headers=twice)
        httpx.post(address, content=b"2")
        run("event", "studio", "listen", "hooks", "--forward", forward_url)
        assert local.heard == [("/app/a?x=%20", "1,2", b"\x00\xff"), ("/app", "", b"2")]
        run("event", "studio", "listen", "hooks", "--forward", forward_url, "--all")
        assert [path for path, _, _ in local.heard[2:]] == ["/app/before", "/app/a?x=%20", "/app"]
    finally:
        local.shutdown()
        local.server_close()
        thread.join()


def test_listen_reconnects_while_the_node_restarts(run, monkeypatch):
    run("event", "studio", "new", "restarted")
    errors = [
        ApiError("NO_LEADER", "this node is shutting down", [], 503),
        Unreachable("http://127.0.0.1:9", "connection refused"),
        None,
        ApiError("NOT_FOUND", "the bin was deleted", [], 404),
    ]
    list_captures = Bins.list_captures

    def restarting(*arguments, **options):
        if "after" in options and (error := errors.pop(0)):
            raise error
        return list_captures(*arguments, **options)

    monkeypatch.setattr(Bins, "list_captures", restarting)
    monkeypatch.setattr(studio, "WAIT", "10ms")
    monkeypatch.setattr(studio, "RETRY_DELAY_S", 0)
    result = run("event", "studio", "listen", "restarted", "--forward", "http://127.0.0.1:9")
    assert (result.exit_code, errors) == (1, [])
    assert (result.stderr.count("reconnecting"), result.stderr.count("reconnected")) == (1, 1)
