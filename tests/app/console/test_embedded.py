"""Tests for the console's embedded node and for detecting a running node."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import httpx
import pytest

from app.config.load import load_config
from app.console.embedded import EmbeddedNode, backup_folders_for, is_healthy_node
from tests.kit.cluster import free_ports, wait_for
from tests.kit.mailbox import mailbox

pytestmark = pytest.mark.slow

NODE = b'{"success": true, "data": {"status": "healthy", "node_id": "chronos-1"}, "error": null}'


@pytest.fixture(autouse=True)
def data_home(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path / "data"))


@pytest.fixture
def server() -> Iterator[tuple[str, list[bytes]]]:
    """A server's address, and a list holding its response body."""
    body = [NODE]

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response(200)
            self.send_header("Content-Length", str(len(body[0])))
            self.end_headers()
            self.wfile.write(body[0])

        def log_message(self, *_: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"127.0.0.1:{server.server_address[1]}", body
    server.shutdown()
    server.server_close()


def test_a_healthy_node_is_used(server: tuple[str, list[bytes]]) -> None:
    assert is_healthy_node(server[0])


@pytest.mark.parametrize("other", [b"ok", b"[]", b"{}", b'{"data": {"status": "healthy"}}'])
def test_other_server_is_not_mistaken_for_a_node(
    server: tuple[str, list[bytes]], other: bytes
) -> None:
    address, body = server
    body[0] = other
    assert not is_healthy_node(address)


def test_closed_port_is_not_a_node() -> None:
    assert not is_healthy_node("127.0.0.1:9")


def test_unusable_data_directory_is_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("CHRONOS_SERVER__HTTP__ADDRESS", f"127.0.0.1:{free_ports(1)[0]}")
    (tmp_path / "data").write_text("a file")
    EmbeddedNode(tmp_path).start()
    assert f"cannot start a node: {tmp_path / 'data'}" in capsys.readouterr().err


def test_backups_go_beside_the_data_unless_the_setting_says_otherwise(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert backup_folders_for(load_config().cluster, tmp_path / "a") == (tmp_path / "a-backups",)
    for setting, folders in (("/mnt/backups", (Path("/mnt/backups"),)), ("[]", ())):
        monkeypatch.setenv("CHRONOS_CLUSTER__BACKUP_FOLDERS", setting)
        assert backup_folders_for(load_config().cluster, tmp_path / "a") == folders


def test_second_console_uses_the_first_node_and_takes_over_when_it_stops(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    http, raft = free_ports(2)
    monkeypatch.setenv("CHRONOS_URL", "")  # restored afterwards
    monkeypatch.setenv("CHRONOS_SERVER__HTTP__ADDRESS", f"127.0.0.1:{http}")
    monkeypatch.setenv("CHRONOS_CLUSTER__RAFT__ADDRESS", f"127.0.0.1:{raft}")
    first, second = EmbeddedNode(tmp_path), EmbeddedNode(tmp_path)
    first.start()
    try:
        wait_for(lambda: "with data and log in" in capsys.readouterr().err)
        url = os.environ["CHRONOS_URL"]
        folders = httpx.get(f"{url}/api/v1/backups/-/folders", timeout=60).json()["data"]
        assert folders["on_data_disk"] == [str(tmp_path / "data/chronos/chronos-1-backups")]
        second.start()
        assert "which is already running" in capsys.readouterr().err
        assert os.environ["CHRONOS_URL"] == url
        first.stop()
        wait_for(lambda: "with data and log in" in capsys.readouterr().err)
        assert is_healthy_node(os.environ["CHRONOS_URL"].removeprefix("http://"))
    finally:
        first.stop()
        second.stop()


def test_a_notification_has_the_masked_output_and_links_to_the_console(tmp_path, monkeypatch):
    http, raft = free_ports(2)
    monkeypatch.setenv("CHRONOS_URL", "")  # restored afterwards
    monkeypatch.setenv("CHRONOS_SERVER__HTTP__ADDRESS", f"127.0.0.1:{http}")
    monkeypatch.setenv("CHRONOS_CLUSTER__RAFT__ADDRESS", f"127.0.0.1:{raft}")
    monkeypatch.setenv("CHRONOS_DISPATCHER__COMMANDS__MODES", "host")
    command = {"run": "echo disk full, token $TOKEN; exit 3", "env": {"TOKEN": "${secret:t}"}}
    job = {"name": "a", "schedule": "@manually", "retry_policy": {"max_attempts": 1}}
    node = EmbeddedNode(tmp_path, "http://console.test:8501")
    node.start()
    try:
        wait_for(lambda: is_healthy_node(f"127.0.0.1:{http}"))
        api = httpx.Client(base_url=f"http://127.0.0.1:{http}/api/v1", timeout=60)
        with api, mailbox() as box:
            for path, body in {
                "channels": {"name": "ops", "address": f"smtp://127.0.0.1:{box.port}?to=a@b.test"},
                "secrets": {"name": "t", "value": "hunter2-hunter2"},
                "jobs": job | {"dispatch": {"type": "command", "command": command}},
                "jobs/default/a/trigger": {},
            }.items():
                response = api.post(path, json=body)
                assert response.is_success, response.text
            wait_for(lambda: any(mail["Subject"] == "a failed" for _, mail in box.mails))
    finally:
        node.stop()
    (mail,) = (mail for _, mail in box.mails if mail["Subject"] == "a failed")
    text = mail.get_payload(0).get_payload(decode=True).decode()
    assert "http://console.test:8501/execution?id=" in text
    assert text.rstrip().endswith("disk full, token ***")
