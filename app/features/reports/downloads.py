"""Downloads reports from a node, for `chronosctl` and the console."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from app.client.api import ApiClient

TIMEOUT_S: Final = 70.0
"""Request timeout for reports. A node allows a report up to a minute."""


def generate_report(client: ApiClient, kind: str, params: Mapping[str, object], form: str) -> bytes:
    """Generate a report from the API's query parameters. JSON includes the response envelope."""
    return _download(client, f"/api/v1/reports/{kind}", params, form)


def written_report(
    client: ApiClient, execution_id: str, form: str, table: str | None = None
) -> bytes:
    """Download the report that a run generated. JSON includes the response envelope."""
    return _download(client, f"/api/v1/executions/{execution_id}/report", {"table": table}, form)


def _download(client: ApiClient, path: str, params: Mapping[str, object], form: str) -> bytes:
    query = {name: value for name, value in params.items() if value != ""}
    return client.send("GET", path, query | {"format": form}, timeout=TIMEOUT_S).content
