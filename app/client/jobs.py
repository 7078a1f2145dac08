"""Jobs, their versions and their fire times."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from app.client.transport import Json, Transport

SET_BY_CHRONOS: Final = frozenset(
    {
        *("id", "version", "created_at", "updated_at", "updated_by"),
        *("next_run", "last_run", "last_status", "ping", "waited_for_by"),
        *("words", "next", "clock_change", "effect", "paused", "canary", "suspended_reason"),
    }
)
"""What of a job's document nobody writes."""


class JobCalls(Transport):
    """Jobs, their versions and their fire times."""

    def jobs(self, **filters: Any) -> Json:
        """A page of jobs: `{jobs, total, next_cursor}`; filters as in the contract."""
        return self._get("/api/v1/jobs", filters)

    def act_on_jobs(
        self, request: Json, *, dry_run: bool = False, idempotency_key: str | None = None
    ) -> Json:
        """Do one thing to many jobs: `{changed, skipped, undo}`; send `undo` to take it back."""
        params = {"dry_run": "true"} if dry_run else {}
        return self._write("POST", "/api/v1/bulk", request, params, key=idempotency_key)

    def bulk_changes(self) -> Json:
        """Changes of many jobs that can be taken back: `{batches}`."""
        return self._get("/api/v1/bulk")

    def groups(self) -> Json:
        """The namespaces and tags that jobs have: `{namespaces, tags}`, the largest first."""
        return self._get("/api/v1/groups")

    def job(self, ref: str) -> Json:
        """A job by id or namespace/name."""
        return self._get(f"/api/v1/jobs/{ref}")

    def create_job(
        self, document: Json, *, dry_run: bool = False, idempotency_key: str | None = None
    ) -> Json:
        """Create a job, or with `dry_run` only check it and see what it would be."""
        params = {"dry_run": "true"} if dry_run else {}
        return self._write("POST", "/api/v1/jobs", document, params, key=idempotency_key)

    def create_jobs(self, documents: list[Json], *, idempotency_key: str | None = None) -> Json:
        """Create all of these jobs or none: `{created, ids}`."""
        body = {"jobs": documents}
        return self._write("POST", "/api/v1/jobs/batch", body, key=idempotency_key)

    def apply_jobs(
        self,
        documents: list[Json],
        *,
        dry_run: bool = False,
        detail: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        """Create or update up to 1,000 jobs by their names: `{jobs: [{job, result, id}]}`.

        A dry run with `detail` shows each job that changes before and after.
        """
        params = {"dry_run": "true"} if dry_run else {}
        if detail:
            params["detail"] = "true"
        body = {"jobs": documents}
        return self._write("POST", "/api/v1/jobs/apply", body, params, key=idempotency_key)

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
        """Replace a job by a new version; refused when `if_match` is not the current one.

        A dry run answers with the present version if nothing would change.
        """
        headers = {"If-Match": if_match} if if_match else {}
        params = {"comment": comment} if comment else {}
        if dry_run:
            params["dry_run"] = "true"
        path = f"/api/v1/jobs/{ref}"
        return self._write("PUT", path, document, params, key=idempotency_key, headers=headers)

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
        """Change some fields of a job and keep the rest; null resets one. See `update_job`."""
        headers = {"If-Match": if_match} if if_match else {}
        params = {"comment": comment} if comment else {}
        if dry_run:
            params["dry_run"] = "true"
        path = f"/api/v1/jobs/{ref}"
        return self._write("PATCH", path, patch, params, key=idempotency_key, headers=headers)

    def delete_job(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Delete a job; its history stays."""
        return self._write("DELETE", f"/api/v1/jobs/{ref}", key=idempotency_key)

    def enable_job(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Let a job fire."""
        return self._write("POST", f"/api/v1/jobs/{ref}/enable", key=idempotency_key)

    def disable_job(self, ref: str, *, idempotency_key: str | None = None) -> Json:
        """Stop a job from firing."""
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
        """Run a job now; with `wait` ("30s") answer when it ended.

        `inputs` are what its request takes as `${{ inputs.NAME }}`. `version` is one of two, while
        a new one is tried.
        """
        params = ({"wait": wait} if wait else {}) | ({"version": str(version)} if version else {})
        path = f"/api/v1/jobs/{ref}/trigger"
        body = {"inputs": inputs} if inputs else None
        return self._write("POST", path, body, params, key=idempotency_key)

    def job_executions(self, ref: str, limit: int = 20, cursor: str | None = None) -> Json:
        """A job's executions, newest first: `{executions, total, next_cursor}`."""
        return self._get(f"/api/v1/jobs/{ref}/executions", {"limit": limit, "cursor": cursor})

    def job_versions(self, ref: str) -> Json:
        """A job's versions, newest first: `{versions, total}`."""
        return self._get(f"/api/v1/jobs/{ref}/versions")

    def job_version(self, ref: str, number: int) -> Json:
        """One version of a job."""
        return self._get(f"/api/v1/jobs/{ref}/versions/{number}")

    def rollback_job(self, ref: str, number: int, *, idempotency_key: str | None = None) -> Json:
        """Make an earlier version the newest."""
        return self._write("POST", f"/api/v1/jobs/{ref}/rollback/{number}", key=idempotency_key)

    def start_canary(self, ref: str, request: Json, *, idempotency_key: str | None = None) -> Json:
        """Try a new version on a share of the fires: `changes`, `steps`, and what ends them."""
        return self._write("POST", f"/api/v1/jobs/{ref}/canary", request, key=idempotency_key)

    def canary(self, ref: str) -> Json:
        """How a job's new version does beside the one before."""
        return self._get(f"/api/v1/jobs/{ref}/canary")

    def raise_canary(
        self, ref: str, reason: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        """Give the new version its next share."""
        path = f"/api/v1/jobs/{ref}/canary/next"
        return self._write("POST", path, {"reason": reason}, key=idempotency_key)

    def promote_canary(
        self, ref: str, reason: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        """Give all runs to the new version."""
        path = f"/api/v1/jobs/{ref}/canary/promote"
        return self._write("POST", path, {"reason": reason}, key=idempotency_key)

    def roll_back_canary(
        self, ref: str, reason: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        """Give all runs to the version before again."""
        path = f"/api/v1/jobs/{ref}/canary/rollback"
        return self._write("POST", path, {"reason": reason}, key=idempotency_key)

    def job_next(self, ref: str, count: int = 10, past: int = 0) -> Json:
        """A job's coming fire times, and the latest that passed."""
        params = {"count": count, "past": past} if past else {"count": count}
        return self._get(f"/api/v1/jobs/{ref}/next", params)

    def job_why(self, ref: str, at: str = "") -> Json:
        """Why a job ran at a moment (RFC 3339; else its latest fire time), or did not."""
        return self._get(f"/api/v1/jobs/{ref}/why", {"at": at} if at else {})

    def pauses(self, *, past: bool = False) -> Json:
        """The pauses that hold or are planned; with `past` those that are over, too."""
        return self._get("/api/v1/pauses", {"past": "true"} if past else {})

    def pause_jobs(self, pause: Json, *, idempotency_key: str | None = None) -> Json:
        """Hold back jobs: `scope`, and perhaps `from`, `until` or `for`, and `note`."""
        return self._write("POST", "/api/v1/pauses", pause, key=idempotency_key)

    def resume_jobs(self, identity: str, *, idempotency_key: str | None = None) -> Json:
        """End a pause."""
        return self._write("DELETE", f"/api/v1/pauses/{identity}", key=idempotency_key)

    def start_backfill(
        self,
        ref: str,
        request: Json,
        *,
        dry_run: bool = False,
        idempotency_key: str | None = None,
    ) -> Json:
        """Run past fire times: `from`, `until`, `which`, `parallel`, `note`."""
        params = {"dry_run": "true"} if dry_run else {}
        path = f"/api/v1/jobs/{ref}/backfill"
        return self._write("POST", path, request, params, key=idempotency_key)

    def backfills(self, job: str = "") -> Json:
        """Backfills, the newest first."""
        return self._get("/api/v1/backfills", {"job": job} if job else {})

    def backfill(self, identity: str) -> Json:
        """How far a backfill is."""
        return self._get(f"/api/v1/backfills/{identity}")

    def cancel_backfill(self, identity: str, *, idempotency_key: str | None = None) -> Json:
        """Begin no more of a backfill."""
        return self._write("DELETE", f"/api/v1/backfills/{identity}", key=idempotency_key)

    def missed(self, since: str = "", job: str = "") -> Json:
        """Fire times that nobody could decide in time, as stretches, the newest first."""
        params = {"since": since, "job": job}
        return self._get("/api/v1/missed", {name: text for name, text in params.items() if text})

    def job_stats(self, ref: str, window: str = "24h") -> Json:
        """A job's counts, quantiles and latest durations within `window`."""
        return self._get(f"/api/v1/jobs/{ref}/stats", {"window": window})

    def job_statistics(self, ref: str) -> Json:
        """What all scheduled runs of a job came to, by hour of its week, and its trend."""
        return self._get(f"/api/v1/jobs/{ref}/statistics")

    def preview_schedule(
        self, timing: Mapping[str, str | None], count: int = 10, job: str = ""
    ) -> Json:
        """A timing in words, with its next fire times.

        Args:
            timing: fields of a job's document, from `schedule` to `window_start`.
            count: how many fire times.
            job: whose timing it would be; then the answer tells what the edit changes.
        """
        written = {name: text for name, text in timing.items() if text}
        params = {"schedule": "", **written, "count": count, "job": job}
        return self._get("/api/v1/schedules/preview", params)

    def load_demo(self, history: str | None = None) -> Json:
        """Create the labelled demo jobs; with `history`, such as "90d", a synthetic past too."""
        params = {"history": history} if history else {}
        return self._write("POST", "/api/v1/demo", params=params)

    def clear_demo(self, *, idempotency_key: str | None = None) -> Json:
        """Delete the demo jobs: `{deleted}`."""
        return self._write("DELETE", "/api/v1/demo", key=idempotency_key)
