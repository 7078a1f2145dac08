"""Heartbeats: jobs of another machine, which report each run by one curl that their page shows."""

from __future__ import annotations

from typing import Annotated, ClassVar, Final
from uuid import UUID

from pydantic import Field, field_validator

from engine.core.durations import parse_duration
from engine.core.ids import ping_key
from engine.model.checked import Duration
from engine.model.job import Job, JobSpec
from engine.model.targets import Options, options_of, protocol
from engine.timing.interval import shortest_interval
from engine.timing.schedule import Schedule

UNREPORTED: Final = "nobody reported its end"
"""What the error of such a run says; the history counts pings by it."""
LENGTH_US_MAX: Final = 366 * 86_400_000_000


@protocol("heartbeat")
class Heartbeat(Options):
    """When a run that reports by itself is late, and when it was too quick."""

    METHOD: ClassVar[str] = "PING"

    grace: Annotated[
        Duration, Field(description="How long after its fire time the first ping may come.")
    ] = "5m"
    shortest: Annotated[
        Duration, Field(description="A run that ends sooner after its start has failed.")
    ] = ""
    longest: Annotated[
        Duration, Field(description="A run whose end nobody reported by then has failed.")
    ] = "1h"
    key: Annotated[
        str, Field(description="Keeps the UUID by which another service knows it already.")
    ] = ""

    @field_validator("grace", "longest")
    @classmethod
    def _is_bounded(cls, text: str) -> str:
        if not text or parse_duration(text) > LENGTH_US_MAX:
            raise ValueError("is a length of time up to 366d, such as 5m")
        return text

    @field_validator("key")
    @classmethod
    def _is_key(cls, text: str) -> str:
        try:
            return str(UUID(text)) if text else ""
        except ValueError:
            raise ValueError("is no UUID; leave it out, and one is made") from None

    @property
    def grace_us(self) -> int:
        """The grace in microseconds."""
        return parse_duration(self.grace)

    @property
    def shortest_us(self) -> int:
        """The shortest run in microseconds; 0 where any will do."""
        return parse_duration(self.shortest) if self.shortest else 0

    @property
    def longest_us(self) -> int:
        """The longest run in microseconds."""
        return parse_duration(self.longest)


def heartbeat_of(spec: JobSpec) -> Heartbeat | None:
    """The options of a job that runs elsewhere; None where it runs here."""
    if not spec.runs_elsewhere or spec.target is None:
        return None
    options = options_of(spec.target)
    assert isinstance(options, Heartbeat)
    return options


def key_of(job: Job) -> str:
    """The UUID by which a job is pinged; empty where it runs here."""
    heartbeat = heartbeat_of(job.spec)
    return (heartbeat.key or job.ping_key or ping_key(job.id)) if heartbeat else ""


def accepts_key(job: Job, key: str) -> bool:
    """Whether a ping with this UUID counts for a job.

    A job without a random key also accepts the UUID derived from its id, which may be deployed.
    """
    if not job.spec.runs_elsewhere:
        return False
    return key == key_of(job) or (not job.ping_key and key == ping_key(job.id))


def period_of(spec: JobSpec, schedule: Schedule) -> int | None:
    """How long after a run elsewhere the next is expected; None where the clock says when."""
    if not spec.runs_elsewhere or not spec.schedule.strip().lower().startswith("@every"):
        return None
    return shortest_interval(schedule)
