"""Executions: a run of a job at one fire time, its attempts, and its outcome.

pending ──► running ──► success | failed | cancelled | unknown
   ▲           │
   └── retry ──┘                 skipped: decided without running
"""

from __future__ import annotations

from enum import StrEnum
from typing import Any, Final, NamedTuple

from msgspec import UNSET, UnsetType, field, structs

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Record, Value
from engine.model.runs.context import RunContext, first_context
from engine.model.runs.context import Trigger as Trigger
from engine.model.runs.reason import Reason
from engine.model.runs.report import AttemptReport
from engine.model.runs.working_folder import FolderChanges

EXTERNAL_EPOCH: Final = 1 << 62
"""The epoch of attempts that run outside the nodes, which survive a change of leader."""
_TIMED_WAITS: Final = frozenset(
    {Reason.START_TIME, Reason.RETRY, Reason.RATE_QUOTA, Reason.OVERLAP}
)
GATEWAY_ERRORS: Final = frozenset({502, 504, 520, 524})
"""Status codes of a gateway that got no response from the server behind it, which may still be
working. The last two are Cloudflare's."""


class Status(StrEnum):
    """The status of a run. All except `pending` and `running` are final."""

    PENDING = "pending"
    RUNNING = "running"
    SUCCESS = "success"
    FAILED = "failed"
    SKIPPED = "skipped"
    CANCELLED = "cancelled"
    UNKNOWN = "unknown"


class AttemptOutcome(StrEnum):
    """The outcome of one attempt.

    `lost` means that its dispatcher died or lost its lease, so the real outcome is unknown.
    """

    SUCCESS = "success"
    FAILED = "failed"
    TIMEOUT = "timeout"
    CANCELLED = "cancelled"
    LOST = "lost"


class Effect(StrEnum):
    """The effect that a chaos experiment had on an attempt or a run.

    With `failure`, only the experiment prevented success. With `delay`, the outcome is genuine but
    the duration is not.
    """

    FAILURE = "failure"
    DELAY = "delay"


class Injection(Value, frozen=True, kw_only=True):
    """The label on an attempt or a run that a chaos experiment affected.

    Attributes:
        experiment: the experiment's `namespace/name`.
        is_held: the attempt has not finished. `effect` applies if it is interrupted now.
    """

    experiment: str
    effect: Effect
    is_held: bool = False


class Exposure(Value, frozen=True, kw_only=True):
    """A record of how chaos experiments have affected an unfinished run.

    Attributes:
        experiment: the latest experiment that affected the run.
        failed_attempts: the number of consecutive attempts, starting with the first, that
            experiments failed or are holding.
    """

    experiment: str
    failed_attempts: int = 0


class Change(Record, frozen=True, kw_only=True):
    """Overrides of a job's request for a single run; None keeps the job's value.

    `headers` replaces the whole set of headers, and `timeout_us` is in microseconds. `options`
    applies to protocols other than HTTP; `url` is then the address derived from those options.
    """

    url: str | None = None
    method: str | None = None
    headers: dict[str, str] | None = None
    body: str | None = None
    timeout_us: int | None = None
    options: dict[str, Any] | None = None
    sealed: str | UnsetType = UNSET
    """The encrypted change to send, if it has sensitive values. The other fields are redacted."""


class Lease(Record, frozen=True, kw_only=True):
    """A lease on an attempt that is running outside the nodes, on a worker or its target.

    `heard_us` is when the holder last reported. The attempt times out at `until_us`, and is
    abandoned after `silence_us` without a report; 0 means no limit.

    If `worker` is set, that worker runs the attempt, and each of its reports counts for all of its
    attempts. Otherwise the target is still working: `status_url` is the encrypted URL that reports
    its progress, and `ask_us` is the time of the next poll. `expects_state` is set if that URL is
    known to report a state in its response body.

    `steps` is the attempt's trace so far. A command on a node can also have a lease, as can remote
    work. `stop_reason` is set while either is being terminated; its run then ends as cancelled.
    `on_node` marks any other attempt that a former leader is finishing.
    """

    until_us: Instant = 0
    silence_us: int = 0
    heard_us: Instant = 0
    worker: str = ""
    status_url: str = ""
    ask_us: Instant = 0
    steps: str = ""
    stop_reason: str = ""
    expects_state: bool = False
    on_node: bool | UnsetType = UNSET


