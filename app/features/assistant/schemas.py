"""API models for the assistant, which turns natural language into job drafts and plans."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import BaseModel, ConfigDict, Field

from app.api.envelope import Detail, ResponseModel, Violation
from app.features.jobs.apply_schemas import PlannedCost
from app.features.jobs.schemas import EditEffect, Preview
from engine.model.validation.document_model import (
    DocumentModel,
)
from engine.model.validation.field_types import (
    BLANK_IS_DEFAULT,
    Text,
    whole_number,
)

_Zone = Annotated[Text, BLANK_IS_DEFAULT]


class _Request(DocumentModel):
    model_config = ConfigDict(extra="ignore")  # as the original's API does


class Sentence(_Request):
    """A natural-language request, such as "call https://example.com/run daily at 9am"."""

    REQUIRED = ("input",)

    input: Text = ""
    timezone: _Zone = "UTC"
    """Time zone to use if the sentence does not specify one."""
    namespace: Annotated[Text, BLANK_IS_DEFAULT] = "default"
    """Namespace to use if the sentence does not specify one."""


class Schedule(_Request):
    """A schedule expression and its time zone, as written in a job."""

    REQUIRED = ("schedule",)

    schedule: Text = ""
    timezone: _Zone = "UTC"


class WorkToSchedule(_Request):
    """A natural-language description of a task that needs a schedule."""

    REQUIRED = ("description",)

    description: Text = ""
    """What the job does, such as: nightly backup of the orders database."""
    timezone: _Zone = "UTC"


class Question(_Request):
    """A natural-language question about the run history."""

    REQUIRED = ("input",)

    input: Text = ""
    """The question, such as: which jobs failed last night?"""
    timezone: _Zone = "UTC"
    """Time zone in which to interpret the times in the question."""


class Trouble(_Request):
    """A failure to diagnose, given as a job or just as an error."""

    job_id: Text = ""
    """The failing job, by ID or as namespace/name."""
    error_type: Text = ""
    error_message: Text = ""
    status_code: Annotated[int, whole_number(0, 999)] = 0


class Problem(_Request):
    """A failure to diagnose, described in natural language."""

    REQUIRED = ("problem",)

    problem: Text = ""
    """Description of the failure, such as: orders-backup fails with 503."""
    context: Any = None
    """Additional details about the failure, such as log lines."""
    namespace: Text = ""
    """Namespace of a job that is named alone."""


class JobFieldChange(ResponseModel):
    """A job field that a plan would change. Secrets are redacted."""

    field: str
    before: Any
    after: Any


class JobPlan(ResponseModel):
    """A preview of what creating or updating a job would do.

    To accept the plan, send `document` to `POST /api/v1/jobs`. For an update, send it to
    `PATCH /api/v1/jobs/{job_id}` with `version` in the `If-Match` header.
    """

    action: Literal["create", "update", "none"]
    job: str
    """The job, as namespace/name."""
    job_id: str | None
    version: int | None
    """Current version of the job that would be updated."""
    document: dict[str, Any]
    allowed: bool
    against: list[Detail]
    """Reasons why the change would be refused."""
    violations: list[Violation]
    """Policy rules that forbid the change."""
    warnings: list[Violation]
    """Policy rules that warn about the change but allow it."""
    differences: list[JobFieldChange]
    preview: Preview | None
    """When the job would run. Null if the change would be refused."""
    effect: EditEffect | None
    """How an update would change the job's fire times in the next day."""
    cost: PlannedCost | None
    """How an update would change the cost of the job's runs."""


class ToPlan(BaseModel):
    """A job document to plan. If `job` is set, it holds only the fields to change."""

    document: dict[str, Any]
    job: str = Field("", description="The existing job to update, by ID or as namespace/name.")


class PartialSchedule(ResponseModel):
    """The schedule in a sentence that was understood only in part.

    The unused words may change its meaning, so show them to the user together with the schedule.
    """

    schedule: str | None
    """The schedule that the other words describe, if any."""
    timezone: str
    unused: list[str]
    """The parts of the sentence that were not used."""


