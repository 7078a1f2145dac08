"""Finds the hours, weekdays and month ends at which a job regularly takes more or less time."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
from numpy.typing import NDArray

from analytics.stats.arrays import Floats, Ints
from analytics.stats.change_points import running_median
from analytics.stats.group_effects import Effect, Evidence, LevelShift, find_group_effects
from analytics.stats.hours import hours_of_week
from analytics.stats.seasonality import group_medians
from engine.core.clock import DAY_US

WEEK_HOURS: Final = 168
DAILY: Final = Evidence(days_min=4, days_max=28)
WEEKLY: Final = Evidence(days_min=3, days_max=8)
MONTHLY: Final = Evidence(days_min=2, days_max=6)
NEARBY_DAYS: Final = 7
FACTOR_DIGITS: Final = 5


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class CalendarPattern:
    """A job's durations relative to its ordinary duration.

    Attributes:
        by_week: the factor for each hour of the week, from Monday 00:00.
        month_end: the additional factor on the last day of a month.
        timezone: the IANA time zone of those hours and days.
    """

    by_week: Floats
    month_end: float
    timezone: str

    def factors(self, at_us: Ints) -> Floats:
        """Return the factor for each fire time."""
        weekly = self.by_week[hours_of_week(at_us, self.timezone)]
        if self.month_end == 1:
            return weekly
        return np.where(is_month_end(at_us, self.timezone), weekly * self.month_end, weekly)

    def only_month_end(self) -> CalendarPattern:
        """Return the pattern without its weekly part."""
        return replace(self, by_week=np.ones(WEEK_HOURS))

    @property
    def is_flat(self) -> bool:
        """Whether all factors are 1."""
        return self.month_end == 1 and bool((self.by_week == 1).all())

    def numbers(self) -> dict[str, list[float]]:
        """Return the factors as a model card stores them. Empty if all of them are 1."""
        by_week = [float(f"{factor:.{FACTOR_DIGITS}g}") for factor in self.by_week.tolist()]
        factors = {"by_week": by_week, "month_end": [self.month_end]}
        return {name: values for name, values in factors.items() if set(values) != {1}}

    @classmethod
    def of_numbers(cls, numbers: Mapping[str, Sequence[float]], timezone: str) -> CalendarPattern:
        """Build a pattern from the result of `numbers`. Factors that are missing are 1."""
        return cls(
            by_week=np.array(numbers.get("by_week", np.ones(WEEK_HOURS))),
            month_end=numbers.get("month_end", [1.0])[0],
            timezone=timezone,
        )


def is_month_end(at_us: Ints, timezone: str) -> NDArray[np.bool_]:
    """Return whether each time is on the last day of a month in an IANA time zone."""
    return _is_last_day(_local_days(at_us, hours_of_week(at_us, timezone)))


def find_calendar_pattern(
    at_us: Ints, values: Floats, timezone: str, shift: tuple[int, float] | None = None
) -> tuple[CalendarPattern, Floats]:
    """Return a job's current pattern, and the factor that applied to each value in its time.

    Only clear and recurring effects count, so the factors of most jobs are exactly 1.

    Args:
        at_us: the time of each value, in ascending order.
        values: log durations, scaled to the current level.
        timezone: the job's IANA time zone.
        shift: the index of the first value after the latest level shift, and the amount that
            scaling added to the value before it.
    """
    by_week, month_end, past = np.zeros(WEEK_HOURS), 0.0, np.zeros(len(values))
    week = hours_of_week(at_us, timezone)
    days = _local_days(at_us, week)
    is_last = _is_last_day(days)
    if not is_last.all():
        days = days - days.min()
        level_shift = LevelShift(int(days[shift[0]]), shift[1]) if shift else None
        for group_of_hour, evidence in _groupings(week[~is_last]):
            groups = group_of_hour[week]
            medians = np.sort(group_medians((values - past)[~is_last], groups[~is_last])[1])
            residuals = values - past - medians[(len(medians) - 1) // 2]
            found = find_group_effects(
                residuals[~is_last], groups[~is_last], days[~is_last], evidence, level_shift
            )
            for group, effects in found.items():
                by_week[group_of_hour == group] += effects[-1].size
                own = np.flatnonzero(groups == group)
                sizes, later = _sizes_on(effects, days[own]), _sizes_on(effects, days[own] + 7)
                # Month ends were left out, so a change may have begun on one.
                is_nearer = np.abs(residuals[own] - later) < np.abs(residuals[own] - sizes)
                past[own] += np.where(is_last[own] & is_nearer, later, sizes)
        residuals = _relative_to_nearby_days(values - past, days, ~is_last)
        found = find_group_effects(residuals, is_last.astype(np.int64), days, MONTHLY, level_shift)
        if 1 in found:
            month_end = found[1][-1].size
            past[is_last] += _sizes_on(found[1], days[is_last])
    pattern = CalendarPattern(
        by_week=np.exp(by_week), month_end=float(np.exp(month_end)), timezone=timezone
    )
    return pattern, np.exp(past)


def _groupings(week: Ints) -> list[tuple[Ints, Evidence]]:
    """Return the ways to group the hours of the week, in the order in which they are fitted.

    An hour of the day at which the job has rarely run is grouped with the nearest usual one, so
    that the pattern survives a change of the schedule.
    """
    counts = np.bincount(week % 24, minlength=24)
    usual = np.flatnonzero(counts >= min(DAILY.days_min, int(counts.max())))
    hours = np.arange(WEEK_HOURS)
    weekday = hours // 24
    hour = usual[np.abs((hours[:, None] - usual + 12) % 24 - 12).argmin(axis=1)]
    has_weekdays, has_hours = len(np.unique(week // 24)) > 1, len(usual) > 1
    # Changes at an hour of the day are searched for only once the weekdays cannot mimic them.
    groupings = (
        (hour, DAILY._replace(may_change=False), has_hours),
        (weekday, WEEKLY, has_weekdays),
        (hour, DAILY, has_hours),
        (24 * weekday + hour, WEEKLY, has_weekdays and has_hours),
    )
    return [(groups, evidence) for groups, evidence, applies in groupings if applies]


def _relative_to_nearby_days(values: Floats, days: Ints, is_ordinary: NDArray[np.bool_]) -> Floats:
    """Subtract the median of the ordinary days around each value, so that drift is no effect."""
    ordinary_days, daily, *_ = group_medians(values[is_ordinary], days[is_ordinary])
    return np.asarray(values - np.interp(days, ordinary_days, running_median(daily, NEARBY_DAYS)))


def _sizes_on(effects: Sequence[Effect], days: Ints) -> Floats:
    """Return the size of the effect that applied on each day."""
    changes = [effect.since_day for effect in effects[1:]]
    return np.array([effect.size for effect in effects])[np.searchsorted(changes, days, "right")]


def _local_days(at_us: Ints, week: Ints) -> Ints:
    """Return each time's local date in days since 1970, given its local hour of the week."""
    utc_days = at_us // DAY_US
    utc_weekdays = (utc_days + 3) % 7  # 1970 began on a Thursday
    return np.asarray(utc_days + (week // 24 - utc_weekdays + 1) % 7 - 1)


def _is_last_day(days: Ints) -> NDArray[np.bool_]:
    following = (days + 1).astype("datetime64[D]")
    return np.asarray(following == following.astype("datetime64[M]"))
