"""Converts a job's target (webhook, report or other protocol) to and from its document form."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final
from urllib.parse import urlsplit

from engine.core import limits
from engine.core.clock import SECOND_US
from engine.core.durations import format_duration
from engine.model.credentials.redaction import (
    HIDDEN,
    is_secret_reference,
    redacted_body,
    redacted_headers,
    redacted_url,
    revealed_headers,
    revealed_url,
)
from engine.model.credentials.references import REFERENCE, SECRETS
from engine.model.jobs.cloudevent import validate_event_attributes
from engine.model.jobs.hidden_commands import restored_target, without_passwords
from engine.model.jobs.job import (
    COMMAND,
    HEARTBEAT,
    PREVIOUS_PERIODS,
    Acceptance,
    Document,
    Job,
    JobSpec,
    ReportOrder,
    Target,
    Webhook,
    WebhookAuth,
)
from engine.model.jobs.webhook_options import (
    SUCCESS_CODES,
    connection_path_problem,
    read_codes,
    read_connection,
    read_signing_keys,
    status_codes_document,
)
from engine.model.targets import PROTOCOLS, options_document, read_options
from engine.model.validation.reader import Reader, match_spelling, one_of, shown
from engine.model.validation.urls import sendable_url

REPORT_FORMATS: Final = ("pdf", "xlsx", "html", "csv")
_RESOURCE: Final = re.compile(r"[\w.-]+/[\w.-]+", re.ASCII)
TYPES: Final = ("http", "report", *PROTOCOLS)
"""The protocols that a job can name."""
SPAN_US_MIN: Final = 3600 * SECOND_US
SPAN_US_MAX: Final = 366 * 86_400 * SECOND_US
TAGS_BYTES_MAX: Final = 1000
SLO_MIN, SLO_MAX = 0.5, 0.99999
METHODS = ("GET", "POST", "PUT", "PATCH", "DELETE", "HEAD")
AUTH_TYPES = ("basic", "bearer", "api_key")
EXECUTION_ID_PLACEHOLDER = "{execution_id}"
_TOKEN = re.compile(r"[!#$%&'*+.^_`|~0-9A-Za-z-]+\Z")
_SPACE_OR_CONTROL = re.compile(r"[\x00-\x20\x7f]")
_EXPRESSION = re.compile(r"\$\{\{.*?\}\}")
_WRITE_SECRET_HINT: Final = "write the secret itself"


JobAction = tuple[Webhook, ReportOrder | None, Target | None]
"""What a job's runs do: a webhook, a report or another target. Only one of them is set."""


def read_target(
    reader: Reader,
    stored: Job | None,
    report_kinds: Sequence[str] = (),
    namespace: str = "default",
) -> JobAction:
    """Read a job's target from `webhook` or `dispatch: {type: NAME, NAME: {...}}`.

    Problems are added to the reader. If there are any, the result is meaningless.
    """
    webhook, dispatch = reader.take("webhook"), reader.take("dispatch")
    nothing = Webhook(url="")
    empty = nothing, None, None
    if webhook is not None and dispatch is not None:
        reader.add_problem(
            "dispatch",
            "cannot be combined with webhook",
            "a job has one target; remove one of the two",
        )
        return empty
    if webhook is not None:
        part = Reader(webhook, "webhook", reader.problems)
        return _webhook(part, stored, namespace), None, None
    if dispatch is None:
        reader.add_problem(
            "webhook", "is missing", "add url: https://example.org/run, or command: ./run.sh"
        )
        return empty
    inner = Reader(dispatch, "dispatch", reader.problems)
    kind = match_spelling(inner.text("type"), TYPES)
    if kind not in TYPES:
        inner.add_problem(
            "type",
            f"{shown(kind)} is not a protocol that this version supports",
            one_of(kind, TYPES),
        )
        return empty
    written = inner.take(kind)
    inner.close()
    if kind == HEARTBEAT:
        written = _with_stored_key(written, stored)
    if kind in PROTOCOLS:
        target = read_options(kind, written, f"dispatch.{kind}", reader.problems)
        if target and stored:
            target = restored_target(target, stored.spec.target)
        return nothing, None, target
    part = Reader(written, f"dispatch.{kind}", reader.problems)
    if kind == "report":
        return nothing, _report(part, report_kinds), None
    return _webhook(part, stored, namespace), None, None