class Parsed(ResponseModel):
    """The job that a natural-language sentence describes.

    Nothing is saved. The caller can apply `plan` to make the change.
    """

    about: Literal["job", "past", "failure"]
    """What the sentence is about. Send questions about the past to /assistant/query, and questions
    about why a job fails to /assistant/suggest-fix.
    """
    provider: str
    """What parsed the sentence: `grammar`, or the name of a language model."""
    confidence: float
    """1 if every word of the sentence was understood, 0.5 if a language model interpreted it and
    the result needs review, otherwise 0.
    """
    schedule: str | None
    """The job's schedule. Null if `message` has a question."""
    timezone: str
    draft: dict[str, Any]
    """A job document with the fields that the sentence specifies."""
    missing: list[str]
    """Required parts of the job that the sentence leaves out: name, schedule or target."""
    message: str
    """What is unclear in the sentence. Empty if nothing is."""
    choices: list[str]
    """Phrases that resolve the ambiguity when appended to the input."""
    preview: Preview | None
    """When the described job would run."""
    plan: JobPlan | None
    """The plan for saving the job, if the sentence describes it completely."""
    notes: NotRequired[list[str]]
    """How ambiguous words were read, how requests for alerts are met, and what could not be checked
    in a language model's result.
    """
    partial: NotRequired[PartialSchedule | None]
    """Set if the description of a new job has unknown words. `schedule` and `plan` are
    then null.
    """


class ParseResult(ResponseModel):
    """A short summary of a parsed natural-language job description."""

    schedule: str
    name: str
    timezone: str
    confidence: float
    suggestions: list[str]
    parsed: dict[str, str]


class Repair(ResponseModel):
    """A suggested fix for a failing job, which would help in `seen` out of `of` failures."""

    title: str
    description: str
    priority: Literal["high", "medium", "low"]
    category: str
    seen: int
    of: int
    change: dict[str, Any] | None
    """A JSON merge patch that applies the fix to the job."""
    rollback_to: int | None
    """The job version to roll back to."""


class LatestFailure(ResponseModel):
    """A job's most recent failed run."""

    execution_id: str
    error: str
    cause_line: NotRequired[str]
    """The line that explains the failure, such as a line of the log."""
    status_code: int
    ended_at: str


class LaterSuccesses(ResponseModel):
    """The successful runs of a job since its latest failure."""

    count: int
    execution_id: str
    """The latest of these runs."""
    ended_at: str
    """When that run ended."""


class FailureGroup(ResponseModel):
    """The recent failures of a job that have the same cause and status code."""

    error: str
    cause_line: NotRequired[str]
    """The line that explains the failure, such as a line of the log."""
    status_code: int
    count: int
    execution_id: str
    """The latest run that failed in this way."""
    has_rule: bool
    """Whether a troubleshooting rule recognizes this error."""


class Repairs(ResponseModel):
    """Suggested fixes for a failing job, most helpful first.

    They are based on the job's failures in the last `days` days.
    """

    job_id: str | None
    job: str
    failures: int
    days: int
    latest: LatestFailure | None
    succeeded_since: NotRequired[LaterSuccesses | None]
    """The runs that have succeeded since the latest failure, if any."""
    errors: NotRequired[list[FailureGroup]]
    """Up to five distinct errors of those failures, most recent first."""
    level_shift: NotRequired[str]
    """The latest lasting change in the job's durations, if any."""
    suggestions: list[Repair]
    similar_jobs: NotRequired[list[str]]
    """If a description identifies no job, the jobs that it may mean."""


class ExplainedSchedule(ResponseModel):
    """A schedule with a plain-language explanation."""

    schedule: str
    explanation: str
    preview: Preview


class CheckedSchedule(ResponseModel):
    """The result of validating a schedule.

    `explanation` describes the schedule if it is valid, and the error if it is not.
    """

    schedule: str
    valid: bool
    explanation: str
    preview: Preview | None


class Suggestion(ResponseModel):
    """A suggested schedule.

    `starts` counts the runs of other jobs that started in the same minutes in the last `days` days.
    """

    description: str
    schedule: str
    use_case: str
    starts: int


class Suggested(ResponseModel):
    """Suggested schedules for a type of task, with the most common one first."""

    kind: str
    timezone: str
    days: int
    fullest_minute: int
    """Number of run starts in the busiest minute of the day."""
    suggestions: list[Suggestion]


class Statement(ResponseModel):
    """SQL generated for a natural-language question.

    The SQL has not been run, so the user can review and edit it first.
    """

    provider: str
    """Source of the SQL: `grammar`, `saved`, or the name of a language model."""
    sql: str
    reading: str
    """How the question was understood, as an English sentence. Empty if there is no SQL, or if a
    language model wrote it.
    """
    query: str
    """Name of the saved query that the SQL comes from. Empty if there is none."""
    message: str
    """What is unclear in the question. Empty if nothing is."""
    choices: list[str]
    """Phrases that resolve the ambiguity when substituted for the unclear words."""
