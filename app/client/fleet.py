"""Client methods for the fleet: the other clusters that this cluster manages."""

from __future__ import annotations

from app.client.transport import Json, Transport


class FleetCalls(Transport):
    """API calls for the health of the fleet's clusters and their shared baselines."""

    def fleet(self) -> list[Json]:
        """List the fleet's clusters with their state, unhealthy clusters first."""
        clusters: list[Json] = self._get("/api/v1/fleet")["clusters"]
        return clusters

    def upgrade_order(self, version: str | None = None) -> Json:
        """Return which clusters can be upgraded next, and what the others are waiting for.

        The result is `{version, next, done, clusters}`.
        """
        return self._get("/api/v1/fleet/order", {"version": version})

    def baseline_plan(self, name: str) -> Json:
        """Preview what pushing a baseline would change in the fleet's clusters.

        The result is `{baseline, version, plan_id, clusters}`.
        """
        return self._get(f"/api/v1/baselines/{name}/-/plan")

    def baseline_status(self, name: str) -> Json:
        """Return whether each cluster matches a baseline: `{baseline, is_pushed, clusters}`."""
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
