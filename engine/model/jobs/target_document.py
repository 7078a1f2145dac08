"""Converts a job's target (webhook, report or other protocol) to and from its document form."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from itertools import islice
from typing import Any, Final
from urllib.parse import urlsplit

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
from engine.model.jobs import target_fields as fields
from engine.model.jobs.fields import JobDocument
from engine.model.jobs.hidden_commands import restored_target, without_passwords
from engine.model.jobs.job import (
    COMMAND,
    HEARTBEAT,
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
    SIGNATURE_HEADERS,
    SUCCESS_CODES,
    connection_path_problem,
    status_codes_document,
)
from engine.model.targets import options_document, read_options
from engine.model.validation.checked import PROBLEMS_MAX
from engine.model.validation.document_model import Problems
from engine.model.validation.field_types import check_pairs_size
from engine.model.validation.hints import one_of, shown
from engine.model.validation.urls import sendable_url

_RESOURCE: Final = re.compile(r"[\w.-]+/[\w.-]+", re.ASCII)
_NO_WEBHOOK: Final = Webhook(url="")
EXECUTION_ID_PLACEHOLDER = "{execution_id}"
_SPACE_OR_CONTROL = re.compile(r"[\x00-\x20\x7f]")
_EXPRESSION = re.compile(r"\$\{\{.*?\}\}")
_WRITE_SECRET_HINT: Final = "write the secret itself"


JobAction = tuple[Webhook, ReportOrder | None, Target | None]
"""What a job's runs do: a webhook, a report or another target. Only one of them is set."""


def read_target(
    job: JobDocument,
    problems: Problems,
    stored: Job | None,
    report_kinds: Sequence[str],
    namespace: str,
) -> JobAction:
    """Convert a job's `webhook` or `dispatch: {type: NAME, NAME: {...}}`.

    If there are any problems, the result is meaningless.
    """
    dispatch = job.dispatch
    if job.webhook and dispatch:
        hint = "a job has one target; remove one of the two"
        problems.add("dispatch", "cannot be combined with webhook", hint)
    elif job.webhook:
        return _webhook(job.webhook, "webhook", problems, stored, namespace), None, None
    elif dispatch and dispatch.type:
        return _dispatched(dispatch, problems, stored, report_kinds, namespace)
    elif dispatch:
        problems.add("dispatch.type", "is missing", one_of("", fields.TYPES))
    elif not problems.is_invalid("dispatch"):
        hint = "add url: https://example.org/run, or command: ./run.sh"
        problems.add("webhook", "is missing", hint)
    return _NO_WEBHOOK, None, None


def _dispatched(
    dispatch: fields.Dispatch,
    problems: Problems,
    stored: Job | None,
    report_kinds: Sequence[str],
    namespace: str,
) -> JobAction:
    kind, path = dispatch.type, f"dispatch.{dispatch.type}"
    sections = {name: value for name, value in dispatch if name != "type" and value is not None}
    for name in islice(sections.keys() - {kind}, PROBLEMS_MAX):
        problems.add(f"dispatch.{name}", "is not a known field", one_of(name, (kind, "type")))
    if kind == "http":
        webhook = _webhook(
            dispatch.http or fields.Webhook.blank(), path, problems, stored, namespace
        )
        return webhook, None, None
    if kind == "report":
        report = _report(dispatch.report or fields.ReportToWrite.blank(), problems, report_kinds)
        return _NO_WEBHOOK, report, None
    written = sections.get(kind)
    if kind == HEARTBEAT:
        written = _with_stored_key(written, stored)
    target = read_options(kind, written, path, problems.found)
    if target and stored:
        target = restored_target(target, stored.spec.target)
    return _NO_WEBHOOK, None, target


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


def _report(report: fields.ReportToWrite, problems: Problems, kinds: Sequence[str]) -> ReportOrder:
    kind = report.kind
    if not kind or (kinds and kind not in kinds and not _RESOURCE.fullmatch(kind)):
        reason = f"{shown(kind)} is not a report" if kind else "is missing"
        problems.add("dispatch.report.kind", reason, f"{one_of(kind, kinds)}, or namespace/name")
    if isinstance(report.span, str):
        order = report.to_stored(ReportOrder, period=report.span)
    else:
        order = report.to_stored(ReportOrder, span_us=report.span)
    if "/" in order.channel or (not order.channel and _delivery(order)):
        hint = "the name of a channel in the job's namespace or in default"
        problems.add("dispatch.report.channel", "is missing, or has a namespace", hint)
    return order


