"""The models of a job's target: an HTTP request, a report or another protocol."""

from __future__ import annotations

import re
from typing import Annotated, Any, Final, Literal, get_args

from pydantic import AfterValidator, BeforeValidator, ConfigDict, Field, TypeAdapter, WithJsonSchema

from engine.core import limits
from engine.core.clock import DAY_US, HOUR_US, SECOND_US
from engine.core.errors import Problem
from engine.model.credentials.references import NAME
from engine.model.jobs.cloudevent import CLOUD_EVENT_DESCRIPTION, validate_event_attributes
from engine.model.jobs.job import PREVIOUS_PERIODS
from engine.model.jobs.webhook_options import read_codes, read_signing_keys
from engine.model.targets import PROTOCOLS, protocol_summary
from engine.model.validation.checked import reference_schema
from engine.model.validation.document_model import DocumentModel
from engine.model.validation.field_types import (
    BLANK_IS_DEFAULT,
    AsText,
    Choice,
    Flag,
    IfGiven,
    InvalidValue,
    Pairs,
    Text,
    check_pairs_size,
    duration,
    invalid_value,
    matching,
    number,
    read_duration,
    read_text,
    size_of_pairs,
    text_limit,
)
from engine.model.validation.hints import match_spelling, one_of, shown

Method = Literal["GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"]
AuthType = Literal["basic", "bearer", "api_key"]
ReportFormat = Literal["pdf", "xlsx", "html", "csv"]
METHODS: Final = get_args(Method)
AUTH_TYPES: Final = get_args(AuthType)
REPORT_FORMATS: Final = get_args(ReportFormat)
TYPES: Final = ("http", "report", *PROTOCOLS)
"""The protocols that a job can name."""
SLO_MIN, SLO_MAX = 0.5, 0.99999
_REPORT_TAGS_BYTES_MAX: Final = 1000
_HEADER_NAME: Final = re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]+")
_CONNECTION: Final = re.compile(rf"(?:{NAME}/)?{NAME}")


def _one_line(secret: str) -> str:
    if "\r" in secret or "\n" in secret:
        raise invalid_value("holds a line break", "a secret must be a single line")
    return secret


_Secret = Annotated[str, text_limit(limits.SECRET.maximum), AfterValidator(_one_line)]


class WebhookAuth(DocumentModel):
    """Credentials for a job's HTTP request.

    Secrets are returned as "***". Writing "***" keeps the stored value.
    """

    REQUIRED = ("type",)

    type: IfGiven[Choice[AuthType]] = None
    """The authentication method."""
    username: Text = ""
    """The user name, for `basic`."""
    password: _Secret = ""
    """The password, for `basic`."""
    token: _Secret = ""
    """The token, for `bearer`."""
    api_key: _Secret = ""
    """The key, for `api_key`."""
    header: Annotated[
        str, matching(_HEADER_NAME, "a header name", "e.g. X-API-Key"), BLANK_IS_DEFAULT
    ] = "X-API-Key"
    """The header in which `api_key` is sent."""


class Acceptance(DocumentModel):
    """Time limits for a target that responded with 202 and continues in the background."""

    timeout_us: Annotated[int, duration(SECOND_US, limits.LONG_WAIT.maximum)] = Field(
        "1h", alias="timeout", validate_default=True
    )
    """The total time that the target may take."""
    silence_us: Annotated[int, duration(0, limits.LONG_WAIT.maximum)] = Field(
        "0s", alias="silence", validate_default=True
    )
    """The longest time between the target's reports. 0s means no limit."""


def _checked_headers(headers: dict[str, str]) -> dict[str, str]:
    problems = []
    for name, value in headers.items():
        if not _HEADER_NAME.fullmatch(name):
            problems.append(Problem(f".{name}", "is not a header name", "letters, digits and -"))
        if "\r" in value or "\n" in value or "\x00" in value:
            hint = "a header must be a single line"
            problems.append(Problem(f".{name}", "holds a line break", hint))
    InvalidValue.raise_if_any(problems)
    return headers


def _checked_event(attributes: dict[str, str]) -> dict[str, str] | None:
    check_pairs_size(attributes)
    try:
        return validate_event_attributes(attributes) or None
    except ValueError as error:
        raise invalid_value(str(error), "e.g. {type: com.example.backup}") from None


_Codes = Annotated[tuple[int | str, ...], BeforeValidator(read_codes)]


