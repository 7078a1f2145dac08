"""Client methods for secrets: values that jobs refer to by name and users cannot read."""

from __future__ import annotations

from app.client.transport import Json, Transport


class SecretCalls(Transport):
    """API calls that are specific to secrets. `ResourceCalls` has the generic ones."""

    def move_secrets(
        self, jobs: list[str], *, dry_run: bool = False, idempotency_key: str | None = None
    ) -> Json:
        """Move inline secret values out of the given jobs, or all jobs, into secret resources.

        One call handles at most 1,000 jobs.
        """
        params = {"dry_run": "true"} if dry_run else {}
        path = "/api/v1/secrets/-/move"
        return self._write("POST", path, {"jobs": jobs}, params, key=idempotency_key)
