"""A deterministic log of committed entries for history tests."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from msgspec import UNSET, UnsetType, structs

from engine.model.finding import Finding
from engine.model.jobs.job import Job, JobSpec, Webhook, WebhookAuth
from engine.model.jobs.origin import VersionOrigin
from engine.model.resource import Resource
from engine.model.runs.execution import (
    AttemptOutcome,
    AttemptResult,
    Change,
    Execution,
    Status,
    Trigger,
)
from engine.model.runs.reason import Reason
from engine.model.runs.report import AttemptReport, StoredFile
from engine.model.workflows.workflow import StepStatus
from engine.state.messages import Accepted, Committed, Event, Rejected
from engine.state.messages.events import EventsLeft, LeftEvent
from engine.state.messages.executions import (
    AttemptBegun,
    AttemptEnded,
    ExecutionAdded,
    ExecutionEnded,
    FiresSkipped,
)
from engine.state.messages.findings import FindingChanged
from engine.state.messages.incidents import IncidentChanged
from engine.state.messages.jobs import JobCreated, JobDeleted, JobSwitched, JobUpdated
from engine.state.messages.resources import ResourceSaved
from engine.state.messages.subscriptions import (
    EventsPublished,
    EventsUndelivered,
    PublishedEvent,
    Undelivered,
)
from engine.state.messages.workflows import FlowPrepared, InternalStepResult, StepSettled
from tests.kit.incidents import incident

NOON = 1_795_608_000_000_000  # 2026-11-25T12:00:00Z
SECOND = 1_000_000


def make_job(number: int = 1, *, version: int = 1, enabled: bool = True) -> Job:
    return Job(
        id=f"job_{number}",
        spec=JobSpec(
            name=f"backup-{number}",
            namespace="ops" if number % 2 else "shop",
            schedule="* * * * *",
            webhook=Webhook(
                url=f"https://example.org/{number}",
                method="POST",
                headers={"X-Kind": "ü"},
                body="{}",
                auth=WebhookAuth(type="bearer", token="s3cret"),
            ),
            tags={"team": "blue"},
        ),
        enabled=enabled,
        version=version,
        generation=1,
        created_at=NOON,
        updated_at=NOON + version,
        updated_by="alice",
    )


class CurrentJobs:
    """A fake job collection with one job per change."""

    def __init__(self, changes: int = 1):
        self.changes = changes
        self.asked = 0

    def __len__(self) -> int:
        return self.changes

    def count_open_runs(self) -> int:
        return 0

    def jobs(self) -> list[Job]:
        self.asked += 1
        return [make_job(number) for number in range(self.changes)]

    def run_times(self, job: Job) -> tuple[int | None, int | None]:
        return None, None

    def health_lookup(self):
        return lambda _: "healthy"

    def health_key(self) -> object:
        return None


def committed(
    index: int,
    kind: str,
    *events: Event,
    target: str = "",
    result: Accepted | Rejected | None = None,
) -> Committed:
    return Committed(
        index=index,
        at=NOON + index * SECOND,
        actor="alice" if kind.endswith(("Job", "Jobs")) else "node-1",
        kind=kind,
        target=target,
        events=events,
        result=result or Accepted(value=target or None),
    )


ONE_FILE = StoredFile(name="chart.png", size_bytes=1, digest="a" * 64)
ONE_METRIC = AttemptReport(files=(ONE_FILE,)).with_output_file("rows=12")


def ended(
    index: int,
    position: int = 0,
    *,
    job: Job | None = None,
    outcome: AttemptOutcome = AttemptOutcome.SUCCESS,
    status: Status = Status.SUCCESS,
    trigger: Trigger = Trigger.SCHEDULE,
    at: int | None = None,
    report: AttemptReport | UnsetType = UNSET,
) -> tuple[AttemptEnded, ExecutionEnded]:
    job = job or make_job()
    scheduled = NOON + index * SECOND if at is None else at
    execution = Execution(
        id=f"exe_{index}_{position}",
        job_id=job.id,
        job_version=job.version,
        trigger=trigger,
        scheduled_us=scheduled,
        status=Status.RUNNING,
        attempt=1,
        started_us=scheduled + 20_000,
        attempt_started_us=scheduled + 20_000,
        epoch=1,
        node="node-1",
    )
    good = outcome is AttemptOutcome.SUCCESS
    result = AttemptResult(
        execution_id=execution.id,
        attempt=1,
        outcome=outcome,
        started_us=scheduled + 20_000,
        finished_us=scheduled + 120_500,
        status_code=200 if good else 500,
        error="" if good else "500 Internal Server Error",
        response="ok" if good else "späte Antwort",
        trace='[["prepare",0,{"url":"https://example.org"}],["response",100000,{"status":200}]]',
        report=report,
    )
    return (
        AttemptEnded(execution=execution, job=job, result=result),
        ExecutionEnded(
            execution=execution,
            job=job,
            status=status,
            reason="" if good else "attempts used up",
            completed_us=scheduled + 120_500,
            result=result,
        ),
    )


def make_finding(**fields: Any) -> Finding:
    finding = Finding(
        id="fin_1",
        job_id="job_1",
        detector="duration_outlier",
        signal="duration",
        first_us=NOON,
        last_us=NOON + SECOND,
        runs=2,
        score=1.5,
        value=4000.0,
        low=500.0,
        high=2000.0,
        unit="ms",
        execution_id="exe_5_0",
        evidence="4 s, usual is 0.5 to 2 s",
    )
    return replace(finding, **fields)


def begun(index: int) -> Committed:
    job = make_job()
    execution = Execution(
        id=f"exe_{index}",
        job_id=job.id,
        job_version=1,
        trigger=Trigger.SCHEDULE,
        scheduled_us=NOON,
        status=Status.RUNNING,
    )
    return committed(
        index,
        "StartExecutions",
        AttemptBegun(execution=execution, claimed=True, next_us=None),
    )


def changed_replay(index: int) -> ExecutionAdded:
    """Return a replay of another run, with a shorter timeout."""
    job = make_job()
    return ExecutionAdded(
        execution=Execution(
            id=f"exe_{index}_again",
            job_id=job.id,
            job_version=1,
            trigger=Trigger.REPLAY,
            scheduled_us=NOON,
            status=Status.PENDING,
            replay_of="exe_5_0",
            change=Change(timeout_us=SECOND),
        )
    )


def saved_secret() -> ResourceSaved:
    """Return the event that saves the first version of a secret."""
    resource = Resource(
        kind="secret", namespace="ops", name="slack", body={}, sealed={"value": "k"}
    )
    return ResourceSaved(resource=resource, fields=("value",))


def flow(job: Job) -> tuple[FlowPrepared, StepSettled]:
    """Return the start of a workflow run, and a step without an execution."""
    start = FlowPrepared(run="exe_12", inputs={"day": 1}, kept={}, namespace=job.namespace)
    step = InternalStepResult("exe_12", "enough", StepStatus.SUCCESS, output="true")
    return start, StepSettled(job=job, settled=step, started_us=NOON, at=NOON + SECOND)


def ignored_event(job: Job) -> EventsLeft:
    """Return an event that a trigger filtered out."""
    event = LeftEvent(0, EVENT, "filtered")
    return EventsLeft(trigger="trigger/ops/paid", job=job, events=(event,))


EVENT = '{"id": "e1", "source": "/shop", "type": "paid", "data": 1}'


def published() -> EventsPublished:
    """Return an event published to a namespace's subscriptions."""
    return EventsPublished(events=(PublishedEvent("ops", 1, EVENT),))


