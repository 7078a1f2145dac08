"""Client methods for regions: clusters that share the same jobs."""

from __future__ import annotations

from app.client.transport import Json, Transport


class RegionCalls(Transport):
    """API calls for region status, job placement and conflicting edits between regions."""

    def region_states(self) -> Json:
        """Return the status of all regions.

        The result is `{region, runs_jobs, shared_jobs, unplaced_jobs, regions}`.
        """
        return self._get("/api/v1/regions/-/status")

    def placed_jobs(
        self,
        *,
        job: str = "",
        q: str = "",
        region: str = "",
        owner: str = "",
        limit: int = 100,
        offset: int = 0,
    ) -> Json:
        """List the regions in which jobs run, with the reason, as `{jobs, total}`."""
        filters = {"job": job, "q": q, "region": region, "owner": owner}
        return self._get("/api/v1/regions/-/jobs", filters | {"limit": limit, "offset": offset})

    def region_conflicts(self, *, limit: int = 100, offset: int = 0) -> Json:
        """List conflicting edits from different regions: `{conflicts, total, open, faults}`."""
        params = {"limit": limit, "offset": offset}
        return self._get("/api/v1/regions/-/conflicts", params)

    def decide_conflict(
        self, conflict: str, take: str, *, idempotency_key: str | None = None
    ) -> Json:
        """Resolve a conflict by applying the `present` document or the `edit` in all regions."""
        body = {"conflict": conflict, "take": take}
        return self._write("POST", "/api/v1/regions/-/conflicts", body, key=idempotency_key)
