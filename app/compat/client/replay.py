"""Client methods for replay sessions, which step through a run's recorded steps."""

from __future__ import annotations

from typing import Any

from .transport import Json, Transport


class ReplayCalls(Transport):
    """API calls that step through, compare and export the recorded steps of runs."""

    def replay(self, execution_id: str, *, first: int = 1, limit: int | None = None) -> Json:
        """Return a run's recorded steps in order, as `{execution, attempts, steps, total}`."""
        params = {"first": first, "limit": limit}
        return self._get(f"/api/v1/executions/{execution_id}/replay", params)

    def evaluate_replay(self, **question: Any) -> Json:
        """Step through a run's recording, and return the replay session's new position.

        The run is given as an `execution_id`, a `session`, or the `recording` ID from an earlier
        response to a session. With `recording`, a long session has to be sent only once.
        """
        return self._write("POST", "/api/v1/replay/evaluate", question)

    def compare_executions(self, execution_id: str, other: str) -> Json:
        """Compare two runs step by step: `{left, right, rows, first_difference, differing}`."""
        return self._get(f"/api/v1/executions/{execution_id}/compare/{other}")

    def export_replay(
        self,
        execution_id: str,
        form: str,
        *,
        cursor: int = 0,
        breakpoints: list[str] | None = None,
        watches: list[str] | None = None,
    ) -> bytes:
        """Export a run's replay session as a JSON or HTML file."""
        path = f"/api/v1/executions/{execution_id}/replay.{form}"
        params = {"cursor": cursor, "breakpoint": breakpoints or [], "watch": watches or []}
        return self._call("GET", path, params=params).content