def _with_stored_key(options: Any, stored: Job | None) -> Any:
    """Return a heartbeat job's options with the stored ping `key` in place of a redacted one."""
    target = stored.spec.target if stored and stored.spec.runs_elsewhere else None
    if target and isinstance(options, Mapping) and options.get("key") == HIDDEN:
        return {**options, "key": target.options.get("key", HIDDEN)}
    return options


def _with_redacted_key(document: Document) -> Document:
    """Return a job's document without a heartbeat's `key`, which is its ping URL."""
    options = (document.get("dispatch") or {}).get(HEARTBEAT)
    if not options or not options.get("key"):
        return document
    return document | {"dispatch": {"type": HEARTBEAT, HEARTBEAT: options | {"key": HIDDEN}}}


def heartbeat_with_key(spec: JobSpec) -> Document:
    """Return the `dispatch` field of a heartbeat job with its `key` readable; {} for other jobs."""
    if spec.target is None or not spec.runs_elsewhere:
        return {}
    return {"dispatch": {"type": HEARTBEAT, HEARTBEAT: options_document(spec.target)}}


def _report(reader: Reader, kinds: Sequence[str]) -> ReportOrder:
    kind = reader.text("kind", most=257)
    if not kind or (kinds and kind not in kinds and not _RESOURCE.fullmatch(kind)):
        reason = f"{shown(kind)} is not a report" if kind else "is missing"
        reader.add_problem("kind", reason, f"{one_of(kind, kinds)}, or namespace/name")
    built_in = ReportOrder(kind=kind)
    tags = reader.strings("tags")
    if sum(len(f"{name}{text}".encode()) for name, text in tags.items()) > TAGS_BYTES_MAX:
        reader.add_problem(
            "tags", f"are longer than {TAGS_BYTES_MAX} bytes", "filter by fewer tags"
        )
    span, span_us, period = str(reader.take("span")), built_in.span_us, ""
    if span in PREVIOUS_PERIODS:
        period = span
    elif span.startswith(("previous", "last")):
        reader.add_problem("span", f"{shown(span)} is not a period", one_of(span, PREVIOUS_PERIODS))
    else:
        span_us = reader.duration("span", span_us, low=SPAN_US_MIN, high=SPAN_US_MAX)
    order = ReportOrder(
        kind=kind,
        span_us=span_us,
        period=period,
        namespace=reader.text("namespace", most=128),
        job=reader.text("job", most=300),
        tags=tags,
        slo=reader.number("slo", built_in.slo, SLO_MIN, SLO_MAX, float),
        channel=reader.text("channel", most=128),
        format=match_spelling(reader.text("format") or built_in.format, REPORT_FORMATS),
        only_if_rows=reader.flag("only_if_rows", False),
    )
    if order.format not in REPORT_FORMATS:
        reason = f"{shown(order.format)} is not a format"
        reader.add_problem("format", reason, one_of(order.format, REPORT_FORMATS))
    if "/" in order.channel or (not order.channel and _delivery(order)):
        hint = "the name of a channel in the job's namespace or in default"
        reader.add_problem("channel", "is missing, or has a namespace", hint)
    reader.close()
    return order


