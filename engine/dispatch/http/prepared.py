"""Builds and caches the parts of an HTTP request that a job version's attempts share."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from itertools import islice
from typing import Final
from urllib.parse import urlsplit

import msgspec

from engine.dispatch.http.headers import job_header_lines
from engine.model.credentials.hosts import PORT_MAX, host_port_of
from engine.model.credentials.redaction import redacted_body, redacted_headers, redacted_url
from engine.model.jobs.job import Job, Webhook, WebhookAuth
from engine.model.validation.urls import sendable_url

CACHE_SIZE: Final = 20_000
BODY_SHOWN: Final = 2048
BODY_READ_MAX: Final = 16 * BODY_SHOWN
HEADERS_SHOWN: Final = 50
VALUE_SHOWN: Final = 256
HTTP_PORT: Final = 80

HostPort = tuple[str, int]
"""A host name and a port."""

_PLAIN_METHODS: Final = frozenset({"GET", "POST", "PUT", "PATCH", "DELETE", "HEAD", "OPTIONS"})
_WITH_BODY: Final = ("POST", "PUT", "PATCH")
_PLAIN_URL: Final = re.compile(r"http://([A-Za-z0-9][A-Za-z0-9._-]*)(?::(\d{1,5}))?([/?][!-~]*)?")
_ORIGIN: Final = re.compile(r"[^:/?#]+://[^/?#]*")
_UNUSUAL_PATH: Final = re.compile(r"[#\\]|/\.|%2e", re.IGNORECASE)
_FRAMING_HEADERS: Final = frozenset(
    {
        "connection",
        "content-length",
        "expect",
        "keep-alive",
        "te",
        "trailer",
        "transfer-encoding",
        "upgrade",
    }
)
"""Headers that affect message framing. Requests that set them are sent by libcurl."""

_HEADER_CACHE_SIZE: Final = 1024
"""The number of encoded header sets that are cached. Most jobs use one of a few."""

_encode = msgspec.json.Encoder().encode


class Prepared(msgspec.Struct, frozen=True, gc=False):
    """The parts of an HTTP request that all attempts of a job version share.

    Attributes:
        webhook: the webhook that it was built from.
        url: the request URL, in ASCII.
        target: the host and port that the request connects to; see `target_of`.
        lines: the job's headers, in the format that libcurl takes.
        body: the request body, even if the method sends none.
        place: the host and port for the built-in client, or None if libcurl must send the request.
        head: the request line and the job's headers. Empty if `place` is None.
        rest: everything after the headers that identify the run. Empty if `place` is None.
        shown: the redacted request for traces, as a JSON object without its closing brace.
    """

    webhook: Webhook
    url: str
    target: str
    lines: list[bytes]
    body: bytes
    place: HostPort | None
    head: bytes
    rest: bytes
    shown: str


class _JobHeaders(msgspec.Struct, frozen=True, gc=False):
    """A job's configured headers, encoded for sending and for traces.

    Attributes:
        lines: one line per header, in the format that libcurl takes.
        text: the headers in wire format, with line endings, after the default headers.
        names_host: whether they include a Host header.
        is_plain: whether the built-in client can send them.
        shown: the headers as a JSON object, with secrets redacted.
    """

    lines: list[bytes]
    text: str
    names_host: bool
    is_plain: bool
    shown: msgspec.Raw


_cache: dict[tuple[str, int], Prepared] = {}


def prepare_once(job: Job) -> Prepared:
    """Return the shared request parts for a job version, building them on first use.

    Raises:
        ValueError: a header cannot be sent, or the URL has no host.
    """
    prepared, webhook = _cache.get((job.id, job.version)), job.spec.webhook
    # An individual run may send a different request from its job version.
    if prepared is None or (prepared.webhook is not webhook and prepared.webhook != webhook):
        if len(_cache) >= CACHE_SIZE:
            _cache.clear()
        prepared = _cache[job.id, job.version] = _prepare(webhook)
    return prepared


def sends_body(webhook: Webhook) -> bool:
    """Return whether a webhook's request has a body and a Content-Length header."""
    return webhook.method != "HEAD" and (bool(webhook.body) or webhook.method in _WITH_BODY)


def trace_headers(headers: Mapping[str, str]) -> dict[str, str]:
    """Return headers for a trace, with secrets redacted and their number and size limited."""
    first_headers = dict(islice(headers.items(), HEADERS_SHOWN))
    return {name: value[:VALUE_SHOWN] for name, value in redacted_headers(first_headers).items()}


def trace_body(body: str) -> str:
    """Return the redacted beginning of a body for a trace.

    For a long body only that beginning is examined, unless it contains escapes: escaped field names
    can only be recognized in complete JSON.
    """
    begin = body[:BODY_SHOWN]
    is_whole = len(body) <= BODY_READ_MAX or "\\u" in begin
    return redacted_body(body if is_whole else begin)[:BODY_SHOWN]