class Part(NamedTuple):
    """The workflow run and graph node of which a run is a step.

    `item` is the zero-based index if the step runs once for each item of a list.
    """

    run: ExecutionId
    node: str
    item: int = -1


class Execution(Record, frozen=True, kw_only=True):
    """A run that has not finished yet. All instants are microseconds UTC.

    A pending run waits for only one thing at a time, which `wait_reason` names. The details are in
    `hold`, `permits`, `wants`, `awaits`, `after` or `due_us`.

    Attributes:
        attempt: the number of the current or next attempt, starting at 1.
        failures: the attempts that count against the retry policy; lost attempts do not.
        due_us: the earliest time at which a pending run may start.
        planned_us: the random start time within the job's window, the time at which its
            dependencies were met, or when a repeat was requested; 0 if none applies.
        epoch: the leadership epoch in which the running attempt started, or `EXTERNAL_EPOCH` if no
            node is running it. Such an attempt either has a `lease` or was not dispatched by
            Chronos.
        run: the external name, if any, of a run that Chronos did not dispatch.
        said: what a run outside the nodes has reported so far.
        permits: the keys of the concurrency slots that the run holds, or waits for before it
            starts.
        waited: a description of what the run had to wait for.
        wants: the labels of the worker that the run is waiting for.
        awaits: the target that is not accepting runs, while this run waits for it. The wait ends at
            `due_us` at the latest.
        part: the workflow run of which this run is a step.
        after: the jobs for whose runs this run is waiting, also until `due_us` at the latest.
        captures_output: whether another step refers to this run's output. In a dispatch request,
            it is also set if the response will be checked.
    """

    id: ExecutionId
    job_id: JobId
    job_version: int
    trigger: Trigger
    scheduled_us: Instant
    status: Status
    attempt: int = 1
    failures: int = 0
    due_us: Instant = 0
    planned_us: Instant = 0
    started_us: Instant = 0
    attempt_started_us: Instant = 0
    epoch: int = 0
    node: str = ""
    replay_of: ExecutionId = ""
    change: Change | None = None
    backfill: str = ""
    asks_first: bool = False
    """Whether the next attempt checks with the target before sending the request again."""
    run: str = ""
    said: str = ""
    permits: tuple[str, ...] = ()
    waited: str = ""
    wants: tuple[str, ...] = ()
    lease: Lease | None = None
    awaits: str = ""
    part: Part | None = None
    after: tuple[JobId, ...] = ()
    root: ExecutionId = ""
    """For a workflow step, the outermost workflow run, to whose trace the step belongs."""
    traceparent: str = ""
    """The trace context of the request or event that started the run."""
    captures_output: bool = False
    has_yielded: bool = False
    """Whether the run released its permits to wait for its target, and needs them to retry."""
    exposure: Exposure | UnsetType = UNSET
    context: RunContext | UnsetType = UNSET
    """Unset if it follows from the other fields. Read it through `full_context`."""
    overrides: Change | UnsetType = UNSET
    """A user's overrides for this rerun. `change` also has the values of expressions."""
    prepared_for: int | UnsetType = UNSET
    """The job version for which the run's inputs and `change` were evaluated."""
    hold: Reason | UnsetType = UNSET
    """Set while the run waits for a pause, a policy, a review or its preparation."""
    report: AttemptReport | UnsetType = UNSET
    """The metrics and warnings in the pings of an external run so far."""
    in_queue: bool | UnsetType = UNSET
    """Set from when the run queues behind others of its job until it is admitted again."""
    stop_code: Reason | UnsetType = UNSET
    """Why the run is being cancelled, unless that is `Reason.USER`."""
    repeats_success: bool | UnsetType = UNSET
    """Set if another run has already done this run's work."""
    repair: str | UnsetType = UNSET
    """The ID of the repair that created the run."""

    @property
    def full_context(self) -> RunContext:
        """The run's context, whether or not it is stored."""
        return self.context or first_context(self.trigger, self.job_id, self.id, self.scheduled_us)

    @property
    def requested_us(self) -> Instant:
        """When the run was asked for: its fire time, unless it repeats an earlier run."""
        return (self.trigger is Trigger.REPLAY and self.planned_us) or self.scheduled_us

    @property
    def is_repeat(self) -> bool:
        """Whether the run does earlier work: it is a rerun, redrive, resume or backfill."""
        return self.trigger in (Trigger.REPLAY, Trigger.BACKFILL)

    @property
    def was_lost(self) -> bool:
        """Whether an earlier attempt was lost, so that its work may be going on."""
        return self.attempt - 1 > self.failures

    @property
    def wait_reason(self) -> Reason | None:
        """The reason why the run waits; None unless it is pending."""
        if self.status is not Status.PENDING:
            return None
        if self.hold:
            return self.hold
        if self.after:
            return Reason.DEPENDENCY
        if self.wants or self.awaits:
            return Reason.WORKER if self.wants else Reason.TARGET
        if self.is_waiting_for_permits:
            return Reason.CAPACITY
        # A run that has started before, and waits for nothing else, is between two attempts.
        if self.started_us:
            return Reason.RETRY
        if self.in_queue:
            return Reason.OVERLAP
        # The only remaining wait that sets `waited` is that for a namespace's quota of runs.
        return Reason.RATE_QUOTA if self.waited else Reason.START_TIME

    @property
    def injection(self) -> Injection | None:
        """The label that marks the run as affected by a chaos experiment, if it was.

        A failure is attributed to the experiment only if it failed every attempt, so that a real
        failure is never hidden.
        """
        if self.exposure is UNSET:
            return None
        begun = self.attempt if self.status is Status.RUNNING else self.attempt - 1
        effect = Effect.FAILURE if self.exposure.failed_attempts >= begun else Effect.DELAY
        return Injection(experiment=self.exposure.experiment, effect=effect)

    @property
    def failed_by(self) -> str:
        """The chaos experiment that alone keeps the run from succeeding; empty if none does."""
        label = self.injection
        return label.experiment if label and label.effect is Effect.FAILURE else ""

    def with_exposure(self, experiment: str, *, fails_attempt: bool) -> Execution:
        """Return a copy of the run that records whether a chaos experiment fails this attempt."""
        before = min(self.exposure.failed_attempts if self.exposure else 0, self.attempt - 1)
        count = self.attempt if fails_attempt and before == self.attempt - 1 else before
        exposure = Exposure(experiment=experiment, failed_attempts=count)
        return structs.replace(self, exposure=exposure)

    @property
    def is_admitted(self) -> bool:
        """Whether the run has started and holds all the concurrency slots that it needs."""
        return bool(self.started_us) and not self.has_yielded

    @property
    def is_waiting_for_permits(self) -> bool:
        """Whether the run is waiting for concurrency slots, and starts when they are free."""
        return bool(self.permits) and not self.is_admitted and not self.wants

    @property
    def is_queued(self) -> bool:
        """Whether the run waits for earlier runs of its job."""
        return self.wait_reason is Reason.OVERLAP

    @property
    def starts_at_due_time(self) -> bool:
        """Whether the run is pending and waits only for `due_us`."""
        return self.wait_reason in _TIMED_WAITS

    @property
    def waits_for(self) -> str:
        """A description of what blocks the next attempt; empty if it is only waiting to be due."""
        return "" if self.wait_reason in (None, Reason.RETRY, Reason.PREPARATION) else self.waited

    @property
    def stop_reason(self) -> str:
        """Why the run was cancelled, while its command is being terminated; otherwise empty."""
        return self.lease.stop_reason if self.lease else ""

    @property
    def is_reported(self) -> bool:
        """Whether an external system performs the run and only reports it to Chronos."""
        return self.epoch == EXTERNAL_EPOCH and self.lease is None


