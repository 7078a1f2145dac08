"""Incoming webhooks: verifies each sender's signature and converts requests to events."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, Final, Literal, NamedTuple
from urllib.parse import parse_qs

from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.model.events.event import CLUSTER_EVENT_PREFIX, Event, event_of
from engine.model.events.incoming import cloud_events, decode_json, only_event
from engine.model.events.signatures import SCHEMES, Hook, constant_time_equal


class Sender(NamedTuple):
    """The functions that handle one webhook sender's requests.

    `is_signed` verifies a request against a secret at a given time. `event` extracts the event's ID
    and type.
    """

    is_signed: Callable[[str, Hook, Instant], bool]
    event: Callable[[Hook, Any], tuple[Any, Any]]


def _verify_gitlab(secret: str, hook: Hook, now: Instant) -> bool:
    """Verify a GitLab webhook by its signature, or else by the legacy plain-text token."""
    if hook.get_header("webhook-signature"):
        return SCHEMES["standard"].is_signed(secret, hook, now)
    return constant_time_equal(hook.get_header("x-gitlab-token"), secret)


def _verify_bearer_token(secret: str, hook: Hook, _: Instant) -> bool:
    return constant_time_equal(hook.get_header("authorization"), f"Bearer {secret}")


def _github_identity(hook: Hook, data: Any) -> tuple[Any, Any]:
    return hook.get_header("x-github-delivery"), _with_action(
        hook.get_header("x-github-event"), data
    )


def _gitlab_identity(hook: Hook, data: Any) -> tuple[Any, Any]:
    identity = hook.get_header("webhook-id") or hook.get_header("idempotency-key")
    return identity, _with_action(
        _get_field(data, "object_kind"), _get_field(data, "object_attributes")
    )


def _with_action(kind: Any, data: Any) -> str:
    action = _get_field(data, "action")
    return f"{kind}.{action}" if action and isinstance(action, str) else str(kind)


def _get_field(data: Any, name: str) -> Any:
    return (data.get(name) or "") if isinstance(data, Mapping) else ""


def _identity_from_headers(identity: str, kind: str = "") -> Callable[[Hook, Any], tuple[Any, Any]]:
    """Return a function that reads an event's ID and type from the named headers.

    The type falls back to the `type` field of the payload.
    """
    return lambda hook, data: (
        hook.get_header(identity),
        hook.get_header(kind) or _get_field(data, "type"),
    )


def _slack_identity(_: Hook, data: Any) -> tuple[Any, Any]:
    """Return the event ID and type of a request from the Slack Events API."""
    return _get_field(data, "event_id"), _get_field(
        _get_field(data, "event"), "type"
    ) or _get_field(data, "type")


SenderName = Literal[
    "github", "gitlab", "stripe", "standard", "bitbucket", "shopify", "token", "slack"
]
SENDERS: Final[dict[SenderName, Sender]] = {
    "github": Sender(SCHEMES["github"].is_signed, _github_identity),
    "gitlab": Sender(_verify_gitlab, _gitlab_identity),
    "stripe": Sender(
        SCHEMES["stripe"].is_signed,
        lambda _, data: (_get_field(data, "id"), _get_field(data, "type")),
    ),
    "standard": Sender(SCHEMES["standard"].is_signed, _identity_from_headers("webhook-id")),
    "bitbucket": Sender(
        SCHEMES["bitbucket"].is_signed, _identity_from_headers("x-request-uuid", "x-event-key")
    ),
    "shopify": Sender(
        SCHEMES["shopify"].is_signed,
        _identity_from_headers("x-shopify-event-id", "x-shopify-topic"),
    ),
    "token": Sender(_verify_bearer_token, _identity_from_headers("idempotency-key")),
    "slack": Sender(SCHEMES["slack"].is_signed, _slack_identity),
}
"""Webhook senders by the name used in triggers. `token` suits any that can set a header."""


def hook_readings(name: SenderName, hook: Hook) -> list[Event]:
    """Return the events that a verified webhook request can be read as; none for a test ping.

    Their data is the body. A CloudEvent of a `token` sender has two readings: the preferred one
    with its attributes, and that of any other request, on which stored triggers may rely.

    Raises:
        InvalidDocument: the request body is neither JSON nor the data of a CloudEvent.
    """
    if hook.get_header("x-github-event") == "ping":
        return []
    body, cloud_event = hook.body, _valid_cloud_event(hook) if name == "token" else {}
    if hook.get_header("content-type").startswith("application/x-www-form-urlencoded"):
        body = parse_qs(body.decode(errors="replace")).get("payload", [""])[0].encode()
    try:
        data = decode_json(body)
    except InvalidDocument:
        if cloud_event:
            return [cloud_event]
        raise
    identity, kind = SENDERS[name].event(hook, data)
    plain: Event = {"source": name, "type": kind}
    shared = {"data": data, "id": identity} if identity else {"data": data}
    if not cloud_event:
        return [plain | shared]
    cloud_event.pop("data_base64", None)
    # An ID is unique only within its source, which the plain reading replaces.
    plain["id"] = f"{cloud_event['id']}@{cloud_event['source']}"[: limits.EVENT_ATTRIBUTE.maximum]
    return [cloud_event | shared, plain | shared]


def _valid_cloud_event(hook: Hook) -> Event:
    content_type = hook.get_header("content-type")
    with suppress(InvalidDocument):
        if event := only_event(cloud_events(hook.headers, content_type, hook.body), content_type):
            event_of(event, identity="", now="")
            return {} if event["type"].startswith(CLUSTER_EVENT_PREFIX) else event
    return {}


def challenge_of(hook: Hook) -> str:
    """Return the challenge of a Slack URL verification request, or "" for other requests."""
    if b"url_verification" not in hook.body:
        return ""
    try:
        data = decode_json(hook.body)
    except InvalidDocument:
        return ""
    return (
        str(_get_field(data, "challenge")) if _get_field(data, "type") == "url_verification" else ""
    )
