"""MCP tools that inspect and explain runs, list anomalies, and query the history."""

from __future__ import annotations

from typing import Annotated, Any, Literal

from pydantic import AfterValidator, Field

from app.cli.documents import job_ref
from app.cli.times import as_rfc3339
from app.client.api import ApiClient
from app.features.mcp.answers import Json
from app.features.mcp.tool import Part, tool
from app.features.mcp.tools.jobs import Cursor, Limit, Ref
from engine.core.errors import InvalidDocument, Problem
from engine.model.validation.hints import one_of

Moment = Annotated[
    str,
    AfterValidator(as_rfc3339),
    Field(description="A time with a UTC offset, such as 2026-12-24T03:00:00+01:00."),
]
AnyJob = Annotated[
    str, Field(description="Only results for this job, given by ID or as namespace/name.")
]


class Run(Part):
    """A summary of a run, as shown in a list."""

    id: str
    namespace: str
    job_name: str
    scheduled_time: str
    started_at: str | None = None
    completed_at: str | None = None
    status: str
    reason: str = ""
    error: str = ""
    cause_line: str = Field("", description="The line that explains a failure.")
    warnings: list[str] = Field([])
    attempts: int
    status_code: int = 0
    trigger: str = ""


class RunPage(Part):
    """A page of runs."""

    executions: list[Run]
    total: int
    next_cursor: str | None = None


@tool("execution:read")
def list_runs(
    client: ApiClient,
    job: AnyJob = "",
    status: Annotated[
        str,
        Field(
            description=(
                "Only runs with these statuses, separated by commas: pending, running, "
                "success, failed, skipped, cancelled, unknown."
            )
        ),
    ] = "",
    since: Moment = "",
    until: Moment = "",
    text: Annotated[
        str, Field(description="Text to find in the job's name, or in the run's error or cause.")
    ] = "",
    limit: Limit = 20,
    cursor: Cursor = "",
) -> RunPage:
    """List runs with their times, statuses and causes, newest first."""
    params = {
        "job_id": job_ref(job) if job else None,
        "status": status or None,
        "since": since or None,
        "until": until or None,
        "q": text or None,
        "limit": limit,
        "cursor": cursor or None,
    }
    page = client.request("GET", "/api/v1/executions", params)
    return RunPage.model_validate(page)


class RunDetail(Run):
    """The full details of a run."""

    timezone: str = ""
    lateness_ms: float | None = None
    node_id: str = ""
    response: str = Field("", description="The target's response, or the command's output.")
    request: Json | None = None
    metrics: dict[str, float] = Field({})
    attempts_detail: list[Json] = Field([])
    progress: Json | None = None


@tool("execution:read")
def get_run(
    client: ApiClient,
    run: Annotated[str, Field(description="ID of the run, which starts with exe_.")],
) -> RunDetail:
    """Show one run with its attempts, their recorded steps, and its response or output."""
    return RunDetail.model_validate(client.executions.read(run))


class Fact(Part):
    """A recorded event that helps explain why a job did or did not run."""

    at: str
    summary: str


class Reason(Part):
    """An explanation of why a job did or did not run at a given time."""

    at: str
    verdict: str
    summary: str
    execution_id: str = ""
    facts: list[Fact]
    before: str | None = Field(None, description="The job's last fire time before that time.")
    after: str | None = Field(None, description="The job's first fire time after that time.")


@tool("job:read")
def explain_run(client: ApiClient, job: Ref, at: Moment = "") -> Reason:
    """Explain why a job did or did not run at a given time, or whether it will.

    The explanation is based on recorded events. The time defaults to the job's latest fire time.
    """
    return Reason.model_validate(client.jobs.explain(job_ref(job), at=at or None))


class FindingRow(Part):
    """An anomaly detected in a job's runs."""

    id: str
    namespace: str
    job_name: str
    title: str
    explanation: str
    state: str
    first_at: str
    last_at: str
    runs: int
    evidence: str = ""
    execution_id: str = ""
    note: str = ""


class FindingPage(Part):
    """A page of anomalies."""

    findings: list[FindingRow]
    total: int
    next_cursor: str | None = None


@tool("execution:read")
def list_findings(
    client: ApiClient,
    state: Literal["open", "acknowledged", "muted", "resolved"] = "open",
    job: AnyJob = "",
    limit: Limit = 20,
    cursor: Cursor = "",
) -> FindingPage:
    """List anomalies in jobs' runs, such as slowdowns, more failures or unusual timing."""
    params = {
        "state": state,
        "job_id": job_ref(job) if job else None,
        "limit": limit,
        "cursor": cursor or None,
    }
    page = client.request("GET", "/api/v1/findings", params)
    return FindingPage.model_validate(page)


class Rows(Part):
    """The result of an SQL query."""

    columns: list[dict[str, str]]
    rows: list[list[Any]]
    truncated: bool = Field(description="Whether the query has more rows than the limit allows.")
    as_of: str | None = None


@tool("execution:read")
def query_history(
    client: ApiClient,
    sql: Annotated[str, Field(description="One SELECT, in the dialect of DuckDB.")],
    limit: Annotated[
        int, Field(ge=1, le=500, description="Maximum number of rows to return.")
    ] = 50,
) -> Rows:
    """Query the run history with read-only SQL, for counts, averages and comparisons.

    Call describe_tables first. Aggregate in the query instead of fetching many rows.
    """
    return Rows.model_validate(client.sql.run({"sql": sql, "limit": limit}))


class Table(Part):
    """A history table with its columns."""

    name: str
    description: str = ""
    columns: list[str]


class Tables(Part):
    """The tables that SQL queries can read."""

    tables: list[Table]


@tool("execution:read")
def describe_tables(
    client: ApiClient,
    table: Annotated[
        str, Field(description="Return only this table, with a description of each column.")
    ] = "",
) -> Tables:
    """List the tables and columns that query_history can read."""
    schema = client.sql.describe_tables()["tables"]
    if table and table not in (names := [entry["name"] for entry in schema]):
        raise InvalidDocument(
            [Problem("table", f"there is no table {table}", one_of(table, names))]
        )
    tables = []
    for entry in schema:
        if table in ("", entry["name"]):
            columns = [_column(column, bool(table)) for column in entry["columns"]]
            tables.append(Table.model_validate({**entry, "columns": columns}))
    return Tables(tables=tables)


def _column(column: Json, is_whole: bool) -> str:
    """Format a column as its name and type, optionally with its description."""
    meaning = f": {column['description']}" if is_whole else ""
    return f"{column['name']} {column['type']}{meaning}"
