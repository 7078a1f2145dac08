"""Client requests about SQL that need their own headers or timeout."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from app.client.api import ApiClient
from app.client.timeouts import REPORT_TIMEOUT_S
from app.sdk.chronos_client.course import data_of

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

MEDIA: Final = {
    "csv": "text/csv",
    "arrow": "application/vnd.apache.arrow.stream",
    "parquet": "application/vnd.apache.parquet",
}
EXPLAIN_COLUMNS: Final = ["explain_key", "explain_value"]
"""The columns of an `EXPLAIN` statement's result. The second has the drawing of a plan."""
MODEL_TIMEOUT_S: Final = 150.0
"""Timeout for requests that may use a language model. It exceeds any `assistant.timeout`."""


class ResultFile(NamedTuple):
    """A query result as file content, and whether it was truncated at the row limit."""

    data: bytes
    truncated: bool


def download_result(client: ApiClient, query: types.SqlRequest, form: str) -> ResultFile:
    """Run a query, and return its result as csv, arrow or parquet."""
    headers = {"Accept": MEDIA[form]}
    response = client.send("POST", "/api/v1/sql", document=query, headers=headers)
    return ResultFile(response.content, response.headers.get("X-Chronos-Truncated") == "true")


def download_report(client: ApiClient, request: Mapping[str, Any]) -> ResultFile:
    """Run a query, and return its report. `request` has the fields of `SqlReportRequest`."""
    response = client.send("POST", "/api/v1/sql/report", document=request, timeout=REPORT_TIMEOUT_S)
    return ResultFile(response.content, response.headers.get("X-Chronos-Truncated") == "true")


def translate_question(client: ApiClient, question: str, timezone: str) -> types.Statement:
    """Translate a question about past runs into SQL, without running it."""
    body: types.Question = {"input": question, "timezone": timezone}
    statement: types.Statement = data_of(
        client.send("POST", "/api/v1/assistant/query", document=body, timeout=MODEL_TIMEOUT_S)
    )
    return statement
