"""Heartbeats: monitors an external job, which reports each run with one curl command."""

from __future__ import annotations

from typing import ClassVar, Final
from uuid import UUID

from pydantic import field_validator

from engine.core import limits
from engine.core.durations import parse_duration
from engine.core.ids import ping_key
from engine.model.jobs.job import Job, JobSpec
from engine.model.targets import Options, options_of, protocol
from engine.model.validation.checked import Duration
from engine.timing.interval import shortest_interval
from engine.timing.parse import is_plain_interval
from engine.timing.schedule import Schedule

UNREPORTED: Final = "nobody reported its end"
"""Part of the error of a run that never reported its end. The history counts pings by it."""


@protocol("heartbeat")
class Heartbeat(Options):
    """Options for a heartbeat monitor: when an external run is late, too short or too long."""

    METHOD: ClassVar[str] = "PING"

    grace: Duration = "5m"
    """How long after the fire time the first ping may arrive."""
    shortest: Duration = ""
    """The minimum duration of a run. A run that ends sooner counts as failed."""
    longest: Duration = "1h"
    """The maximum duration of a run. A run that has not reported its end by then counts as
    failed."""
    key: str = ""
    """The UUID for the ping URL, to keep one that another monitoring service already assigned."""
    resume_on_ping: bool = False
    """Enable the job again if it is disabled and the end of a run is reported."""

    @field_validator("grace", "longest")
    @classmethod
    def _is_bounded(cls, text: str) -> str:
        if not text or parse_duration(text) > limits.LONG_WAIT.maximum:
            raise ValueError("must be a duration up to 366d, such as 5m")
        return text

    @field_validator("key")
    @classmethod
    def _is_key(cls, text: str) -> str:
        try:
            return str(UUID(text)) if text else ""
        except ValueError:
            raise ValueError("is not a UUID; leave it out to have one generated") from None

    @property
    def grace_us(self) -> int:
        """The grace period for the first ping, in microseconds."""
        return parse_duration(self.grace)

    @property
    def shortest_us(self) -> int:
        """The minimum duration of a run in microseconds; 0 if there is none."""
        return parse_duration(self.shortest) if self.shortest else 0

    @property
    def longest_us(self) -> int:
        """The maximum duration of a run in microseconds."""
        return parse_duration(self.longest)


def heartbeat_of(spec: JobSpec) -> Heartbeat | None:
    """Return a heartbeat job's options, or None for any other job."""
    if not spec.runs_elsewhere or spec.target is None:
        return None
    options = options_of(spec.target)
    assert isinstance(options, Heartbeat)
    return options


def key_of(job: Job) -> str:
    """Return the UUID in a heartbeat job's ping URL, or "" for any other job."""
    heartbeat = heartbeat_of(job.spec)
    return (heartbeat.key or job.ping_key or ping_key(job.id)) if heartbeat else ""


def accepts_key(job: Job, key: str) -> bool:
    """Return whether a ping with this UUID counts for a job.

    A job without a random key also accepts the UUID derived from its ID, which may still be
    deployed.
    """
    if not job.spec.runs_elsewhere:
        return False
    return key == key_of(job) or (not job.ping_key and key == ping_key(job.id))


def period_of(spec: JobSpec, schedule: Schedule) -> int | None:
    """Return the expected interval between the runs of an `@every` heartbeat job.

    Return None for other jobs, whose runs are expected at fixed times.
    """
    if not spec.runs_elsewhere or not is_plain_interval(spec.schedule):
        return None
    return shortest_interval(schedule)
