"""Sends batches of spans to a backend, using OTLP over HTTP or gRPC, or Zipkin's API."""

from __future__ import annotations

import gzip
import json
import os
import ssl
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, Protocol
from urllib.parse import urlsplit

import httpx

from app.features.tracing.destinations import Destination
from app.features.tracing.settings import TracesSettings
from engine.core.authorities import trusted_certificates
from engine.core.clock import SECOND_US, Clock
from engine.core.ids import Instant
from engine.core.version import VERSION
from engine.dispatch.http.headers import USER_AGENT
from engine.dispatch.http.response_headers import parse_response_metadata, retry_after_wait_us

PROTOBUF: Final = "application/x-protobuf"
RETRYABLE_STATUSES: Final = frozenset({429, 502, 503, 504})
"""HTTP status codes after which the OTLP specification says to retry a batch."""
RETRYABLE_GRPC_CODES: Final = frozenset(
    {"CANCELLED", "DEADLINE_EXCEEDED", "ABORTED", "OUT_OF_RANGE", "UNAVAILABLE", "DATA_LOSS"}
)
EXPORT: Final = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
ERROR_LENGTH_MAX: Final = 300
TOKEN_LIFETIME_S: Final = 3600
TOKEN_RENEWAL_MARGIN_S: Final = 300
GOOGLE_SCOPE: Final = "https://www.googleapis.com/auth/trace.append"


class SpanExportError(Exception):
    """A tracing backend did not accept a batch. `is_final` means that retrying cannot help.

    `wait_s` is the delay that the backend requested before a retry.
    """

    def __init__(self, reason: str, *, is_final: bool = False, wait_s: float = 0.0):
        super().__init__(reason)
        self.is_final = is_final
        self.wait_s = wait_s


class SpanSender(Protocol):
    """Sends batches of spans to one tracing backend. Used from a single thread."""

    def send(self, batch: Any) -> str:
        """Send an `ExportTraceServiceRequest`.

        Return the backend's error message if it rejected some spans, or "" if it accepted all.

        Raises:
            SpanExportError: the backend did not accept the batch.
        """
        ...

    def close(self) -> None:
        """Close the connection to the tracing backend."""
        ...


def sender_of(destination: Destination, settings: TracesSettings, clock: Clock) -> SpanSender:
    """Create the span sender for a destination's protocol.

    Raises:
        ModuleNotFoundError: the protocol's library is not installed.
        OSError, ValueError: a certificate cannot be read.
    """
    if destination.protocol == "grpc":
        return GrpcSender(destination, settings, clock)
    return HttpSender(destination, settings, clock)


class HttpSender:
    """Sends spans over HTTP, as OTLP protobuf or as Zipkin JSON."""

    def __init__(self, destination: Destination, settings: TracesSettings, clock: Clock):
        self._clock = clock
        self._destination = destination
        self._is_zipkin = destination.protocol == "zipkin"
        self._token = ServiceAccountToken(destination.account) if destination.account else None
        # Compression gains nothing for a nearby backend on plain HTTP.
        self._compresses = destination.url.startswith("https:")
        self._client = httpx.Client(timeout=settings.timeout_us / 1e6, verify=_context(settings))

    def send(self, batch: Any) -> str:
        """Post a batch of spans, and return the error message for any rejected spans."""
        headers = {"User-Agent": USER_AGENT} | dict(self._destination.headers)
        if self._is_zipkin:
            from app.features.tracing.zipkin import zipkin_spans

            body, headers["Content-Type"] = zipkin_spans(batch), "application/json"
        else:
            body, headers["Content-Type"] = batch.SerializeToString(), PROTOBUF
        if self._compresses:
            body, headers["Content-Encoding"] = gzip.compress(body, 1), "gzip"
        if self._token is not None:
            headers["Authorization"] = f"Bearer {self._token.text(self._clock.now_us())}"
        try:
            response = self._client.post(self._destination.url, content=body, headers=headers)
        except (httpx.HTTPError, httpx.InvalidURL) as error:
            raise SpanExportError(str(error) or type(error).__name__) from None
        if not response.is_success:
            raise _http_error(response, self._clock.now_us())
        is_otlp = response.headers.get("content-type", "").startswith(PROTOBUF)
        return _partial_rejection(response.content) if is_otlp and response.content else ""

    def close(self) -> None:
        """Close the HTTP client."""
        self._client.close()


