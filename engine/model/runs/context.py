"""The context of a run: which work it does, with which values, and for whom.

A rerun, redrive or resume copies the context. A plain scheduled run stores none, because all of it
follows from the run's fire time.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from itertools import accumulate
from typing import Any

from msgspec import field, json, structs

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Value
from engine.timing.periods import Covers
from engine.timing.schedule import Span


class Trigger(StrEnum):
    """The reason why a run was created."""

    SCHEDULE = "schedule"
    MANUAL = "manual"
    REPLAY = "replay"
    EVENT = "event"
    WORKFLOW = "workflow"
    BACKFILL = "backfill"

    @property
    def has_fire_time(self) -> bool:
        """Whether such a run stands for a fire time of its job's schedule."""
        return self in (Trigger.SCHEDULE, Trigger.BACKFILL)


class Deviation(StrEnum):
    """How a manual run differs from its job's latest fire time."""

    DATE = "date"
    INPUTS = "inputs"


class RunContext(Value, frozen=True, kw_only=True):
    """The values that a run shares with its repeats, and the requester of this repeat.

    Attributes:
        cause: what started the first run.
        fire_us: the fire time that the run stands for, or when its first run was requested.
        original_us: the fire time before a calendar or a trial moved it; 0 if none did.
        previous_us: the job's fire time before that one; 0 if it has none or does not use it.
        timezone: the time zone of the fire time's date. A step has that of its workflow.
        covers: for a step, the period that its workflow covers.
        needs: for each upstream job that works on parts of this period, the range of those times.
        work: identifies the work. Runs with the same key have one outcome.
        initiator: the user or API key that started the first run; empty for a schedule.
        inputs: the input values, sensitive ones encrypted. Preparation adds the defaults.
        events: the events that started the first run, each as JSON.
        sent_by: the authenticated senders of those events. The first is the initiator.
        scope: for a job that a step runs, the workflow's values that the job's expressions use.
        upstream: the outputs of the work that the run depends on, by `namespace/name`.
        sealed: the encrypted events and scope, once the run is prepared. `events` then has only
            their IDs, because the readers of a run may not be allowed to see its values' sources.
        first_run: the run that this one repeats, directly or through other repeats.
        requested_by: the user or API key that asked for this repeat.
        is_partial: set if the first run had values that were not recorded.
        deviation: set for a manual run that does other work than the job's latest fire time.
        leaves_losses: its job does not recover if this manual run succeeds.
        stands_in_us: the lost fire time for which a user started this run.
        checked_us: when a repair last made sure that no upstream work is newer than these values.
    """

    cause: Trigger = Trigger.MANUAL
    fire_us: Instant = 0
    original_us: Instant = 0
    previous_us: Instant = 0
    timezone: str = ""
    covers: Covers | None = None
    needs: dict[JobId, Span] = field(default_factory=dict)
    work: str = ""
    initiator: str = ""
    inputs: dict[str, Any] = field(default_factory=dict)
    events: tuple[str, ...] = ()
    sent_by: tuple[str, ...] = ()
    scope: dict[str, Any] = field(default_factory=dict)
    upstream: dict[str, dict[str, str]] = field(default_factory=dict)
    sealed: str = ""
    first_run: ExecutionId = ""
    requested_by: str = ""
    is_partial: bool = False
    deviation: Deviation | None = None
    leaves_losses: bool = False
    stands_in_us: Instant = 0
    checked_us: Instant = 0

    def for_repeat(self, run: ExecutionId, requested_by: str) -> RunContext:
        """Return the context of a run that repeats `run`, which had this context."""
        return structs.replace(self, first_run=self.first_run or run, requested_by=requested_by)

    def with_inputs(self, inputs: Mapping[str, Any]) -> RunContext:
        """Return the context with more or other input values."""
        return structs.replace(self, inputs={**self.inputs, **inputs})

    def without_event_data(self) -> RunContext:
        """Return the context with only the ID of each event."""
        ids = [json.decode(text).get("id", "") for text in self.events]
        return structs.replace(self, events=tuple(json.encode({"id": i}).decode() for i in ids))


def fire_time_key(job_id: JobId, fire_us: Instant) -> str:
    """Return the key that identifies the work of a job's fire time."""
    return f"{job_id}@{fire_us}"


def enclosing_work(work: str) -> list[str]:
    """Return the keys of the workflows and steps that contain some work, and its own key.

    >>> enclosing_work("job@1/load")
    ['job@1', 'job@1/load']
    """
    return [*accumulate(work.split("/"), lambda outer, name: f"{outer}/{name}")]


def first_context(
    cause: Trigger, job_id: JobId, run: ExecutionId, fire_us: Instant, **values: Any
) -> RunContext:
    """Return the context of a run that repeats no other. `values` are its other fields."""
    work = fire_time_key(job_id, fire_us) if cause.has_fire_time else run
    values.setdefault("work", work)
    return RunContext(cause=cause, fire_us=fire_us, **values)
