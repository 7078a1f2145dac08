"""Incoming webhooks: verifies each sender's signature and converts requests to events."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final, Literal, NamedTuple, TypeAlias
from urllib.parse import parse_qs

import msgspec

from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.event import TOO_DEEP, Event
from engine.model.signatures import SCHEMES, Hook, equal


class Sender(NamedTuple):
    """The functions that handle one webhook sender's requests.

    `is_signed` verifies a request against a secret at a given time. `event` extracts the event's ID
    and type.
    """

    is_signed: Callable[[str, Hook, Instant], bool]
    event: Callable[[Hook, Any], tuple[Any, Any]]


def _by_gitlab(secret: str, hook: Hook, now: Instant) -> bool:
    """Verify a GitLab webhook by its signature, or else by the legacy plain-text token."""
    if hook.said("webhook-signature"):
        return SCHEMES["standard"].is_signed(secret, hook, now)
    return equal(hook.said("x-gitlab-token"), secret)


def _by_token(secret: str, hook: Hook, _: Instant) -> bool:
    return equal(hook.said("authorization"), f"Bearer {secret}")


def _of_github(hook: Hook, data: Any) -> tuple[Any, Any]:
    return hook.said("x-github-delivery"), _with_action(hook.said("x-github-event"), data)


def _of_gitlab(hook: Hook, data: Any) -> tuple[Any, Any]:
    identity = hook.said("webhook-id") or hook.said("idempotency-key")
    return identity, _with_action(_in(data, "object_kind"), _in(data, "object_attributes"))


def _with_action(kind: Any, data: Any) -> str:
    action = _in(data, "action")
    return f"{kind}.{action}" if action and isinstance(action, str) else str(kind)


def _in(data: Any, name: str) -> Any:
    return (data.get(name) or "") if isinstance(data, Mapping) else ""


def _of_headers(identity: str, kind: str = "") -> Callable[[Hook, Any], tuple[Any, Any]]:
    """Return a function that reads an event's ID and type from the named headers.

    The type falls back to the `type` field of the payload.
    """
    return lambda hook, data: (hook.said(identity), hook.said(kind) or _in(data, "type"))


def _of_slack(_: Hook, data: Any) -> tuple[Any, Any]:
    """Return the event ID and type of a request from the Slack Events API."""
    return _in(data, "event_id"), _in(_in(data, "event"), "type") or _in(data, "type")


SenderName: TypeAlias = Literal[
    "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
]
SENDERS: Final[dict[SenderName, Sender]] = {
    "github": Sender(SCHEMES["github"].is_signed, _of_github),
    "gitlab": Sender(_by_gitlab, _of_gitlab),
    "stripe": Sender(
        SCHEMES["stripe"].is_signed, lambda _, data: (_in(data, "id"), _in(data, "type"))
    ),
    "standard": Sender(SCHEMES["standard"].is_signed, _of_headers("webhook-id")),
    "bitbucket": Sender(
        SCHEMES["bitbucket"].is_signed, _of_headers("x-request-uuid", "x-event-key")
    ),
    "shopify": Sender(
        SCHEMES["shopify"].is_signed, _of_headers("x-shopify-event-id", "x-shopify-topic")
    ),
    "token": Sender(_by_token, _of_headers("idempotency-key")),
    "slack": Sender(SCHEMES["slack"].is_signed, _of_slack),
}
"""Webhook senders by the name used in triggers. `token` suits any that can set a header."""


def hook_event(name: SenderName, hook: Hook) -> Event | None:
    """Convert a verified webhook request to an event; return None for a test ping.

    Raises:
        InvalidDocument: the request body is not JSON.
    """
    if hook.said("x-github-event") == "ping":
        return None
    body = hook.body
    if hook.said("content-type").startswith("application/x-www-form-urlencoded"):
        body = parse_qs(body.decode(errors="replace")).get("payload", [""])[0].encode()
    try:
        data = msgspec.json.decode(body)
    except msgspec.DecodeError:
        raise InvalidDocument(
            [Problem("body", "is not JSON", "configure the sender to send JSON")]
        ) from None
    except RecursionError:
        raise InvalidDocument([TOO_DEEP]) from None
    identity, kind = SENDERS[name].event(hook, data)
    event: Event = {"source": name, "type": kind, "data": data}
    return event | {"id": identity} if identity else event


def challenge_of(hook: Hook) -> str:
    """Return the challenge of a Slack URL verification request, or "" for other requests."""
    if b"url_verification" not in hook.body:
        return ""
    try:
        data = msgspec.json.decode(hook.body)
    except (msgspec.DecodeError, RecursionError):
        return ""
    return str(_in(data, "challenge")) if _in(data, "type") == "url_verification" else ""
