"""The execution: one run of a job at one fire time, its attempts, and how it ends.

pending ──► running ──► success | failed | cancelled | unknown
   ▲           │
   └── retry ──┘                 skipped: decided without running
"""

from __future__ import annotations

from enum import StrEnum
from typing import Any, Final, NamedTuple

from msgspec import UNSET, UnsetType, structs

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Record, Value

ELSEWHERE: Final = 1 << 62
"""The epoch of what runs elsewhere: no change of leadership loses it."""
EARLIER_RUN: Final = "an earlier run of the job"
"""The wait reason of a run in its job's queue."""
GATEWAY_ERRORS: Final = frozenset({502, 504, 520, 524})
"""Status codes of a gateway that got no response from the server behind it, which may still be
working. The last two are Cloudflare's."""


class Status(StrEnum):
    """Where an execution stands; the last five are final."""

    PENDING = "pending"
    RUNNING = "running"
    SUCCESS = "success"
    FAILED = "failed"
    SKIPPED = "skipped"
    CANCELLED = "cancelled"
    UNKNOWN = "unknown"


class Trigger(StrEnum):
    """Why an execution exists."""

    SCHEDULE = "schedule"
    MANUAL = "manual"
    REPLAY = "replay"
    EVENT = "event"
    WORKFLOW = "workflow"
    BACKFILL = "backfill"


class AttemptOutcome(StrEnum):
    """How one try ended. `lost`: its dispatcher died or lost its lease; nobody knows."""

    SUCCESS = "success"
    FAILED = "failed"
    TIMEOUT = "timeout"
    CANCELLED = "cancelled"
    LOST = "lost"


class Effect(StrEnum):
    """What an experiment did to an attempt or a run.

    `failure`: only the experiment kept it from succeeding. `delay`: its outcome is its own, but its
    duration is not.
    """

    FAILURE = "failure"
    DELAY = "delay"


class Injection(Value, frozen=True, kw_only=True):
    """The label of an attempt or a run that an experiment affected.

    Attributes:
        experiment: its `namespace/name`.
        is_held: the attempt is not over. `effect` applies if it is cut short now.
    """

    experiment: str
    effect: Effect
    is_held: bool = False


class Exposure(Value, frozen=True, kw_only=True):
    """What experiments have done to an open run.

    Attributes:
        experiment: the latest that affected it.
        failed_attempts: how many attempts in a row, from the first, were failed or are held.
    """

    experiment: str
    failed_attempts: int = 0


class Change(Record, frozen=True, kw_only=True):
    """What one execution sends otherwise than its job; None keeps what the job says.

    `headers` is the whole set that is sent; `timeout_us` is in microseconds. `options` are those of
    a protocol other than HTTP, whose `url` is the address that they make.
    """

    url: str | None = None
    method: str | None = None
    headers: dict[str, str] | None = None
    body: str | None = None
    timeout_us: int | None = None
    options: dict[str, Any] | None = None


