"""Settings for exporting run traces, including the standard OpenTelemetry variables."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Annotated, Any, Final, Literal
from urllib.parse import unquote

from pydantic import BeforeValidator, Field, ValidationError, model_validator
from pydantic_settings import NoDecode

from app.config.section import Section
from app.config.setting_sources import with_secret
from app.config.values import Certificates, Duration, WebAddress
from engine.core.clock import SECOND_US

PATH: Final = "/v1/traces"
GRPC_PORT: Final = 4317
_OTLP: Final = "OTEL_EXPORTER_OTLP_"
_CREDENTIAL_HINTS: Final = {
    "xray": "an X-Ray API key, or the endpoint of a collector",
    "google": "the path of a service account key file, or the endpoint of a collector",
    "honeycomb": "a Honeycomb API key, or the endpoint of a collector",
}
"""Tracing backends that require credentials, each with a hint on what to configure."""


def _parse_pairs(value: object) -> object:
    """Accept a mapping, or OpenTelemetry's `a=1,b=2` format with percent-encoded values."""
    if not isinstance(value, str):
        return value
    pairs = [part.partition("=") for part in value.split(",") if part.strip()]
    if any(not equals or not name.strip() for name, equals, _ in pairs):
        raise ValueError("the value is not a list of key-value pairs; write name=value,other=value")
    return {name.strip(): unquote(text.strip()) for name, _, text in pairs}


Pairs = Annotated[dict[str, str], NoDecode, BeforeValidator(_parse_pairs)]


class TracesSettings(Section):
    """Where run traces are exported, and how they are sampled.

    `to: auto` follows the `OTEL_...` environment variables. `sample_ratio` is the fraction of
    traces exported for runs that succeeded on the first attempt. `link` is the URL at which a trace
    can be viewed, and contains `{trace_id}`.
    """

    to: Literal[
        "auto", "none", "otlp", "jaeger", "zipkin", "xray", "google", "datadog", "honeycomb"
    ] = "auto"
    endpoint: WebAddress = ""
    protocol: Literal["auto", "http", "grpc"] = "auto"
    key: str = Field(default="", repr=False)
    key_file: Path | None = None
    headers: Pairs = Field(default_factory=dict, repr=False)
    attributes: Pairs = Field(default_factory=dict)
    sample_ratio: float = Field(default=1.0, ge=0.0, le=1.0)
    link: WebAddress = ""
    timeout_us: Duration = Field(default=10 * SECOND_US, alias="timeout", ge=100_000)
    ca_file: Certificates = None
    client_cert_file: Certificates = None
    client_key_file: Path | None = None

    @model_validator(mode="before")
    @classmethod
    def _read_file(cls, value: object) -> object:
        return with_secret(value, "key")

    @model_validator(mode="after")
    def _has_destination(self) -> TracesSettings:
        if self.to in _CREDENTIAL_HINTS and not (self.endpoint or self.key or self.headers):
            raise ValueError(
                f"exporting traces to {self.to} needs credentials or an endpoint; set "
                f"{_CREDENTIAL_HINTS[self.to]}"
            )
        if self.to == "xray" and not self.endpoint:
            hint = "for example, endpoint: https://xray.eu-west-1.amazonaws.com, with your region"
            raise ValueError(f"exporting traces to xray needs an endpoint; {hint}")
        return self

    def with_environment(self, environ: Mapping[str, str]) -> TracesSettings:
        return with_otel_environment(self, environ)

    @property
    def is_on(self) -> bool:
        """Whether trace export is enabled."""
        return self.to not in ("auto", "none") or (self.to == "auto" and bool(self.endpoint))


def with_otel_environment(written: TracesSettings, environ: Mapping[str, str]) -> TracesSettings:
    """Fill in trace settings from `OTEL_...` variables, unless a destination is set.

    The variables are shared by all programs on a machine, so an invalid one is ignored instead of
    preventing the node from starting.

    >>> variables = {"OTEL_EXPORTER_OTLP_ENDPOINT": "http://otel:4317"}
    >>> with_otel_environment(TracesSettings(), variables).endpoint
    'http://otel:4317'
    >>> with_otel_environment(TracesSettings(to="none"), variables).endpoint
    ''
    """
    if written.to != "auto" or written.endpoint:
        return written
    if environ.get("OTEL_SDK_DISABLED", "").strip().lower() == "true":
        return written
    if environ.get("OTEL_TRACES_EXPORTER", "").strip() not in ("", "otlp"):
        return written
    from_environment: dict[str, Any] = {}
    for name, value in _otel_settings(environ):
        try:
            read = TracesSettings.model_validate({name: value})
        except ValidationError:
            continue
        field = "timeout_us" if name == "timeout" else name
        from_environment[field] = getattr(read, field)
    if not from_environment.get("endpoint"):
        return written
    explicit = {name: getattr(written, name) for name in written.model_fields_set}
    return written.model_copy(update=from_environment | explicit)


def _otel_settings(environ: Mapping[str, str]) -> Iterator[tuple[str, object]]:
    """Yield settings from OTLP variables. Trace-specific variables override general ones."""

    def value(name: str) -> str:
        return (environ.get(f"{_OTLP}TRACES_{name}") or environ.get(_OTLP + name) or "").strip()

    yield "endpoint", _endpoint(environ)
    if protocol := value("PROTOCOL"):
        yield "protocol", "grpc" if protocol == "grpc" else "http"
    if milliseconds := value("TIMEOUT"):
        yield "timeout", f"{milliseconds}ms"
    yield "headers", value("HEADERS")
    for setting, name in (
        ("ca_file", "CERTIFICATE"),
        ("client_cert_file", "CLIENT_CERTIFICATE"),
        ("client_key_file", "CLIENT_KEY"),
    ):
        if file := value(name):
            yield setting, file
    attributes = environ.get("OTEL_RESOURCE_ATTRIBUTES", "")
    if service := environ.get("OTEL_SERVICE_NAME", ""):
        attributes = f"{attributes},service.name={service}"
    yield "attributes", attributes
    if environ.get("OTEL_TRACES_SAMPLER", "").endswith("traceidratio"):
        yield "sample_ratio", environ.get("OTEL_TRACES_SAMPLER_ARG") or 1.0


def _endpoint(environ: Mapping[str, str]) -> str:
    """Return the OTLP endpoint from the environment, preferring the trace-specific one."""
    traces_endpoint = environ.get(f"{_OTLP}TRACES_ENDPOINT", "").strip()
    endpoint = traces_endpoint or environ.get(f"{_OTLP}ENDPOINT", "").strip()
    return endpoint if not endpoint or "://" in endpoint else f"http://{endpoint}"