def _webhook(reader: Reader, stored: Job | None, namespace: str) -> Webhook:
    connection = read_connection(reader, namespace)
    url, hint = reader.text("url"), "an absolute URL, e.g. https://example.org/run"
    if connection:
        # Accept the form in which runs display the URL, since users may copy it back.
        url, hint = url.removeprefix(f"http:{connection}"), "a path there, e.g. /run"
    reason = "" if REFERENCE.fullmatch(url) and not connection else _url_problem(url, connection)
    if reason and not any(p.field == reader.path_of("url") for p in reader.problems):
        reader.add_problem("url", reason, hint)
    method = match_spelling(reader.text("method") or "GET", METHODS)
    if method not in METHODS:
        reader.add_problem("method", f"{shown(method)} is not a method", one_of(method, [*METHODS]))

    def header(name: str, value: str) -> None:
        if not _TOKEN.match(name):
            reader.add_problem(f"headers.{name}", "is not a header name", "letters, digits and -")
        if "\r" in value or "\n" in value or "\x00" in value:
            reader.add_problem(
                f"headers.{name}", "holds a line break", "a header must be a single line"
            )

    status_url = _status_url(reader, connection)
    stored_webhook = stored.spec.webhook if stored else Webhook(url="")
    retained = _RetainedSecrets(
        stored_webhook, connection, stored_webhook.url if reason else url, status_url
    )
    url, missing = revealed_url(url, retained.webhook.url)
    for part in missing:
        reader.add_problem(
            "url", f"has a redacted {part}, and {retained.why_not}", "write the actual value"
        )
    written = reader.strings("headers", header, stored=stored_webhook.headers)
    headers, missing = revealed_headers(written, retained.webhook.headers)
    for name in missing:
        reader.add_problem(
            f"headers.{name}", f"is hidden, and {retained.why_not}", _WRITE_SECRET_HINT
        )
    webhook = Webhook(
        url=url,
        method=method,
        headers=headers,
        body=reader.text("body", most=limits.PAYLOAD.maximum),
        auth=_auth(reader, retained),
        success_codes=_success_codes(reader, stored),
        status_url=status_url,
        cloudevent=_cloudevent(reader),
        connection=connection,
        retry_codes=tuple(status_codes_document(read_codes(reader, "retry_codes", ()), ())),
        follow_redirects=_optional_flag(reader, "follow_redirects"),
        signing_keys=read_signing_keys(reader, headers),
        accepted=_accepted(reader),
        whole_response=_optional_flag(reader, "whole_response"),
    )
    reader.close()
    return webhook


def _cloudevent(reader: Reader) -> dict[str, str] | None:
    written = reader.strings("cloudevent")
    try:
        return validate_event_attributes(written) or None
    except ValueError as error:
        reader.add_problem("cloudevent", str(error), "e.g. {type: com.example.backup}")
        return None


def _optional_flag(reader: Reader, key: str) -> bool | None:
    """Read an optional boolean field; return None if it is absent."""
    return None if reader.take(key) is None else reader.flag(key, False)


def _accepted(parent: Reader) -> Acceptance | None:
    """Read a webhook's `accepted` field, which makes a 202 response mean "still working"."""
    value = parent.take("accepted")
    if value is None:
        return None
    reader, usual = Reader(value, parent.path_of("accepted"), parent.problems), Acceptance()
    acceptance = Acceptance(
        timeout_us=reader.duration(
            "timeout", usual.timeout_us, low=SECOND_US, high=limits.LONG_WAIT.maximum
        ),
        silence_us=reader.duration("silence", 0, low=0, high=limits.LONG_WAIT.maximum),
    )
    reader.close()
    return acceptance


class _RetainedSecrets:
    """The stored webhook from which `***` values are restored, unless the endpoint changed.

    This stops a user who may edit a job, but not see its secrets, from redirecting them to their
    own server.
    """

    def __init__(self, stored: Webhook, connection: str, url: str, status_url: str):
        stored_endpoints = {_endpoint(stored.url), _endpoint(stored.status_url)}
        moved = bool(stored.url or stored.connection) and (
            connection != stored.connection
            or not {_endpoint(url), _endpoint(status_url)} <= stored_endpoints | {""}
        )
        self.webhook = Webhook(url="") if moved else stored
        self.why_not = "nothing is stored for it"
        if moved:
            stored_endpoint = stored.connection or _endpoint(stored.url)
            self.why_not = f"the stored value belongs to {stored_endpoint}"


