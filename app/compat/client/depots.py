"""Client methods for cold storage."""

from __future__ import annotations

from .transport import Json, Transport


class DepotCalls(Transport):
    def depot_states(self) -> list[Json]:
        return list(self._get("/api/v1/depots/-/status")["depots"])

    def depot_status(self, name: str) -> Json:
        return self._get(f"/api/v1/depots/{name}/-/status")
