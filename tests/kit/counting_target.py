"""An HTTP server that counts the work that it starts and finishes for each run."""

from __future__ import annotations

import threading
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

MEGABYTE = b"x" * 1_000_000


class CountingTarget(ThreadingHTTPServer):
    """Serves `/megabytes/N`, `/crash` (no response) and `/held` (waits for `release`)."""

    request_queue_size = 256

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.started, self.finished = Counter[str](), Counter[str]()
        self.release = threading.Event()
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.release.set()
        self.shutdown()
        self.server_close()

    def handle_error(self, *_: object) -> None:
        """Ignore broken connections. Their work is not counted as finished."""


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: CountingTarget

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        run = self.headers["Idempotency-Key"]
        self.server.started[run] += 1
        if self.path == "/crash":
            self.close_connection = True
            return
        if self.path == "/held":
            self.server.release.wait()
        megabytes = int(self.path.partition("/megabytes/")[2] or 0)
        self.send_response(200)
        self.send_header("Content-Length", str(megabytes * len(MEGABYTE)))
        self.end_headers()
        for _ in range(megabytes):
            self.wfile.write(MEGABYTE)
        self.server.finished[run] += 1

    def log_message(self, *_: object) -> None:
        pass
