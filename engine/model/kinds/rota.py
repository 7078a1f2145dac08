"""On-call schedules (the `rota` kind): which notification channel is on call when."""

from __future__ import annotations

from datetime import UTC, date, datetime
from typing import Annotated, Final

from pydantic import Field, field_validator

from engine.core.clock import from_datetime
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.model.kinds import Spec, kind
from engine.model.validation.checked import Duration, Names, TimeZone, reference_schema
from engine.timing.local_days import wall_at
from engine.timing.zones import find_zone

TURN_US_MIN: Final = 3_600_000_000


@kind("rota", plural="rotas")
class RotaSpec(Spec):
    """An on-call schedule of channels. Alert rules use it as `@NAME` instead of a channel."""

    channels: Annotated[Names, Field(min_length=1, json_schema_extra=reference_schema("channel"))]
    """The notification channels, in the order in which they go on call."""
    turn: Duration = "7d"
    """How long each channel stays on call."""
    since: str
    """When the first shift began, as local time in the schedule's time zone: 2026-12-21 09:00."""
    timezone: TimeZone = "UTC"
    """The IANA time zone of `since` and `instead`."""
    instead: dict[str, str] = Field(default_factory=dict)
    """Overrides that put another channel on call for a day, such as 2026-12-24: ann."""

    @field_validator("turn")
    @classmethod
    def _check_turn(cls, text: str) -> str:
        if not text or parse_duration(text) < TURN_US_MIN:
            raise ValueError("must be at least an hour, such as 7d")
        return text

    @field_validator("since")
    @classmethod
    def _is_moment(cls, text: str) -> str:
        _wall_us(text)
        return text

    @field_validator("instead")
    @classmethod
    def _are_days(cls, given: dict[str, str]) -> dict[str, str]:
        for day in given:
            try:
                date.fromisoformat(day)
            except ValueError:
                raise ValueError(f"{day[:40]!r} is not a date; write 2026-12-24") from None
        return given

    def on_call(self, at: Instant) -> str:
        """Return the name of the channel that is on call at an instant.

        >>> rota = RotaSpec(channels=("ann", "bob"), since="1970-01-01 09:00")
        >>> rota.on_call(0), rota.on_call(8 * 86_400_000_000)
        ('bob', 'bob')
        """
        wall = wall_at(find_zone(self.timezone), at)
        today = datetime.fromtimestamp(wall // 1_000_000, UTC).date().isoformat()
        turns = (wall - _wall_us(self.since)) // parse_duration(self.turn)
        return self.instead.get(today) or self.channels[turns % len(self.channels)]


def _wall_us(text: str) -> int:
    try:
        moment = datetime.fromisoformat(text.strip())
    except ValueError:
        raise ValueError(f"{text[:40]!r} is not a date and time; write 2026-12-21 09:00") from None
    if moment.tzinfo is not None:
        raise ValueError(
            "must not have a UTC offset; it is local time in the zone that timezone names"
        )
    return from_datetime(moment.replace(tzinfo=UTC))
