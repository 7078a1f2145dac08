"""Client methods for the fleet and its baselines."""

from __future__ import annotations

from .transport import Json, Transport


class FleetCalls(Transport):
    def fleet(self) -> list[Json]:
        return list(self._get("/api/v1/fleet")["clusters"])

    def upgrade_order(self, version: str | None = None) -> Json:
        return self._get("/api/v1/fleet/order", {"version": version})

    def baseline_plan(self, name: str) -> Json:
        return self._get(f"/api/v1/baselines/{name}/-/plan")

    def baseline_status(self, name: str) -> Json:
        return self._get(f"/api/v1/baselines/{name}/-/status")

    def push_baseline(
        self, name: str, version: int | None = None, *, idempotency_key: str | None = None
    ) -> Json:
        path = f"/api/v1/baselines/{name}/-/push"
        return self._write("POST", path, {"version": version}, key=idempotency_key)
