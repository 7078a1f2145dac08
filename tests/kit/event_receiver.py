"""An HTTP event receiver, with response statuses chosen by the test."""

from __future__ import annotations

import json
import threading
from collections import defaultdict
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any


class EventReceiver:
    """An event receiver. `came` holds the accepted events by path."""

    def __init__(self) -> None:
        self.came: defaultdict[str, list[dict[str, Any]]] = defaultdict(list)
        self.headers: list[dict[str, str]] = []
        self.keys: defaultdict[str, set[str]] = defaultdict(set)
        """The idempotency keys of all requests, by event ID."""
        self.answer: Callable[[str, dict[str, Any]], int] = lambda *_: 200
        program = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
                if "id" in event:
                    program.keys[event["id"]].add(self.headers["Idempotency-Key"])
                status = program.answer(self.path, event)
                if status < 300:
                    program.came[self.path].append(event)
                program.headers.append(dict(self.headers))
                self.send_response(status)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()

    def close(self) -> None:
        """Stop the server."""
        self.server.shutdown()
        self.server.server_close()
