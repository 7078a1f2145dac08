"""Target limits: rate, concurrency and circuit breaker settings shared by a target's jobs."""

from __future__ import annotations

from typing import Annotated

from pydantic import Field, field_validator

from engine.core.rates import OFF, parse_rate
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Description, Duration


@kind("target", plural="targets", is_global=True)
class TargetSpec(Spec):
    """Rate, concurrency and circuit breaker limits for a target, replacing the defaults."""

    address: Annotated[
        str,
        Field(
            min_length=1,
            max_length=500,
            description=(
                "The target as named on the Endpoints page, such as api.example.com:443, or a "
                "connection as namespace/name. Without a port, it matches all ports of the "
                "host; * matches any text. The longest match applies, to each target "
                "separately."
            ),
        ),
    ]
    rate: Annotated[
        str,
        Field(description="The maximum rate of attempts to the target, such as 10/s or 600/m."),
    ] = OFF
    concurrency: Annotated[
        int,
        Field(
            ge=0,
            le=100_000,
            description=(
                "The maximum number of concurrent attempts to the target. With 0, only the "
                "node's limit applies."
            ),
        ),
    ] = 0
    breaker: Annotated[
        bool,
        Field(
            description=(
                "Whether a circuit breaker makes runs wait while the target is not responding."
            )
        ),
    ] = True
    errors: Annotated[
        float,
        Field(
            ge=1,
            le=100,
            description=(
                "The percentage of the target's jobs that must fail within 60s to open the "
                "circuit breaker."
            ),
        ),
    ] = 75.0
    slow_after: Annotated[
        Duration,
        Field(
            description=(
                "Count a response that takes longer than this as a failure to respond, such as 10s."
            )
        ),
    ] = ""
    probes: Annotated[
        int,
        Field(
            ge=1,
            le=1_000,
            description="The number of runs that probe whether the target has recovered.",
        ),
    ] = 3
    retries: Annotated[
        float,
        Field(
            ge=0,
            le=100,
            description="The percentage of attempts to the target that may be retries.",
        ),
    ] = 10.0
    wait: Annotated[
        Duration,
        Field(description="The longest that a run waits for the target to accept runs again."),
    ] = "1h"
    description: Description = ""

    @field_validator("rate")
    @classmethod
    def _is_rate(cls, rate: str) -> str:
        parse_rate(rate)
        return rate
