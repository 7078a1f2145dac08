"""Executions, attempts and steps."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.schemas.changes import ChangeDocument, FieldChanged, ReplayLink
from app.api.schemas.envelope import Shape

Status = Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]


class CalledRequest(Shape):
    """The request that an execution made, secrets hidden."""

    url: str
    method: str
    headers: dict[str, str] = Field({})
    body: str = ""
    options: dict[str, Any] | None = Field(
        None, description="What else another protocol than HTTP was told."
    )


class Step(Shape):
    """A recorded moment of an attempt."""

    kind: str
    at: str
    offset_ms: float
    detail: dict[str, Any]


class Injected(Shape):
    """What a chaos experiment did to a run or an attempt. A target cannot set this."""

    experiment: str = Field(description="As namespace/name.")
    effect: Literal["failure", "delay"] = Field(
        description="`failure` if only the experiment kept it from succeeding. `delay` if its "
        "outcome is its own, but its duration is not."
    )


class AttemptDetail(Shape):
    """One try of an execution."""

    attempt: int
    node_id: str
    started_at: str | None
    completed_at: str | None
    outcome: str
    status_code: int | None
    error: str
    response: str
    steps: list[Step]
    injected: Injected | None = None


class RunInputs(Shape):
    """What a run is given."""

    inputs: dict[str, Any] = Field({}, description="Taken as `${{ inputs.NAME }}`.")


class Execution(Shape):
    """One run of a job at one fire time; `duration` is in nanoseconds."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    timezone: str = Field("", description="Of the job as it ran; empty if imported.")
    job_version: int = Field(0, description="That was run; 0 if imported.")
    scheduled_time: str
    scheduled_until: str | None = Field(None, description="Last fire time of a skipped stretch.")
    fires: int = Field(1, description="How many fire times it stands for.")
    lateness_ms: float | None = None
    started_at: str | None
    completed_at: str | None
    status: Status
    reason: str
    attempts: int
    status_code: int
    response: str
    error: str
    duration: int
    node_id: str
    trigger: Literal["schedule", "manual", "replay", "event", "workflow", "backfill"]
    request: CalledRequest | None
    replay_of: str
    change: ChangeDocument | None = Field(None, description="Of a replay with a change.")
    replay_count: int
    injected: Injected | None = None


class CancelledExecution(Execution):
    """An execution that was ended, with its attempts where the history has them already."""

    attempts_detail: list[AttemptDetail] = Field([])


class StepOf(Shape):
    """The run of a workflow, and which of its steps."""

    run_id: str
    step: str


class Progress(Shape):
    """How far a run is, by its last report."""

    done: float
    total: float
    share: float = Field(description="0 to 1")
    note: str
    ends_at: str | None = Field(
        description="When it will probably end, by its pace and by how long the job usually takes."
    )


class ExecutionDetail(Execution):
    """An execution with its attempts and their steps."""

    attempts_detail: list[AttemptDetail]
    attempts_missing: str = Field("", description="Why some attempts cannot be read.")
    differences: list[FieldChanged] = Field([], description="Of a changed replay to its original.")
    replays: list[ReplayLink] = Field([], description="Its replays, oldest first, at most 50.")
    trace_url: str = Field("", description="Where its trace is seen; empty where it has none.")
    step_of: StepOf | None = Field(None, description="Of which run of a workflow it is a step.")
    progress: Progress | None = Field(None, description="Of an open run that reports it.")


class Output(Shape):
    """What a command has written while it runs, on the node that runs it."""

    attempt: int = Field(description="Which one wrote it; 0 where nothing is known here.")
    text: str
    next: str = Field(description="Send it as `after` to get what follows.")
    missed: bool = Field(description="Whether older text than this is gone.")
    status: Status
    node_id: str = Field(description="That runs it, or did: ask there.")


class Executions(Shape):
    """A page of executions, newest first."""

    executions: list[Execution]
    total: int
    next_cursor: str | None


class Replayed(Shape):
    """The new execution of an old one; of a dry run there is none."""

    replay_execution_id: str
    original_execution_id: str
    message: str
    differences: list[FieldChanged] = Field([])
    request: CalledRequest | None = Field(None, description="Of a dry run: what would be sent.")
