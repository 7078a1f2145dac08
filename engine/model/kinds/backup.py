"""The `backup` resource kind: where and how often a running cluster backs itself up."""

from __future__ import annotations

from typing import Final, Self

from pydantic import field_validator, model_validator

from engine.core.clock import DAY_US, MINUTE_US
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.model.kinds import kind
from engine.model.kinds.rule import minute_of
from engine.model.kinds.storage_location import Placed
from engine.model.validation.checked import Description, Duration, TimeZone
from engine.timing.local_days import day_at, first_instant_showing
from engine.timing.zones import find_zone

EVERY_US_MIN: Final = 60_000_000
EVERY_DEFAULT: Final = "1h"


@kind("backup", plural="backups", is_global=True, guard="admin:cluster")
class BackupSpec(Placed):
    """Continuous backups of the cluster to a bucket or directory, for point-in-time restore."""

    every: Duration = EVERY_DEFAULT
    """How often a full snapshot of the cluster is copied and verified. Changes in between are
    copied every minute."""
    daily_at: str = ""
    """The time of day at which a full snapshot is taken, such as 02:00. It replaces `every`."""
    timezone: TimeZone = "UTC"
    """The IANA time zone of `daily_at`."""
    keep: Duration = "30d"
    """The minimum period for which backups are retained and can be restored."""
    enabled: bool = True
    """Whether new backups are written."""
    description: Description = ""

    @field_validator("every", "keep")
    @classmethod
    def _is_long_enough(cls, text: str) -> str:
        if parse_duration(text or "0s") < EVERY_US_MIN:
            raise ValueError("must be at least 1m")
        return text

    @field_validator("daily_at")
    @classmethod
    def _is_time_of_day(cls, text: str) -> str:
        if text:
            minute_of(text)
        return text

    @model_validator(mode="after")
    def _has_one_schedule(self) -> Self:
        if self.daily_at and self.every != EVERY_DEFAULT:
            raise ValueError("every and daily_at cannot both be set; remove one of them")
        return self

    def latest_daily_time(self, now_us: Instant) -> Instant:
        """Return the most recent instant at which it was `daily_at`, which must be set."""
        zone, time_us = find_zone(self.timezone), minute_of(self.daily_at) * MINUTE_US
        wall = day_at(zone, now_us) * DAY_US + time_us
        today = first_instant_showing(zone, wall)
        return today if today <= now_us else first_instant_showing(zone, wall - DAY_US)
