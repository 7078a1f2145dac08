"""Span names and attributes for each protocol, following OpenTelemetry's conventions."""

from __future__ import annotations

from typing import Final, NamedTuple
from urllib.parse import urlsplit

from engine.model.credentials.redaction import redacted_body, redacted_url
from engine.model.jobs.job import Job, JobSpec
from engine.model.jobs.programs import program_of
from engine.model.targets import Options, options_of
from engine.model.targets.container import Container
from engine.model.targets.grpc import Grpc
from engine.model.targets.server import Message, Server
from engine.model.targets.shell_command import Line
from engine.model.targets.sql import Sql

INTERNAL, CLIENT, PRODUCER = 1, 3, 4
"""OTLP's numbers for the span kinds."""
STATEMENT_MAX: Final = 2_000

type Attributes = dict[str, str | int | float]


class SpanDescription(NamedTuple):
    """The span name, kind and attributes shared by all attempts of one job version.

    `status` is the name of the attribute that holds the target's response code.
    """

    name: str
    kind: int
    attributes: Attributes
    status: str = ""


def describe_attempt_span(job: Job) -> SpanDescription:
    """Return the span description for a job's attempts, without any secrets."""
    spec = job.spec
    if spec.calls_a_url:
        url = redacted_url(spec.url)
        attributes: Attributes = {"http.request.method": spec.method, "url.full": url}
        return SpanDescription(
            spec.method, CLIENT, attributes | _server_attributes(url), "http.response.status_code"
        )
    if spec.target is None or spec.runs_elsewhere:
        return SpanDescription(
            f"{spec.method.lower()} {spec.protocol}", INTERNAL, {"chronos.target": spec.url}
        )
    return _describe_target(spec, options_of(spec.target))


def _describe_target(spec: JobSpec, options: Options) -> SpanDescription:
    if isinstance(options, Line):
        program = program_of(options.run)
        process: Attributes = {"process.executable.name": program, "chronos.target": spec.url}
        host = _server_attributes(spec.url) if isinstance(options, Server) else {}
        return SpanDescription(f"run {program}", CLIENT, host | process, "process.exit.code")
    server = _server_attributes(spec.url) | {"chronos.target": spec.url}
    if isinstance(options, Container):
        image: Attributes = {"container.image.name": options.image}
        return SpanDescription(f"run {options.image}", CLIENT, server | image, "process.exit.code")
    if isinstance(options, Grpc):
        attributes: Attributes = {"rpc.system.name": "grpc", "rpc.method": options.method}
        return SpanDescription(
            options.method, CLIENT, server | attributes, "rpc.response.status_code"
        )
    if isinstance(options, Sql):
        return _describe_sql(spec, options, server)
    if isinstance(options, Message):
        attributes = {
            "messaging.system": spec.protocol,
            "messaging.operation.name": "publish",
            "messaging.operation.type": "send",
            "messaging.destination.name": options.place,
        }
        return SpanDescription(f"publish {options.place}", PRODUCER, server | attributes)
    return SpanDescription(f"{spec.method.lower()} {spec.protocol}", CLIENT, server)


def _describe_sql(spec: JobSpec, options: Sql, server: Attributes) -> SpanDescription:
    """Describe a SQL span. The statement is safe to show, as values are sent separately."""
    parts = urlsplit(spec.url)
    scheme = {"postgres": "postgresql", "sql": "other_sql"}.get(parts.scheme, parts.scheme)
    attributes: Attributes = {
        "db.system.name": scheme,
        "db.query.text": redacted_body(options.statement)[:STATEMENT_MAX],
    }
    database = parts.path.strip("/") if parts.hostname else ""
    if database:
        attributes["db.namespace"] = database
    return SpanDescription(
        database or scheme, CLIENT, server | attributes, "db.response.status_code"
    )


def _server_attributes(url: str) -> Attributes:
    """Return the span attributes for a URL's first host and port, if it has a host."""
    parts = urlsplit(url)
    first = parts.netloc.rpartition("@")[2].split(",")[0]
    try:
        address = urlsplit(f"//{first}")
        host, port = address.hostname, address.port or {"http": 80, "https": 443}.get(parts.scheme)
    except ValueError:
        return {}
    attributes: Attributes = {"server.address": host} if host else {}
    return attributes | {"server.port": port} if host and port else attributes
