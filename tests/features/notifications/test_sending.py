"""Tests for delivery errors and for the external heartbeat."""

from __future__ import annotations

import asyncio
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer, ThreadingHTTPServer

import pytest

from app.features.notifications.external_heartbeat import ExternalHeartbeat
from app.features.notifications.sending import Undelivered
from engine.dispatch.egress import Route
from engine.model.incident import NotificationReason
from tests.kit.cluster import wait_for
from tests.kit.incidents import incident


async def test_a_channel_address_echoed_in_an_error_is_redacted(api_node, client) -> None:
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.send_response(404)
            self.end_headers()
            self.wfile.write(f"nobody is at {self.path}".encode())

        def log_message(self, *_: object) -> None:
            pass

    server = HTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.handle_request, daemon=True).start()
    address = f"http://127.0.0.1:{server.server_port}/services/canary"
    await client.post("/api/v1/channels", json={"name": "ops", "address": address})
    record = incident()
    with pytest.raises(Undelivered) as refused:
        api_node.sender.send(
            record, record.message("channel/default/ops", NotificationReason.OPENED, 0)
        )
    server.server_close()
    assert str(refused.value) == "HTTP 404: nobody is at ***"


async def test_the_external_heartbeat_is_sent_only_while_healthy() -> None:
    calls: list[str] = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            calls.append(self.path)
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url = f"http://127.0.0.1:{server.server_port}"
    watchers = [
        ExternalHeartbeat(f"{url}/{well}", lambda well=well: well, Route())
        for well in (False, True)
    ]
    tasks = [asyncio.create_task(watcher.run()) for watcher in watchers]
    try:
        await asyncio.to_thread(wait_for, lambda: calls)
        await asyncio.sleep(0.1)  # allow time for an unexpected request to arrive
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        server.shutdown()
        server.server_close()
    assert calls == ["/True"]
