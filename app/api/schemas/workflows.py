"""Workflows, their runs, and the steps of these."""

from __future__ import annotations

from typing import Any, Literal

from pydantic import Field

from app.api.schemas.envelope import Shape
from app.api.schemas.executions import Status
from app.api.schemas.jobs import Job, JobDocument
from engine.model.targets.workflow import CLEANUP_TIMEOUT, Edge, Node


class WorkflowDocument(JobDocument):
    """What a person writes of a workflow: steps and what follows what, and else as for a job."""

    kind: Literal["workflow"] = "workflow"
    schedule: str = Field("@manually", description="As of a job; without one it is run by hand.")
    timeout: str = Field("24h", description="For the whole run, including delays and approvals.")
    inputs: dict[str, Any] = Field({}, description="What a run can be given, with its defaults.")
    variables: dict[str, Any] = Field({}, description="What all steps know.")
    nodes: dict[str, Node]
    edges: list[Edge | str] = Field([], description="Also as text: extract -> load: failure")
    cleanup_timeout: str = Field("", description=CLEANUP_TIMEOUT)
    source: str = Field("", description="Its text with comments, as an editor keeps it.")


class Workflow(Job):
    """A workflow as it is kept."""

    kind: Literal["workflow"] = "workflow"
    inputs: dict[str, Any]
    variables: dict[str, Any]
    nodes: dict[str, dict[str, Any]]
    edges: list[Edge]
    cleanup_timeout: str = Field("", description=CLEANUP_TIMEOUT)
    source: str


class Workflows(Shape):
    """A page of workflows."""

    workflows: list[Workflow]
    total: int


class Restart(Shape):
    """How a run is resumed."""

    from_: list[str] = Field([], alias="from", description="Steps; by default those that failed.")
    inputs: dict[str, Any] = Field({}, description="Inputs that differ from the earlier run's.")
    force: bool = Field(
        False,
        description="Resume although the run was resumed before, or an at_most_once step may "
        "already have had its effect.",
    )


class StepAnswer(Shape):
    """What somebody says of a step."""

    note: str = ""


class ItemCounts(Shape):
    """How far a step is that runs over a list."""

    total: int
    running: int
    succeeded: int
    failed: int
    reused: int = Field(0, description="Successful entries that an earlier run did.")


class WorkerResult(Shape):
    """The result on one worker of a step with `every_worker`."""

    worker: str
    status: Status | Literal["reused"]
    execution_id: str
    error: str
    output: str = Field(description="The last 1,000 characters. The execution has the full log.")


class NodeState(Shape):
    """Where a step stands."""

    status: Literal[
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
    started_at: str | None = None
    ended_at: str | None = None
    due_at: str | None = Field(None, description="When one that waits goes on by itself.")
    execution_id: str = ""
    attempts: int = 0
    output: Any = None
    error: str = ""
    answered_by: str = ""
    items: ItemCounts | None = None
    workers: list[WorkerResult] = Field([], description="Only for a step with every_worker.")


class Resume(Shape):
    """A run that resumed or replayed another."""

    id: str
    status: Status


class WorkflowRun(Shape):
    """A run of a workflow, which is an execution, too."""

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
    replay_of: str
    resumed_as: list[Resume] = Field([], description="Oldest first. Omitted in lists of runs.")
    cleaning_up: str = Field("", description="Why an open run only runs its cleanup steps.")
    inputs: dict[str, Any] = Field({})
    node_states: dict[str, NodeState] = Field({})


class WorkflowRuns(Shape):
    """A page of runs, newest first."""

    runs: list[WorkflowRun]
    total: int
    next_cursor: str | None


class StepPlan(Shape):
    """When a step will run; `usual_ms` is null where nothing is known of it."""

    begins: str
    ends: str
    usual_ms: float | None
    spare_ms: float = Field(description="How much longer it may take before the end moves.")
    critical: bool


class DoneBy(Shape):
    """What it takes to be over by the deadline: one of these."""

    late_ms: float = Field(description="How much too long it is; 0 if it is over in time.")
    begin_by: str = Field(description="Begun by then, it is over in time as it is.")
    alone: dict[str, float] = Field(
        description="Steps of which one would do, and how long that may take, in milliseconds."
    )
    share: float | None = Field(
        description="How long all steps may take, of what they take now; null if none does."
    )


class WorkflowPlan(Shape):
    """A run as it usually goes."""

    begins: str
    ends: str
    critical: list[str] = Field(description="The steps that decide its end, in their order.")
    unknown: list[str] = Field(description="Steps that have never run, and count as nothing.")
    steps: dict[str, StepPlan]
    by: str | None
    quicker: DoneBy | None
