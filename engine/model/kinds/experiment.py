"""Chaos experiments: deliberately injected faults, and the limits that jobs must still meet."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal, Self

from pydantic import Field, field_validator, model_validator

from engine.core import limits
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument
from engine.model.faults import FAULTS, LATENCY
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Description, Duration
from engine.timing.parse import parse_schedule
from engine.timing.schedule_words import is_in_words, read_schedule
from engine.timing.zones import find_zone

FOLLOWER: Final = "follower"
LEADER: Final = "leader"
LATENCY_US_MAX: Final = 1_000_000


@kind("experiment", plural="experiments")
class ExperimentSpec(Spec):
    """A chaos experiment, which injects a fault to check that a namespace's jobs tolerate it."""

    fault: Annotated[str, Field(json_schema_extra={"enum": [*FAULTS]})]
    """The fault to inject. fails, hangs and slow affect the jobs' targets. The others affect a
    node, and therefore all namespaces."""
    jobs: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=200)], ...],
        Field(min_length=1, max_length=limits.LIST_ITEMS.maximum),
    ] = ("*",)
    """The jobs whose attempts are affected: names or patterns in the experiment's namespace, such
    as load-*."""
    percent: Annotated[int, Field(ge=1, le=100)] = 100
    """The percentage of attempts to affect. For cpu and memory faults, the percentage of the node's
    capacity to consume."""
    status: Annotated[int, Field(ge=400, le=599)] = 503
    """The HTTP status code that a failing target returns."""
    delay: Duration = "5s"
    """The delay added to a slow target, disk or network link. For the clock fault, how far the
    clock is set ahead."""
    node: Annotated[str, Field(max_length=200)] = FOLLOWER
    """The node to affect: its ID, leader, or follower for any node other than the leader."""
    peers: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=200)], ...],
        Field(max_length=limits.LIST_ITEMS.maximum),
    ] = ()
    """The nodes whose network links to the affected node are disrupted. If empty, all nodes."""
    duration: Duration = "1m"
    """How long the fault lasts, up to 1h."""
    failed: Annotated[int, Field(ge=0, le=100)] = 0
    """The percentage of runs that may fail, be skipped or be cancelled."""
    lateness: Duration = "5s"
    """The limit for the 99th percentile of how late runs start."""
    mode: Literal["manual", "scheduled", "continuous"] = "scheduled"
    """When the experiment starts. manual: on request. scheduled: by its schedule. continuous:
    repeatedly, with equally long pauses, until a limit is exceeded or a user stops it."""
    schedule: Annotated[str, Field(max_length=500)] = ""
    """When the experiment starts automatically, such as 0 10 * * TUE. In continuous mode, the
    minutes in which it may start, such as * 9-15 * * MON-FRI."""
    timezone: Annotated[str, Field(max_length=100)] = "UTC"
    """The IANA time zone in which the schedule is evaluated."""
    enabled: bool = True
    """Whether the experiment's schedule is active."""
    description: Description = ""

    def asks(self) -> tuple[str, ...]:
        """Require `admin:cluster` for node faults, because they affect all namespaces."""
        return ("admin:cluster",) if FAULTS[self.fault].on_node else ()

    @field_validator("fault")
    @classmethod
    def _is_known(cls, text: str) -> str:
        if text not in FAULTS:
            raise ValueError(f"{text[:40]!r} is not one of {', '.join(FAULTS)}")
        return text

    @field_validator("duration")
    @classmethod
    def _check_duration(cls, text: str) -> str:
        if not 0 < parse_duration(text or "0s") <= limits.EXPERIMENT_DURATION.maximum:
            raise ValueError("must be between 1s and 1h")
        return text

    @field_validator("timezone")
    @classmethod
    def _is_a_zone(cls, text: str) -> str:
        try:
            find_zone(text)
        except InvalidDocument as error:
            raise ValueError(error.problems[0].reason) from error
        return text

    @model_validator(mode="after")
    def _check_latency(self) -> Self:
        if self.fault == LATENCY and parse_duration(self.delay or "0s") > LATENCY_US_MAX:
            raise ValueError(
                "latency needs a delay of 1s at most, because a longer one acts like a partition"
            )
        return self

    @model_validator(mode="before")
    @classmethod
    def _read_schedule_words(cls, fields: Any) -> Any:
        if not (isinstance(fields, dict) and is_in_words(fields.get("schedule"))):
            return fields
        try:
            timing = read_schedule(fields["schedule"], str(fields.get("timezone") or "")).fields
        except InvalidDocument as error:
            raise ValueError(str(error.problems[0])) from error
        if timing.keys() & {"starts_at", "ends_at"}:
            raise ValueError("the schedule of an experiment cannot have a start or an end")
        return fields | timing

    @model_validator(mode="after")
    def _check_schedule(self) -> Self:
        if self.schedule:
            try:
                parse_schedule(self.schedule, self.timezone)
            except InvalidDocument as error:
                raise ValueError(f"schedule {error.problems[0].reason}") from error
        return self
