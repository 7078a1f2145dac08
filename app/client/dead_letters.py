"""Client methods for dead letters (permanently failed runs) and for rerunning them."""

from __future__ import annotations

from typing import Any

from app.client.transport import Json, Transport


class DeadLetterCalls(Transport):
    """API calls that list dead letters (permanently failed runs) and rerun them."""

    def dead_letters(self, **filters: Any) -> Json:
        """List failed runs that were not rerun, as `{targets, dead_letters, total, more}`."""
        params = {name: value for name, value in filters.items() if value not in (None, "")}
        if isinstance(params.get("recovered"), bool):
            params["recovered"] = str(params["recovered"]).lower()
        return self._get("/api/v1/dead-letters", params)

    def start_redrive(
        self, request: Json, *, dry_run: bool = False, idempotency_key: str | None = None
    ) -> Json:
        """Start a redrive, which reruns dead letters.

        The request selects them by `executions` or by shared attributes, and limits the rate with
        `per_minute`.
        """
        params = {"dry_run": "true"} if dry_run else {}
        return self._write("POST", "/api/v1/redrives", request, params, key=idempotency_key)

    def redrives(self) -> Json:
        """List current and past reruns of dead letters, newest first: `{redrives, total}`."""
        return self._get("/api/v1/redrives")

    def cancel_redrive(self, identity: str, *, idempotency_key: str | None = None) -> Json:
        """Cancel a redrive, so that it starts no more reruns of dead letters."""
        return self._write("DELETE", f"/api/v1/redrives/{identity}", key=idempotency_key)
