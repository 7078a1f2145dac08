"""Client methods for regions."""

from __future__ import annotations

from .transport import Json, Transport


class RegionCalls(Transport):
    def region_states(self) -> Json:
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
        filters = {"job": job, "q": q, "region": region, "owner": owner}
        return self._get("/api/v1/regions/-/jobs", filters | {"limit": limit, "offset": offset})

    def region_conflicts(self, *, limit: int = 100, offset: int = 0) -> Json:
        query = {"limit": limit, "offset": offset}
        return self._get("/api/v1/regions/-/conflicts", query)

    def decide_conflict(
        self, conflict: str, take: str, *, idempotency_key: str | None = None
    ) -> Json:
        """Resolve a conflict by taking the `present` document or the `edit`."""
        body = {"conflict": conflict, "take": take}
        return self._write("POST", "/api/v1/regions/-/conflicts", body, key=idempotency_key)
