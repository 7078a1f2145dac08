"""Client methods for secrets."""

from __future__ import annotations

from .transport import Json, Transport


class SecretCalls(Transport):
    def move_secrets(
        self, jobs: list[str], *, dry_run: bool = False, idempotency_key: str | None = None
    ) -> Json:
        """Move the inline secrets of these jobs, or of all jobs, into secret resources."""
        params = {"dry_run": "true"} if dry_run else {}
        path = "/api/v1/secrets/-/move"
        return self._write("POST", path, {"jobs": jobs}, params, key=idempotency_key)
