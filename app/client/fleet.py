"""The fleet: other clusters that this one looks after."""

from __future__ import annotations

from app.client.transport import Json, Transport


class FleetCalls(Transport):
    """How the clusters of the fleet do, and what they have in common."""

    def fleet(self) -> list[Json]:
        """Each with its state, first what is wrong."""
        found: list[Json] = self._get("/api/v1/fleet")["clusters"]
        return found

    def upgrade_order(self, version: str | None = None) -> Json:
        """Who may be upgraded, and what others wait for: `{version, next, done, clusters}`."""
        return self._get("/api/v1/fleet/order", {"version": version})

    def baseline_plan(self, name: str) -> Json:
        """What pushing a baseline would change: `{baseline, version, plan_id, clusters}`."""
        return self._get(f"/api/v1/baselines/{name}/-/plan")

    def baseline_status(self, name: str) -> Json:
        """How clusters keep to a baseline: `{baseline, is_pushed, clusters}`."""
        return self._get(f"/api/v1/baselines/{name}/-/status")

    def push_baseline(
        self,
        name: str,
        version: int | None = None,
        *,
        plan_id: str | None = None,
        idempotency_key: str | None = None,
    ) -> Json:
        """Enforce a baseline on its clusters, unless either changed after the given plan."""
        path, body = f"/api/v1/baselines/{name}/-/push", {"version": version, "plan_id": plan_id}
        return self._write("POST", path, body, key=idempotency_key)
