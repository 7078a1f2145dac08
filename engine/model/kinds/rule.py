"""Rules: who is told what."""

from __future__ import annotations

import re
from typing import Annotated, Final

from pydantic import Field, field_validator, model_validator

from engine.core.clock import MINUTE_US
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.model.checked import Duration, JobNames, JobTags, Names, TimeZone, names
from engine.model.incident import AlertKind
from engine.model.job import Job
from engine.model.kinds import NAME, Spec, kind
from engine.model.resource import key_of
from engine.model.selecting import selects
from engine.timing.local_days import wall_at
from engine.timing.zones import find_zone

_TIME: Final = re.compile(r"\s*([01]?\d|2[0-3]):([0-5]\d)\s*")
_ASKED_FOR: Final = (AlertKind.FINDING, AlertKind.FORECAST)
"""What is only reported by a rule that names it."""
_USUAL: Final = tuple(one for one in AlertKind if one not in _ASKED_FOR)


@kind("rule", plural="rules")
class RuleSpec(Spec):
    """Who is told what; where no job is named, it is about all of them and the cluster."""

    on: Annotated[
        tuple[AlertKind, ...],
        Field(
            description="What is reported; `finding` and `forecast` only where they are named. "
            "`not_done` goes by done_by, `long` by longer_than, `budget` by objective. "
            "`experiment` is for failures that a chaos experiment injected."
        ),
    ] = _USUAL
    jobs: JobNames = ()
    tags: JobTags = ()
    after: Annotated[int, Field(ge=1, le=1_000, description="Failures in a row.")] = 1
    done_by: Annotated[str, Field(description="When each day they must have run well.")] = ""
    probability: Annotated[
        float,
        Field(ge=1, le=100, description="Percent from which a `forecast` says it will be later."),
    ] = 50.0
    longer_than: Annotated[Duration, Field(description="How long a run may take, such as 30m.")] = (
        ""
    )
    objective: Annotated[
        float,
        Field(ge=0, lt=100, description="Percent of 30 days' runs that must go well: 99.5."),
    ] = 0.0
    quiet: Annotated[
        str,
        Field(
            description="When nobody is told, such as 22:00-07:00; what lasts is told afterwards."
        ),
    ] = ""
    timezone: TimeZone = "UTC"
    channels: Annotated[
        Names,
        Field(
            description="Or rotas, as @NAME; if none is, those of `default` and of the jobs.",
            json_schema_extra=names("channel", "@rota"),
        ),
    ] = ()
    escalate_after: Annotated[Duration, Field(description="Unless somebody answers in time.")] = ""
    escalate_to: Annotated[
        Names,
        Field(
            description="Channels that hear of it then.",
            json_schema_extra=names("channel", "@rota"),
        ),
    ] = ()
    remind_every: Annotated[
        Duration,
        Field(description="Repeat the notification until the incident is acknowledged: 4h."),
    ] = ""
    enabled: bool = True

    @field_validator("done_by")
    @classmethod
    def _is_time(cls, text: str) -> str:
        return text if not text or minute_of(text) >= 0 else ""

    @field_validator("remind_every")
    @classmethod
    def _is_interval(cls, text: str) -> str:
        if text and parse_duration(text) < 1_000_000:
            raise ValueError("must be at least 1s; leave it out to send no reminders")
        return text

    @field_validator("quiet")
    @classmethod
    def _is_span(cls, text: str) -> str:
        return text if not text or span_of(text) else ""

    @model_validator(mode="after")
    def _foretells_something(self) -> RuleSpec:
        if AlertKind.FORECAST in self.on and not self.done_by:
            raise ValueError("a forecast needs done_by: when they must be done")
        return self

    @model_validator(mode="after")
    def _escalates_somewhere(self) -> RuleSpec:
        if bool(self.escalate_after) != bool(self.escalate_to):
            raise ValueError("escalate_after and escalate_to belong together")
        return self

    def named(self, namespace: str) -> tuple[str, ...]:
        """The channels."""
        return channel_keys((*self.channels, *self.escalate_to), namespace)

    def reads(self, namespace: str) -> tuple[str, ...]:
        """Those of its jobs; all, where it may be about any."""
        places = {text.rpartition("/")[0] for text in self.jobs}
        is_open = self.tags or not places or any(not NAME.fullmatch(one) for one in places)
        return ("",) if is_open else tuple(sorted(places))

    def covers(self, job: Job) -> bool:
        """Whether it is about a job."""
        return selects(self.jobs, self.tags, job.id, f"{job.namespace}/{job.name}", job.spec.tags)

    def is_quiet(self, at: Instant) -> bool:
        """Whether nobody is to be told at an instant."""
        if not self.quiet:
            return False
        minute = wall_at(find_zone(self.timezone), at) // MINUTE_US % 1440
        return is_within(minute, span_of(self.quiet))


def minute_of(text: str) -> int:
    """The minute of the day.

    >>> minute_of("03:05")
    185

    Raises:
        ValueError: the text is no time of day.
    """
    found = _TIME.fullmatch(text)
    if found is None:
        raise ValueError(f"{text[:40]!r} is no time of day; write 03:00")
    return int(found[1]) * 60 + int(found[2])


def span_of(text: str) -> tuple[int, int]:
    """The minutes of the day of a span such as 22:00-07:00."""
    first, _, last = text.partition("-")
    return minute_of(first), minute_of(last)


def is_within(minute: int, span: tuple[int, int]) -> bool:
    """Whether a minute of the day lies in a span, which may go on after midnight.

    >>> is_within(30, (22 * 60, 7 * 60)), is_within(12 * 60, (22 * 60, 7 * 60))
    (True, False)
    """
    first, last = span
    return first <= minute < last if first <= last else minute >= first or minute < last


def channel_keys(names: tuple[str, ...], namespace: str) -> tuple[str, ...]:
    """The keys of channels, and of rotas as `@NAME`, as somebody in a namespace names them."""

    def key(written: str) -> str:
        place, _, name = written.removeprefix("@").rpartition("/")
        return key_of("rota" if written.startswith("@") else "channel", place or namespace, name)

    return tuple(map(key, names))
