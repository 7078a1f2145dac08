"""API models for runs (executions), their attempts and recorded steps."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from app.features.executions.rerun_schemas import ChangeDocument, FieldChanged, ReplayLink
from engine.model.jobs.part_fields import CodeReference

Status = Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]


class CalledRequest(ResponseModel):
    """The request that a run sent to its target, with secrets redacted."""

    url: str
    method: str
    headers: NotRequired[Annotated[dict[str, str], Field(default={})]]
    body: NotRequired[Annotated[str, Field(default="")]]
    options: NotRequired[dict[str, Any] | None]
    """Additional options of the request, for protocols other than HTTP."""


class Step(ResponseModel):
    """One recorded step of an attempt, such as connecting or receiving the response."""

    kind: str
    at: str
    offset_ms: float
    detail: dict[str, Any]


class Injected(ResponseModel):
    """The effect of a chaos experiment on a run or attempt. Targets cannot set this."""

    experiment: str
    """The chaos experiment, as namespace/name."""
    effect: Literal["failure", "delay"]
    """`failure` if the run or attempt failed only because of the chaos experiment. `delay` if the
    experiment changed its duration but not its outcome.
    """


class AttemptDetail(ResponseModel):
    """One attempt of a run, with its outcome and recorded steps."""

    attempt: int
    node_id: str
    started_at: str | None
    completed_at: str | None
    outcome: str
    status_code: int | None
    error: str
    response: str
    steps: list[Step]
    injected: NotRequired[Injected | None]
    log_bytes: NotRequired[int]
    """The size of the attempt's log. 0 if it has none."""
    log_missing_bytes: NotRequired[int]
    """How much of the output could not be stored, because of a limit or a full disk."""
    cause_line_number: NotRequired[int | None]
    """The line of the log that explains a failure, from 1."""
    outputs: NotRequired[dict[str, str]]
    """The values that the attempt reported, by name."""


class RunInputs(ApiModel):
    """Input values for a run."""

    inputs: dict[str, Any] = Field({})
    """Input values by name. The job refers to them as `${{ inputs.NAME }}`."""


class Execution(ResponseModel):
    """One run of a job at one fire time; `duration` is in nanoseconds."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    timezone: NotRequired[Annotated[str, Field(default="")]]
    """The job's time zone at the time of the run. Empty for imported runs."""
    job_version: NotRequired[Annotated[int, Field(default=0)]]
    """The job version that was run. 0 for imported runs."""
    scheduled_time: str
    scheduled_until: NotRequired[str | None]
    """Last fire time covered, if this record represents a range of skipped fire times."""
    date: NotRequired[str]
    """The date of the run's work. Only lists of runs have it, and only for jobs with `covers`."""
    last_date: NotRequired[str]
    """The date of the work of `scheduled_until`, if the record has that and `date`."""
    fires: NotRequired[Annotated[int, Field(default=1)]]
    """Number of fire times that this record represents."""
    lateness_ms: NotRequired[float | None]
    started_at: str | None
    completed_at: str | None
    status: Status
    reason: str
    reason_code: NotRequired[str]
    """Why the run waits, or was skipped or cancelled, as a fixed word such as `pause`. The record
    of a mark as wrong has `marked_wrong`."""
    outcome: NotRequired[Literal["open", "succeeded", "failed", "missed", "skipped"]]
    """`skipped` follows from a user's decision. `missed` work did not run for another reason."""
    attempts: int
    status_code: int
    response: str
    error: str
    duration: int
    node_id: str
    trigger: Literal["schedule", "manual", "replay", "event", "workflow", "backfill"]
    request: CalledRequest | None
    replay_of: str
    change: NotRequired[ChangeDocument | None]
    """The changes to the request, if this run is a modified replay."""
    replay_count: int
    injected: NotRequired[Injected | None]
    cause: NotRequired[str]
    """Why the run failed, with what varies masked, so that equal failures have equal causes."""
    cause_line: NotRequired[str]
    """The original text of the cause, such as a line of the log."""
    cpu_ms: NotRequired[float | None]
    peak_memory_bytes: NotRequired[int | None]
    warnings: NotRequired[list[str]]
    """The warnings of the last attempt. They do not change the run's status."""


class CancelledExecution(Execution):
    """A cancelled run, with its attempts if they are already in the history."""

    attempts_detail: NotRequired[Annotated[list[AttemptDetail], Field(default=[])]]
    metrics: NotRequired[dict[str, float]]


class StepOf(ResponseModel):
    """The workflow run and step that a run belongs to."""

    run_id: str
    step: str
    index: NotRequired[int]
    """The position of the run's entry, if the step fans out."""


class Progress(ResponseModel):
    """The progress of a run, as last reported by its target."""

    done: float
    total: float
    share: float
    """Fraction of the run's work that is done, from 0 to 1."""
    note: str
    ends_at: str | None
    """Estimated end time, based on the run's progress so far and the job's typical duration."""


class RunContext(ResponseModel):
    """The values that a run shares with its repeats, and the requester of this repeat."""

    cause: str
    """The trigger of the first run."""
    initiator: str
    """The user or API key that started the first run. Empty for a schedule."""
    inputs: dict[str, Any]
    """The input values, with secrets redacted."""
    events: list[str]
    """The IDs of the events that started the first run."""
    first_run: str
    """The run that this run repeats, directly or through other repeats."""
    requested_by: str
    """The user or API key that asked for this repeat."""


class MarkDoneRequest(ApiModel):
    """A declaration that the work of an unsuccessful run is done."""

    note: str = Field(max_length=500, pattern=r"\S")
    """Why the run is done. The audit log records it."""


class ExecutionDetail(Execution):
    """A run with its attempts and their recorded steps."""

    attempts_detail: list[AttemptDetail]
    metrics: NotRequired[dict[str, float]]
    """The numbers that the last attempt of a finished run reported, by name."""
    context: NotRequired[RunContext | None]
    code: NotRequired[CodeReference]
    """The code of the job's version that ran, if it has any."""
    attempts_missing: NotRequired[Annotated[str, Field(default="")]]
    """The reason why some of the run's attempts cannot be read, if any."""
    differences: NotRequired[Annotated[list[FieldChanged], Field(default=[])]]
    """For a modified replay, how its request differs from the original run's."""
    replays: NotRequired[Annotated[list[ReplayLink], Field(default=[])]]
    """Up to 50 replays of this run, oldest first."""
    trace_url: NotRequired[Annotated[str, Field(default="")]]
    """URL at which the run's trace can be viewed. Empty if it has no trace."""
    step_of: NotRequired[StepOf | None]
    """The workflow run that this run is a step of, if any."""
    progress: NotRequired[Progress | None]
    """Progress of the run, if it is still running and reports progress."""


class Executions(ResponseModel):
    """A page of runs, newest first."""

    executions: list[Execution]
    total: int
    next_cursor: str | None


class Replayed(ResponseModel):
    """The result of replaying a run. A dry run creates no new run."""

    replay_execution_id: str
    original_execution_id: str
    message: str
    differences: NotRequired[Annotated[list[FieldChanged], Field(default=[])]]
    request: NotRequired[CalledRequest | None]
    """For a dry run, the request that would be sent."""
