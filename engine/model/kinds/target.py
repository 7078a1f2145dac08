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

    address: Annotated[str, Field(min_length=1, max_length=500)]
    """The target as named on the Endpoints page, such as api.example.com:443, or a connection as
    namespace/name. Without a port, it matches all ports of the host; * matches any text. The
    longest match applies, to each target separately."""
    rate: str = OFF
    """The maximum rate of attempts to the target, such as 10/s or 600/m."""
    concurrency: Annotated[int, Field(ge=0, le=100_000)] = 0
    """The maximum number of concurrent attempts to the target. With 0, only the node's limit
    applies."""
    breaker: bool = True
    """Whether a circuit breaker makes runs wait while the target is not responding."""
    errors: Annotated[float, Field(ge=1, le=100)] = 75.0
    """The percentage of the target's jobs that must fail within 60s to open the circuit breaker."""
    slow_after: Duration = ""
    """Count a response that takes longer than this as a failure to respond, such as 10s."""
    probes: Annotated[int, Field(ge=1, le=1_000)] = 3
    """The number of runs that probe whether the target has recovered."""
    retries: Annotated[float, Field(ge=0, le=100)] = 10.0
    """The percentage of attempts to the target that may be retries."""
    wait: Duration = "1h"
    """The longest that a run waits for the target to accept runs again."""
    description: Description = ""

    @field_validator("rate")
    @classmethod
    def _is_rate(cls, rate: str) -> str:
        parse_rate(rate)
        return rate
