"""Tests for choosing the trace destination from settings and OpenTelemetry variables."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import jwt
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from app.config.load import load_config
from app.features.tracing.destinations import destination_of
from app.features.tracing.sampling import TraceLinks
from app.features.tracing.senders import ServiceAccountToken
from app.features.tracing.settings import TracesSettings, with_otel_environment
from engine.core.errors import InvalidDocument
from engine.dispatch.http.headers import trace_id

DIGITS = trace_id("exe_1").hex()


def settings(**said: Any) -> TracesSettings:
    return TracesSettings.model_validate(said)


@pytest.mark.parametrize(
    ("said", "url", "protocol", "header", "link"),
    [
        (
            {"to": "jaeger", "endpoint": "http://jaeger:4317"},
            *("http://jaeger:4317", "grpc", {}, f"http://jaeger:16686/trace/{DIGITS}"),
        ),
        (
            {"to": "zipkin", "endpoint": "http://zipkin:9411"},
            *("http://zipkin:9411/api/v2/spans", "zipkin", {}),
            f"http://zipkin:9411/zipkin/traces/{DIGITS}",
        ),
        (
            {"to": "xray", "endpoint": "https://xray.eu-west-1.amazonaws.com", "key": "k"},
            *("https://xray.eu-west-1.amazonaws.com/v1/traces", "http"),
            {"authorization": "Bearer k"},
            "https://eu-west-1.console.aws.amazon.com/cloudwatch/home?region=eu-west-1"
            f"#xray:traces/1-{DIGITS[:8]}-{DIGITS[8:]}",
        ),
        (
            {"to": "google", "key": json.dumps({"project_id": "shop"})},
            *("https://telemetry.googleapis.com/v1/traces", "http", {}),
            f"https://console.cloud.google.com/traces/list?project=shop&tid={DIGITS}",
        ),
        (
            {"to": "datadog"},
            *("http://localhost:4318/v1/traces", "http", {}),
            f"https://app.datadoghq.com/apm/trace/{DIGITS}",
        ),
        (
            {"to": "honeycomb", "key": "k", "link": "https://ui.example/trace?id={trace_id}"},
            *("https://api.honeycomb.io/v1/traces", "http", {"x-honeycomb-team": "k"}),
            f"https://ui.example/trace?id={DIGITS}",
        ),
    ],
    ids=lambda value: value.get("to") if isinstance(value, dict) else "",
)
def test_each_named_backend_sets_its_url_protocol_headers_and_link(
    said: dict[str, Any], url: str, protocol: str, header: dict[str, str], link: str
) -> None:
    destination = destination_of(settings(**said))
    assert destination is not None
    assert (destination.url, destination.protocol, destination.headers) == (url, protocol, header)
    assert TraceLinks(settings(**said)).url("exe_1") == link


def test_tracing_is_off_by_default() -> None:
    assert destination_of(settings()) is None
    assert destination_of(settings(to="none", endpoint="http://x")) is None
    assert TraceLinks(settings()).url("exe_1") == ""


def test_standard_opentelemetry_variables_are_honored() -> None:
    variables = {
        "OTEL_EXPORTER_OTLP_ENDPOINT": "http://otel:4318",
        "OTEL_EXPORTER_OTLP_HEADERS": "api-key=a%20b,x=1",
        "OTEL_EXPORTER_OTLP_TIMEOUT": "5000",
        "OTEL_EXPORTER_OTLP_PROTOCOL": "http/protobuf",
        "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL": "grpc",
        "OTEL_EXPORTER_OTLP_CERTIFICATE": "/there/is/none.pem",
        "OTEL_RESOURCE_ATTRIBUTES": "team=blue,service.name=x",
        "OTEL_SERVICE_NAME": "cron",
        "OTEL_TRACES_SAMPLER": "parentbased_traceidratio",
        "OTEL_TRACES_SAMPLER_ARG": "0.25",
    }
    resolved = with_otel_environment(settings(), variables)
    assert (resolved.endpoint, resolved.protocol, resolved.timeout_us) == (
        "http://otel:4318",
        "grpc",
        5_000_000,
    )
    assert resolved.headers == {"api-key": "a b", "x": "1"}
    assert resolved.attributes == {"team": "blue", "service.name": "cron"}
    assert (resolved.sample_ratio, resolved.ca_file) == (0.25, None)
    assert with_otel_environment(settings(sample_ratio=0.5), variables).sample_ratio == 0.5
    assert with_otel_environment(settings(to="jaeger"), variables).endpoint == ""
    for off in ({"OTEL_SDK_DISABLED": "true"}, {"OTEL_TRACES_EXPORTER": "none"}):
        assert not with_otel_environment(settings(), variables | off).is_on


def test_load_config_reads_tracing_variables(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "http://127.0.0.1:4318")
    assert load_config().traces.endpoint == "http://127.0.0.1:4318"
    monkeypatch.setenv("CHRONOS_TRACES__TO", "none")
    monkeypatch.setenv("CHRONOS_TRACES__HEADERS", "a=1,b=2")
    traces = load_config().traces
    assert (traces.is_on, traces.headers) == (False, {"a": "1", "b": "2"})


@pytest.mark.parametrize(
    ("said", "wanted"),
    [({"to": "honeycomb"}, "API key"), ({"to": "xray", "key": "k"}, "endpoint")],
)
def test_incomplete_settings_are_rejected_on_load(said: dict[str, str], wanted: str) -> None:
    with pytest.raises(InvalidDocument) as refused:
        load_config(None, {"traces": said})
    (problem,) = refused.value.problems
    assert wanted in f"{problem.reason} {problem.hint}"


def test_a_service_account_token_is_self_signed_and_renewed_before_expiry() -> None:
    key = rsa.generate_private_key(65537, 2048)
    pem = key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.NoEncryption(),
    )
    account = {"client_email": "cron@shop", "private_key": pem.decode(), "private_key_id": "7"}
    token, now_us = ServiceAccountToken(json.dumps(account)), 1_800_000_000_000_000
    first = token.text(now_us)
    claims = jwt.decode(
        first,
        jwt.Key.load(key.public_key(), "RS256"),
        ["RS256"],
        options={"verify_exp": False, "verify_iat": False},
    )
    assert (claims["iss"], claims["exp"] - claims["iat"]) == ("cron@shop", 3600)
    assert token.text(now_us + 60_000_000) == first
    assert token.text(now_us + 3_400_000_000) != first
