"""Executions: from a fire time to an end."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from msgspec import field

from engine.core.ids import ExecutionId, Instant, JobId
from engine.guard.delegation import workflow_input_needs
from engine.guard.need import Known, Need, of_target, on_job
from engine.model.change import changed
from engine.model.checkpoint import Checkpoint
from engine.model.execution import AttemptResult, Change, Execution, Status, Trigger
from engine.model.job import Document, Job
from engine.model.references import change_has_escapes
from engine.state.messages import Command, Event
from engine.state.reading import Reading, length, of_job, short, summary


class TriggerJob(Command, frozen=True, kw_only=True):
    """Run a job now, outside its schedule.

    `known_upto` is the entry up to which the proposer's history has no such run, 0 where nobody
    looked: refused where the answer to the same request may have been forgotten since. A workflow
    runs with `inputs`, and resumes another run with `checkpoint`, or below level 4 with the step
    outputs in `kept`. `force` allows a second resume. `version` is the one to run of a job that
    tries a new one; 0 is the one before.
    """

    ABOUT = "job_id"

    job_id: JobId
    execution_id: ExecutionId
    trigger: Trigger = Trigger.MANUAL
    replay_of: ExecutionId = ""
    change: Change | None = None
    known_upto: int = 0
    inputs: dict[str, Any] = field(default_factory=dict)
    kept: dict[str, str] = field(default_factory=dict)
    version: int = 0
    traceparent: str = ""
    checkpoint: Checkpoint | None = None
    force: bool = False

    def needed(self) -> tuple[int, str]:
        """As in `Command`."""
        if self.checkpoint:
            return 4, "resuming a fan-out or a sub-workflow"
        if self.traceparent:
            return 4, "the trace context of a caller"
        if self.change and change_has_escapes(self.change):
            return 4, "literal text that looks like a secret reference"
        if self.version:
            return 3, "a version that is tried"
        return (3, "inputs of workflows") if self.inputs or self.kept else (0, "")

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`: to run again what ran is a permission of its own."""
        job = known.job(self.job_id)
        yield from on_job("execution:replay" if self.replay_of else "job:trigger", job)
        if self.change and job is not None:
            yield from of_target(changed(job, self.change).spec)
        # A resumed run repeats inputs that were checked when they were given.
        if self.inputs and not self.replay_of and job is not None and job.spec.is_workflow:
            yield from workflow_input_needs(known.asked(job, self.version), self.inputs, known)


