"""Client methods for workers."""

from __future__ import annotations

from .transport import Json, Transport


class WorkerCalls(Transport):
    def workers(self) -> Json:
        return self._get("/api/v1/workers")
