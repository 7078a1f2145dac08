"""Client methods for the cluster's online backups."""

from __future__ import annotations

from app.client.transport import Json, Transport


class BackupCalls(Transport):
    """API calls that start backups and show their status."""

    def backup_states(self) -> list[Json]:
        """Return the status of every backup."""
        states: list[Json] = self._get("/api/v1/backups/-/status")["backups"]
        return states

    def backup_status(self, name: str) -> Json:
        """Return the status of one backup."""
        status: Json = self._get(f"/api/v1/backups/{name}/-/status")
        return status

    def run_backup(self, name: str, *, idempotency_key: str | None = None) -> Json:
        """Request a full snapshot for a backup now."""
        return self._write("POST", f"/api/v1/backups/{name}/-/run", {}, key=idempotency_key)
