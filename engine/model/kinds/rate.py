"""Prices (the `rate` kind): what job runs cost, from a price book or from custom prices."""

from __future__ import annotations

from datetime import date
from typing import Annotated, Final, Self

from pydantic import Field, field_validator, model_validator

from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Description, JobNames, JobTags

Dollars = Annotated[float, Field(ge=0, le=9_000)] | None
OWN_PRICES: Final = ("call", "cpu_hour", "gib_hour", "gb_out")
"""The custom price fields, which override a service's published prices."""
DISCOUNT_MIN: Final = -1_000
_USAGE_PRICES: Final = ("cpu_hour", "gib_hour")


@kind("rate", plural="rates", is_global=True)
class RateSpec(Spec):
    """Prices for computing run costs. A match by job name takes precedence over one by tag."""

    jobs: JobNames = ()
    tags: JobTags = ()
    protocols: Annotated[tuple[str, ...], Field(max_length=100)] = ()
    """Apply the prices only to jobs with these protocols, such as container."""
    service: Annotated[str, Field(max_length=100, pattern=r"^([a-z]+/[a-z0-9-]+)?$")] = ""
    """The service whose published prices apply, such as aws/lambda; see `chronosctl insight cost
    prices`. Prices set in the other fields override them."""
    cpus: Annotated[float, Field(gt=0, le=1_024)] = 1.0
    """The number of CPUs assumed for a run if its job specifies none."""
    memory: Annotated[int, Field(ge=1, le=1 << 24)] = 512
    """The memory, in MiB, assumed for a run if its job specifies none."""
    egress: Annotated[float, Field(ge=0, le=1e6)] = 0.0
    """The data, in MB, that each attempt sends out of the cloud."""
    call: Dollars = None
    """The price per attempt, in dollars."""
    cpu_hour: Dollars = None
    """The price per CPU-hour, in dollars."""
    gib_hour: Dollars = None
    """The price per GiB-hour of memory, in dollars."""
    gb_out: Dollars = None
    """The price per GB of outbound data, in dollars."""
    late_hour: Dollars = None
    """The cost, in dollars, of each hour that runs spend waiting to start or to retry."""
    machine_hour: Dollars = None
    """The hourly price, in dollars, of a machine that is paid for even when idle."""
    machines: Annotated[int, Field(ge=1, le=100_000)] = 1
    """The number of machines paid for at machine_hour."""
    at_once: Annotated[int, Field(ge=1, le=10_000)] = 1
    """The number of concurrent runs that fully occupy one machine."""
    discount: Annotated[float, Field(ge=DISCOUNT_MIN, le=100)] = 0.0
    """The discount on the service's prices, in percent. A negative value is a surcharge."""
    since: str = ""
    """The first day (UTC) on which the prices apply, such as 2027-01-31."""
    description: Description = ""

    @field_validator("since")
    @classmethod
    def _is_a_day(cls, text: str) -> str:
        try:
            return text and date.fromisoformat(text).isoformat()
        except ValueError:
            raise ValueError(f"{text[:40]!r} is not a date; write 2027-01-31") from None

    @model_validator(mode="after")
    def _check_prices(self) -> Self:
        of_use = [name for name in _USAGE_PRICES if getattr(self, name) is not None]
        if self.machine_hour is not None and (self.service or of_use):
            raise ValueError(
                "machine_hour already covers all usage; remove "
                f"{of_use[0] if of_use else 'service'}"
            )
        prices = (self.call, self.cpu_hour, self.gib_hour, self.late_hour, self.machine_hour)
        if not self.service and all(price is None for price in prices):
            raise ValueError("has no price; set service, or one of call, cpu_hour, machine_hour")
        return self
