"""Commands and events for the life cycle of a run, from its fire time to its end."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final, NamedTuple

from msgspec import field, structs

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Value
from engine.guard.delegation import input_needs
from engine.guard.need import Need, StateLookup, job_of_run, needs_on_job, target_needs
from engine.model.jobs.job import AfterLastRun, Document, Job
from engine.model.runs.cause import Cause, cause_of, shortened
from engine.model.runs.change import job_with_change
from engine.model.runs.context import Deviation, RunContext
from engine.model.runs.execution import AttemptResult, Change, Execution, Status, Trigger
from engine.model.runs.outcome import Outcome, outcome_of
from engine.model.runs.reason import Obstacle, Reason
from engine.model.runs.sealed import is_sealed
from engine.model.runs.text_causes import single_cause_line
from engine.model.workflows.checkpoint import Checkpoint
from engine.state.event_documents import (
    EventContext,
    approximate_duration,
    job_identity,
    shorten_line,
    summary,
)
from engine.state.messages import Command, Event
from engine.state.migrations.reasons import released_reason
from engine.timing.schedule import Span

USER_CANCELLATION: Final = "cancelled on request"


class TriggerJob(Command, frozen=True, kw_only=True):
    """Run a job now, outside its schedule.

    Attributes:
        known_upto: the log index up to which the proposer's history has no such run, or 0 if it was
            not checked. The command is refused if the result of the same request may have been
            forgotten since then.
        inputs: the input values that the caller gives.
        repeats: the context of the run `replay_of`. If it is set, `change` has only the caller's
            overrides. Otherwise, `change` is the evaluated request.
        checkpoint: the point from which a workflow resumes another run.
        kept: the step outputs to resume from, used instead of `checkpoint` below log format level
            4.
        force: allows a run to be resumed a second time.
        planned_at: the `repair_position` of the checkpoint's plan. Unless it is forced, the
            resume is refused if any of its work has been repeated since. It needs `repeats`.
        version: the version to run if the job has a canary; 0 means the stable version.
        deviation: how a manual run differs from the job's latest fire time, `latest_us`.
        was_done: whether the proposer's history has a success of the repeated work.
        only_if_undone: refuses a repeat of work that is done or being done.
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
    repeats: RunContext | None = None
    planned_at: tuple[Instant, int] | None = None
    deviation: Deviation | None = None
    latest_us: Instant = 0
    was_done: bool = False
    only_if_undone: bool = False

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Yield the permissions to start the run. A replay needs a permission of its own."""
        job = known.job(self.job_id)
        yield from needs_on_job("execution:replay" if self.replay_of else "job:trigger", job)
        if self.change and job is not None:
            is_only_timeout = self.change == Change(timeout_us=self.change.timeout_us)
            before = job.spec if is_only_timeout else None
            yield from target_needs(job_with_change(job, self.change).spec, before)
            if self.repeats:  # the caller's own change, which cannot be reviewed
                yield Need("job:enable", job.namespace, job.spec.tags, is_new=True)
                if any(map(is_sealed, self.repeats.inputs.values())):  # it could redirect them
                    yield Need("secret:use", job.namespace)
        # Below level 5, a repeat lists inputs that were checked when they were first given.
        if self.inputs and (self.repeats or not self.replay_of) and job is not None:
            yield from input_needs(known.requested_version(job, self.version), self.inputs, known)


class MarkRunDone(Command, frozen=True, kw_only=True):
    """Declare the work of the unsuccessful `run`, which ended at `ended_us`, to be done."""

    ABOUT = "run"
    LEVEL = 5
    NEEDS = "execution:replay"
    JOB = "job_id"

    job_id: JobId
    run: ExecutionId
    ended_us: Instant
    repeats: RunContext
    execution_id: ExecutionId
    note: str


class CancelExecution(Command, frozen=True, kw_only=True):
    """Cancel a run that has not ended yet."""

    ABOUT = "id"

    id: ExecutionId
    reason: str = USER_CANCELLATION
    reason_code: Reason = Reason.CANCELLED

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Require `execution:cancel` in the run's namespace."""
        return needs_on_job("execution:cancel", job_of_run(known, self.id))


class Skip(NamedTuple):
    """A decision to skip a job's fire times from `first_us` to `last_us`.

    `next_us` is the first fire time after them. `code` is missing below level 6. `fire_times` has
    each fire time with its original time, unless there are too many or only one that was not moved.
    """

    job_id: JobId
    generation: int
    first_us: Instant
    last_us: Instant
    fires: int
    next_us: Instant | None
    reason: str
    code: Reason | None = None
    fire_times: tuple[tuple[Instant, Instant], ...] = ()

    @property
    def reason_code(self) -> Reason:
        """Why the fire times are skipped, whichever release proposed that."""
        return self.code or released_reason(self.reason)


class Fire(NamedTuple):
    """A claim on one fire time. It is accepted only once, while it is the job's next one."""

    job_id: JobId
    generation: int
    fire_us: Instant
    next_us: Instant | None


class Begin(NamedTuple):
    """A request to start attempt number `attempt` of a pending run.

    The attempt uses the job's latest version.
    """

    execution_id: ExecutionId
    attempt: int


