"""Client methods for listing, cancelling, replaying and importing runs."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class ExecutionCalls(Transport):
    """API calls that list, cancel, replay and import runs."""

    def executions(self, **filters: Any) -> Json:
        """Return a page of runs, newest first, as `{executions, total, next_cursor}`."""
        return self._get("/api/v1/executions", filters)

    def execution(self, execution_id: str) -> Json:
        """Return a run with its attempts and steps."""
        return self._get(f"/api/v1/executions/{execution_id}")

    def replay_execution(
        self,
        job_ref: str,
        execution_id: str,
        *,
        change: Json | None = None,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        """Replay a run by starting its job again. `change` applies only to the new run."""
        path = f"/api/v1/jobs/{job_ref}/executions/{execution_id}/replay"
        body = None if change is None else {"change": change}
        params = {"dry_run": "true"} if dry_run else {}
        return self._write("POST", path, body, params, key=idempotency_key)

    def cancel_execution(self, execution_id: str, *, idempotency_key: str | None = None) -> Json:
        """Cancel a run that has not finished."""
        path = f"/api/v1/executions/{execution_id}/cancel"
        return self._write("POST", path, key=idempotency_key)

    def import_history(
        self,
        label: str,
        executions: list[Json],
        *,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        """Import finished runs from another system, and return counts and rejected rows."""
        body = {"label": label, "executions": executions, "dry_run": dry_run}
        return self._write("POST", "/api/v1/history/import", body, key=idempotency_key)

    def execution_output(self, execution_id: str, after: str = "", wait: str = "0s") -> Json:
        path = f"/api/v1/executions/{execution_id}/output"
        return self._get(path, {"after": after, "wait": wait})
