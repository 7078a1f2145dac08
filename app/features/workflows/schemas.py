"""API models for workflows, their runs and their steps."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel, with_fields_of
from app.features.executions.schemas import Status
from app.features.jobs.schemas import Job
from engine.model.jobs.fields import JobDocument
from engine.model.jobs.part_fields import DeclaredInput
from engine.model.targets.workflow import CLEANUP_TIMEOUT, OUTPUTS, Edge, Node

NodeStatus = Literal[
    "pending",
    "ready",
    "running",
    "waiting",
    "success",
    "reused",
    "failed",
    "skipped",
    "cancelled",
    "unknown",
]


@with_fields_of(JobDocument)
class WorkflowDocument(ResponseModel):
    """The user-editable fields of a workflow: its steps, their order, and job settings."""

    kind: NotRequired[Annotated[Literal["workflow"], Field(default="workflow")]]
    schedule: NotRequired[
        Annotated[
            str,
            Field(
                default="@manually",
                description=(
                    "Schedule of the workflow, in the same format as a job's. By default it "
                    "only runs manually."
                ),
            ),
        ]
    ]
    timeout: NotRequired[Annotated[str, Field(default="24h")]]
    """Timeout for the whole workflow run, including delays and approvals."""
    variables: NotRequired[Annotated[dict[str, Any], Field(default={})]]
    """Variables that are available to all steps."""
    nodes: dict[str, Node]
    edges: NotRequired[Annotated[list[Edge | str], Field(default=[])]]
    """The order of the steps. An edge can also be written as text, such as: extract -> load:
    failure
    """
    cleanup_timeout: NotRequired[Annotated[str, Field(default="", description=CLEANUP_TIMEOUT)]]
    outputs: NotRequired[Annotated[dict[str, Any], Field(default={}, description=OUTPUTS)]]
    source: NotRequired[Annotated[str, Field(default="")]]
    """The workflow's source text including comments, as saved by the editor."""


class Workflow(Job):
    """A workflow stored in the cluster."""

    kind: NotRequired[Annotated[Literal["workflow"], Field(default="workflow")]]
    inputs: dict[str, Any]
    """The inputs that were written as a map of default values."""
    declared_inputs: NotRequired[list[DeclaredInput]]
    """The inputs that were written as a list of declarations."""
    variables: dict[str, Any]
    nodes: dict[str, dict[str, Any]]
    edges: list[Edge]
    cleanup_timeout: NotRequired[Annotated[str, Field(default="", description=CLEANUP_TIMEOUT)]]
    outputs: NotRequired[Annotated[dict[str, Any], Field(default={}, description=OUTPUTS)]]
    source: str


class Workflows(ResponseModel):
    """A page of workflows."""

    workflows: list[Workflow]
    total: int


class Restart(ApiModel):
    """Options for resuming a finished workflow run."""

    from_: list[str] = Field([], alias="from")
    """The steps to resume from. Defaults to the steps that failed."""
    reuse: list[str] = Field([])
    """Steps to reuse although their definitions, values or the working folder have changed."""
    inputs: dict[str, Any] = Field({})
    """Inputs that override those of the earlier run."""
    force: bool = False
    """Resume even if the run was resumed before, or if an at_most_once step may already have taken
    effect."""


class ResumeStep(ResponseModel):
    """A workflow step in the preview of a resume."""

    step: str
    action: Literal["run", "continue", "reuse", "skip"]
    """`continue` is for a fan-out or sub-workflow that keeps the finished work which still fits."""
    reason: str


class ResumePreview(ResponseModel):
    """The preview of the resume of a workflow run."""

    steps: list[ResumeStep]
    """The steps in order, without compensations and steps that only connect edges."""
    risks: list[str]
    """The work that could be done twice. If there is any, the resume needs `force`."""


class StepAnswer(ApiModel):
    """An optional note that accompanies the approval or rejection of a workflow step."""

    note: str = ""


class StepSkip(ApiModel):
    """Why a workflow run continues without a step."""

    note: str = Field(min_length=1, max_length=500, pattern=r"\S")
    """The reason, for the audit log."""
    force: bool = False
    """Resume a finished run even if that may repeat work."""
    from_: list[str] = Field([], alias="from")
    """Further steps that the resume of a finished run repeats, with those after them."""
    reuse: list[str] = Field([])
    """Steps that it reuses although they or the working folder have changed."""


class StepDone(StepSkip):
    """Why a workflow step counts as done, and its result."""

    output: Any = None
    """The output that later steps read."""


