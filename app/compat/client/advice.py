"""Client methods for job recommendations and for balancing start times across jobs."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class AdviceCalls(Transport):
    """API calls for job recommendations and for balancing start times across jobs."""

    def recommendations(self, ref: str) -> Json:
        """Return schedule and retry recommendations based on a job's run history."""
        return self._get(f"/api/v1/jobs/{ref}/recommendations")

    def preview_recommendations(self, ref: str) -> Json:
        """Simulate a job's last 30 days with the recommended schedule."""
        return self._get(f"/api/v1/jobs/{ref}/recommendations/preview")

    def apply_recommendations(
        self,
        ref: str,
        part: str = "all",
        note: str = "",
        *,
        if_match: str | None = None,
        idempotency_key: str | None = None,
    ) -> Json:
        """Apply recommendations as a new job version. `part` is all, schedule or retry."""
        return self._write(
            "POST",
            f"/api/v1/jobs/{ref}/recommendations/apply",
            params={"part": part, "note": note},
            key=idempotency_key,
            headers={"If-Match": if_match} if if_match else None,
        )

    def balance(self, *, switched_off: bool = False, namespace: str | None = None) -> Json:
        """Return a plan to spread out next week's simultaneous job starts within their windows."""
        params = {"switched_off": switched_off, "namespace": namespace}
        return self._get("/api/v1/balance", params)

    def apply_balance(
        self,
        jobs: list[Json] | None = None,
        *,
        switched_off: bool = False,
        namespace: str | None = None,
        idempotency_key: str | None = None,
    ) -> Json:
        """Apply the balancing plan to all of its jobs, or to those given as `{"id", "version"}`."""
        body: dict[str, Any] = {
            "jobs": jobs,
            "switched_off": switched_off,
            "namespace": namespace,
        }
        return self._write("POST", "/api/v1/balance/apply", body, key=idempotency_key)

    def undo_balance(self, batch: str, *, idempotency_key: str | None = None) -> Json:
        """Undo a batch of start time changes made by `apply_balance`."""
        return self._write("POST", "/api/v1/balance/undo", {"batch": batch}, key=idempotency_key)
