"""Client methods for the usage of namespace quotas and semaphores."""

from __future__ import annotations

from app.client.transport import Json, Transport


class ShareCalls(Transport):
    """API calls that report the current usage of quotas and semaphores."""

    def use_of_namespaces(self) -> list[Json]:
        """List the namespaces by name, each with its quotas and their usage."""
        namespaces: list[Json] = self._get("/api/v1/namespaces/-/usage")["namespaces"]
        return namespaces

    def use_of_semaphores(self) -> list[Json]:
        """List the semaphores by namespace and name, with the runs holding or awaiting them."""
        semaphores: list[Json] = self._get("/api/v1/semaphores/-/usage")["semaphores"]
        return semaphores
