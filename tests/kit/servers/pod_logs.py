"""The logs of a simulated Kubernetes node, served as a kubelet serves them to the API server."""

from __future__ import annotations

import ssl
import threading
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

from engine.core.clock import SystemClock


class ContainerLog:
    """One container's log. As in Kubernetes, a new reader sees only what follows a rotation."""

    def __init__(self) -> None:
        self._pieces: list[tuple[datetime, bytes]] = []
        self._first = 0
        self._is_closed = False
        self._changed = threading.Condition()

    def write(self, data: bytes) -> None:
        """Append output. Empty data closes the log."""
        with self._changed:
            now = datetime.fromtimestamp(SystemClock().now_us() / 1e6, UTC)
            self._pieces += [(now, line) for line in data.splitlines(keepends=True)]
            self._is_closed = not data
            self._changed.notify_all()

    def rotate(self) -> None:
        self._first = len(self._pieces)

    def read(self, query: dict[str, str]) -> Iterator[bytes]:
        since = datetime.fromisoformat(query.get("sinceTime", "1970-01-01T00:00:00Z"))
        position, begins_line = self._first, True
        while True:
            with self._changed:
                while position == len(self._pieces):
                    if self._is_closed or query.get("follow") != "true":
                        return
                    self._changed.wait()
            (time, data), position = self._pieces[position], position + 1
            if time >= since:
                is_stamped = begins_line and query.get("timestamps") == "true"
                yield f"{time:%Y-%m-%dT%H:%M:%S.%f}000Z ".encode() * is_stamped + data
                begins_line = data.endswith(b"\n")


class LogServer(ThreadingHTTPServer):
    """Serves `logs`, by pod and container, at `/containerLogs/NAMESPACE/POD/CONTAINER`."""

    request_queue_size = 256
    serve_exec: Callable[[BaseHTTPRequestHandler], None] | None = None
    """Serves `/exec`, on a node that has it."""

    def __init__(self, certificate: tuple[Path, Path]):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.logs = defaultdict[tuple[str, ...], ContainerLog](ContainerLog)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*certificate)
        self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()


class _Handler(BaseHTTPRequestHandler):
    server: LogServer

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        with suppress(OSError):  # a client that follows the log may disconnect
            if url.path.startswith("/exec/"):
                assert self.server.serve_exec
                self.server.serve_exec(self)
                return
            self.send_response(200)
            self.end_headers()
            log = self.server.logs[tuple(url.path.split("/")[3:])]
            for part in log.read(dict(parse_qsl(url.query))):
                self.wfile.write(part)

    def log_message(self, *_: object) -> None:
        pass