def _endpoint(url: str) -> str:
    """Return a URL's scheme, host and port; "" for a bare path or an invalid URL.

    >>> _endpoint("https://bob:pw@Example.org/run"), _endpoint("/runs/{execution_id}")
    ('https://example.org:443', '')
    """
    if REFERENCE.fullmatch(url):  # each secret may name a different server
        return url
    try:
        parts = urlsplit(url)
        port = parts.port or {"http": 80, "https": 443}.get(parts.scheme)
    except ValueError:
        return ""
    return f"{parts.scheme}://{parts.hostname}:{port}" if parts.hostname else ""


def _status_url(reader: Reader, connection: str) -> str:
    url = reader.text("status_url")
    if not url:
        return ""
    hint = "a path such as /runs/{execution_id}, or an absolute URL"
    reason = _url_problem(f"http://host{url}" if url.startswith("/") else url)
    if connection:
        reason, hint = (
            _url_problem(url, connection),
            "a path under the connection, such as /runs/{execution_id}",
        )
    if EXECUTION_ID_PLACEHOLDER not in url:
        reason = reason or f"does not contain the placeholder {EXECUTION_ID_PLACEHOLDER}"
    if not reason and redacted_url(url) != url:
        reason, hint = (
            "holds a secret",
            "send it in a header instead; the job's headers are also sent to this URL",
        )
    if reason:
        reader.add_problem("status_url", reason, hint)
    return url


def _url_problem(url: str, connection: str = "") -> str:
    if connection:
        return connection_path_problem(url) or _url_problem(f"http://host{url}")
    if not url:
        return "is missing"
    url = _EXPRESSION.sub("0", url)
    if _SPACE_OR_CONTROL.search(url):
        return "holds a space or a control character"
    try:
        parts = urlsplit(url)
        port = parts.port
    except ValueError as error:
        return f"is not a URL: {error}"
    if parts.scheme not in ("http", "https"):
        return f"{shown(url)} does not begin with http:// or https://"
    if not parts.hostname or port == 0:
        return f"{shown(url)} names no host"
    try:
        sendable_url(url)
    except ValueError as error:
        return f"names no host: {error}"
    return ""


def _success_codes(reader: Reader, stored: Job | None) -> tuple[int | str, ...]:
    """Read `success_codes`, keeping the stored form if equivalent so that it is no edit."""
    codes = read_codes(reader, "success_codes", SUCCESS_CODES)
    stored_codes = stored.spec.webhook.success_codes if stored else codes
    return (
        stored_codes
        if status_codes_document(stored_codes) == status_codes_document(codes)
        else codes
    )


def _auth(parent: Reader, retained: _RetainedSecrets) -> WebhookAuth | None:
    value, stored = parent.take("auth"), retained.webhook.auth
    if value is None:
        return None
    reader = Reader(value, parent.path_of("auth"), parent.problems)
    kind = match_spelling(reader.text("type"), AUTH_TYPES)
    if kind not in AUTH_TYPES:
        reader.add_problem("type", f"{shown(kind)} is unknown", one_of(kind, [*AUTH_TYPES]))
    secrets = {}
    for key in SECRETS:
        secret = reader.text(key, most=limits.SECRET.maximum)
        if secret == HIDDEN:
            secret = (getattr(stored, key) if stored else "") or HIDDEN
            if secret == HIDDEN:
                reader.add_problem(key, f"is hidden, and {retained.why_not}", _WRITE_SECRET_HINT)
        if "\r" in secret or "\n" in secret:
            reader.add_problem(key, "holds a line break", "a secret must be a single line")
        secrets[key] = secret
    needed = {"basic": "username", "bearer": "token", "api_key": "api_key"}.get(kind)
    auth = WebhookAuth(
        type=kind,
        username=reader.text("username"),
        header=reader.text("header", "X-API-Key") or "X-API-Key",
        **secrets,
    )
    if needed and not getattr(auth, needed):
        reader.add_problem(needed, f"is missing for {kind}", "provide it, or choose another type")
    if not _TOKEN.match(auth.header):
        reader.add_problem("header", "is not a header name", "e.g. X-API-Key")
    reader.close()
    return auth


