"""API models for ad hoc SQL and saved queries."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from engine.model.kinds import query


class SqlQuestion(ApiModel):
    """A read-only SQL query that returns at most `limit` rows.

    Without a `limit`, JSON has at most 1,000 rows, and CSV, Arrow and Parquet have all rows.
    `parameters` provides a value for each `$name` in the SQL.
    """

    sql: str
    limit: int | None = None
    parameters: dict[str, Any] = Field({})
    id: str = ""
    explain: bool = False
    analyze: bool = False


class SqlReportChart(query.QueryChart):
    """How to chart a query's result. Fields that are left out are chosen from the result."""


class SqlChartColumn(query.QueryColumn):
    """The title and unit of a column in a chart."""


class SqlChartRequest(ApiModel):
    """A read-only SQL query to draw. `columns` has titles and units, as in a saved query."""

    sql: str
    chart: SqlReportChart | None = None
    columns: list[SqlChartColumn] = Field([])
    parameters: dict[str, Any] = Field({})
    id: str = ""


class SqlCharts(ResponseModel):
    """The charts of a query as in a report: one for each panel, or none if it has no values."""

    charts: list[dict[str, Any]]


class SqlReportRequest(SqlChartRequest):
    """A read-only SQL query to export as a report.

    A report holds at most 1,000 rows as PDF, and 10,000 as XLSX or HTML. A larger result is refused
    unless `limit` is set. The chart has the same rows, or with `chart_all_rows` the whole result.
    """

    format: Literal["pdf", "xlsx", "html"] = "pdf"
    title: str = Field("Query result", min_length=1, max_length=200)
    chart_all_rows: bool = False
    limit: int | None = None


class SqlRows(ResponseModel):
    """The rows of an SQL query as of the time `as_of`, or its plan if that was requested."""

    id: str
    columns: list[dict[str, str]]
    rows: list[list[Any]]
    row_count: int
    truncated: bool
    elapsed_ms: float
    as_of: str | None
    plan: NotRequired[dict[str, Any] | None]
    notice: NotRequired[Annotated[str, Field(default="")]]
    """A warning if runs that the result should cover are only in cold storage."""


class SqlSchema(ResponseModel):
    """The stable tables available to SQL, with content statistics if `facts` was set."""

    tables: list[dict[str, Any]]


class SqlRunning(ResponseModel):
    """The SQL queries that are running on a node."""

    queries: list[dict[str, Any]]
    total: int


class SqlCancelled(ResponseModel):
    """An SQL query that was cancelled by killing its process."""

    id: str
    cancelled: bool


ParameterType = Literal["text", "integer", "double", "boolean", "timestamp", "date"]


class _ParameterFields(ResponseModel):
    name: str
    default: NotRequired[Any]
    description: NotRequired[Annotated[str, Field(default="")]]


class QueryParameterRequest(_ParameterFields):
    """A `$name` parameter of a query to save. Without a `type`, it has that of its default."""

    type: NotRequired[ParameterType]


class QueryParameter(_ParameterFields):
    """A `$name` parameter of a saved query. It is required unless it has a default."""

    type: ParameterType


class QueryChart(query.QueryChart):
    """How to chart a saved query's result."""

    model_config = ApiModel.model_config


class QueryColumn(ResponseModel):
    """How a report shows one column of a query's result."""

    name: str
    title: NotRequired[Annotated[str, Field(default="")]]
    unit: NotRequired[Annotated[str, Field(default="")]]
    note: NotRequired[Annotated[str, Field(default="")]]


class _QueryFields(ResponseModel):
    kind: NotRequired[Annotated[Literal["query"], Field(default="query")]]
    name: str
    sql: str
    title: NotRequired[Annotated[str, Field(default="")]]
    description: NotRequired[Annotated[str, Field(default="")]]
    namespace: NotRequired[Annotated[str, Field(default="default")]]
    chart: NotRequired[QueryChart | None]
    columns: NotRequired[Annotated[list[QueryColumn], Field(default=[])]]


class QueryRequest(_QueryFields):
    """An SQL query to save."""

    parameters: NotRequired[Annotated[list[QueryParameterRequest], Field(default=[])]]


class Query(_QueryFields):
    """A saved SQL query. `version` counts edits from 1, and is 0 for built-in queries."""

    parameters: NotRequired[Annotated[list[QueryParameter], Field(default=[])]]
    owner: str
    version: int
    updated_at: str | None
    updated_by: str
    built_in: bool


class Queries(ResponseModel):
    """A list of saved queries, with user-defined queries before the built-in ones."""

    queries: list[Query]
    total: int


class QueryRun(ApiModel):
    """Options for running a saved query. `limit` has the same default as for ad hoc SQL."""

    limit: int | None = None
    parameters: dict[str, Any] = Field({})
    id: str = ""
    explain: bool = False
    analyze: bool = False


class QueryDeleted(ResponseModel):
    """Confirmation that a saved query was deleted."""

    name: str
    deleted: bool
