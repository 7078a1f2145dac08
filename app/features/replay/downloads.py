"""Downloads replay sessions from a node, for the CLI, the debugger and the console."""

from __future__ import annotations

from collections.abc import Sequence

from app.client.api import ApiClient


def download_session(
    client: ApiClient,
    execution_id: str,
    form: str = "json",
    *,
    cursor: int = 0,
    breakpoints: Sequence[str] = (),
    watches: Sequence[str] = (),
) -> bytes:
    """Return a run's replay session as a JSON or HTML file."""
    path = f"/api/v1/executions/{execution_id}/replay.{form}"
    params = {"cursor": cursor, "breakpoint": breakpoints, "watch": watches}
    return client.send("GET", path, params).content
