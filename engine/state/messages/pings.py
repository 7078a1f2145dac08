"""Commands and events of heartbeat pings, by which external jobs report their runs."""

from __future__ import annotations

from enum import StrEnum

from msgspec import UNSET, UnsetType

from engine.core.ids import ExecutionId, Instant, JobId
from engine.core.value import Record
from engine.model.jobs.job import Document
from engine.model.runs.execution import Execution
from engine.model.runs.report import AttemptReport
from engine.state.event_documents import EventContext, summary
from engine.state.messages import Command, Event
from engine.state.messages.executions import Fire, Skip


class Signal(StrEnum):
    """The type of a heartbeat ping. The leader records `overdue` when no ping arrives."""

    START = "start"
    SUCCESS = "success"
    FAIL = "fail"
    LOG = "log"
    OVERDUE = "overdue"


class Ping(Record, frozen=True, kw_only=True):
    """One heartbeat ping, which a node received at `at_us`.

    Attributes:
        run: the name that the external run gave itself, if any.
        fire: the claim on the fire time that a run starting with this ping belongs to. It follows
            the fire times in `skip`.
        execution_id: the run's id if it belongs to no fire time.
        due_us: set if the fire time was only the deadline for the run. The run then counts as due
            when it arrived.
        sent_by: the user or API key that sent it; empty for a ping URL.
        report: the metrics and warnings that it carries. It is set only from log format level 6 on.
    """

    job_id: JobId
    execution_id: ExecutionId
    signal: Signal
    at_us: Instant
    run: str = ""
    exit_status: int = 0
    text: str = ""
    source: str = ""
    skip: Skip | None = None
    fire: Fire | None = None
    due_us: Instant = 0
    sent_by: str = ""
    report: AttemptReport | UnsetType = UNSET


class RecordPings(Command, frozen=True, kw_only=True):
    """Record heartbeat pings in the order in which they arrived."""

    LEVEL = 3
    IS_AUTOMATIC = True

    pings: tuple[Ping, ...]


class RunReported(Event, frozen=True, kw_only=True):
    """A heartbeat job's external run sent a message and is still in progress."""

    KINDS = ("reported",)

    execution: Execution
    text: str

    def to_document(self, reading: EventContext) -> Document:
        return summary("reported", self.text) | reading.execution(self.execution)