class StartExecutions(Command, frozen=True, kw_only=True):
    """Start everything that the leader of `epoch` found due in one scheduler tick.

    `skips` are applied first, then `fires`, then `begins`. `in_line` are fire times that wait while
    their job has an open run, instead of being skipped. `restrictions` apply to `begins`.
    `moved` has the original times of those fire times that a calendar or a trial has moved.
    `needs` has the `RunContext.needs` of those whose job has `covers` and dependencies.
    """

    IS_AUTOMATIC = True
    IS_TIMED = True

    epoch: int
    skips: tuple[Skip, ...] = ()
    fires: tuple[Fire, ...] = ()
    begins: tuple[Begin, ...] = ()
    in_line: tuple[Fire, ...] = ()
    restrictions: dict[JobId, Obstacle] = field(default_factory=dict)
    moved: dict[JobId, dict[Instant, Instant]] = field(default_factory=dict)
    needs: dict[JobId, dict[Instant, dict[JobId, Span]]] = field(default_factory=dict)


class PreparedRun(Value, frozen=True, kw_only=True):
    """The values and request of a run for a job version, or the error that makes it fail."""

    id: ExecutionId
    version: int
    previous_us: Instant = 0
    timezone: str = ""
    inputs: dict[str, Any] = field(default_factory=dict)
    scope: dict[str, Any] = field(default_factory=dict)
    sealed: str = ""
    change: Change | None = None
    error: str = ""

    def applied_to(self, run: Execution) -> Execution:
        """Return the run with these values."""
        context = run.full_context.with_inputs(self.inputs)
        previous_us, scope = self.previous_us or context.previous_us, self.scope or context.scope
        context = structs.replace(
            context,
            previous_us=previous_us,
            scope=scope,
            timezone=self.timezone or context.timezone,
        )
        if self.sealed:
            context = structs.replace(context.without_event_data(), scope={}, sealed=self.sealed)
        return structs.replace(run, context=context, change=self.change, prepared_for=self.version)


class PrepareRuns(Command, frozen=True, kw_only=True):
    """Store what the leader of `epoch` has evaluated for runs, and begin them."""

    LEVEL = 5
    IS_AUTOMATIC = True

    epoch: int
    runs: tuple[PreparedRun, ...]
    restrictions: dict[JobId, Obstacle] = field(default_factory=dict)


class RunPrepared(Event, frozen=True, kw_only=True):
    """A run's inputs and request were evaluated."""

    execution: Execution


class RecordExecutions(Command, frozen=True, kw_only=True):
    """Record the results of a batch of attempts."""

    IS_AUTOMATIC = True

    results: tuple[AttemptResult, ...]


class RecoverExecutions(Command, frozen=True, kw_only=True):
    """Lease attempts started before `epoch` to their nodes if `alive`, or mark them as lost."""

    IS_AUTOMATIC = True

    epoch: int
    alive: tuple[str, ...] = ()


class LostAttempt(NamedTuple):
    """An attempt that the log shows as running, but that its dispatcher no longer tracks."""

    execution_id: ExecutionId
    attempt: int


class LoseAttempts(Command, frozen=True, kw_only=True):
    """Mark attempts of `epoch` as lost, because their dispatcher will never finish them."""

    LEVEL = 2
    IS_AUTOMATIC = True

    epoch: int
    attempts: tuple[LostAttempt, ...]


class ExecutionAdded(Event, frozen=True, kw_only=True):
    """A run was created and is waiting for its first attempt.

    It was either requested, or `claimed` for a later start within its window. `next_us` is set if a
    fire time was claimed. With `covers_latest`, dependent jobs count the run for the job's latest
    fire time, if that did not succeed.
    """

    KINDS = ("queued",)

    execution: Execution
    claimed: bool = False
    next_us: Instant | None = None
    covers_latest: bool = False

    def to_document(self, reading: EventContext) -> Document:
        description = f"{self.execution.trigger.value} by {reading.actor}"
        if self.execution.waited:
            description = f"waits for {self.execution.waited}"
        elif self.claimed and not self.execution.hold:
            description = (
                f"starts in {approximate_duration(self.execution.due_us - reading.at)}, "
                "within its window"
            )
        return summary("queued", description) | reading.execution(self.execution)


class ExecutionQueued(Event, frozen=True, kw_only=True):
    """A run that was due to start is waiting for something, such as a concurrency slot."""

    KINDS = ("queued",)

    execution: Execution

    def to_document(self, reading: EventContext) -> Document:
        description = f"waits for {self.execution.waited or 'its moment'}"
        return summary("queued", description) | reading.execution(self.execution)


class AttemptBegun(Event, frozen=True, kw_only=True):
    """An attempt started. `execution` is the run's updated state.

    `next_us` is set if a fire time was claimed.
    """

    KINDS = ("claimed", "started")

    execution: Execution
    claimed: bool
    next_us: Instant | None

    def to_document(self, reading: EventContext) -> Document:
        execution = self.execution
        late_us = execution.attempt_started_us - execution.scheduled_us
        description = f"{approximate_duration(late_us)} after its fire time" if self.claimed else ""
        kind = "claimed" if self.claimed else "started"
        return summary(kind, description) | reading.execution(execution)


