"""Client methods for events that trigger jobs."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class SentEventCalls(Transport):
    def send_event(self, event: Any, *, idempotency_key: str | None = None, **how: Any) -> Json:
        params = {name: value for name, value in how.items() if value not in (None, "")}
        return self._write("POST", "/api/v1/events", event, params, key=idempotency_key)

    def trigger_events(self, ref: str, limit: int = 20) -> list[Json]:
        data = self._get(f"/api/v1/triggers/{ref}/-/events", {"limit": limit})
        events: list[Json] = data["events"]
        return events

    def trigger_sources(self) -> list[Json]:
        return list(self._get("/api/v1/triggers/-/sources")["sources"])
