"""Client methods for event subscriptions."""

from __future__ import annotations

from .transport import Json, Transport


class SubscriptionCalls(Transport):
    def subscription_states(self) -> list[Json]:
        return list(self._get("/api/v1/subscriptions/-/status")["subscriptions"])

    def subscription(self, ref: str, limit: int = 20) -> Json:
        return self._get(f"/api/v1/subscriptions/{ref}/-/status", {"limit": limit})

    def resend_events(
        self, ref: str, since: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        path = f"/api/v1/subscriptions/{ref}/-/resend"
        return self._write("POST", path, {"since": since}, key=idempotency_key)
