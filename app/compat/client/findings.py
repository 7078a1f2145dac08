"""Client methods for anomalies (`finding` in the API): episodes of unusual runs."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class FindingCalls(Transport):
    """API calls that list and triage anomalies in runs."""

    def findings(self, **filters: Any) -> Json:
        """List anomalies, newest first. The filters are `state`, `job_id` and `limit`."""
        return self._get("/api/v1/findings", filters)

    def finding(self, identity: str) -> Json:
        """Return an anomaly by its ID."""
        return self._get(f"/api/v1/findings/{identity}")

    def judge_finding(
        self, identity: str, action: str, note: str = "", *, idempotency_key: str | None = None
    ) -> Json:
        """Acknowledge, mute, resolve or reopen an anomaly."""
        path = f"/api/v1/findings/{identity}/{action}"
        return self._write("POST", path, params={"note": note}, key=idempotency_key)

    def anomalies(self, ref: str, detector: str | None = None, runs: int | None = None) -> Json:
        """Return a job's latest runs as evaluated by an anomaly detector."""
        params = {"detector": detector, "runs": runs}
        return self._get(f"/api/v1/jobs/{ref}/anomalies", params)
