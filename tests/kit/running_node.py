"""A whole node in the test's process, with a webhook for its jobs."""

import asyncio
import json
import threading
import time
from contextlib import asynccontextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest

from app.config.load import load_config
from app.node.node import Node
from engine.core.clock import SystemClock
from tests.kit.cluster import PATIENCE_S, free_ports


class Webhook(ThreadingHTTPServer):
    """A notification channel that records the incidents it receives."""

    def __init__(self):
        messages = self.messages = []

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                messages.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                self.send_response(204)
                self.end_headers()

            def log_message(self, *_):
                pass

        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"

    def titles(self, news):
        return [sent["title"] for sent in self.messages if sent["event"] == f"incident.{news}"]


@pytest.fixture
def webhook():
    with Webhook() as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


async def until(condition, description):
    """Wait for a truthy result of `condition`, which may be async, and return it."""
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        result = condition()
        if result := await result if asyncio.iscoroutine(result) else result:
            return result
        await asyncio.sleep(0.02)
    raise AssertionError(f"timed out: {description() if callable(description) else description}")


@asynccontextmanager
async def running_node(folder, name, raft_port, peer_ports=(), **sections):
    """Run a node in this process, and yield it with an API client."""
    http = f"127.0.0.1:{free_ports(1)[0]}"
    raft = {"address": f"127.0.0.1:{raft_port}", "peers": [f"127.0.0.1:{p}" for p in peer_ports]}
    settings = {
        "cluster": {"node_id": name, "data_dir": str(folder / name), "raft": raft},
        "server": {"http": {"address": http}},
    }
    (folder / name).mkdir(exist_ok=True)
    node = Node(load_config(None, settings | sections), SystemClock())
    async with node.running(), httpx.AsyncClient(base_url=f"http://{http}", timeout=60) as client:
        yield node, client


async def get(client, path):
    return (await client.get(path)).raise_for_status().json()["data"]


async def create(client, kind, **document):
    async def is_created():
        try:
            response = await client.post(f"/api/v1/{kind}", json=document)
        except httpx.ConnectError:
            return False
        assert response.is_success or response.status_code == 503, response.text
        return response.is_success

    await until(is_created, f"{kind} is created")
