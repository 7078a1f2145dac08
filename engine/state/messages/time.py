"""Commands and events for setting the log's time back and rescheduling jobs afterwards."""

from __future__ import annotations

from typing import NamedTuple

from engine.core.ids import Instant, JobId
from engine.model.jobs.job import Document
from engine.state.event_documents import EventContext, approximate_duration, summary
from engine.state.messages import Command, Event
from engine.timing.schedule import Span


class SetTimeBack(Command, frozen=True, kw_only=True):
    """Set the log's time back to `to_us`, because it is ahead of the cluster's time."""

    LEVEL = 3
    NEEDS = "admin:cluster"

    epoch: int
    to_us: Instant


class NextFireTime(NamedTuple):
    """A job's next fire time after the log's time was set back.

    `ran` lists the ranges of future fire times that already ran while the time was wrong.
    """

    job_id: JobId
    next_us: Instant | None
    ran: tuple[Span, ...]


class AimJobs(Command, frozen=True, kw_only=True):
    """Reschedule a batch of jobs after the log's time was corrected.

    `left` jobs are waiting to be rescheduled. This command completes the first `done` of them;
    `aims` lists those whose schedule state must change.
    """

    LEVEL = 3
    IS_AUTOMATIC = True
    IS_TIMED = True

    epoch: int
    left: int
    done: int
    aims: tuple[NextFireTime, ...]


class TimeSetBack(Event, frozen=True, kw_only=True):
    """The log's time was set back from `from_us` to `to_us`, starting at log entry `index`."""

    KINDS = ("time",)
    LISTS_JOBS = True
    RESCHEDULES = True

    index: int
    from_us: Instant
    to_us: Instant

    def to_document(self, reading: EventContext) -> Document:
        wrong_us = self.from_us - self.to_us
        description = (
            f"the cluster's time was {approximate_duration(wrong_us)} ahead and is set back"
        )
        return summary("time", description) | {"node_id": reading.actor}


class JobsAimed(Event, frozen=True, kw_only=True):
    """The first `done` waiting jobs were rescheduled after a time correction.

    `aims` lists those whose schedule state changed.
    """

    LISTS_JOBS = True

    index: int
    done: int
    aims: tuple[NextFireTime, ...]
