"""API models for the delivery status of event subscriptions, and for redelivery."""

from __future__ import annotations

from typing import Any

from app.api.envelope import ApiModel, ResponseModel


class GivenUp(ResponseModel):
    """An event that was abandoned because the subscriber rejected it or an expression failed."""

    at: str
    id: str
    source: str
    type: str
    attempts: int
    status_code: int
    """HTTP status of the last response, or 0 if there was none."""
    error: str
    event: dict[str, Any]


class SubscriptionState(ResponseModel):
    """The delivery status of an event subscription."""

    subscription: str
    """The subscription, as namespace/name."""
    state: str
    """State of the subscription: delivered, behind, failing or off."""
    waits_since: str | None
    """Time of the oldest event that is waiting to be delivered."""
    lag_s: float
    """Age of the oldest waiting event, in seconds."""
    error: str
    """Why events cannot currently be delivered."""
    redelivering: bool
    """Whether a resend is in progress."""


class SubscriptionStates(ResponseModel):
    """The delivery status of all event subscriptions."""

    subscriptions: list[SubscriptionState]
    total: int


class SubscriptionStatus(SubscriptionState):
    """A subscription's delivery status, with its undeliverable events, newest first."""

    undelivered: list[GivenUp]


class Resend(ApiModel):
    """A request to redeliver a subscription's events."""

    since: str = ""
    """Redeliver all events since this time (RFC 3339). By default, only undeliverable events are
    sent again."""
    new_keys: bool = False
    """With `since`, give the events new idempotency keys, so that a subscriber that discards
    duplicates processes them again."""
