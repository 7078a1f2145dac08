"""Mock fleet members that replay one node's responses, each under its own path."""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.kit.cluster import HTTP, Node

READ = ("/api/v1/cluster/status", "/api/v1/overview")


class Members:
    """One server for many mock members. Those listed in `slow` block until it closes."""

    def __init__(self, recorded: Node, slow: Sequence[str] = ()) -> None:
        responses = {path: HTTP.get(recorded.url + path).content for path in READ}
        self.asked: set[str] = set()
        requested, ended = self.asked, threading.Event()
        self.ended = ended

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self) -> None:
                member, _, path = self.path.partition("?")[0].removeprefix("/").partition("/")
                requested.add(member)
                if member in slow:
                    ended.wait()
                response = responses[f"/{path}"]
                self.send_response(200)
                self.send_header("Content-Length", str(len(response)))
                self.end_headers()
                self.wfile.write(response)

            def log_message(self, *_: object) -> None:
                pass

        class Server(ThreadingHTTPServer):
            daemon_threads = True
            request_queue_size = 1024

            def handle_error(self, request: object, client_address: object) -> None:
                """Ignore errors, because clients of slow members disconnect."""

        self.server = Server(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.ended.set()
        self.server.shutdown()
        self.server.server_close()


@contextmanager
def members(recorded: Node, slow: Sequence[str] = ()) -> Iterator[Members]:
    """Start the mock members, and close them on exit."""
    served = Members(recorded, slow)
    try:
        yield served
    finally:
        served.close()
