"""The HTTP servers that jobs and alert channels call. They record a request before they respond.

A path is `/BEHAVIOR/NAME`. These behaviors are added to those of `tests.torture.sink`:

    gateway  504 for one attempt in four, which leaves its effect in doubt
    down     500 until the Unix time in the parameter `until`
    outage   503 during each outage, until `until`
    channel  records the notification in the request body
"""

from __future__ import annotations

import contextlib
import json
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

from tests.torture.features.records import ENTRIES, MESSAGES
from tests.torture.sink import behaviour, drawn
from tests.torture.storage import ARRIVALS

OUTAGE_PERIOD_S, OUTAGE_S = 100, 40
_BODY = json.dumps({"entries": ENTRIES}).encode()


def is_outage(at: float) -> bool:
    return at % OUTAGE_PERIOD_S < OUTAGE_S


def _response(path: str, draw: float, until: float) -> tuple[float, int]:
    """The delay in seconds, and the status."""
    now = time.time()
    match path.split("/")[1]:
        case "gateway":
            return 0.0, 504 if draw < 0.25 else 200
        case "down":
            return 0.0, 500 if now < until else 200
        case "outage":
            return 0.0, 503 if now < until and is_outage(now) else 200
    return behaviour(path, draw)


class _Server(ThreadingHTTPServer):
    request_queue_size = 1024
    folder: Path


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: _Server

    def handle(self) -> None:
        with contextlib.suppress(OSError):  # a killed node breaks its connections
            super().handle()

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        url = urlsplit(self.path)
        if url.path.startswith("/channel/"):
            delay, status = 0.0, 200
            self._record(MESSAGES, channel=url.path.split("/")[2], document=json.loads(body))
        else:
            key, attempt = self.headers["Idempotency-Key"], self.headers["X-Chronos-Attempt"]
            query = dict(parse_qsl(url.query))
            delay, status = _response(url.path, drawn(key, attempt), float(query.get("until", 0)))
            self._record(
                ARRIVALS,
                path=url.path,
                key=key,
                attempt=int(attempt),
                scheduled=self.headers["X-Chronos-Scheduled-Time"],
                status=status,
                event=query.get("event", ""),
            )
        time.sleep(delay)
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(_BODY)))
        self.end_headers()
        self.wfile.write(_BODY)

    def _record(self, name: str, **fields: object) -> None:
        with (self.server.folder / name).open("a") as file:
            file.write(json.dumps({"at": time.time(), **fields}) + "\n")


@contextlib.contextmanager
def serve_target(host: str, folder: Path) -> Iterator[str]:
    """Run a server that records into `folder`, and yield its URL."""
    with _Server((host, 0), _Handler) as server:
        server.folder = folder
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://{host}:{server.server_port}"
        finally:
            server.shutdown()