ERROR_LABELS: Final = ("ERROR", "FATAL", "CRITICAL", "Error: ", "error: ", "fatal: ")
"""A successful command's output is examined only if it has one of these, which is quick to test."""


class WholeResponse(Record, frozen=True, kw_only=True):
    """A target's whole response, as steps, success conditions and plugins read it.

    Attributes:
        headers: by lower-case name.
        body: the decompressed and decoded text.
        output: an encoded step output, if that is not simply the body: standard output, SQL rows,
            or the marker for a response that could not be captured.
        is_redacted: whether a secret was replaced in the headers or the body.
    """

    headers: dict[str, str] = field(default_factory=dict)
    body: str = ""
    output: str = ""
    is_redacted: bool = False


class AttemptResult(Record, frozen=True, kw_only=True):
    """The dispatcher's report on one attempt.

    Attributes:
        response: the response body, truncated to a size limit.
        trace: a JSON array of steps `[kind, offset_us, detail]`. `kind` is schedule, prepare, auth,
            request, response, retry, complete or error; `offset_us` counts from `started_us`;
            `detail` is an object with secrets redacted.
        reached: False only if the attempt certainly had no effect, because nothing was sent or
            because the target says so.
        is_ambiguous: marks a failure whose status code does not show whether the attempt took
            effect, such as an interrupted response.
        retry_after_us: the delay, in microseconds, that the target requests after a failure. None
            means that the response will not change, so there is no retry.
        lease: set if the attempt has not finished because its target is still working.
        output: the encoded value for later workflow steps. Set only if the run has
            `captures_output`.
        injected: set only by the dispatcher's fault injection, never from a response.
        is_definite: marks a failed success condition, which is not in doubt whatever its status.
        is_unconfirmed: the server did not confirm that the attempt's work was stopped.
        is_unsent: a former leader never sent the attempt, so any guarantee allows another.
        whole: set only until the response has been checked, so it never enters the Raft log.
        report: the log, metrics, outputs and warnings, if the attempt has any.
        folder: what the attempt has changed in its working folder, if anything.
    """

    execution_id: ExecutionId
    attempt: int
    outcome: AttemptOutcome
    started_us: Instant
    finished_us: Instant
    status_code: int = 0
    error: str = ""
    response: str = ""
    trace: str = "[]"
    reached: bool = True
    is_ambiguous: bool = False
    retry_after_us: int | None = 0
    lease: Lease | UnsetType = UNSET
    output: str | UnsetType = UNSET
    injected: Injection | UnsetType = UNSET
    is_definite: bool | UnsetType = UNSET
    is_unconfirmed: bool | UnsetType = UNSET
    is_unsent: bool | UnsetType = UNSET
    whole: WholeResponse | UnsetType = UNSET
    report: AttemptReport | UnsetType = UNSET
    folder: FolderChanges | UnsetType = UNSET

    @property
    def may_have_error_lines(self) -> bool:
        """Whether the log has a cause, or words for which it is compared with earlier logs."""
        if self.report is UNSET or self.report.log is None:
            return False
        if self.outcome is AttemptOutcome.SUCCESS:
            return any(label in self.response for label in ERROR_LABELS)
        return self.report.cause_line_number > 0

    @property
    def is_injected_failure(self) -> bool:
        """Whether a chaos experiment failed the attempt and no plugin turned it into a success."""
        is_failure = self.injected is not UNSET and self.injected.effect is Effect.FAILURE
        return is_failure and self.outcome is not AttemptOutcome.SUCCESS

    @property
    def is_in_doubt(self) -> bool:
        """Whether it is unknown if the attempt took effect on its target."""
        if self.is_definite or self.outcome in (AttemptOutcome.SUCCESS, AttemptOutcome.CANCELLED):
            return False
        is_unanswered = not self.status_code or self.status_code in GATEWAY_ERRORS
        return self.is_ambiguous or (self.reached and is_unanswered)