class CancelExecution(Command, frozen=True, kw_only=True):
    """End an open execution as cancelled."""

    ABOUT = "id"

    id: ExecutionId
    reason: str = "cancelled on request"

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`: where its job is."""
        execution = known.execution(self.id)
        yield from on_job("execution:cancel", known.job(execution.job_id) if execution else None)


class Skip(NamedTuple):
    """Fire times `first_us`..`last_us` are decided as not run; `next_us` comes after them."""

    job_id: JobId
    generation: int
    first_us: Instant
    last_us: Instant
    fires: int
    next_us: Instant | None
    reason: str


class Fire(NamedTuple):
    """The claim of one fire time: accepted once, while it is the job's next one."""

    job_id: JobId
    generation: int
    fire_us: Instant
    next_us: Instant | None


class Begin(NamedTuple):
    """Start attempt number `attempt` of a pending execution, by its job's latest version."""

    execution_id: ExecutionId
    attempt: int


class StartExecutions(Command, frozen=True, kw_only=True):
    """All that a leader of `epoch` found due in one tick: skips first, then fires, then begins.

    `in_line` are fires that wait while their job has anything open, where others would be skipped.
    """

    IS_AUTOMATIC = True
    IS_TIMED = True

    epoch: int
    skips: tuple[Skip, ...] = ()
    fires: tuple[Fire, ...] = ()
    begins: tuple[Begin, ...] = ()
    in_line: tuple[Fire, ...] = ()


class RecordExecutions(Command, frozen=True, kw_only=True):
    """Results of attempts, gathered."""

    IS_AUTOMATIC = True

    results: tuple[AttemptResult, ...]


class RecoverExecutions(Command, frozen=True, kw_only=True):
    """Attempts begun under an epoch older than `epoch` are lost: their executions wait again."""

    IS_AUTOMATIC = True

    epoch: int


class Lost(NamedTuple):
    """An attempt that is running as far as the log knows, and that its dispatcher lost."""

    execution_id: ExecutionId
    attempt: int


class LoseAttempts(Command, frozen=True, kw_only=True):
    """Attempts of `epoch` whose dispatcher no longer holds them: nobody will end them."""

    LEVEL = 2
    FEATURE = "attempts that were lost"
    IS_AUTOMATIC = True

    epoch: int
    attempts: tuple[Lost, ...]


class ExecutionAdded(Event, frozen=True, kw_only=True):
    """An execution waits for its first attempt: asked for, or `claimed` for later in its window.

    `next_us` is set when a fire was claimed. With `covers_latest`, dependent jobs count the run
    for the job's latest fire time, if that did not succeed.
    """

    KINDS = ("queued",)

    execution: Execution
    claimed: bool = False
    next_us: Instant | None = None
    covers_latest: bool = False

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        said = f"{self.execution.trigger.value} by {reading.actor}"
        if self.execution.waited:
            said = f"waits for {self.execution.waited}"
        elif self.claimed:
            said = f"starts in {length(self.execution.due_us - reading.at)}, within its window"
        return summary("queued", said) | reading.execution(self.execution)


class ExecutionQueued(Event, frozen=True, kw_only=True):
    """An execution that was to begin waits for something else, such as its places."""

    KINDS = ("queued",)

    execution: Execution

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        said = f"waits for {self.execution.waited or 'its moment'}"
        return summary("queued", said) | reading.execution(self.execution)


class AttemptBegun(Event, frozen=True, kw_only=True):
    """An attempt runs; `execution` is as it is now. `next_us` is set when a fire was claimed."""

    KINDS = ("claimed", "started")

    execution: Execution
    claimed: bool
    next_us: Instant | None

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        execution = self.execution
        late_us = execution.attempt_started_us - execution.scheduled_us
        said = f"{length(late_us)} after its fire time" if self.claimed else ""
        kind = "claimed" if self.claimed else "started"
        return summary(kind, said) | reading.execution(execution)


class RunLabelled(Event, frozen=True, kw_only=True):
    """An experiment affected an open run, or one of its steps."""

    execution: Execution


class AttemptEnded(Event, frozen=True, kw_only=True):
    """An attempt is over. Followed by `RetryScheduled` or `ExecutionEnded` in the same entry."""

    execution: Execution
    job: Job
    result: AttemptResult


class RetryScheduled(Event, frozen=True, kw_only=True):
    """The execution waits until `execution.due_us` for its next attempt."""

    KINDS = ("retrying",)

    execution: Execution

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        ended, wait_us = reading.ended, self.execution.due_us - reading.at
        why = f"{ended.outcome.value}: {ended.error}" if ended else "the attempt was lost"
        said = f"{short(why)}; again in {length(wait_us)}"
        return summary("retrying", said) | reading.execution(self.execution)


class ExecutionEnded(Event, frozen=True, kw_only=True):
    """An execution is final; `result` is its last attempt's, if any ran to an answer."""

    KINDS = ("ended",)

    execution: Execution
    job: Job
    status: Status
    reason: str
    completed_us: Instant
    result: AttemptResult | None

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        execution, result = self.execution, self.result
        took_us = self.completed_us - execution.started_us if execution.started_us else 0
        why = (result.error if result else "") or self.reason
        said = f"after {length(took_us)}" + (f": {why}" if why else "")
        whose = reading.execution(execution, self.job)
        return summary("ended", said) | whose | {"status": self.status.value}


class FiresSkipped(Event, frozen=True, kw_only=True):
    """`fires` fire times were decided as not run. `id` is the execution id of the first.

    `experiment` is set if they were skipped because of a run that it affected.
    """

    KINDS = ("skipped",)

    id: ExecutionId
    job: Job
    first_us: Instant
    last_us: Instant
    fires: int
    next_us: Instant | None
    reason: str
    experiment: str = ""

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        fires = f"{self.fires} fire times" if self.fires > 1 else "one fire time"
        fate = {"status": "skipped", "execution_id": self.id}
        return summary("skipped", f"{fires}: {self.reason}") | of_job(self.job) | fate


class CountTestRequest(Command, frozen=True, kw_only=True):
    """Counts a test request against a namespace's `max_executions_per_minute`."""

    LEVEL = 4
    FEATURE = "quotas for test requests"
    IS_AUTOMATIC = True

    namespace: str


class TestRequestCounted(Event, frozen=True, kw_only=True):
    """A test request took the place of one run in the current minute."""

    namespace: str