class Lease(Record, frozen=True, kw_only=True):
    """An attempt is under way outside of the nodes, with whoever was heard of at `heard_us`.

    Its time is over at `until_us`, and it is given up after `silence_us` without a word; 0 sets no
    bound. Where there is a `worker`, that runs it, and is heard of for all that it runs. Else its
    target works on: `status_url` says where that tells how far it is, sealed, and `ask_us` when it
    is asked next. `steps` are those of the attempt so far. A command on a node can have a lease,
    too. `stop_reason` is set while a command is being terminated; its run then ends as cancelled.
    `expects_state` is set if the status URL is known to report a state in its response body.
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


class Part(NamedTuple):
    """Of which run of a workflow an execution is a step; `item` counts those of a list, from 0."""

    run: ExecutionId
    node: str
    item: int = -1


class Execution(Record, frozen=True, kw_only=True):
    """An execution that is not over. All instants are microseconds UTC.

    `attempt` is the number of the current or next attempt, from 1; `failures` counts those that
    used up the retry policy (a lost attempt does not); `due_us` is when a pending one may start;
    `planned_us` is the start that was drawn in the job's window, or when it waited for no other job
    any more, 0 where neither was; `epoch` is the leadership under which the running attempt was
    begun, `ELSEWHERE` for one that no node has in its hands; `said` is what such a run reported so
    far. It is under a `lease`, or nobody here dispatched it: then it may have a name of its own,
    `run`. `permits` are the keys of the places that it has, or waits for before it has begun;
    `wants` are the labels of the worker that it waits for; `awaits` is the target that takes no
    runs, while it waits for that, until `due_us` at most; `after` are the jobs of which it waits
    for a run, as long. A pending one waits for one of these at a time, or for `due_us`. `waited`
    says what it had to wait for. `part` says of which run it is a step, and `captures_output`
    whether another step refers to its output.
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
    """Whether the next attempt asks the target before it sends."""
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
    """For a step, the outermost workflow run, whose trace it is part of."""
    traceparent: str = ""
    """The trace context of the request or event that started it."""
    captures_output: bool = False
    has_yielded: bool = False
    """Whether it released its permits to wait for its target, and needs them before it retries."""
    exposure: Exposure | UnsetType = UNSET

    @property
    def injection(self) -> Injection | None:
        """The run's label, if an experiment affected it.

        A failure is the experiment's only if it failed every attempt, so it hides no real one.
        """
        if self.exposure is UNSET:
            return None
        begun = self.attempt if self.status is Status.RUNNING else self.attempt - 1
        effect = Effect.FAILURE if self.exposure.failed_attempts >= begun else Effect.DELAY
        return Injection(experiment=self.exposure.experiment, effect=effect)

    @property
    def failed_by(self) -> str:
        """The experiment that alone keeps the run from succeeding; empty if there is none."""
        label = self.injection
        return label.experiment if label and label.effect is Effect.FAILURE else ""

    def exposed(self, experiment: str, *, fails_attempt: bool) -> Execution:
        """A copy that records whether an experiment fails the current attempt."""
        before = min(self.exposure.failed_attempts if self.exposure else 0, self.attempt - 1)
        count = self.attempt if fails_attempt and before == self.attempt - 1 else before
        exposure = Exposure(experiment=experiment, failed_attempts=count)
        return structs.replace(self, exposure=exposure)

    @property
    def is_admitted(self) -> bool:
        """Whether it has started and holds all the permits that it needs."""
        return bool(self.started_us) and not self.has_yielded

    @property
    def in_line(self) -> bool:
        """Whether it waits for places, and begins when they are free."""
        return bool(self.permits) and not self.is_admitted and not self.wants

    @property
    def is_queued(self) -> bool:
        """Whether it waits for earlier runs of its job, because of `concurrency: queue`."""
        return self.waited == EARLIER_RUN and not self.started_us

    @property
    def is_timed(self) -> bool:
        """Whether it begins at `due_us`, and not once something else is there."""
        return self.status is Status.PENDING and not (
            self.in_line or self.wants or self.awaits or self.after
        )

    @property
    def waits_for(self) -> str:
        """What keeps it from its attempt, in words; empty where that is its time alone."""
        is_kept = self.wants or self.awaits or not self.is_admitted
        return self.waited if self.status is Status.PENDING and is_kept else ""

    @property
    def stop_reason(self) -> str:
        """Why the run was cancelled, while its command is being terminated; otherwise empty."""
        return self.lease.stop_reason if self.lease else ""

    @property
    def is_reported(self) -> bool:
        """Whether somebody else runs it, and only reports here."""
        return self.epoch == ELSEWHERE and self.lease is None


class AttemptResult(Record, frozen=True, kw_only=True):
    """What the dispatcher reports of one attempt.

    `trace` is a JSON array of steps `[kind, offset_us, detail]` with kind one of schedule,
    prepare, auth, request, response, retry, complete, error; `offset_us` counts from
    `started_us`; `detail` is an object with secrets redacted. `response` is cut to a bound.
    `reached` is False only where it is certain that the attempt had no effect: nothing of it left,
    or its target says so. `is_ambiguous` marks a failure whose status code does not show whether
    the attempt had its effect, such as that of a response that broke off.
    `retry_after_us` is how long the target asks to be left alone after a failure, microseconds;
    None where its answer will not change, so that it is not tried again. With a `lease` the
    attempt is not over: its target works on. `output` is the value for later steps, encoded as in
    `step_output.py`; it is set only if the execution has `captures_output`. `injected` is set
    only by `engine/dispatch/disturbing.py`, never from a response.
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

    @property
    def is_injected_failure(self) -> bool:
        """Whether an experiment failed the attempt. A plugin may have turned it into a success."""
        is_failure = self.injected is not UNSET and self.injected.effect is Effect.FAILURE
        return is_failure and self.outcome is not AttemptOutcome.SUCCESS

    @property
    def is_doubtful(self) -> bool:
        """Whether nobody knows if the attempt had its effect."""
        if self.outcome in (AttemptOutcome.SUCCESS, AttemptOutcome.CANCELLED):
            return False
        is_unanswered = not self.status_code or self.status_code in GATEWAY_ERRORS
        return self.is_ambiguous or (self.reached and is_unanswered)
