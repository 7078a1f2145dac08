"""Client methods for the events that start jobs through triggers."""

from __future__ import annotations

from typing import Any

from app.client.transport import Json, Transport


class SentEventCalls(Transport):
    """API calls that send events to triggers and report what happened to them."""

    def send_event(self, event: Any, *, idempotency_key: str | None = None, **how: Any) -> Json:
        """Send one event or a list. The options are `namespace`, `source`, `type`, `dry_run`."""
        params = {name: value for name, value in how.items() if value not in (None, "")}
        return self._write("POST", "/api/v1/events", event, params, key=idempotency_key)

    def trigger_events(self, ref: str, limit: int = 20) -> list[Json]:
        """List a trigger's latest events, newest first."""
        response = self._get(f"/api/v1/triggers/{ref}/-/events", {"limit": limit})
        events: list[Json] = response["events"]
        return events

    def trigger_sources(self) -> list[Json]:
        """Return the status of triggers' event sources, and which triggers receive nothing."""
        sources: list[Json] = self._get("/api/v1/triggers/-/sources")["sources"]
        return sources
