"""Client methods for dead letters and redrives."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class DeadLetterCalls(Transport):
    def dead_letters(self, **filters: Any) -> Json:
        query = {name: value for name, value in filters.items() if value not in (None, "")}
        if isinstance(query.get("recovered"), bool):
            query["recovered"] = str(query["recovered"]).lower()
        return self._get("/api/v1/dead-letters", query)

    def start_redrive(
        self, request: Json, *, dry_run: bool = False, idempotency_key: str | None = None
    ) -> Json:
        params = {"dry_run": "true"} if dry_run else {}
        return self._write("POST", "/api/v1/redrives", request, params, key=idempotency_key)

    def redrives(self) -> Json:
        return self._get("/api/v1/redrives")

    def cancel_redrive(self, identity: str, *, idempotency_key: str | None = None) -> Json:
        return self._write("DELETE", f"/api/v1/redrives/{identity}", key=idempotency_key)
