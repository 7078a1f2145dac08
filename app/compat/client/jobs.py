"""Client methods for jobs, their versions and their fire times."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from app.client.documents import SET_BY_CHRONOS

from .transport import Json, Transport

__all__ = ["SET_BY_CHRONOS", "JobCalls"]


class JobCalls(Transport):
    """API calls for jobs, their versions and their fire times."""

    def jobs(self, **filters: Any) -> Json:
        """Return a page of jobs as `{jobs, total, next_cursor}`, using the API's filters."""
        return self._get("/api/v1/jobs", filters)

    def job(self, ref: str) -> Json:
        """Return a job by its ID or namespace/name."""
        return self._get(f"/api/v1/jobs/{ref}")

    def create_job(
        self, document: Json, *, dry_run: bool = False, idempotency_key: str | None = None
    ) -> Json:
        """Create a job, or with `dry_run` only validate and preview it."""
        params = {"dry_run": "true"} if dry_run else {}
        return self._write("POST", "/api/v1/jobs", document, params, key=idempotency_key)

    def create_jobs(self, documents: list[Json], *, idempotency_key: str | None = None) -> Json:
        """Create several jobs atomically (all or none), and return `{created, ids}`."""
        body = {"jobs": documents}
        return self._write("POST", "/api/v1/jobs/batch", body, key=idempotency_key)

    def update_job(
        self,
        ref: str,
        document: Json,
        *,
        if_match: str | None = None,
        comment: str = "",
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        """Replace a job with a new version. Fails if `if_match` is not the current version.

        A dry run returns the current version if nothing would change.
        """
        headers = {"If-Match": if_match} if if_match else {}
        params = {"comment": comment} if comment else {}
        if dry_run:
            params["dry_run"] = "true"
        path = f"/api/v1/jobs/{ref}"
        return self._write("PUT", path, document, params, key=idempotency_key, headers=headers)

    def delete_job(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Delete a job. Its run history is kept."""
        return self._write("DELETE", f"/api/v1/jobs/{ref}", key=idempotency_key)

    def enable_job(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Enable a job, so that it runs on its schedule."""
        return self._write("POST", f"/api/v1/jobs/{ref}/enable", key=idempotency_key)

    def disable_job(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Disable a job, so that it no longer runs on its schedule."""
        return self._write("POST", f"/api/v1/jobs/{ref}/disable", key=idempotency_key)

    def trigger_job(
        self,
        ref: str,
        *,
        wait: str | None = None,
        inputs: Json | None = None,
        version: int = 0,
        idempotency_key: str | None = None,
    ) -> Json:
        """Run a job now. With `wait`, such as "30s", wait that long for the run to finish.

        `inputs` supplies the values of `${{ inputs.NAME }}` in the job's request. During a canary
        rollout, `version` selects which of the two versions runs.
        """
        params = ({"wait": wait} if wait else {}) | ({"version": str(version)} if version else {})
        path = f"/api/v1/jobs/{ref}/trigger"
        body = {"inputs": inputs} if inputs else None
        return self._write("POST", path, body, params, key=idempotency_key)

    def job_executions(self, ref: str, limit: int = 20, cursor: str | None = None) -> Json:
        """List a job's runs, newest first, as `{executions, total, next_cursor}`."""
        return self._get(f"/api/v1/jobs/{ref}/executions", {"limit": limit, "cursor": cursor})

    def job_versions(self, ref: str) -> Json:
        """List a job's versions, newest first, as `{versions, total}`."""
        return self._get(f"/api/v1/jobs/{ref}/versions")

    def job_version(self, ref: str, number: int) -> Json:
        """Return one version of a job."""
        return self._get(f"/api/v1/jobs/{ref}/versions/{number}")

    def rollback_job(self, ref: str, number: int, *, idempotency_key: str | None = None) -> Json:
        """Roll a job back by making an earlier version the newest one."""
        return self._write("POST", f"/api/v1/jobs/{ref}/rollback/{number}", key=idempotency_key)

    def job_next(self, ref: str, count: int = 10, past: int = 0) -> Json:
        """Return a job's upcoming fire times and its most recent past ones."""
        params = {"count": count, "past": past} if past else {"count": count}
        return self._get(f"/api/v1/jobs/{ref}/next", params)

    def job_why(self, ref: str, at: str = "") -> Json:
        """Explain why a job did or did not run at a given time.

        `at` is an RFC 3339 timestamp, and defaults to the job's latest fire time.
        """
        return self._get(f"/api/v1/jobs/{ref}/why", {"at": at} if at else {})

    def pauses(self, *, past: bool = False) -> Json:
        """List active and planned job pauses. With `past`, include those that have ended."""
        return self._get("/api/v1/pauses", {"past": "true"} if past else {})

    def pause_jobs(self, pause: Json, *, idempotency_key: str | None = None) -> Json:
        """Pause the jobs in `scope`, with optional `from`, `until` or `for`, and `note`."""
        return self._write("POST", "/api/v1/pauses", pause, key=idempotency_key)

    def resume_jobs(self, identity: str, *, idempotency_key: str | None = None) -> Json:
        """End a pause, so that its jobs run again."""
        return self._write("DELETE", f"/api/v1/pauses/{identity}", key=idempotency_key)

    def start_backfill(
        self,
        ref: str,
        request: Json,
        *,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        """Start a backfill, which runs a job for past fire times.

        The request has `from`, `until`, `which`, `parallel` and `note`.
        """
        params = {"dry_run": "true"} if dry_run else {}
        path = f"/api/v1/jobs/{ref}/backfill"
        return self._write("POST", path, request, params, key=idempotency_key)

    def backfills(self, job: str = "") -> Json:
        """List backfills, newest first."""
        return self._get("/api/v1/backfills", {"job": job} if job else {})

    def backfill(self, identity: str) -> Json:
        """Return the progress of a backfill."""
        return self._get(f"/api/v1/backfills/{identity}")

    def cancel_backfill(self, identity: str, *, idempotency_key: str | None = None) -> Json:
        """Cancel a backfill, so that it starts no more runs."""
        return self._write("DELETE", f"/api/v1/backfills/{identity}", key=idempotency_key)

    def missed(self, since: str = "", job: str = "") -> Json:
        """List the ranges of fire times that no node could process in time, newest first."""
        params = {"since": since, "job": job}
        return self._get("/api/v1/missed", {name: text for name, text in params.items() if text})

    def job_stats(self, ref: str, window: str = "24h") -> Json:
        """Return a job's run counts, duration quantiles and latest durations in `window`."""
        return self._get(f"/api/v1/jobs/{ref}/stats", {"window": window})

    def job_statistics(self, ref: str) -> Json:
        """Return statistics of all scheduled runs of a job by hour of the week, with a trend."""
        return self._get(f"/api/v1/jobs/{ref}/statistics")

    def preview_schedule(
        self, timing: Mapping[str, str | None], count: int = 10, job: str = ""
    ) -> Json:
        """Describe a schedule in words and list its next fire times.

        Args:
            timing: the scheduling fields of a job document, from `schedule` to `window_start`.
            count: the number of fire times to return.
            job: the job that would get this schedule. If given, the response also describes what
                the edit would change.
        """
        written = {name: text for name, text in timing.items() if text}
        params = {"schedule": "", **written, "count": count, "job": job}
        return self._get("/api/v1/schedules/preview", params)

    def load_demo(self, history: str | None = None) -> Json:
        """Create the labelled demo jobs. With `history`, such as "90d", add synthetic runs."""
        params = {"history": history} if history else {}
        return self._write("POST", "/api/v1/demo", params=params)

    def clear_demo(self, *, idempotency_key: str | None = None) -> Json:
        """Delete the demo jobs, and return `{deleted}`."""
        return self._write("DELETE", "/api/v1/demo", key=idempotency_key)

    def act_on_jobs(
        self, request: Json, *, dry_run: bool = False, idempotency_key: str | None = None
    ) -> Json:
        """Apply one action to many jobs, and return `{changed, skipped, undo}`."""
        params = {"dry_run": "true"} if dry_run else {}
        return self._write("POST", "/api/v1/bulk", request, params, key=idempotency_key)

    def bulk_changes(self) -> Json:
        return self._get("/api/v1/bulk")

    def groups(self) -> Json:
        return self._get("/api/v1/groups")

    def apply_jobs(
        self,
        documents: list[Json],
        *,
        dry_run: bool = False,
        detail: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        params = {"dry_run": "true"} if dry_run else {}
        if detail:
            params["detail"] = "true"
        body = {"jobs": documents}
        return self._write("POST", "/api/v1/jobs/apply", body, params, key=idempotency_key)

    def patch_job(
        self,
        ref: str,
        patch: Json,
        *,
        if_match: str | None = None,
        comment: str = "",
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        headers = {"If-Match": if_match} if if_match else {}
        params = {"comment": comment} if comment else {}
        if dry_run:
            params["dry_run"] = "true"
        path = f"/api/v1/jobs/{ref}"
        return self._write("PATCH", path, patch, params, key=idempotency_key, headers=headers)

    def start_canary(self, ref: str, request: Json, *, idempotency_key: str | None = None) -> Json:
        return self._write("POST", f"/api/v1/jobs/{ref}/canary", request, key=idempotency_key)

    def canary(self, ref: str) -> Json:
        return self._get(f"/api/v1/jobs/{ref}/canary")

    def raise_canary(
        self, ref: str, reason: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        """Advance a canary rollout to its next step."""
        path = f"/api/v1/jobs/{ref}/canary/next"
        return self._write("POST", path, {"reason": reason}, key=idempotency_key)

    def promote_canary(
        self, ref: str, reason: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        path = f"/api/v1/jobs/{ref}/canary/promote"
        return self._write("POST", path, {"reason": reason}, key=idempotency_key)

    def roll_back_canary(
        self, ref: str, reason: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        path = f"/api/v1/jobs/{ref}/canary/rollback"
        return self._write("POST", path, {"reason": reason}, key=idempotency_key)
