"""API models for ad hoc SQL and saved queries."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.envelope import Shape


class SqlQuestion(Shape):
    """A read-only SQL query that returns at most `limit` rows.

    `parameters` provides a value for each `$name` in the SQL.
    """

    sql: str
    limit: int = 1000
    parameters: dict[str, Any] = Field({})
    id: str = ""
    explain: bool = False
    analyze: bool = False


class SqlRows(Shape):
    """The rows of an SQL query as of the time `as_of`, or its plan if that was requested."""

    id: str
    columns: list[dict[str, str]]
    rows: list[list[Any]]
    row_count: int
    truncated: bool
    elapsed_ms: float
    as_of: str | None
    plan: dict[str, Any] | None = None


class SqlSchema(Shape):
    """The stable tables available to SQL, with content statistics if `facts` was set."""

    tables: list[dict[str, Any]]


class SqlRunning(Shape):
    """The SQL queries that are running on a node."""

    queries: list[dict[str, Any]]
    total: int


class SqlCancelled(Shape):
    """An SQL query that was cancelled by killing its process."""

    id: str
    cancelled: bool


class QueryParameter(Shape):
    """A `$name` parameter of a saved query. It is required unless it has a default."""

    name: str
    type: Literal["text", "integer", "double", "boolean", "timestamp", "date"]
    default: Any = None
    description: str = ""


class QueryChart(Shape):
    """How to chart a query's result. `x`, `y` and `color` are column names."""

    kind: Literal["", "line", "bar", "point", "area"] = ""
    x: str = ""
    y: str = ""
    color: str = ""


class QueryRequest(Shape):
    """An SQL query to save."""

    name: str
    sql: str
    title: str = ""
    description: str = ""
    namespace: str = "default"
    parameters: list[QueryParameter] = Field([])
    chart: QueryChart | None = None


class Query(QueryRequest):
    """A saved SQL query. `version` counts edits from 1, and is 0 for built-in queries."""

    owner: str
    version: int
    updated_at: str | None
    updated_by: str
    built_in: bool


class Queries(Shape):
    """A list of saved queries, with user-defined queries before the built-in ones."""

    queries: list[Query]
    total: int


class QueryRun(Shape):
    """Options for running a saved query."""

    limit: int = 1000
    parameters: dict[str, Any] = Field({})
    id: str = ""
    explain: bool = False
    analyze: bool = False


class QueryDeleted(Shape):
    """Confirmation that a saved query was deleted."""

    name: str
    deleted: bool
