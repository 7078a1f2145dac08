"""MCP tools that search and list jobs, and preview their schedules."""

from __future__ import annotations

from typing import Annotated, Literal

from pydantic import Field

from app.cli.documents import job_ref
from app.client.api import ApiClient
from app.features.mcp.answers import Json
from app.features.mcp.tool import Part, tool

Ref = Annotated[str, Field(description="The job, by ID or as namespace/name.")]
Limit = Annotated[int, Field(ge=1, le=100, description="Maximum number of results to return.")]
Cursor = Annotated[str, Field(description="The `next_cursor` of the previous page.")]


class Hit(Part):
    """One search result."""

    kind: str
    title: str
    detail: str = ""
    params: dict[str, str] = Field(
        {}, description="Parameters of the result, including its `id` if it has one."
    )


class Hits(Part):
    """Search results, best match first."""

    results: list[Hit]


@tool("job:read")
def search(
    client: ApiClient,
    words: Annotated[str, Field(description="Search terms, such as: failing backups.")],
    limit: Annotated[int, Field(ge=1, le=50)] = 10,
) -> Hits:
    """Search jobs, runs, anomalies and templates by keywords.

    Start here if the user does not give the exact name of a job.
    """
    results = client.search(q=words, limit=50)["results"]
    # Pages and actions only make sense in the web console.
    matches = [result for result in results if result["kind"] not in ("page", "action")]
    return Hits.model_validate({"results": matches[:limit]})


class JobRow(Part):
    """A summary of a job, as shown in a list."""

    id: str
    namespace: str
    name: str
    description: str = ""
    enabled: bool
    schedule: str
    timezone: str
    next_run: str | None = None
    last_run: str | None = None
    last_status: str | None = None
    health: str | None = None
    paused: Json | None = None
    tags: dict[str, str] = Field({})


class JobPage(Part):
    """A page of jobs."""

    jobs: list[JobRow]
    total: int
    next_cursor: str | None = None


@tool("job:read")
def list_jobs(
    client: ApiClient,
    text: Annotated[
        str, Field(description="Text to find in the job's name, description, URL or tags.")
    ] = "",
    namespace: str = "",
    tag: Annotated[
        str, Field(description="Only jobs with this tag, given as key:value or key.")
    ] = "",
    state: Literal["any", "enabled", "disabled", "failing"] = "any",
    sort: Annotated[
        Literal["name", "next_run", "-last_run", "-created_at"],
        Field(description="Sort order. With next_run, the job that runs soonest comes first."),
    ] = "name",
    limit: Limit = 20,
    cursor: Cursor = "",
) -> JobPage:
    """List jobs, each with its health, its next fire time and the status of its latest run.

    Times are in UTC.
    """
    params = {
        "q": text or None,
        "namespace": namespace or None,
        "tag": tag or None,
        "enabled": {"enabled": True, "disabled": False}.get(state),
        "failing": state == "failing" or None,
        "sort": sort,
        "limit": limit,
        "cursor": cursor or None,
    }
    page = client.request("GET", "/api/v1/jobs", params)
    return JobPage.model_validate(page)


class Fire(Part):
    """An upcoming fire time of a job."""

    utc: str
    local: str = Field(description="The fire time in the job's time zone.")
    held: str = Field(
        "", description="What will prevent the job from running at this time, if anything."
    )


class Timing(Part):
    """A schedule described in words, with its next fire times."""

    words: str
    timezone: str
    next: list[Fire]
    clock_change: Json | None = Field(
        None, description="The effect of the next daylight saving time change."
    )
    enabled: bool = True


Count = Annotated[int, Field(ge=1, le=50, description="Number of fire times to return.")]


@tool("job:read")
def next_runs(client: ApiClient, job: Ref, count: Count = 5) -> Timing:
    """Show a job's next fire times, and any pauses or clock changes that affect them.

    For the next runs of all jobs, use list_jobs sorted by next_run.
    """
    return Timing.model_validate(client.jobs.next_fires(job_ref(job), count=count))


@tool()
def preview_schedule(
    client: ApiClient,
    schedule: Annotated[
        str, Field(description="The schedule, such as `0 3 * * 1-5`, `@daily` or `@every 90s`.")
    ],
    timezone: Annotated[
        str, Field(description="Time zone of the schedule, such as Europe/Berlin.")
    ] = "UTC",
    count: Count = 5,
) -> Timing:
    """Describe a schedule and list its fire times, without needing a job.

    Use this to check a schedule before saving it.
    """
    preview = client.preview_schedule(schedule=schedule, timezone=timezone or None, count=count)
    return Timing.model_validate(preview)
