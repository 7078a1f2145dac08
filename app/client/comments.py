"""Client methods for comments on jobs, runs and anomalies."""

from __future__ import annotations

from typing import Final

from app.client.transport import Json, Transport

PATH: Final = "/api/v1/comments"


class CommentCalls(Transport):
    """API calls for comments on `job/ID`, `run/ID` and `finding/ID` (an anomaly)."""

    def comments(self, about: str) -> Json:
        """List the comments on a job, run or anomaly, oldest first."""
        return self._get(PATH, {"about": about})

    def add_comment(self, about: str, text: str, *, idempotency_key: str | None = None) -> Json:
        """Add a comment. `@NAME` notifies the channel or on-call schedule with that name."""
        return self._write("POST", PATH, {"about": about, "text": text}, key=idempotency_key)

    def remove_comment(
        self, about: str, identity: str, *, idempotency_key: str | None = None
    ) -> Json:
        """Delete a comment."""
        path = f"{PATH}/{identity}"
        return self._write("DELETE", path, params={"about": about}, key=idempotency_key)
