"""Request bins: URLs that record incoming requests and send configurable responses."""

from __future__ import annotations

import re
from typing import Annotated, Final, Literal, Self

from pydantic import Field, SecretStr, field_validator, model_validator

from engine.core import limits
from engine.core.durations import parse_duration
from engine.core.rates import parse_rate
from engine.model.events.hooks import SenderName
from engine.model.kinds import Spec, kind
from engine.model.resource import Resource
from engine.model.validation.checked import Checked, Description, Duration

HEADERS_MAX: Final = 50
DELAY: Final = "5m"
"""The maximum delay before a request bin responds, and the maximum time to send the body."""
KEEP_FOR: Final = "90d"
KEY: Final = "key"
"""The internal field that holds the unguessable part of a bin's URL; documents never set it."""
_NAME: Final = re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]{1,200}")
RESERVED_RESPONSE_HEADERS: Final = frozenset(
    {
        *("connection", "content-length", "keep-alive", "transfer-encoding", "upgrade", "trailer"),
        *("set-cookie", "clear-site-data", "strict-transport-security", "service-worker-allowed"),
        *("content-security-policy", "x-content-type-options"),
    }
)
"""Headers that a request bin may not send.

The node either sets them itself, or they would change how browsers treat its other URLs.
"""


class PlayedAnswer(Checked):
    """A request bin's response: its content, its timing and any simulated connection failure."""

    status: Annotated[int, Field(ge=200, le=599)] = 200
    """The HTTP status of the response."""
    # never mutated
    headers: Annotated[
        dict[str, str], Field(max_length=HEADERS_MAX, description="The response headers.")
    ] = {}  # noqa: RUF012
    body: Annotated[str, Field(max_length=limits.BIN_RESPONSE.maximum)] = ""
    """The response body."""
    delay: Duration = ""
    """How long to wait before responding, up to 5m."""
    body_time: Duration = ""
    """How long to take to send the response body in pieces, up to 5m."""
    drop: Literal["", "before", "within"] = ""
    """Drop the connection before the response (before) or partway through its body (within)."""

    @field_validator("headers")
    @classmethod
    def _check_headers(cls, headers: dict[str, str]) -> dict[str, str]:
        for name, text in headers.items():
            if not _NAME.fullmatch(name):
                raise ValueError(f"{name[:40]!r} is not a valid header name")
            if name.lower() in RESERVED_RESPONSE_HEADERS:
                raise ValueError(f"contains the header {name}, which is reserved for the node")
            if not text.isprintable() or not text.isascii():
                raise ValueError(f"has characters in {name} that HTTP headers cannot carry")
        return headers

    @field_validator("delay", "body_time")
    @classmethod
    def _is_bounded(cls, text: str) -> str:
        if text and parse_duration(text) > parse_duration(DELAY):
            raise ValueError(f"is longer than {DELAY}")
        return text


@kind("bin", plural="bins")
class BinSpec(Spec):
    """A request bin, which records requests so you can inspect, resend or turn them into jobs."""

    answers: Annotated[tuple[PlayedAnswer, ...], Field(max_length=limits.LIST_ITEMS.maximum)] = ()
    """The responses to send, in order; the last one repeats. Each can set status, headers, body,
    delay, body_time and drop. Each node follows the list separately, and starts again after an
    edit. If empty, the bin responds with 200."""
    webhook: Literal[""] | SenderName = ""
    """The webhook sender whose signatures are verified as requests arrive."""
    secret: SecretStr = SecretStr("")
    """The secret with which the webhook sender signs its requests."""
    keep: Annotated[int, Field(ge=1, le=limits.BIN_CAPTURES.maximum)] = 1_000
    """The number of requests that each node retains for this bin."""
    keep_for: Duration = "7d"
    """How long recorded requests are retained, up to 90d."""
    rate: str = "20000/m"
    """The rate limit per node, such as 100/m, or off. Requests over the limit get a 429
    response."""
    description: Description = ""

    @staticmethod
    def address(resource: Resource) -> str:
        """Return the URL path at and below which a request bin accepts requests."""
        return f"/in/{resource.namespace}/{resource.name}/{resource.own.get(KEY, '')}"

    @field_validator("keep_for")
    @classmethod
    def _is_bounded(cls, text: str) -> str:
        if not text or not 0 < parse_duration(text) <= parse_duration(KEEP_FOR):
            raise ValueError(f"must be a duration up to {KEEP_FOR}, such as 7d")
        return text

    @field_validator("rate")
    @classmethod
    def _is_rate(cls, text: str) -> str:
        parse_rate(text)
        return text

    @model_validator(mode="after")
    def _is_signed(self) -> Self:
        if bool(self.webhook) != bool(self.secret.get_secret_value()):
            raise ValueError("webhook and secret must be set together")
        return self