def undelivered() -> EventsUndelivered:
    """Return an event that a subscriber rejected."""
    lost = Undelivered("subscription/ops/crm", EVENT, 11, 422, "HTTP 422")
    return EventsUndelivered(events=(lost,))


def with_context(attempt: AttemptEnded, end: ExecutionEnded) -> tuple[AttemptEnded, ExecutionEnded]:
    """Give a run inputs, and encrypted values that are stored in parts."""
    context = structs.replace(end.execution.full_context, inputs={"n": 1}, sealed="x" * 5_000)
    run = structs.replace(end.execution, context=context)
    return attempt, structs.replace(end, execution=run)


def story() -> list[Committed]:
    """Return twelve entries that produce every kind of row."""
    job, second_job = make_job(1), make_job(2)
    changed = make_job(1, version=2)
    off = make_job(2, enabled=False)
    failed: dict[str, Any] = {"outcome": AttemptOutcome.FAILED, "status": Status.FAILED}
    return [
        committed(
            1,
            "ClaimLeadership",
            *(
                saved_secret(),
                IncidentChanged(incident=incident()),
                ignored_event(job),
                published(),
                undelivered(),
            ),
        ),
        committed(2, "CreateJobs", JobCreated(job=job, next_us=NOON), target="job_1"),
        committed(3, "CreateJobs", JobCreated(job=second_job, next_us=NOON), target="job_2"),
        begun(4),
        committed(5, "RecordExecutions", *with_context(*ended(5, job=job, report=ONE_METRIC))),
        committed(
            6, "RecordExecutions", *ended(6, job=job), *ended(6, 1, job=second_job, **failed)
        ),
        committed(
            7,
            "UpdateJob",
            JobUpdated(job=changed, next_us=NOON, comment="faster", origin=VersionOrigin()),
        ),
        committed(8, "DisableJob", JobSwitched(job=off, next_us=None), target="job_2"),
        committed(
            9, "DeleteJob", target="job_9", result=Rejected(code="NOT_FOUND", message="no job_9")
        ),
        committed(
            10,
            "StartExecutions",
            FiresSkipped(
                id="exe_skip",
                job=changed,
                first_us=NOON,
                last_us=NOON + 240 * SECOND,
                fires=5,
                next_us=None,
                reason="missed while no leader was there",
                reason_code=Reason.TOO_LATE,
                experiment="ops/down",
            ),
            FindingChanged(finding=make_finding(), job=changed),
        ),
        committed(11, "DeleteJob", JobDeleted(job=off), changed_replay(11), target="job_2"),
        committed(12, "RecordExecutions", *ended(12, job=changed, **failed), *flow(changed)),
    ]
