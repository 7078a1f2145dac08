"""Follows HTTP redirects when the job or the node's settings enable that."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final
from urllib.parse import urljoin, urlsplit

import msgspec
from msgspec import structs

from engine.dispatch.dispatcher import Ended, Request, Unsendable
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.secrets.redactor import redact_data, secrets_of
from engine.model.credentials.hosts import host_restriction_error
from engine.model.credentials.redaction import is_sensitive, map_body_secrets, map_url_secrets
from engine.model.jobs.job import Webhook
from engine.model.runs.execution import AttemptResult

REDIRECTS: Final = frozenset({301, 302, 303, 307, 308})
SEE_OTHER: Final = (302, 303)
"""Redirect codes with which a target reports that the work is done and the result is elsewhere."""

_PORTS: Final = {"http": 80, "https": 443}
_steps = msgspec.json.Decoder(list[tuple[str, int, dict[str, Any]]])
_encode = msgspec.json.Encoder().encode


class Redirected(Ended, frozen=True, gc=False, kw_only=True):
    """HTTP attempt that received a redirect. Its result is final unless that is followed."""

    request: Request
    status: int
    location: str


def follows_redirects_for(webhook: Webhook, settings: HttpSettings) -> bool:
    """Return whether to follow redirects. The job's setting overrides the node's."""
    job_setting = webhook.follow_redirects
    return settings.follows_redirects if job_setting is None else job_setting


def ended_or_redirected(
    request: Request, status: int, location: str, make: Callable[[], AttemptResult]
) -> Ended:
    """Return a finished HTTP attempt, marked as `Redirected` if it received a redirect."""
    key = request.execution.id, request.execution.attempt
    if location and status in REDIRECTS:
        return Redirected(*key, make, request=request, status=status, location=location)
    return Ended(*key, make)


def next_request(redirected: Redirected) -> Request:
    """Return the request that follows an attempt's redirect.

    Raises:
        Unsendable: the location is not an HTTP URL, or the body would reveal a secret.
    """
    request = redirected.request
    spec = request.job.spec
    try:
        webhook = next_webhook(request, redirected.status, redirected.location)
    except ValueError as error:
        raise Unsendable(str(error)) from error
    job = structs.replace(request.job, spec=structs.replace(spec, webhook=webhook))
    server = request.server
    if not is_trusted(spec.webhook.url, webhook.url):
        server = None
        # The URL is not checked: the target wrote it, and could pass its contents on in any case.
        secrets = (*_secret_values(request), *_sensitive_fields(spec.webhook))
        withheld = _withheld(request, secrets, webhook.url)
        if redact_data(webhook.body, withheld) != webhook.body:
            raise Unsendable(
                "the body contains a secret, which is not sent to another host; "
                "if you trust that host, use it in the job's URL or add it to the secret's hosts",
                is_final=True,
            )
    # A later redirect is also checked for the values that this one has removed.
    sensitive = _secret_values(request)
    return structs.replace(request, job=job, server=server, lines="", sensitive=sensitive)


def next_webhook(request: Request, status: int, location: str) -> Webhook:
    """Return the webhook to send to a redirect's location, as browsers and curl would.

    A 303 is followed with GET, and so are 301 and 302 after a POST. Other redirects repeat the
    request. Credentials, headers that contain a secret, and `Host` are only sent to the same host,
    with the same scheme and port or on an upgrade to HTTPS. A secret's `hosts` can permit others.

    Raises:
        ValueError: the redirect location is not an HTTP URL.
    """
    webhook = request.job.spec.webhook
    url = urljoin(webhook.url, location)
    parts = urlsplit(url)
    if parts.scheme not in _PORTS or not parts.hostname:
        raise ValueError("the redirect location is not an HTTP URL")
    redirected = structs.replace(webhook, url=url)
    if (status == 303 and webhook.method != "HEAD") or (
        status in (301, 302) and webhook.method == "POST"
    ):
        redirected = structs.replace(redirected, method="GET", body="")
    if is_trusted(webhook.url, url):
        return redirected
    secrets = _withheld(request, _secret_values(request), url)
    headers = {
        name: value
        for name, value in webhook.headers.items()
        if not (is_sensitive(name) or name.lower() == "host")
        and value not in secrets  # a very short secret is not searched for
        and redact_data(value, secrets) == value
    }
    return structs.replace(redirected, auth=None, headers=headers, signing_keys=())


def _withheld(request: Request, values: tuple[str, ...], url: str) -> tuple[str, ...]:
    """Return the values without the secrets whose `hosts` permit a redirect's location."""
    if (urlsplit(request.job.spec.webhook.url).scheme, urlsplit(url).scheme) == ("https", "http"):
        return values
    permitted = {
        request.secrets.get(bound.secret)
        for bound in request.bounds
        if not host_restriction_error([bound], url)
    }
    return tuple(value for value in values if value not in permitted)


def _secret_values(request: Request) -> tuple[str, ...]:
    """Return a request's secrets, credentials and sensitive inputs."""
    webhook = request.job.spec.webhook
    values = {*secrets_of(request), *request.sensitive}
    values.update(value for name, value in webhook.headers.items() if is_sensitive(name))
    if auth := webhook.auth:
        values.update((auth.password, auth.token, auth.api_key))

    return tuple(filter(None, values))


def _sensitive_fields(webhook: Webhook) -> tuple[str, ...]:
    """Return the values of the fields in a URL or body that are named like a credential."""
    values: set[str] = set()

    def collect(name: str, value: str) -> str:
        if name.lower() != "key":  # it usually names an object or a cache entry
            values.add(value)
        return value

    map_url_secrets(webhook.url, collect)
    map_body_secrets(webhook.body, collect)
    return tuple(filter(None, values))


def is_trusted(old: str, new: str) -> bool:
    """Return whether credentials for the `old` URL may be sent to the `new` URL.

    >>> is_trusted("http://a.example/x", "https://a.example/x")
    True
    >>> is_trusted("https://a.example/", "https://b.example/")
    False
    """
    before, after = urlsplit(old), urlsplit(new)
    if before.hostname != after.hostname:
        return False
    ports = [parts.port or _PORTS[parts.scheme] for parts in (before, after)]
    return (before.scheme, ports[0]) == (after.scheme, ports[1]) or (
        after.scheme == "https" and ports == [80, 443]
    )


def merge_redirected_results(first: AttemptResult, last: AttemptResult) -> AttemptResult:
    """Merge two requests of a redirected attempt: the last outcome and both traces.

    The first request received a response, so the job may have run even if the last one failed.
    """
    since_us = last.started_us - first.started_us
    steps = [step for step in _steps.decode(first.trace) if step[0] != "error"]
    steps += [
        (kind, max(steps[-1][1], offset + since_us), detail)
        for kind, offset, detail in _steps.decode(last.trace)
        if kind not in ("schedule", "prepare", "auth")
    ]
    trace = _encode(steps).decode()
    is_ambiguous = first.is_ambiguous or last.is_ambiguous or first.status_code in SEE_OTHER
    return structs.replace(
        last, started_us=first.started_us, reached=True, trace=trace, is_ambiguous=is_ambiguous
    )
