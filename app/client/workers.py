"""Client methods for workers: the machines that run commands for the cluster."""

from __future__ import annotations

from app.client.transport import Json, Transport


class WorkerCalls(Transport):
    """API calls for workers and the runs that wait for them."""

    def workers(self) -> Json:
        """List `workers` by name, and in `missing` the labels that runs need but no worker has."""
        return self._get("/api/v1/workers")
