"""Repairs, which do the outstanding work of several jobs in the order of their dependencies."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum

from msgspec import UNSET, UnsetType

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Value
from engine.model.runs.context import RunContext
from engine.model.workflows.checkpoint import Checkpoint


class Action(StrEnum):
    """The action that a repair takes for a piece of work."""

    RUN = "run"
    RERUN = "rerun"
    RESUME = "resume"
    RUN_AGAIN = "run_again"
    MARK_DONE = "mark_done"
    MARK_WRONG = "mark_wrong"

    @property
    def is_mark(self) -> bool:
        """Whether the action only records something about the work, and runs nothing."""
        return self in (Action.MARK_DONE, Action.MARK_WRONG)


class ItemState(StrEnum):
    """The progress of one piece of work. `blocked` work was not started, and says why."""

    WAITING = "waiting"
    RUNNING = "running"
    SUCCEEDED = "succeeded"
    FAILED = "failed"
    BLOCKED = "blocked"
    CANCELLED = "cancelled"


class RepairItem(Value, frozen=True, kw_only=True):
    """One piece of work in a repair.

    Attributes:
        position: its place in the order in which work starts.
        chain: the same number for the items of all jobs that dependencies connect.
        turn: the item starts once the items of its chain with a lower turn have ended. With 0, it
            waits only for what it needs.
        context: the context of the new run. It is dropped once that exists, like `checkpoint`.
        repeats: the earlier run or skip, if the new run repeats one.
        needs: the keys of the work that it depends on, by the `namespace/name` of its job.
        was_lost: whether the work was outstanding, or runs only because its upstream does. Other
            work is recorded as missed if it is blocked.
        timezone: that of the run's date, if the job's may have changed since.
        run: the run that did the work.
    """

    work: str
    job_id: JobId
    fire_us: Instant
    position: int = 0
    chain: int = 0
    turn: int = 0
    action: Action
    context: RunContext | None = None
    checkpoint: Checkpoint | None = None
    repeats: ExecutionId = ""
    needs: tuple[tuple[str, tuple[str, ...]], ...] = ()
    was_lost: bool = True
    timezone: str = ""
    state: ItemState = ItemState.WAITING
    run: ExecutionId = ""
    reason: str = ""


class Pace(Value, frozen=True, kw_only=True):
    """The least time between two starts of a repair, and the earliest time for the next."""

    interval_us: int
    next_us: Instant = 0


@dataclass(slots=True, kw_only=True)
class Repair:
    """A repair and its progress. Each job does one piece of work at a time, in order.

    Attributes:
        items: by the key of their work, in order.
        planned_index: the log entry up to which the plan knew all outcomes.
        parallel: the most runs that are open at once.
        pace: set if the repair has a rate.
        queues: for each job, the keys of its unfinished items.
    """

    id: str
    items: dict[str, RepairItem]
    namespaces: tuple[str, ...]
    planned_index: int
    parallel: int
    note: str = ""
    by: str = ""
    pace: Pace | UnsetType = UNSET
    queues: dict[JobId, list[str]] = field(default_factory=dict)
    is_cancelled: bool = False
    started_us: Instant = 0
    ended_us: Instant | None = None

    def will_run(self, work: str) -> bool:
        """Return whether the repair has yet to start some work."""
        item = self.items.get(work)
        return item is not None and item.state is ItemState.WAITING