class GrpcSender:
    """Sends spans as OTLP over gRPC."""

    def __init__(self, destination: Destination, settings: TracesSettings, clock: Clock):
        # gRPC reads this when it creates its first channel. A node's forked children make no calls.
        os.environ.setdefault("GRPC_ENABLE_FORK_SUPPORT", "false")
        import grpc

        parts = urlsplit(destination.url)
        is_secure = parts.scheme == "https"
        target = f"{parts.hostname}:{parts.port or (443 if is_secure else 4317)}"
        options = [("grpc.primary_user_agent", USER_AGENT), ("grpc.enable_retries", 0)]
        if is_secure:
            credentials = grpc.ssl_channel_credentials(
                _trusted(settings).encode(),
                _bytes(settings.client_key_file),
                _bytes(settings.client_cert_file),
            )
            self._channel = grpc.secure_channel(target, credentials, options)
        else:
            self._channel = grpc.insecure_channel(target, options)
        self._call = self._channel.unary_unary(EXPORT)
        self._compression = grpc.Compression.Gzip if is_secure else None
        self._timeout_s = settings.timeout_us / 1e6
        self._headers = destination.headers
        self._token = ServiceAccountToken(destination.account) if destination.account else None
        self._clock = clock
        self._rpc_error = grpc.RpcError

    def send(self, batch: Any) -> str:
        """Export a batch of spans, and return the error message for any rejected spans."""
        metadata = dict(self._headers)
        if self._token is not None:
            metadata["authorization"] = f"Bearer {self._token.text(self._clock.now_us())}"
        try:
            response = self._call(
                batch.SerializeToString(),
                timeout=self._timeout_s,
                metadata=tuple(metadata.items()),
                compression=self._compression,
            )
        except self._rpc_error as error:
            raise _grpc_error(error) from None
        return _partial_rejection(response)

    def close(self) -> None:
        """Close the gRPC channel."""
        self._channel.close()


class ServiceAccountToken:
    """A self-signed JWT for a Google service account, which needs no token request."""

    def __init__(self, account: str):
        self._account = json.loads(account)
        self._text = ""
        self._until_s = 0

    def text(self, now_us: Instant) -> str:
        """Return a JWT that remains valid for at least a few minutes."""
        now_s = now_us // SECOND_US
        if now_s > self._until_s - TOKEN_RENEWAL_MARGIN_S:
            import jwt

            account, self._until_s = self._account, now_s + TOKEN_LIFETIME_S
            claims = {
                "iss": account["client_email"],
                "sub": account["client_email"],
                "scope": GOOGLE_SCOPE,
                "iat": now_s,
                "exp": self._until_s,
            }
            named = {"kid": account.get("private_key_id", "")}
            key = jwt.Key.load(account["private_key"], "RS256")
            self._text = jwt.encode(claims, key, "RS256", headers=named)
        return self._text


def _http_error(response: httpx.Response, now_us: Instant) -> SpanExportError:
    from app.features.tracing.rpc_status import parse_rpc_status  # imports protobuf

    content_type = response.headers.get("content-type", "")
    if content_type.startswith(PROTOBUF):
        text = parse_rpc_status(response.content).message
    else:
        text = response.text if content_type.startswith(("text/", "application/json")) else ""
    return SpanExportError(
        f"HTTP {response.status_code} {' '.join(text.split())}".strip()[:ERROR_LENGTH_MAX],
        is_final=response.status_code not in RETRYABLE_STATUSES,
        wait_s=retry_after_wait_us(parse_response_metadata(response.headers), now_us) / SECOND_US,
    )


def _grpc_error(error: Any) -> SpanExportError:
    from app.features.tracing.rpc_status import parse_rpc_status  # imports protobuf

    code, trailers = error.code().name, dict(error.trailing_metadata() or ())
    delay_s = parse_rpc_status(trailers.get("grpc-status-details-bin", b"")).retry_delay_s
    # Without a retry delay, this code may mean that the batch is too large to ever be accepted.
    is_throttled = code == "RESOURCE_EXHAUSTED" and delay_s is not None
    return SpanExportError(
        f"{code}: {error.details()}",
        is_final=code not in RETRYABLE_GRPC_CODES and not is_throttled,
        wait_s=delay_s or 0.0,
    )


def _partial_rejection(response: bytes) -> str:
    """Return the error message of an OTLP response that rejects some spans, or ""."""
    from google.protobuf.message import DecodeError
    from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceResponse

    try:
        partly = ExportTraceServiceResponse.FromString(response).partial_success
    except DecodeError:
        return ""
    if not partly.rejected_spans:
        return ""
    return (
        f"the backend rejected {partly.rejected_spans} spans: "
        f"{partly.error_message[:ERROR_LENGTH_MAX]}"
    )


def _trusted(settings: TracesSettings) -> str:
    return trusted_certificates(*([settings.ca_file] if settings.ca_file else []))


def _bytes(file: Path | None) -> bytes | None:
    return file.read_bytes() if file else None


def _context(settings: TracesSettings) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=_trusted(settings))
    if settings.client_cert_file:
        context.load_cert_chain(settings.client_cert_file, settings.client_key_file)
    return context


def resource_attributes(settings: TracesSettings, project: str, node: str) -> Mapping[str, str]:
    """Return the resource attributes for a node's spans. Configured attributes take priority."""
    attributes = {
        "service.name": "chronos",
        "service.version": VERSION,
        "service.instance.id": node,
    }
    attributes |= {"gcp.project_id": project} if project else {}
    return attributes | settings.attributes
