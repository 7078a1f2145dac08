"""Resolves where traces are sent and viewed, from the settings and backend presets."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from app.features.tracing.settings import GRPC_PORT, PATH, TracesSettings

LOCAL: Final = "http://localhost:4318"


class Preset(NamedTuple):
    """Default settings for a tracing backend.

    Attributes:
        url: the endpoint to use if none is configured.
        link: the URL template for viewing a trace. `{host}` and `{origin}` refer to the endpoint.
        key: the header that carries the API key, and the prefix of its value.
    """

    url: str = LOCAL
    link: str = ""
    key: tuple[str, str] = ("authorization", "Bearer ")


PRESETS: Final = {
    "otlp": Preset(),
    "jaeger": Preset(link="http://{host}:16686/trace/{trace_id}"),
    "zipkin": Preset("http://localhost:9411", "{origin}/zipkin/traces/{trace_id}"),
    "xray": Preset(
        "",
        "https://{region}.console.aws.amazon.com/cloudwatch/home?region={region}"
        "#xray:traces/{xray_id}",
    ),
    "google": Preset(
        "https://telemetry.googleapis.com",
        "https://console.cloud.google.com/traces/list?project={project}&tid={trace_id}",
    ),
    "datadog": Preset(
        link="https://app.datadoghq.com/apm/trace/{trace_id}", key=("dd-api-key", "")
    ),
    "honeycomb": Preset("https://api.honeycomb.io", key=("x-honeycomb-team", "")),
}


class Destination(NamedTuple):
    """The resolved endpoint and credentials of a tracing backend.

    Attributes:
        url: the endpoint with the traces path; for gRPC, only the server.
        protocol: http, grpc or zipkin.
        headers: the headers sent with each batch.
        link: the URL template for viewing a trace, with `{trace_id}` or `{xray_id}`; empty if none.
        project: the Google Cloud project that the spans name.
        account: the key of a Google service account, used to create tokens.
    """

    url: str
    protocol: str
    headers: Mapping[str, str]
    link: str = ""
    project: str = ""
    account: str = ""


def destination_of(settings: TracesSettings) -> Destination | None:
    """Resolve the tracing backend from the settings, or return None if tracing is off.

    >>> found = destination_of(TracesSettings(to="jaeger", endpoint="http://jaeger:4317"))
    >>> found.url, found.protocol, found.link
    ('http://jaeger:4317', 'grpc', 'http://jaeger:16686/trace/{trace_id}')
    """
    if not settings.is_on:
        return None
    preset = PRESETS["otlp" if settings.to == "auto" else settings.to]
    url = (settings.endpoint or preset.url).rstrip("/")
    protocol, headers, project, account = _protocol(settings, url), {}, "", ""
    if settings.to == "google" and settings.key.lstrip().startswith("{"):
        account, project = settings.key, _project(settings.key)
    elif settings.key:
        name, before = preset.key
        headers[name] = before + settings.key
    headers |= {name.lower(): value for name, value in settings.headers.items()}
    project = settings.attributes.get("gcp.project_id", project)
    link = settings.link or _fill_link_template(preset.link, url, project)
    return Destination(_with_traces_path(url, protocol), protocol, headers, link, project, account)


def _protocol(settings: TracesSettings, url: str) -> str:
    if settings.to == "zipkin":
        return "zipkin"
    if settings.protocol != "auto":
        return settings.protocol
    return "grpc" if urlsplit(url).port == GRPC_PORT else "http"


def _with_traces_path(url: str, protocol: str) -> str:
    """Append the protocol's traces path to an endpoint, unless it already ends with it."""
    if protocol == "grpc":
        return url
    if protocol == "zipkin":
        return url if url.endswith("/spans") else f"{url}/api/v2/spans"
    return url if url.endswith("/traces") else url + PATH


def _fill_link_template(link: str, url: str, project: str) -> str:
    """Fill in a trace link's host, region and project, or return "" if one is unknown."""
    parts = urlsplit(url)
    region = re.search(r"\.([a-z]{2}(?:-[a-z]+)+-[0-9]+)\.", parts.netloc)
    values = {
        "host": parts.hostname or "",
        "origin": f"{parts.scheme}://{parts.netloc.rpartition('@')[2]}",
        "region": region[1] if region else "",
        "project": project,
    }
    for name, value in values.items():
        if f"{{{name}}}" in link and not value:
            return ""
        link = link.replace(f"{{{name}}}", value)
    return link


def _project(key: str) -> str:
    try:
        return str(json.loads(key).get("project_id", ""))
    except ValueError, AttributeError:
        return ""
