"""Client methods for backups."""

from __future__ import annotations

from .transport import Json, Transport


class BackupCalls(Transport):
    def backup_states(self) -> list[Json]:
        return list(self._get("/api/v1/backups/-/status")["backups"])

    def backup_status(self, name: str) -> Json:
        return self._get(f"/api/v1/backups/{name}/-/status")

    def run_backup(self, name: str, *, idempotency_key: str | None = None) -> Json:
        return self._write("POST", f"/api/v1/backups/{name}/-/run", {}, key=idempotency_key)
