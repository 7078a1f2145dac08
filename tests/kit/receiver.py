"""An HTTP server that records requests and sends prepared responses."""

from __future__ import annotations

import ssl
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

Response = int | tuple[int, Mapping[str, str], bytes]


@contextmanager
def receiver(
    *responses: Response, tls: tuple[Path, Path] | None = None
) -> Iterator[tuple[str, list[Any]]]:
    """Run a server, and yield its host and the path, headers and body of each POST request.

    It sends the responses in order and repeats the last one. The default is 200. With a
    certificate and its key in `tls`, it serves HTTPS.
    """
    received: list[Any] = []
    responses = responses or (200,)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            response = responses[min(len(received), len(responses) - 1)]
            status, headers, text = (response, {}, b"") if isinstance(response, int) else response
            body = self.rfile.read(int(self.headers["Content-Length"]))
            received.append((self.path, dict(self.headers), body))
            self.send_response(status)
            for name, value in {"Content-Length": str(len(text)), **headers}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(text)

        def log_message(self, *_: object) -> None:
            pass

    server = HTTPServer(("127.0.0.1", 0), Handler)
    if tls:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*tls)
        server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    try:
        yield f"127.0.0.1:{server.server_address[1]}", received
    finally:
        server.shutdown()
        server.server_close()
