"""An in-process OpenTelemetry collector, built on the official protobuf definitions."""

from __future__ import annotations

import gzip
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import grpc
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from opentelemetry.proto.collector.trace.v1.trace_service_pb2_grpc import (
    TraceServiceServicer,
    add_TraceServiceServicer_to_server,
)


class Collector:
    """Records traces sent over HTTP or gRPC. `answer` is the HTTP status to respond with."""

    def __init__(self) -> None:
        self.batches: list[Any] = []
        self.headers: list[dict[str, str]] = []
        self.paths: list[str] = []
        self.bodies: list[bytes] = []
        self.answer = 200
        self._closing: list[Any] = []

    def spans(self) -> list[Any]:
        return [
            span
            for batch in self.batches
            for resource in batch.resource_spans
            for scope in resource.scope_spans
            for span in scope.spans
        ]

    def http(self, port: int = 0, certificate: tuple[Path, Path] | None = None) -> str:
        """Start an HTTP listener and return its URL."""
        collector = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                if self.headers.get("Content-Encoding") == "gzip":
                    body = gzip.decompress(body)
                collector.headers.append({k.lower(): v for k, v in self.headers.items()})
                collector.paths.append(self.path)
                response = b""
                if collector.answer == 200:
                    collector.bodies.append(body)
                    if self.headers["Content-Type"] == "application/x-protobuf":
                        collector.batches.append(ExportTraceServiceRequest.FromString(body))
                        response = ExportTraceServiceResponse().SerializeToString()
                self.send_response(collector.answer)
                self.send_header("Content-Type", "application/x-protobuf")
                self.send_header("Content-Length", str(len(response)))
                self.end_headers()
                self.wfile.write(response)

            def log_message(self, *_: object) -> None:
                pass

        server = ThreadingHTTPServer(("127.0.0.1", port), Handler)
        server.daemon_threads = True
        server.handle_error = lambda *_: None  # a killed node resets its connections
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self._closing += [server.shutdown, server.server_close]
        return f"http{'s' if certificate else ''}://127.0.0.1:{server.server_address[1]}"

    def grpc(self) -> str:
        """Start a gRPC listener and return its URL."""
        collector = self

        class Service(TraceServiceServicer):
            # named by the gRPC service
            def Export(self, request: Any, context: Any) -> Any:  # noqa: N802
                collector.headers.append(dict(context.invocation_metadata()))
                collector.batches.append(request)
                return ExportTraceServiceResponse()

        server = grpc.server(ThreadPoolExecutor(1))
        add_TraceServiceServicer_to_server(Service(), server)
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self._closing.append(lambda: server.stop(0).wait())
        return f"http://127.0.0.1:{port}"

    def close(self) -> None:
        for close in self._closing:
            close()
        self._closing.clear()
