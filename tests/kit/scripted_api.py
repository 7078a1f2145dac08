"""An HTTP API on loopback whose responses a test chooses, and which records the requests."""

from __future__ import annotations

import json
import ssl
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import MappingProxyType
from typing import Any, NamedTuple


class ApiRequest(NamedTuple):
    """A request that the API received. `path` includes the query."""

    method: str
    path: str
    headers: Mapping[str, str]
    body: bytes


class ApiResponse(NamedTuple):
    """A response to send. A body other than bytes is sent as JSON."""

    status: int = 200
    body: Any = b""
    headers: Mapping[str, str] = MappingProxyType({})


class ScriptedApi(ThreadingHTTPServer):
    """A server that calls `respond` for each request."""

    def __init__(self, respond: Callable[[ApiRequest], ApiResponse], scheme: str, port: int = 0):
        super().__init__(("127.0.0.1", port), _Handler)
        self.respond = respond
        self.requests: list[ApiRequest] = []
        self.url = f"{scheme}://127.0.0.1:{self.server_port}"


class _Handler(BaseHTTPRequestHandler):
    server: ScriptedApi

    def _handle(self) -> None:
        content = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        headers = {name.lower(): value for name, value in self.headers.items()}
        request = ApiRequest(self.command, self.path, headers, content)
        self.server.requests.append(request)
        status, body, response_headers = self.server.respond(request)
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        self.send_response(status)
        for name, value in {**response_headers, "Content-Length": str(len(data))}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_POST = do_PUT = do_PATCH = _handle  # noqa: N815  # named by http.server

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def scripted_api(
    respond: Callable[[ApiRequest], ApiResponse], certificate: tuple[Path, Path] | None = None
) -> Iterator[ScriptedApi]:
    """Run a scripted API, over TLS if it is given a certificate and its key."""
    with ScriptedApi(respond, "https" if certificate else "http") as server:
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
