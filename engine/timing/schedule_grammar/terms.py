"""The terms that the grammar finds in a phrase. Each is one fact about the schedule."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Final, NamedTuple

UNIT_SECONDS: Final = {"second": 1, "minute": 60, "hour": 3_600, "day": 86_400, "week": 604_800}
CLOCK_UNITS: Final = ("second", "minute", "hour")
DAY_STEP_MAX: Final = 15
"""The most days in an interval that fits into a month twice, and so may restart in each month."""


class Clock(NamedTuple):
    """A time of day as the user wrote it.

    Attributes:
        half: "am", "pm", "night", "24" for the 24-hour clock, or empty if not stated.
        is_bare: the time has no minutes, as in "at 9", or has them in words.
        shift: minutes to add once the hour is known, such as -15 for "quarter to".
    """

    hour: int
    minute: int = 0
    second: int = 0
    half: str = ""
    is_bare: bool = False
    shift: int = 0


@dataclass(frozen=True)
class Term:
    """A fact about a schedule. `text` has the words that it came from."""

    text: str = field(default="", compare=False, kw_only=True)


class Word(Term):
    """A word that matches no rule."""


class Comma(Term):
    """Punctuation between terms."""


class And(Term):
    """The word "and" between terms."""


class Or(Term):
    """The word "or", which is only clear after a negation."""


class Not(Term):
    """A word such as "except", which negates what follows."""


class Once(Term):
    """The job runs a single time."""


class OneJob(Term):
    """The user confirms that several schedules belong to one job."""


class BusinessHours(Term):
    """Monday to Friday, from 9:00 to 17:00."""


@dataclass(frozen=True)
class Descriptor(Term):
    """A schedule without fire times, such as `@reboot`."""

    schedule: str


@dataclass(frozen=True)
class Interval(Term):
    """A repetition such as "every 5 minutes".

    Attributes:
        is_step: the count restarts in each larger unit, as in "every 7th minute".
        is_scope: days are counted within the unit, as in "the last day of the quarter".
    """

    count: int
    unit: str
    is_step: bool = False
    is_scope: bool = False


@dataclass(frozen=True)
class Frequency(Term):
    """A number of runs in each unit of time, such as "twice a day"."""

    count: int
    unit: str


@dataclass(frozen=True)
class Time(Term):
    """A time of day at which the job runs."""

    clock: Clock


@dataclass(frozen=True)
class WindowStart(Term):
    """The start of the daily period in which an interval applies."""

    clock: Clock


@dataclass(frozen=True)
class WindowEnd(Term):
    """The end of the daily period in which an interval applies."""

    clock: Clock


@dataclass(frozen=True)
class EndIncluded(Term):
    """Whether the end of a daily period belongs to it."""

    is_included: bool


@dataclass(frozen=True)
class DayPart(Term):
    """The morning, afternoon, evening or night."""

    name: str


@dataclass(frozen=True)
class ClockValues(Term):
    """Seconds of the minute, minutes of the hour, or hours of the day."""

    unit: str
    values: frozenset[int]


@dataclass(frozen=True)
class Weekdays(Term):
    """Days of the week, where Sunday is 0. A bare "on Friday" may not be recurring."""

    values: frozenset[int]
    is_recurring: bool = field(default=True, compare=False)


@dataclass(frozen=True)
class NthWeekdays(Term):
    """Cron values such as MON#2. "Every second Monday" is not certain to count within a month."""

    values: tuple[str, ...]
    is_certain: bool = True


@dataclass(frozen=True)
class MonthDays(Term):
    """Cron values for the day of the month, such as 15 or LW."""

    values: tuple[str, ...]


@dataclass(frozen=True)
class Months(Term):
    """Months, where January is 1."""

    values: frozenset[int]


@dataclass(frozen=True)
class Excluded(Term):
    """One negated term, or the two terms of a negated daily period."""

    terms: tuple[Term, ...]


@dataclass(frozen=True)
class SingleDate(Term):
    """The day of a one-time job, in words that `dates.resolve_date` accepts."""

    date: str


@dataclass(frozen=True)
class Delay(Term):
    """The time from now until a one-time job runs."""

    seconds: float


@dataclass(frozen=True)
class StartDate(Term):
    """The first day of the schedule, or with `is_excluded` the day before it."""

    date: str
    is_excluded: bool = False


@dataclass(frozen=True)
class EndDate(Term):
    """The last day of the schedule, or with `is_excluded` the day after it."""

    date: str
    is_excluded: bool = False


@dataclass(frozen=True)
class Lifetime(Term):
    """How long the schedule applies, as in "for 2 weeks"."""

    count: int
    unit: str


@dataclass(frozen=True)
class Holidays(Term):
    """Public holidays, of the country with this ISO 3166 code if one is named."""

    country: str = ""


@dataclass(frozen=True)
class Zone(Term):
    """The time zones that a name can mean. A bare city may also be the name of something else."""

    names: tuple[str, ...]
    is_bare_city: bool = field(default=False, compare=False)