class RunLabelled(Event, frozen=True, kw_only=True):
    """A chaos experiment affected an open run, or one of its steps."""

    execution: Execution


class AttemptEnded(Event, frozen=True, kw_only=True):
    """An attempt ended. `RetryScheduled` or `ExecutionEnded` follows in the same log entry."""

    execution: Execution
    job: Job
    result: AttemptResult


class RetryScheduled(Event, frozen=True, kw_only=True):
    """A run will be retried: its next attempt is due at `execution.due_us`."""

    KINDS = ("retrying",)

    execution: Execution

    def to_document(self, reading: EventContext) -> Document:
        ended, wait_us = reading.ended, self.execution.due_us - reading.at
        cause = f"{ended.outcome.value}: {ended.error}" if ended else "the attempt was lost"
        description = f"{shorten_line(cause)}; again in {approximate_duration(wait_us)}"
        return summary("retrying", description) | reading.execution(self.execution)


class ExecutionEnded(Event, frozen=True, kw_only=True):
    """A run reached its final status. `result` is that of its last attempt, if there is one."""

    KINDS = ("ended",)

    execution: Execution
    job: Job
    status: Status
    reason: str
    completed_us: Instant
    result: AttemptResult | None
    reason_code: Reason | None = None
    """Why the run was skipped or cancelled, or ended without a result from its target."""

    @property
    def outcome(self) -> Outcome:
        """The outcome of this run."""
        return outcome_of(self.status, self.reason_code)

    @property
    def decides_work(self) -> bool:
        """Whether this run's outcome becomes that of its work."""
        run = self.execution
        is_first = not (run.is_repeat or run.repeats_success)
        is_blocked = bool(run.repair) and self.reason_code is Reason.DEPENDENCY
        return is_first or is_blocked or self.decides(was_done=bool(run.repeats_success))

    @property
    def settles_work(self) -> bool:
        """Whether the run leaves nothing to repair: it succeeded, or a user rejected it."""
        return not self.outcome.is_loss and self.decides(was_done=False)

    def decides(self, *, was_done: bool) -> bool:
        """Return whether this run replaces an outcome that its work already has.

        A run that did not reach its end changes nothing, but a rejected approval is an end. A
        success stands, unless a backfill repeated the work on request and failed.
        """
        if self.status in (Status.SKIPPED, Status.CANCELLED):
            return False
        if not was_done or self.status is Status.SUCCESS:
            return True
        return self.execution.trigger is Trigger.BACKFILL and self.outcome is Outcome.FAILED

    @property
    def cause(self) -> Cause:
        """Why the run did not succeed."""
        if self.result and self.result.error:
            return cause_of(self.result, self.job.spec.method)
        return Cause.of_line(self.reason)

    @property
    def cause_for_state(self) -> str:
        """The text of the cause by rules that never change, so that entries replay alike."""
        if self.result and self.result.error:
            return single_cause_line(self.result, self.job.spec.method)
        return shortened(self.reason)

    def to_document(self, reading: EventContext) -> Document:
        execution, result = self.execution, self.result
        took_us = self.completed_us - execution.started_us if execution.started_us else 0
        cause = (result.error if result else "") or self.reason
        description = f"after {approximate_duration(took_us)}" + (f": {cause}" if cause else "")
        run_fields = reading.execution(execution, self.job)
        return summary("ended", description) | run_fields | {"status": self.status.value}


class FiresSkipped(Event, frozen=True, kw_only=True):
    """A job's fire times were skipped. `fires` is their number, and `id` the first one's run id.

    `experiment` is set if they were skipped because of a run that a chaos experiment affected.
    """

    KINDS = ("skipped",)

    id: ExecutionId
    job: Job
    first_us: Instant
    last_us: Instant
    fires: int
    next_us: Instant | None
    reason: str
    reason_code: Reason = Reason.USER
    experiment: str = ""
    fire_times: tuple[tuple[Instant, Instant], ...] = ()

    @property
    def outcome(self) -> Outcome:
        """The outcome of these fire times.

        A pause is meant to be temporary, so a job that deletes itself afterwards has missed them.
        """
        is_final = self.next_us is None and self.job.spec.after_last_run is AfterLastRun.DELETE
        if is_final and self.reason_code in (Reason.PAUSE, Reason.POLICY):
            return Outcome.MISSED
        return outcome_of(Status.SKIPPED, self.reason_code)

    def to_document(self, reading: EventContext) -> Document:
        fires = f"{self.fires} fire times" if self.fires > 1 else "one fire time"
        fate = {"status": "skipped", "execution_id": self.id}
        return summary("skipped", f"{fires}: {self.reason}") | job_identity(self.job) | fate


class CountTestRequest(Command, frozen=True, kw_only=True):
    """Count a test request against a namespace's `max_executions_per_minute` quota."""

    LEVEL = 4
    IS_AUTOMATIC = True

    namespace: str


class TestRequestCounted(Event, frozen=True, kw_only=True):
    """A test request was counted as one run in the namespace's quota for the current minute."""

    namespace: str
