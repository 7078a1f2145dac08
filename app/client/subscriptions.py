"""Client methods for event subscriptions."""

from __future__ import annotations

from app.client.transport import Json, Transport


class SubscriptionCalls(Transport):
    """API calls for the delivery status of event subscriptions."""

    def subscription_states(self) -> list[Json]:
        """Return the delivery progress of every event subscription."""
        subscriptions: list[Json] = self._get("/api/v1/subscriptions/-/status")["subscriptions"]
        return subscriptions

    def subscription(self, ref: str, limit: int = 20) -> Json:
        """Return a subscription's delivery progress, and the events it gave up delivering."""
        status: Json = self._get(f"/api/v1/subscriptions/{ref}/-/status", {"limit": limit})
        return status

    def resend_events(
        self, ref: str, since: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        """Redeliver a subscription's events: all since `since`, or else the undeliverable ones."""
        path = f"/api/v1/subscriptions/{ref}/-/resend"
        return self._write("POST", path, {"since": since}, key=idempotency_key)
