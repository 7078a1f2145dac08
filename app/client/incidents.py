"""Client methods for incidents, their notifications and the responses to them."""

from __future__ import annotations

from typing import Any

from app.client.transport import Json, Transport


class IncidentCalls(Transport):
    """API calls that manage incidents and test notification channels."""

    def incidents(self, **filters: Any) -> Json:
        """List incidents, newest first. The filters are `state`, `job_id` and `limit`."""
        return self._get("/api/v1/incidents", filters)

    def incident(self, identity: str) -> Json:
        """Return an incident with its notification messages."""
        return self._get(f"/api/v1/incidents/{identity}")

    def answer_incident(
        self, identity: str, action: str, note: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        """Acknowledge or resolve an incident."""
        path = f"/api/v1/incidents/{identity}/{action}"
        return self._write("POST", path, params={"note": note}, key=idempotency_key)

    def test_channel(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Send a test message to a notification channel."""
        return self._write("POST", f"/api/v1/channels/{ref}/-/test", key=idempotency_key)
