"""Client methods for the usage of quotas and semaphores."""

from __future__ import annotations

from .transport import Json, Transport


class ShareCalls(Transport):
    def use_of_namespaces(self) -> list[Json]:
        return list(self._get("/api/v1/namespaces/-/usage")["namespaces"])

    def use_of_semaphores(self) -> list[Json]:
        return list(self._get("/api/v1/semaphores/-/usage")["semaphores"])
