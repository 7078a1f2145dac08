"""API models for requests captured by request bins, and for operations on them."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from engine.model.events.hooks import SenderName


class CaptureSummary(ResponseModel):
    """A summary of a request captured by a request bin, as shown in lists."""

    id: str
    at: str
    node_id: str
    """The node that received and stores the captured request."""
    bin: str
    """The request bin, as namespace/name."""
    method: str
    path: str
    """The part of the URL that followed the request bin's address."""
    content_type: str
    size: int
    """Size of the request body, in bytes."""
    client: str
    """IP address of the client that sent the request."""
    status: int | None
    """HTTP status that the request bin returned. Null if it sent no response."""
    signed: bool | None
    """Whether the request has a valid signature. Null if the request bin has no secret."""


class Captures(ResponseModel):
    """A list of requests captured by a request bin."""

    captures: list[CaptureSummary]
    missing: list[str]
    """Nodes that did not respond and may hold more captured requests."""


class CaptureDocument(CaptureSummary):
    """A request captured by a request bin.

    Credentials are shown as `***` unless `revealed` is set.
    """

    http: str
    """HTTP version of the request."""
    headers: list[tuple[str, str]]
    """Request headers in their original order, including repeated ones."""
    body: str | None
    """The request body. Null if it is not text."""
    body_base64: str | None
    """The request body in Base64, if it is not text."""
    cut: bool
    """Whether the body was truncated here. The raw bytes are available under /raw."""


class SendRequest(ApiModel):
    """A request to resend a captured request to a URL, with optional changes."""

    url: str
    method: str | None = None
    headers: dict[str, str | None] = Field({})
    """Headers to override. Other headers are unchanged, and null removes a header."""
    body: str | None = None
    """Replacement body. By default, the captured bytes are sent."""
    sign: SenderName | None = None
    """Sign the request again, using this webhook sender's signature scheme."""
    secret: str | None = None
    """Secret to sign the request with. Defaults to the request bin's secret."""


class TestRequest(ApiModel):
    """An HTTP request to send as a test."""

    url: str
    namespace: str = "default"
    """The test may only call URLs that jobs in this namespace may call."""
    method: str = "GET"
    headers: dict[str, str] = Field({})
    body: str = ""
    timeout: int = 30_000_000_000
    """Timeout in nanoseconds, at most 5 minutes."""
    follow_redirects: bool = False


class TestResponse(ResponseModel):
    """The result of a test HTTP request. Durations are in nanoseconds."""

    id: str
    status_code: int
    """HTTP status of the response, or 0 if there was no response."""
    headers: dict[str, str]
    body: str
    """The first 4 KiB of the response body."""
    body_size: int
    content_type: str
    duration: int
    dns_time: int
    connect_time: int
    tls_time: int
    first_byte_time: int
    success: bool
    error: str
    timestamp: str
    request_echo: dict[str, Any]
    """The request that was sent, with credentials redacted."""


class DiagnosisRequest(ApiModel):
    """The sender and secret against which to check a captured request's signature."""

    sender: SenderName | None = None
    """Expected webhook sender. Defaults to the request bin's sender, or the one that the headers
    indicate."""
    secret: str | None = None
    """Signing secret. Defaults to the secret of the request bin or trigger."""
    trigger: str | None = None
    """Check the signature with the settings of this trigger, given as namespace/name."""
    computed: str | None = None
    """The signature that your own program computed, for comparison."""


class DiagnosisReason(ResponseModel):
    """One problem with a webhook signature, and how to fix it."""

    cause: Literal["header", "clock", "secret", "body", "program"]
    what: str
    remedy: str


class SignatureDiagnosis(ResponseModel):
    """Whether a captured request's signature was valid on arrival and, if not, why."""

    sender: str
    title: str
    signed: bool
    reasons: list[DiagnosisReason]
    expected: str | None
    """The correct signature for the request, if you supplied the secret."""
    age_s: int | None
    """Age of the signature when the request arrived, in seconds."""


class CaptureDifference(ResponseModel):
    """A field that differs between two captured requests. A missing value is null."""

    field: str
    left: Any
    right: Any


class CaptureDifferences(ResponseModel):
    """The differences between two captured requests."""

    left: CaptureSummary
    right: CaptureSummary
    differences: list[CaptureDifference]


class TurnedCapture(ResponseModel):
    """A captured request converted to another form, such as a job document."""

    text: str
    document: dict[str, Any] | None
    """The result as a document that can be applied, if the requested form is a document."""
    left_out: list[str]
    """Headers that were omitted because they hold credentials. Add them yourself."""


class JobToAsk(ApiModel):
    """The job whose request is sent to a request bin."""

    job: str
    """The job, by ID or as namespace/name."""
