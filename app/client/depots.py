"""Client methods for cold storage (`depot` resources)."""

from __future__ import annotations

from app.client.transport import Json, Transport


class DepotCalls(Transport):
    """API calls that report the contents of cold storage."""

    def depot_states(self) -> list[Json]:
        """Return the status and contents of every cold storage location."""
        depots: list[Json] = self._get("/api/v1/depots/-/status")["depots"]
        return depots

    def depot_status(self, name: str) -> Json:
        """Return the status and contents of one cold storage location."""
        status: Json = self._get(f"/api/v1/depots/{name}/-/status")
        return status
