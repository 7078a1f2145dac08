"""Work: a fire time, manual start or event, with one outcome however many runs it takes."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence
from operator import attrgetter

from msgspec import field, structs

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Value
from engine.model.runs.context import Trigger, fire_time_key
from engine.model.runs.execution import Execution, Status
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason


class WorkRecord(Value, frozen=True, kw_only=True):
    """The outcome of a piece of work, or of `fires` fire times from `fire_us` to `last_us`.

    Attributes:
        key: the `RunContext.work` of its runs.
        original_us: the fire time before a calendar or a trial moved it; 0 if none did.
        cause: what started its first run.
        run: the run or skip that decided the outcome. `status` and the reason are its own.
        is_repeated: whether that run was a repeat.
        decided_index: the log entry that decided the outcome, at the time `decided_us`.
        experiment: the chaos experiment that alone caused the outcome.
        outputs: what the run reported, if other jobs depend on its job.
        stand_in: a manual run that dependents accept in place of this fire time, with its status.
        released_us: when its run stopped waiting for dependencies; 0 if it never waited.
        while_disabled: the job was disabled, but has no schedule or was started automatically.
        has_other_result: `run` and its times are those of the result that dependents get, and not
            of the run that decided the outcome.
    """

    key: str
    job_id: JobId
    fire_us: Instant
    last_us: Instant
    fires: int = 1
    original_us: Instant = 0
    cause: Trigger = Trigger.SCHEDULE
    outcome: Outcome
    status: Status
    run: ExecutionId = ""
    reason: str = ""
    reason_code: Reason | None = None
    is_repeated: bool = False
    decided_us: Instant = 0
    decided_index: int = 0
    experiment: str = ""
    outputs: dict[str, str] = field(default_factory=dict)
    stand_in: tuple[ExecutionId, Status] | None = None
    released_us: Instant = 0
    while_disabled: bool = False
    has_other_result: bool = False

    @property
    def is_range(self) -> bool:
        """Whether the record only counts its fire times."""
        return self.fire_us < self.last_us

    @property
    def is_wrong(self) -> bool:
        """Whether the work has succeeded, but a user has marked its result as wrong."""
        return self.status is Status.SUCCESS and self.reason_code is Reason.MARKED_WRONG

    @property
    def has_result(self) -> bool:
        """Whether the work has a result on which dependents can build."""
        return self.status is Status.SUCCESS and not self.is_wrong

    @property
    def is_outstanding(self) -> bool:
        """Whether the work needs a repair. A request that a later one replaced does not."""
        is_replaced = self.reason_code is Reason.REPLACED and not self.cause.has_fire_time
        return self.outcome.is_loss and not is_replaced

    def at(self, fire_us: Instant) -> WorkRecord:
        """Return the record of one of the fire times of a range."""
        key = fire_time_key(self.job_id, fire_us)
        return structs.replace(self, key=key, fire_us=fire_us, last_us=fire_us, fires=1)

    def with_stand_in(self) -> WorkRecord:
        """Return the record as other jobs see it, for which a manual run can take its place."""
        if self.stand_in is None or self.status is Status.SUCCESS:
            return self
        return structs.replace(self, run=self.stand_in[0], status=self.stand_in[1])

    def opened(self, run: ExecutionId = "") -> WorkRecord:
        """Return the record as it is while the work is being done again."""
        return structs.replace(self, outcome=Outcome.OPEN, status=Status.PENDING, run=run)


def range_key(job_id: JobId, first_us: Instant, last_us: Instant) -> str:
    """Return the key of a record that stands for a period instead of one fire time."""
    return f"{job_id}@{first_us}..{last_us}"


def open_work(run: Execution) -> WorkRecord:
    """Return the record of the work that an open run does."""
    context = run.full_context
    return WorkRecord(
        key=context.work,
        job_id=run.job_id,
        fire_us=context.fire_us,
        last_us=context.fire_us,
        original_us=context.original_us,
        cause=context.cause,
        outcome=Outcome.OPEN,
        status=Status.PENDING,
        run=run.id,
        is_repeated=run.is_repeat,
    )


def unscheduled_work(job_id: JobId, first_us: Instant, last_us: Instant, reason: str) -> WorkRecord:
    """Return the record of a period in which a job was not scheduled."""
    return WorkRecord(
        key=range_key(job_id, first_us, last_us),
        job_id=job_id,
        fire_us=first_us,
        last_us=last_us,
        outcome=Outcome.SKIPPED,
        status=Status.SKIPPED,
        reason=reason,
    )


def latest_index(timeline: Sequence[WorkRecord], at: Instant) -> int:
    """Return the index of a job's latest work at or before a time, or -1 if all is later."""
    return bisect_right(timeline, at, key=attrgetter("fire_us")) - 1
