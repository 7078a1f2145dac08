"""Where an answer points elsewhere, and the job, or the node's operator, has it followed."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final
from urllib.parse import urljoin, urlsplit

import msgspec
from msgspec import structs

from engine.dispatch.dispatcher import Ended, Request, Unsendable
from engine.dispatch.outbound import HttpSettings
from engine.model.execution import AttemptResult
from engine.model.job import Webhook
from engine.model.redaction import is_sensitive

REDIRECTS: Final = frozenset({301, 302, 303, 307, 308})
SEE_OTHER: Final = (302, 303)
"""The redirects by which a target says that the work is done and that its result is elsewhere."""
FOLLOWED_MAX: Final = 10

_PORTS: Final = {"http": 80, "https": 443}
_steps = msgspec.json.Decoder(list[tuple[str, int, dict[str, Any]]])
_encode = msgspec.json.Encoder().encode


class Redirected(Ended, frozen=True, gc=False):
    """An attempt whose answer points elsewhere; its result stands if that is not followed."""

    request: Request
    status: int
    location: str


def follows(webhook: Webhook, settings: HttpSettings) -> bool:
    """Whether an attempt goes on where a redirect points: the job says, else the node."""
    own = webhook.follow_redirects
    return settings.follows_redirects if own is None else own


def ended(request: Request, status: int, location: str, make: Callable[[], AttemptResult]) -> Ended:
    """An attempt that is over, or may go on elsewhere."""
    key = request.execution.id, request.execution.attempt
    if location and status in REDIRECTS:
        return Redirected(*key, make, request, status, location)
    return Ended(*key, make)


def next_request(redirected: Redirected) -> Request:
    """The attempt, sent to where its answer points.

    Raises:
        Unsendable: that is no HTTP URL.
    """
    request = redirected.request
    spec = request.job.spec
    try:
        webhook = next_webhook(spec.webhook, redirected.status, redirected.location)
    except ValueError as error:
        raise Unsendable(str(error)) from error
    job = structs.replace(request.job, spec=structs.replace(spec, webhook=webhook))
    server = request.server if is_trusted(spec.webhook.url, webhook.url) else None
    return structs.replace(request, job=job, server=server, lines="")


def next_webhook(webhook: Webhook, status: int, location: str) -> Webhook:
    """What is sent to where an answer points; by the rules that browsers and curl keep to.

    303 is followed by GET, and so are 301 and 302 after a POST; all else repeats the request.
    Credentials go to the host that they are for, and over TLS as before or for the first time.

    Raises:
        ValueError: it does not point to an HTTP URL.
    """
    url = urljoin(webhook.url, location)
    parts = urlsplit(url)
    if parts.scheme not in _PORTS or not parts.hostname:
        raise ValueError("it does not point to an HTTP URL")
    found = structs.replace(webhook, url=url)
    if (status == 303 and webhook.method != "HEAD") or (
        status in (301, 302) and webhook.method == "POST"
    ):
        found = structs.replace(found, method="GET", body="")
    if is_trusted(webhook.url, url):
        return found
    headers = {name: value for name, value in webhook.headers.items() if not is_sensitive(name)}
    return structs.replace(found, auth=None, headers=headers, signing_keys=())


def is_trusted(old: str, new: str) -> bool:
    """Whether credentials for one URL may go to the other.

    >>> is_trusted("http://a.example/x", "https://a.example/x")
    True
    >>> is_trusted("https://a.example/", "https://b.example/")
    False
    """
    before, after = urlsplit(old), urlsplit(new)
    if before.hostname != after.hostname:
        return False
    ports = [one.port or _PORTS[one.scheme] for one in (before, after)]
    return (before.scheme, ports[0]) == (after.scheme, ports[1]) or (
        after.scheme == "https" and ports == [80, 443]
    )


def joined(first: AttemptResult, last: AttemptResult) -> AttemptResult:
    """One attempt of two requests: the outcome of the last, and the steps of both.

    The first was answered, so that the job may have run, whatever became of the last.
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