class ItemCounts(ResponseModel):
    """The progress of a workflow step that runs once for each entry of a list."""

    total: int
    running: int
    succeeded: int
    failed: int
    reused: NotRequired[Annotated[int, Field(default=0)]]
    """Number of successful entries reused from an earlier run."""


class WorkerResult(ResponseModel):
    """The result on one worker of a workflow step that has `every_worker` set."""

    worker: str
    status: Status | Literal["reused"]
    execution_id: str
    error: str
    output: str
    """The last 1,000 characters of the output. The step's execution has the full log."""


class NodeState(ResponseModel):
    """The state of one step in a workflow run."""

    status: NodeStatus
    started_at: NotRequired[str | None]
    ended_at: NotRequired[str | None]
    due_at: NotRequired[str | None]
    """When a waiting step continues automatically."""
    execution_id: NotRequired[Annotated[str, Field(default="")]]
    attempts: NotRequired[Annotated[int, Field(default=0)]]
    output: NotRequired[Any]
    error: NotRequired[Annotated[str, Field(default="")]]
    answered_by: NotRequired[Annotated[str, Field(default="")]]
    note: NotRequired[Annotated[str, Field(default="")]]
    """Why a user marked the step as done or skipped it."""
    is_recovered: NotRequired[Annotated[bool, Field(default=False)]]
    """In a finished run, whether the step has failed and a fallback has made up for that."""
    items: NotRequired[ItemCounts | None]
    workers: NotRequired[Annotated[list[WorkerResult], Field(default=[])]]
    """Results per worker. Only set for a step with every_worker."""


class Resume(ResponseModel):
    """A workflow run that resumed or replayed another run."""

    id: str
    status: Status


class StepRun(ResponseModel):
    """The run of a workflow step, or of one entry of a fan-out."""

    step: str
    entry: int | None
    """The index in the list of a fan-out, from 0."""
    execution_id: str


class WorkflowRun(ResponseModel):
    """A run of a workflow. It is also available as an ordinary execution."""

    id: str
    workflow_id: str
    workflow_name: str
    namespace: str
    workflow_version: int
    status: Status
    trigger: str
    scheduled_time: str
    started_at: str | None
    ended_at: str | None
    error: str
    cause_line: NotRequired[str]
    """The line that explains a failure. It is that of the step that failed."""
    replay_of: str
    resumed_as: NotRequired[Annotated[list[Resume], Field(default=[])]]
    """The runs that resumed this one, oldest first. Omitted in lists of runs."""
    cleaning_up: NotRequired[Annotated[str, Field(default="")]]
    """Why an unfinished run is now running only its cleanup steps."""
    inputs: NotRequired[Annotated[dict[str, Any], Field(default={})]]
    node_states: NotRequired[Annotated[dict[str, NodeState], Field(default={})]]
    step_runs: NotRequired[list[StepRun]]
    """The runs of the steps, in the order in which they started. Only set if requested."""


class WorkflowRuns(ResponseModel):
    """A page of workflow runs, newest first."""

    runs: list[WorkflowRun]
    total: int
    next_cursor: str | None


class StepPlan(ResponseModel):
    """The predicted timing of a workflow step. `usual_ms` is null if it has no history."""

    begins: str
    ends: str
    usual_ms: float | None
    spare_ms: float
    """Slack: how much longer the step can take without delaying the workflow, in milliseconds."""
    critical: bool


class DoneBy(ResponseModel):
    """Alternative ways for a workflow run to meet its deadline. Any one of them suffices."""

    late_ms: float
    """Milliseconds by which the run would miss the deadline, or 0 if it would meet it."""
    begin_by: str
    """Latest start time at which the unchanged workflow meets the deadline."""
    alone: dict[str, float]
    """Steps that could each meet the deadline alone by being faster, with their maximum duration in
    milliseconds.
    """
    share: float | None
    """Fraction of their current duration that all steps may take to meet the deadline. Null if no
    speedup is enough.
    """


class WorkflowPlan(ResponseModel):
    """The predicted timing of a workflow run, based on typical step durations."""

    begins: str
    ends: str
    critical: list[str]
    """The critical path: the steps that determine the end time, in order."""
    unknown: list[str]
    """Steps with no recent successful run, assumed to take no time."""
    steps: dict[str, StepPlan]
    by: str | None
    quicker: DoneBy | None
    """How the run could meet the requested deadline. Null if no deadline was given."""
    warnings: NotRequired[list[str]]
    """The pauses, policies and dependencies that will block the run or a step. The predicted times
    ignore them.
    """
