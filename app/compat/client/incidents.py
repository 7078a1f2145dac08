"""Client methods for incidents and alert channels."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class IncidentCalls(Transport):
    def incidents(self, **filters: Any) -> Json:
        return self._get("/api/v1/incidents", filters)

    def incident(self, identity: str) -> Json:
        return self._get(f"/api/v1/incidents/{identity}")

    def answer_incident(
        self, identity: str, action: str, note: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        """Apply the action `acknowledge` or `resolve` to an incident."""
        path = f"/api/v1/incidents/{identity}/{action}"
        return self._write("POST", path, params={"note": note}, key=idempotency_key)

    def test_channel(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        return self._write("POST", f"/api/v1/channels/{ref}/-/test", key=idempotency_key)
