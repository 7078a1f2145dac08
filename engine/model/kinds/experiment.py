"""Experiments: faults on purpose, and what should hold all the same."""

from __future__ import annotations

from typing import Annotated, Final, Literal, Self

from pydantic import Field, field_validator, model_validator

from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument
from engine.model.checked import Duration
from engine.model.faults import FAULTS, LATENCY
from engine.model.kinds import Spec, kind
from engine.timing.parse import parse_schedule
from engine.timing.zones import find_zone

FOLLOWER: Final = "follower"
LEADER: Final = "leader"
DURATION_US_MAX: Final = 3_600_000_000
LATENCY_US_MAX: Final = 1_000_000
PATTERNS_MAX: Final = 100


@kind("experiment", plural="experiments")
class ExperimentSpec(Spec):
    """Disturbs jobs of its namespace for a while, and says whether they do well all the same."""

    fault: Annotated[
        str,
        Field(
            description="What breaks: targets of the jobs (fails, hangs, slow), or a node, which "
            "all namespaces go through.",
            json_schema_extra={"enum": [*FAULTS]},
        ),
    ]
    jobs: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=200)], ...],
        Field(
            min_length=1,
            max_length=PATTERNS_MAX,
            description="Whose attempts are disturbed: names in its namespace, such as load-*.",
        ),
    ] = ("*",)
    percent: Annotated[
        int,
        Field(
            ge=1,
            le=100,
            description="The share of their attempts that is disturbed; with cpu and memory, of "
            "what a node has.",
        ),
    ] = 100
    status: Annotated[
        int, Field(ge=400, le=599, description="What a target that fails answers with.")
    ] = 503
    delay: Annotated[
        Duration,
        Field(
            description="How late a slow target answers, and a slow disk or link; with clock, how "
            "far that is ahead."
        ),
    ] = "5s"
    node: Annotated[
        str,
        Field(
            max_length=200,
            description="Which node it befalls: its id, or leader, or follower for any other.",
        ),
    ] = FOLLOWER
    peers: Annotated[
        tuple[Annotated[str, Field(min_length=1, max_length=200)], ...],
        Field(
            max_length=PATTERNS_MAX,
            description="The nodes on whose links to that one it acts; all without any.",
        ),
    ] = ()
    duration: Annotated[Duration, Field(description="How long it lasts, up to 1h.")] = "1m"
    failed: Annotated[
        int,
        Field(
            ge=0,
            le=100,
            description="The percentage of runs that may fail, be skipped or be cancelled.",
        ),
    ] = 0
    lateness: Annotated[
        Duration, Field(description="The limit for the 99th percentile of lateness.")
    ] = "5s"
    mode: Annotated[
        Literal["manual", "scheduled", "continuous"],
        Field(
            description="Whether it begins when somebody asks, by its schedule, or again and again "
            "with as long a rest between, until something does not hold or somebody ends it."
        ),
    ] = "scheduled"
    schedule: Annotated[
        str,
        Field(
            max_length=500,
            description="When it begins by itself, such as 0 10 * * TUE; with continuous, the "
            "minutes in which it may, such as * 9-15 * * MON-FRI.",
        ),
    ] = ""
    timezone: Annotated[str, Field(max_length=100)] = "UTC"
    enabled: Annotated[bool, Field(description="Whether its schedule counts.")] = True
    description: Annotated[str, Field(max_length=2_000)] = ""

    def asks(self) -> tuple[str, ...]:
        """As in `Spec`: all namespaces go through the nodes."""
        return ("admin:cluster",) if FAULTS[self.fault].on_node else ()

    @field_validator("fault")
    @classmethod
    def _is_known(cls, text: str) -> str:
        if text not in FAULTS:
            raise ValueError(f"{text[:40]!r} is none of {', '.join(FAULTS)}")
        return text

    @field_validator("duration")
    @classmethod
    def _ends(cls, text: str) -> str:
        if not 0 < parse_duration(text or "0s") <= DURATION_US_MAX:
            raise ValueError("is between 1s and 1h")
        return text

    @field_validator("timezone")
    @classmethod
    def _is_a_zone(cls, text: str) -> str:
        try:
            find_zone(text)
        except InvalidDocument as error:
            raise ValueError(error.problems[0].reason) from None
        return text

    @model_validator(mode="after")
    def _is_link(self) -> Self:
        if self.fault == LATENCY and parse_duration(self.delay or "0s") > LATENCY_US_MAX:
            raise ValueError("latency needs a delay of 1s at most: later, a link is as good as cut")
        return self

    @model_validator(mode="after")
    def _comes_again(self) -> Self:
        if self.schedule:
            try:
                parse_schedule(self.schedule, self.timezone)
            except InvalidDocument as error:
                raise ValueError(f"schedule {error.problems[0].reason}") from None
        return self
