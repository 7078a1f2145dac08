"""API models for work and repairs."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from engine.core import limits

OutcomeName = Literal["open", "succeeded", "failed", "missed", "skipped"]
RepairState = Literal["planned", "running", "succeeded", "failed", "cancelled"]
Which = Literal["outstanding", "incomplete", "all"]


class WorkIdentity(ResponseModel):
    """Names a piece of work."""

    work: str
    job_id: str
    job: str
    """The job as namespace/name; empty if it was deleted."""
    scheduled_time: str
    date: str
    """The first day of the period that the job `covers`, or else the date of `scheduled_time` in
    its time zone. Commands get it as `CHRONOS_DATE`."""
    timezone: str


class Work(WorkIdentity):
    """A fire time, manual start or event, with its outcome after all repeats."""

    kind: Literal["fire_time", "request", "step"]
    fire_time: str
    """The original time, which differs from `scheduled_time` if a calendar or trial moved it."""
    fires: int
    """1, or the fire times that remain of a long range that ends at `last_fire_time`."""
    last_fire_time: str | None
    outcome: OutcomeName
    execution_id: str
    """The run that decided the outcome, or that is open."""
    is_repeated: bool
    is_out_of_date: bool
    """Whether the work succeeded, but is marked wrong, lost a file or used a replaced result."""
    reason: str
    completed_at: str | None


class WorkList(ResponseModel):
    """Pieces of work, newest first."""

    work: list[Work]
    more: bool
    unchecked_jobs: list[str]
    """Jobs whose chain has too much work between its repeats to find what is out of date."""


class WorkSelection(ApiModel):
    """A job's work on one day, or at one time."""

    job: str
    at: str
    """The work's `date`, or its `scheduled_time`."""
    through: str = ""
    """The last date or time, if the selection is longer."""


class RepairRequest(ApiModel):
    """The work to repair: that of some jobs in a period, or a selection."""

    jobs: list[str] = Field([])
    """Jobs, by ID or name."""
    tags: list[str] = Field([])
    """Also the jobs with all of these tags."""
    namespace: str = ""
    """Limits the tags. Alone, it selects all of its jobs."""
    since: str = "7d"
    """A duration before now, a time, or the `date` of the first work."""
    until: str = ""
    """The exclusive end, in the same forms. Default: now."""
    selection: list[WorkSelection] = Field([])
    """Used instead of jobs and a period."""
    incidents: list[str] = Field([])
    """Instead, the work that these incidents cost."""
    which: Which = "outstanding"
    """`outstanding` is failed, missed and out-of-date work. `incomplete` adds the fire times that
    were skipped or never scheduled, and `all` also runs successful ones again."""
    downstream: bool = False
    """Includes the work that depends on this work."""
    needs_work: bool = False
    """Refuses a `selection` without any work, and names a date that has some."""
    exclude: list[str] = Field([])
    """Jobs whose work is left as it is, by ID or name."""
    from_steps: list[str] = Field([])
    """Workflows repeat these steps and those after them, and reuse the others."""
    mark_done: bool = False
    """Records the work as done instead of running it."""
    mark_wrong: bool = False
    """Records successful work as wrong, which makes it and its dependents out of date."""
    force: bool = False
    """Includes work that may already have had its effect."""
    parallel: int = Field(10, ge=1, le=100)
    """The most jobs that run at once."""
    overlap: bool = False
    """Lets a job start its next day while its dependents still work on the previous one."""
    newest_first: bool = False
    per_minute: int = Field(0, ge=0, le=60_000)
    """The most runs that start in a minute. 0 means no limit."""
    note: str = Field("", max_length=limits.NOTE.maximum)
    """Needed with `mark_done` and `mark_wrong`."""
    plan: str = ""
    """From a preview. The request is refused if it would now do other work."""


class RepairItem(WorkIdentity):
    """One piece of work in a repair."""

    action: Literal["run", "rerun", "resume", "run_again", "mark_done", "mark_wrong"]
    state: Literal["waiting", "running", "succeeded", "failed", "blocked", "cancelled"]
    execution_id: str
    reason: str
    inputs: dict[str, Any]
    """For the first 200 items of a preview, the inputs that the run will get."""
    may_ignore_date: bool
    """In a preview, set for an earlier day of a job that shows no sign of using its date."""
    is_out_of_date: bool
    """In a preview, set for a success that runs again because it is out of date."""


class LeftOutWork(WorkIdentity):
    """Selected work that a repair does not include."""

    code: Literal["open", "blocked", "needs_force", "cannot_run"]
    reason: str


class RepairSummary(ResponseModel):
    """A repair, which does work in the order of its dependencies."""

    id: str
    """Empty for a preview, and if there was nothing to repair."""
    state: RepairState
    total: int
    counts: dict[str, int]
    """The number of items in each state."""
    jobs: list[str]
    note: str
    by: str
    started_at: str | None
    ended_at: str | None


class RepairDetail(RepairSummary):
    """A repair with its items, in order."""

    items: list[RepairItem]
    takes_turns: bool
    """Whether each chain finishes one day before it starts the next."""
    left_out: list[LeftOutWork]
    """Like `plan`, it is only filled in the response to a start or a preview."""
    plan: str
    """Identifies the planned work. Send it with the request that confirms a preview."""


class RepairList(ResponseModel):
    """Repairs, newest first."""

    repairs: list[RepairSummary]
    total: int