def _webhook(
    webhook: fields.Webhook, path: str, problems: Problems, stored: Job | None, namespace: str
) -> Webhook:
    before = stored.spec.webhook if stored else _NO_WEBHOOK
    url, hint = webhook.url, "an absolute URL, e.g. https://example.org/run"
    if connection := webhook.connection:
        connection = connection if "/" in connection else f"{namespace}/{connection}"
        # Accept the form in which runs display the URL, since users may copy it back.
        url, hint = url.removeprefix(f"http:{connection}"), "a path there, e.g. /run"
    reason = "" if REFERENCE.fullmatch(url) and not connection else _url_problem(url, connection)
    if reason:
        problems.add(f"{path}.url", reason, hint)
    if webhook.status_url:
        _check_status_url(webhook.status_url, connection, f"{path}.status_url", problems)
    retained = _RetainedSecrets(
        before, connection, before.url if reason else url, webhook.status_url
    )
    url, missing = revealed_url(url, retained.webhook.url)
    for part in missing:
        reason = f"has a redacted {part}, and {retained.why_not}"
        problems.add(f"{path}.url", reason, "write the actual value")
    # An equivalent list keeps its stored form, so that it is no edit.
    success_codes = webhook.success_codes or SUCCESS_CODES
    if status_codes_document(before.success_codes) == status_codes_document(success_codes):
        success_codes = before.success_codes if stored else success_codes
    return webhook.to_stored(
        Webhook,
        url=url,
        connection=connection,
        headers=_headers(webhook, f"{path}.headers", problems, before, retained),
        auth=webhook.auth and _auth(webhook.auth, f"{path}.auth", problems, retained),
        success_codes=success_codes,
        retry_codes=tuple(status_codes_document(webhook.retry_codes, ())),
        accepted=webhook.accepted and webhook.accepted.to_stored(Acceptance),
    )


def _headers(
    webhook: fields.Webhook,
    path: str,
    problems: Problems,
    before: Webhook,
    retained: _RetainedSecrets,
) -> dict[str, str]:
    if not webhook.headers:
        return {}
    with problems.collected(path):
        check_pairs_size(webhook.headers, before.headers)
    headers, missing = revealed_headers(webhook.headers, retained.webhook.headers)
    for name in missing:
        problems.add(f"{path}.{name}", f"is hidden, and {retained.why_not}", _WRITE_SECRET_HINT)
    for name in headers:
        if webhook.signing_keys and name.lower() in SIGNATURE_HEADERS:
            reason = "is set automatically when the request is signed"
            problems.add(f"{path}.{name}", reason, "leave it out")
    return headers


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


def _check_status_url(url: str, connection: str, field: str, problems: Problems) -> None:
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
        problems.add(field, reason, hint)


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


def _auth(
    written: fields.WebhookAuth, path: str, problems: Problems, retained: _RetainedSecrets
) -> WebhookAuth:
    if written.type is None:
        problems.add(f"{path}.type", "is missing", one_of("", fields.AUTH_TYPES))
    restored = {}
    for key in SECRETS:
        if getattr(written, key) == HIDDEN:
            restored[key] = getattr(retained.webhook.auth, key, "") or HIDDEN
            if restored[key] == HIDDEN:
                reason = f"is hidden, and {retained.why_not}"
                problems.add(f"{path}.{key}", reason, _WRITE_SECRET_HINT)
    auth = written.to_stored(WebhookAuth, **restored)
    needed = {"basic": "username", "bearer": "token", "api_key": "api_key"}.get(auth.type)
    if needed and not getattr(auth, needed):
        hint = "provide it, or choose another type"
        problems.add(f"{path}.{needed}", f"is missing for {auth.type}", hint)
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
    names = ("channel", "format", "only_if_rows")
    return {
        name: getattr(order, name) for name in names if getattr(order, name) != getattr(usual, name)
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
