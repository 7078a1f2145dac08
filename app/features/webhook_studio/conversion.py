"""Converts a captured request into a job, trigger, pytest test or curl command.

Captured text is always quoted as data in the output.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from analytics.advice.signatures import senders_of
from app.features.webhook_studio.capture import SIGNATURE_HEADERS, Capture, text_of
from app.features.webhook_studio.resend import CONNECTION_HEADERS
from app.features.webhook_studio.schemas import TurnedCapture
from app.formats.document import write_yaml
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import HIDDEN, is_sensitive
from engine.model.events.hooks import hook_readings
from engine.model.events.signatures import SCHEMES, Scheme

_TIMESTAMPED_SIGNATURE_HEADERS: Final = frozenset(
    name.lower()
    for scheme in SCHEMES.values()
    for name in (scheme.header, scheme.at, scheme.identity)
    if scheme.at and name
)
SECRET: Final = "WEBHOOK_SECRET"  # the name of an environment variable


class ConversionOptions(NamedTuple):
    """Options for converting a captured request: name, namespace, URL, job to start, sender."""

    name: str
    namespace: str
    url: str
    job: str
    sender: str


def as_job(capture: Capture, aim: ConversionOptions) -> TurnedCapture:
    """Convert a captured request into a job that sends the same request.

    Raises:
        InvalidDocument: the capture's body is not text.
    """
    try:
        body = capture.body.decode()
    except UnicodeDecodeError:
        problem = Problem(
            "body", "is not text, and jobs can only send text", "resend the capture instead"
        )
        raise InvalidDocument([problem]) from None
    headers, left_out = _exported_headers(capture)
    document = {
        "name": aim.name,
        "namespace": aim.namespace,
        "schedule": "@daily",
        "enabled": False,
        "webhook": {
            "url": aim.url,
            "method": capture.method,
            "headers": dict(headers),
            "body": body,
        },
    }
    return {"text": write_yaml(document), "document": document, "left_out": left_out}


def as_trigger(capture: Capture, aim: ConversionOptions) -> TurnedCapture:
    """Convert a captured request into a trigger that starts a job on events of its type.

    The trigger's secret is a placeholder for the sender's signing secret.

    Raises:
        InvalidDocument: the sender cannot be identified, or the body is not an event.
    """
    sender = aim.sender or next(iter(senders_of(capture.hook)), "token")
    event, *_ = hook_readings(sender, capture.hook) or [{}]  # type: ignore[arg-type]  # one of SENDERS
    kind = str(event.get("type") or "")
    document: dict[str, Any] = {
        "kind": "trigger",
        "name": aim.name,
        "namespace": aim.namespace,
        "job": aim.job,
        "webhook": sender,
        "secret": HIDDEN,
        **({"event_types": [kind]} if kind else {}),
    }
    return {"text": write_yaml(document), "document": document, "left_out": []}


def as_curl(capture: Capture, aim: ConversionOptions) -> TurnedCapture:
    """Convert a captured request into a curl command. A binary body is read from body.bin."""
    headers, left_out = _exported_headers(capture)
    arguments = ["curl", "-i", "-X", capture.method]
    for name, text in headers:
        arguments += ["-H", f"{name}: {text}"]
    if capture.body:
        body = text_of(capture.body)
        arguments += ["--data-binary", "@body.bin"] if body is None else ["--data-raw", body]
    return {
        "text": shlex.join([*arguments, aim.url]) + "\n",
        "document": None,
        "left_out": left_out,
    }


def as_pytest(capture: Capture, aim: ConversionOptions) -> TurnedCapture:
    """Convert a captured request into a pytest test that resends it and expects success.

    If the request was signed, the test signs it again.
    """
    headers, left_out = _exported_headers(capture, signatures=False)
    sender = aim.sender or next(iter(senders_of(capture.hook)), "")
    scheme = SCHEMES.get(sender)
    name = re.sub(r"\W+", "_", aim.name).strip("_").lower() or "webhook"
    imports = ["import hmac", "import os", "import time"] if scheme else []
    if scheme and (scheme.is_base64 or scheme.is_packed):
        imports.insert(0, "import base64")
    lines = [
        f'"""Sends the webhook that came at {capture.at_us // 1_000_000} (Unix time) again."""',
        "",
        *imports,
        *([""] if imports else []),
        "import httpx",
        "",
        f"URL = {aim.url!r}",
        "HEADERS = [",
        *(f"    ({header!r}, {text!r})," for header, text in headers),
        "]",
        f"BODY = {capture.body!r}",
        "",
        "",
        *(_signature_function(scheme, capture) if scheme else []),
        f"def test_{name}():",
        f"    headers = HEADERS{' + signature()' if scheme else ''}",
        f"    answer = httpx.request({capture.method!r}, URL, headers=headers, content=BODY)",
        "    assert answer.is_success, answer.text",
    ]
    return {"text": "\n".join(lines) + "\n", "document": None, "left_out": left_out}


def _signature_function(scheme: Scheme, capture: Capture) -> list[str]:
    """Generate code that signs a webhook like its sender, with a secret from the environment."""
    key = f'os.environ["{SECRET}"]'
    if scheme.is_packed:
        key = f'base64.b64decode({key}.removeprefix("whsec_"))'
    else:
        key += ".encode()"
    before = scheme.before.replace(
        "{identity}", scheme.parse_signature(capture.hook).identity or "msg_1"
    )
    digest = f"hmac.new(key, {f'f{before!r}.encode() + ' if before else ''}BODY, 'sha256')"
    written = "base64.b64encode(made.digest()).decode()" if scheme.is_base64 else "made.hexdigest()"
    lead = "t={at}," if scheme.at == "t" else ""
    pairs = [f"({scheme.header!r}, f'{lead}{scheme.prefix}{{digest}}')"]
    if scheme.at and scheme.at != "t":
        pairs.append(f"({scheme.at!r}, at)")
    if scheme.identity:
        pairs.append(
            f"({scheme.identity!r}, {scheme.parse_signature(capture.hook).identity or 'msg_1'!r})"
        )
    return [
        "def signature():",
        f"    key = {key}",
        *(["    at = str(int(time.time()))"] if scheme.at else []),
        f"    made = {digest}",
        f"    digest = {written}",
        f"    return [{', '.join(pairs)}]",
        "",
        "",
    ]


def _exported_headers(
    capture: Capture, *, signatures: bool = True
) -> tuple[list[tuple[str, str]], list[str]]:
    """Return the headers to export, and the names of those omitted because they are secret.

    Connection headers are dropped. So are timestamped signatures, which expire within minutes.
    """
    headers, left_out = [], []
    for name, text in capture.headers:
        lowered = name.lower()
        if (
            lowered in CONNECTION_HEADERS
            or lowered in _TIMESTAMPED_SIGNATURE_HEADERS
            or (not signatures and lowered in SIGNATURE_HEADERS)
        ):
            continue
        if lowered not in SIGNATURE_HEADERS and is_sensitive(name):
            left_out.append(name)
        else:
            headers.append((name, text))
    return headers, left_out


CAPTURE_CONVERTERS: Final[dict[str, Callable[[Capture, ConversionOptions], TurnedCapture]]] = {
    "job": as_job,
    "trigger": as_trigger,
    "curl": as_curl,
    "pytest": as_pytest,
}
"""The converter for each output format of a capture."""