def target_of(url: str) -> str:
    """Return the `host:port` that a URL connects to, or the URL itself if it is invalid.

    >>> target_of("http://u:p@Example.org/a"), target_of("https://bücher.example/b")
    ('example.org:80', 'xn--bcher-kva.example:443')
    """
    origin = _ORIGIN.match(url)
    return (origin and _origin_target(origin[0])) or url


@lru_cache(maxsize=CACHE_SIZE)
def _origin_target(origin: str) -> str:
    """Return the target of all URLs with a scheme and authority, or "" if those are invalid."""
    try:
        url = sendable_url(origin)
    except ValueError:
        return ""
    plain = _PLAIN_URL.fullmatch(url)
    if plain is not None and 0 < (port := _port(plain)) <= PORT_MAX:
        return _name(plain[1], port)
    if (endpoint := host_port_of(url)) is not None:
        return str(endpoint)
    try:
        parts = urlsplit(url)
        port = parts.port or (443 if parts.scheme == "https" else HTTP_PORT)
    except ValueError:
        return ""
    return f"{parts.hostname}:{port}"


def _name(host: str, port: int) -> str:
    return f"{host.lower().removesuffix('.')}:{port}"


def _port(plain: re.Match[str]) -> int:
    return int(plain[2] or HTTP_PORT)


def _prepare(webhook: Webhook) -> Prepared:
    job_headers = _job_headers(tuple(webhook.headers.items()), webhook.auth, bool(webhook.body))
    # User-written text has no surrogates. In a resent capture they stand for raw bytes.
    url, body = sendable_url(webhook.url), webhook.body.encode(errors="surrogateescape")
    trace_fields = {
        "url": redacted_url(webhook.url),
        "method": webhook.method,
        "headers": job_headers.shown,
        "body": trace_body(body.decode(errors="replace")),
    }
    plain_parts = _plain_request_head(url, webhook.method, job_headers)
    if plain_parts is None:
        endpoint, head, tail, target = None, b"", b"", target_of(url)
    else:
        endpoint, head = plain_parts
        target = _name(*endpoint)
        tail = b"\r\n\r\n"
        if sends_body(webhook):
            tail = b"\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body)
    text = _encode(trace_fields)[:-1].decode()
    return Prepared(webhook, url, target, job_headers.lines, body, endpoint, head, tail, text)


@lru_cache(maxsize=_HEADER_CACHE_SIZE)
def _job_headers(
    headers: tuple[tuple[str, str], ...], auth: WebhookAuth | None, has_body: bool
) -> _JobHeaders:
    """Encode a job's headers and credentials for sending.

    Raises:
        ValueError: a header cannot be sent.
    """
    named = dict(headers)
    lines = job_header_lines(named, auth, has_body=has_body)
    names = {re.split("[:;]", line, maxsplit=1)[0].strip().lower() for line in lines}
    if "accept-encoding" not in names:
        lines.append("Accept-Encoding: identity")  # the response is stored for users to read
    sent = [line[:-1] + ":" if line.endswith(";") and ":" not in line else line for line in lines]
    if "accept" not in names:
        sent.insert(0, "Accept: */*")
    return _JobHeaders(
        lines=[line.encode() for line in lines],
        text="".join(line + "\r\n" for line in sent),
        names_host="host" in names,
        is_plain=not names & _FRAMING_HEADERS,
        shown=msgspec.Raw(_encode(trace_headers(named))),
    )


def _plain_request_head(
    url: str, method: str, headers: _JobHeaders
) -> tuple[HostPort, bytes] | None:
    """Return the host, port and request head for the built-in client, or None for libcurl.

    >>> own = _job_headers((("A", "b"),), None, False)
    >>> place, head = _plain_request_head("http://example.org:81?a", "GET", own)
    >>> place, head.decode().splitlines()[0::3]
    (('example.org', 81), ['GET /?a HTTP/1.1', 'A: b'])
    >>> _plain_request_head("https://example.org", "GET", own)
    """
    match = _PLAIN_URL.fullmatch(url)
    if match is None or method not in _PLAIN_METHODS or not headers.is_plain:
        return None
    host, port, path = match[1], _port(match), match[3] or "/"
    if not 0 < port <= PORT_MAX or _UNUSUAL_PATH.search(path):
        return None
    slash = "" if path[0] == "/" else "/"
    named = f"Host: {host}\r\n" if port == HTTP_PORT else f"Host: {host}:{port}\r\n"
    head = f"{method} {slash}{path} HTTP/1.1\r\n{'' if headers.names_host else named}{headers.text}"
    return (host, port), head.encode()
