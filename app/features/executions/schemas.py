"""API models for runs (executions), their attempts and recorded steps."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.envelope import Shape
from app.features.executions.rerun_schemas import ChangeDocument, FieldChanged, ReplayLink

Status = Literal["pending", "running", "success", "failed", "skipped", "cancelled", "unknown"]


class CalledRequest(Shape):
    """The request that a run sent to its target, with secrets redacted."""

    url: str
    method: str
    headers: dict[str, str] = Field({})
    body: str = ""
    options: dict[str, Any] | None = Field(
        None, description="Additional options of the request, for protocols other than HTTP."
    )


class Step(Shape):
    """One recorded step of an attempt, such as connecting or receiving the response."""

    kind: str
    at: str
    offset_ms: float
    detail: dict[str, Any]


class Injected(Shape):
    """The effect of a chaos experiment on a run or attempt. Targets cannot set this."""

    experiment: str = Field(description="The experiment, as namespace/name.")
    effect: Literal["failure", "delay"] = Field(
        description=(
            "`failure` if it failed only because of the experiment. `delay` if the "
            "experiment changed its duration but not its outcome."
        )
    )


class AttemptDetail(Shape):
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
    injected: Injected | None = None


class RunInputs(Shape):
    """Input values for a run."""

    inputs: dict[str, Any] = Field(
        {}, description="Input values by name. The job refers to them as `${{ inputs.NAME }}`."
    )


class Execution(Shape):
    """One run of a job at one fire time; `duration` is in nanoseconds."""

    id: str
    job_id: str
    job_name: str
    namespace: str
    timezone: str = Field(
        "", description="The job's time zone at the time of the run. Empty for imported runs."
    )
    job_version: int = Field(0, description="The job version that was run. 0 for imported runs.")
    scheduled_time: str
    scheduled_until: str | None = Field(
        None,
        description=(
            "Last fire time covered, if this record represents a range of skipped fire times."
        ),
    )
    fires: int = Field(1, description="Number of fire times that this record represents.")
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
    change: ChangeDocument | None = Field(
        None, description="The changes to the request, if this run is a modified replay."
    )
    replay_count: int
    injected: Injected | None = None


class CancelledExecution(Execution):
    """A cancelled run, with its attempts if they are already in the history."""

    attempts_detail: list[AttemptDetail] = Field([])


class StepOf(Shape):
    """The workflow run and step that a run belongs to."""

    run_id: str
    step: str


class Progress(Shape):
    """The progress of a run, as last reported by its target."""

    done: float
    total: float
    share: float = Field(description="0 to 1")
    note: str
    ends_at: str | None = Field(
        description=(
            "Estimated end time, based on the run's progress so far and the job's typical duration."
        )
    )


class ExecutionDetail(Execution):
    """A run with its attempts and their recorded steps."""

    attempts_detail: list[AttemptDetail]
    attempts_missing: str = Field(
        "", description="The reason why some of the run's attempts cannot be read, if any."
    )
    differences: list[FieldChanged] = Field(
        [], description="For a modified replay, how its request differs from the original run's."
    )
    replays: list[ReplayLink] = Field([], description="Up to 50 replays of this run, oldest first.")
    trace_url: str = Field(
        "", description="URL at which the run's trace can be viewed. Empty if it has no trace."
    )
    step_of: StepOf | None = Field(
        None, description="The workflow run that this run is a step of, if any."
    )
    progress: Progress | None = Field(
        None, description="Progress of the run, if it is still running and reports progress."
    )


class Output(Shape):
    """Live output of a running command, available on the node that runs it."""

    attempt: int = Field(
        description=(
            "The attempt that wrote this output. 0 if this node has no output for the run."
        )
    )
    text: str
    next: str = Field(description="Cursor to send as `after` to get the output that follows.")
    missed: bool = Field(description="Whether some earlier output has already been discarded.")
    status: Status
    node_id: str = Field(
        description="The node that runs or ran the command. Request the output from that node."
    )


class Executions(Shape):
    """A page of runs, newest first."""

    executions: list[Execution]
    total: int
    next_cursor: str | None


class Replayed(Shape):
    """The result of replaying a run. A dry run creates no new run."""

    replay_execution_id: str
    original_execution_id: str
    message: str
    differences: list[FieldChanged] = Field([])
    request: CalledRequest | None = Field(
        None, description="For a dry run, the request that would be sent."
    )
