"""Tests that errors of tracing backends are interpreted as the OTLP specification says."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import grpc
import pytest
from google.protobuf.any_pb2 import Any as AnyMessage
from google.protobuf.duration_pb2 import Duration
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

from app.features.tracing.destinations import Destination
from app.features.tracing.senders import EXPORT, PROTOBUF, SpanExportError, sender_of
from app.features.tracing.settings import TracesSettings
from engine.core.clock import SystemClock
from tests.kit.scripted_api import ApiResponse, scripted_api


def field(number: int, value: bytes) -> bytes:
    """Encode a length-delimited protobuf field of fewer than 128 bytes."""
    return bytes([number << 3 | 2, len(value)]) + value


RETRY_INFO = AnyMessage(
    type_url="type.googleapis.com/google.rpc.RetryInfo",
    value=field(1, Duration(seconds=30).SerializeToString()),
)
STATUS = b"\x08\x08" + field(2, b"over quota") + field(3, RETRY_INFO.SerializeToString())


def export_error(url: str, protocol: str) -> SpanExportError:
    sender = sender_of(Destination(url, protocol, {}), TracesSettings(), SystemClock())
    with closing(sender), pytest.raises(SpanExportError) as caught:
        sender.send(ExportTraceServiceRequest())
    return caught.value


def test_an_http_error_has_the_backends_message_and_a_retry_date() -> None:
    headers = {"Content-Type": PROTOBUF, "Retry-After": "Fri, 01 Jan 2100 00:00:00 GMT"}
    with scripted_api(lambda _: ApiResponse(429, STATUS, headers)) as backend:
        error = export_error(backend.url, "http")
    assert (str(error), error.is_final, error.wait_s > 0) == ("HTTP 429 over quota", False, True)


@pytest.mark.parametrize(
    ("code", "details", "is_final", "wait_s"),
    [
        ("RESOURCE_EXHAUSTED", STATUS, False, 30),
        ("RESOURCE_EXHAUSTED", b"", True, 0),
        ("UNAVAILABLE", STATUS, False, 30),
        ("UNAVAILABLE", b"\xff", False, 0),
    ],
)
def test_grpc_retries_follow_retry_info(
    code: str, details: bytes, is_final: bool, wait_s: int
) -> None:
    def export(_request: bytes, context: grpc.ServicerContext) -> None:
        context.set_trailing_metadata([("grpc-status-details-bin", details)] if details else [])
        context.abort(grpc.StatusCode[code], "no")

    _, service, method = EXPORT.split("/")
    methods = {method: grpc.unary_unary_rpc_method_handler(export)}
    with ThreadPoolExecutor(1) as threads:
        server = grpc.server(threads, [grpc.method_handlers_generic_handler(service, methods)])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        try:
            error = export_error(f"http://127.0.0.1:{port}", "grpc")
        finally:
            server.stop(0).wait()
    assert (error.is_final, error.wait_s) == (is_final, wait_s)