class Webhook(DocumentModel):
    """The HTTP request that a job sends."""

    REQUIRED = ("url",)

    url: Text = ""
    """The URL to call."""
    method: Annotated[Choice[Method], BLANK_IS_DEFAULT] = "GET"
    """The HTTP method."""
    headers: Annotated[Pairs, AfterValidator(_checked_headers)] = Field(default_factory=dict)
    """The request headers."""
    body: Annotated[
        str, Field(max_length=limits.PAYLOAD.maximum), text_limit(limits.PAYLOAD.maximum)
    ] = ""
    """The request body."""
    auth: WebhookAuth | None = None
    """The credentials to send."""
    success_codes: _Codes = ()
    """Status codes and ranges that count as success, such as "200-204". Defaults to "200-299"."""
    status_url: Text = ""
    """For the effect_once guarantee, a URL that contains {execution_id}. It must return 2xx if the
    target has seen that run, and 404 or 410 if not.
    """
    cloudevent: Annotated[Pairs, AfterValidator(_checked_event)] | None = Field(
        None, description=CLOUD_EVENT_DESCRIPTION
    )
    connection: Annotated[
        str, matching(_CONNECTION, "a name", "such as billing or ops/billing", most=257)
    ] = Field("", json_schema_extra=reference_schema("connection"))
    """Connection that provides the server address and credentials. If set, url is a path on that
    server.
    """
    retry_codes: _Codes = ()
    """Status codes and ranges that cause a retry. By default, those that may be temporary do."""
    follow_redirects: Flag | None = None
    """Whether to follow HTTP redirects. Null uses the node's setting."""
    signing_keys: Annotated[tuple[str, ...], BeforeValidator(read_signing_keys)] = ()
    """Secrets used to sign each request (Standard Webhooks), each as ${secret:NAME}."""
    accepted: Acceptance | None = None
    """If set, a 202 response means that the target has not finished yet."""
    whole_response: Flag | None = None
    """Whether the response must end within the timeout. With false, only its start is read. With
    null, it must end unless it answers a GET, declares no length and exceeds 1 MiB.
    """


def _read_span(value: Any) -> int | str:
    if value in PREVIOUS_PERIODS:
        return str(value)
    if str(value).startswith(("previous", "last")):
        raise invalid_value(f"{shown(value)} is not a period", one_of(value, PREVIOUS_PERIODS))
    return read_duration(value, HOUR_US, 366 * DAY_US)


def _checked_report_tags(tags: dict[str, str]) -> dict[str, str]:
    check_pairs_size(tags)
    if size_of_pairs(tags) > _REPORT_TAGS_BYTES_MAX:
        reason = f"are longer than {_REPORT_TAGS_BYTES_MAX} bytes"
        raise invalid_value(reason, "filter by fewer tags")
    return tags


class ReportToWrite(DocumentModel):
    """A report that a job generates, covering the period before its fire time."""

    REQUIRED = ("kind",)

    kind: Annotated[str, text_limit(257)] = ""
    """Type of report, such as weekly. GET /api/v1/reports lists the types."""
    span: Annotated[int | str, AsText(_read_span, str)] = Field("7d", validate_default=True)
    """The period: a duration, or previous-week, -month, -quarter or -year."""
    namespace: Annotated[str, text_limit(128)] = ""
    """Report only on jobs in this namespace."""
    job: Annotated[str, text_limit(300)] = ""
    """Report only on this job, given as namespace/name."""
    tags: Annotated[Pairs, AfterValidator(_checked_report_tags)] = Field(default_factory=dict)
    """Report only on jobs that have all of these tags."""
    slo: Annotated[float, number(SLO_MIN, SLO_MAX)] = 0.99
    """Target fraction of successful runs."""
    channel: Annotated[str, text_limit(128)] = ""
    """The channel to which the report is sent."""
    format: Annotated[Choice[ReportFormat], BLANK_IS_DEFAULT] = "pdf"
    """The format of the file that is sent."""
    only_if_rows: Flag = False
    """Whether a report without any rows is left unsent."""


def _read_protocol(value: Any) -> str:
    name = match_spelling(read_text(value), TYPES)
    if name not in TYPES:
        reason = f"{shown(name)} is not a protocol that this version supports"
        raise invalid_value(reason, one_of(name, TYPES))
    return name


class Dispatch(DocumentModel):
    """How a job reaches its target. `type` names a protocol, and the field with its options."""

    # The other protocols are extra fields, so that only the validators of used ones are built.
    model_config = ConfigDict(extra="allow")
    REQUIRED = ("type",)

    type: Annotated[
        str, BeforeValidator(_read_protocol), WithJsonSchema({"type": "string", "enum": [*TYPES]})
    ] = ""
    """The protocol."""
    http: Webhook | None = None
    """The HTTP request to send. Equivalent to the job's `webhook` field."""
    report: ReportToWrite | None = None
    """The report that the job generates."""

    @classmethod
    def __get_pydantic_json_schema__(cls, core_schema: Any, handler: Any) -> Any:
        schema = handler(core_schema)
        properties = handler.resolve_ref_schema(schema)["properties"]
        for name, options in PROTOCOLS.items():
            optional: Any = options | None
            section = handler(TypeAdapter(optional).core_schema)
            properties[name] = section | {"description": protocol_summary(name).about}
        return schema