def target_document(spec: JobSpec) -> Document:
    """Return the target section of a job's document, with secrets redacted."""
    if spec.target:
        kind = spec.target.protocol
        document = {"dispatch": {"type": kind, kind: options_document(spec.target)}}
        return without_passwords(_with_redacted_key(document))
    if spec.report is None:
        return {"webhook": webhook_document(spec.webhook, spec.namespace)}
    return {"dispatch": {"type": "report", "report": report_document(spec.report)}}


def report_document(order: ReportOrder) -> Document:
    """Return a report job's settings as a document, omitting empty filters."""
    filters = {"namespace": order.namespace, "job": order.job, "tags": dict(order.tags)}
    return {
        "kind": order.kind,
        "span": order.period or format_duration(order.span_us),
        **{name: value for name, value in filters.items() if value},
        "slo": order.slo,
        **_delivery(order),
    }


def _delivery(order: ReportOrder) -> Document:
    """Return the fields that say how a report is sent, without their defaults."""
    usual = ReportOrder(kind="")
    fields = ("channel", "format", "only_if_rows")
    return {
        name: getattr(order, name)
        for name in fields
        if getattr(order, name) != getattr(usual, name)
    }


def webhook_document(webhook: Webhook, namespace: str = "") -> Document:
    """Return a webhook's document with its secrets redacted.

    The body is left as written, so that it can be edited. The connection's name is relative to
    `namespace`.
    """
    auth = webhook.auth
    return {
        "url": redacted_url(webhook.url),
        "method": webhook.method,
        "headers": redacted_headers(webhook.headers),
        "body": webhook.body,
        "auth": auth_document(auth) if auth else None,
        "success_codes": status_codes_document(webhook.success_codes),
        "status_url": webhook.status_url,
        "cloudevent": webhook.cloudevent,
        "connection": webhook.connection.removeprefix(f"{namespace}/"),
        "retry_codes": list(webhook.retry_codes),
        "follow_redirects": webhook.follow_redirects,
        "signing_keys": list(webhook.signing_keys),
        "accepted": _accepted_document(webhook.accepted),
    } | ({} if webhook.whole_response is None else {"whole_response": webhook.whole_response})


def _accepted_document(accepted: Acceptance | None) -> Document | None:
    if accepted is None:
        return None
    return {
        "timeout": format_duration(accepted.timeout_us),
        "silence": format_duration(accepted.silence_us),
    }


_WEBHOOK_DEFAULTS: Final = webhook_document(Webhook(url=""))
"""Default values for the fields missing from webhooks recorded by earlier releases."""


def recorded_document(job: Document) -> Document:
    """Return a recorded job document in the current format."""
    job = {
        name: value for name, value in job.items() if name not in ("compatibility", "repeatable")
    }
    if (job.get("dispatch") or {}).get("type") == COMMAND:  # it was recorded only if it was set
        job.setdefault("as_cron", False)
    if webhook := job.get("webhook"):
        codes = status_codes_document(webhook.get("success_codes", ()))
        return job | {"webhook": _WEBHOOK_DEFAULTS | webhook | {"success_codes": codes}}
    return _with_redacted_key(job)


def request_document(url: str, method: str, headers: Mapping[str, str], body: str) -> Document:
    """Return the request that a run sent, with secrets redacted for display."""
    return {
        "url": redacted_url(url),
        "method": method,
        "headers": redacted_headers(headers),
        "body": redacted_body(body),
    }


def auth_document(auth: WebhookAuth) -> Document:
    """Return a webhook's `auth` document, showing which secrets are set but not their values."""
    document: Document = {"type": auth.type}
    if auth.username:
        document["username"] = auth.username
    for key in SECRETS:
        if value := getattr(auth, key):
            document[key] = value if is_secret_reference(value) else HIDDEN
    if auth.type == "api_key":
        document["header"] = auth.header
    return document
