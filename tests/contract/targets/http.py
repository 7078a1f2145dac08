"""Test target for HTTP: a plain server, and a TLS one with an untrusted certificate."""

from __future__ import annotations

import contextlib
import socket
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from tests.contract.targets import LARGE, SECRET
from tests.kit.certificates import Authority


class HttpTarget:
    def __init__(self, folder: Path):
        self.seen: list[str] = []
        self._over = threading.Event()
        self._connections: list[socket.socket] = []
        self._server = self._started(0)
        self._port = self._server.server_address[1]
        self._secured = self._started(0, Authority(folder).issue("nobody"))

    def _started(self, port: int, files: tuple[Path, Path] | None = None) -> ThreadingHTTPServer:
        over, seen, connections = self._over, self.seen, self._connections

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                self.rfile.read(int(self.headers["Content-Length"]))
                seen.append(self.headers["Idempotency-Key"])
                if self.path == "/silent":
                    over.wait(60)
                    return
                body = b"x" * LARGE if self.path == "/large" else b"ok"
                self.send_response(503 if self.path == "/refuse" else 200)
                self.send_header("Content-Length", str(len(body)))
                self.send_header("Set-Cookie", f"session={SECRET}")
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_: object) -> None:
                pass

        class Server(ThreadingHTTPServer):
            daemon_threads = True
            request_queue_size = 1024  # many attempts connect at once

            def process_request(self, request: Any, address: Any) -> None:
                connections.append(request)
                super().process_request(request, address)

            def handle_error(self, *_: object) -> None:
                """Ignore the broken pipes that aborted attempts cause."""

        server = Server(("127.0.0.1", port), Handler)
        if files:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*files)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return server

    def kept(self) -> list[str]:
        return self.seen

    def kill(self) -> None:
        self._server.shutdown()
        self._server.server_close()
        for connection in self._connections:
            with contextlib.suppress(OSError):  # closed already
                connection.shutdown(socket.SHUT_RDWR)

    def revive(self) -> None:
        self._server = self._started(self._port)

    def close(self) -> None:
        self._over.set()
        for server in (self._server, self._secured):
            server.shutdown()
            server.server_close()

    def good(self) -> dict[str, Any]:
        return self._webhook("good")

    def refusing(self) -> dict[str, Any]:
        return self._webhook("refuse")

    def silent(self) -> dict[str, Any]:
        return self._webhook("silent")

    def talkative(self) -> dict[str, Any]:
        return self._webhook("large")

    def absent(self) -> dict[str, Any]:
        with socket.create_server(("127.0.0.1", 0)) as closed:
            port = closed.getsockname()[1]
        return {"webhook": {"url": f"http://127.0.0.1:{port}/"}}

    def untrusted(self) -> dict[str, Any]:
        url = f"https://127.0.0.1:{self._secured.server_address[1]}/good"
        return {"webhook": {"url": url, "method": "POST"}}

    def secretive(self) -> dict[str, Any]:
        headers = {"X-Api-Key": SECRET, "Cookie": f"session={SECRET}"}
        return self._webhook(
            f"good?token={SECRET}", headers=headers, auth={"type": "bearer", "token": SECRET}
        )

    def _webhook(self, path: str, **options: Any) -> dict[str, Any]:
        url = f"http://127.0.0.1:{self._port}/{path}"
        return {"webhook": {"url": url, "method": "POST", "body": "{}", **options}}


@contextmanager
def target(folder: Path) -> Iterator[HttpTarget]:
    instance = HttpTarget(folder)
    try:
        yield instance
    finally:
        instance.close()
