"""Parses a job's schedule text, dialect, time zone and bounds into a `Schedule`."""

from __future__ import annotations

import re
from collections.abc import Iterable
from datetime import UTC, datetime
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple
from zoneinfo import ZoneInfo

from engine.core import limits
from engine.core.clock import SECOND_US, from_datetime
from engine.core.durations import format_duration, parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.timing import dialects, spread
from engine.timing.cron import Cron, DstPolicy, ShiftedCron
from engine.timing.dialects import GRAMMARS, Dialect
from engine.timing.fields import DESCRIPTORS, FieldError, parse_fields
from engine.timing.schedule import BoundedSchedule, Every, Never, Once, Schedule, Span
from engine.timing.union import SEPARATOR, CronUnion, expressions_of
from engine.timing.zones import Zone, find_zone

if TYPE_CHECKING:
    from engine.timing.fixed_start import FixedStartInterval


MANUALLY: Final = "@manually"
"""The schedule of a job that only runs on request."""
REBOOT: Final = "@reboot"
"""The schedule of a job that runs when the cluster starts. It has no fire times of its own."""
CACHE_SIZE: Final = 65_536
_EVERY_US_MIN: Final = SECOND_US
_EVER: Final = 1 << 62
_YEAR_MAX: Final = 2999
_AWS_FORM: Final = re.compile(r"(cron|rate|at)\((.*)\)")
_ZONE_PREFIX: Final = re.compile(r"(?:CRON_)?TZ=(\S*)")
_FIXED_START: Final = re.compile(r"@every\s+(\S+)\s+from\b([^;]*)", re.IGNORECASE)
_WEEKS: Final = re.compile(r"([0-9]{1,9})w")
_RATE: Final = re.compile(r"([1-9]\d{0,5}) (minute|hour|day)(s?)")


class Timing(NamedTuple):
    """All the settings that determine when a job fires, apart from its id.

    It is a tuple because it is the key of a cache that every fire looks up.

    Attributes:
        text: the schedule: a cron expression in the dialect, a descriptor such as `@daily`,
            `@every 90s`, `@at 2027-01-01T09:00:00Z`, `@manually` or `@reboot`. Several cron
            expressions and descriptors can be separated by semicolons.
        timezone: an IANA name. Cron expressions and descriptors follow its wall clock.
        dialect: the cron dialect in which the expression is written.
        dst: how fire times are handled at daylight saving changes.
        starts_us: nothing fires before this time, in microseconds UTC.
        ends_us: nothing fires at or after this time, in microseconds UTC.
        seed: if set, it takes the place of the job's ID.
    """

    text: str
    timezone: str = "UTC"
    dialect: Dialect = Dialect.DEBIAN
    dst: DstPolicy = DstPolicy.DEBIAN
    starts_us: Instant | None = None
    ends_us: Instant | None = None
    seed: str = ""


def parse_schedule(text: str, timezone: str = "UTC", key: str = "") -> Schedule:
    """Parse a schedule from only its text and time zone; see `schedule_of`."""
    return schedule_of(Timing(text=text, timezone=timezone), key)


def schedule_of(timing: Timing, key: str = "") -> Schedule:
    """Parse a job's timing into a schedule. Equal timings share one cached object.

    Args:
        timing: the schedule as the user wrote it.
        key: the job's id, from which `H` values and the phase of `@every` are derived.

    Raises:
        InvalidDocument: with a Problem for each invalid field among "schedule", "timezone",
            "starts_at" and "ends_at".
    """
    return _parse(timing, (timing.seed or key) if depends_on_job_id(timing.text) else "")


def is_reboot(text: str) -> bool:
    """Return whether a schedule is `@reboot`."""
    return text.strip().lower() == REBOOT


def has_fixed_start(text: str) -> bool:
    """Return whether a schedule is, or includes, an interval with a fixed start."""
    return _FIXED_START.search(text) is not None


def is_plain_interval(text: str) -> bool:
    """Return whether a schedule is `@every` without a fixed start."""
    return text.strip().lower().startswith("@every") and not has_fixed_start(text)


def fixed_start_interval(text: str) -> FixedStartInterval | None:
    """Parse `@every PERIOD from START`; return None for any other expression."""
    match = _FIXED_START.fullmatch(text)
    if match is None:
        return None
    from engine.timing.fixed_start import FixedStartInterval  # few jobs have one

    hint = "@every 2w from 2027-01-08 09:00, which uses the job's time zone"
    start = _moment(match[2], hint)
    if start.tzinfo or start.microsecond:
        raise _schedule_error(
            "the start must not have a UTC offset or a fraction of a second", hint
        )
    weeks = _WEEKS.fullmatch(match[1])
    return FixedStartInterval(_period(f"{7 * int(weeks[1])}d" if weeks else match[1]), start)


@lru_cache(CACHE_SIZE)
def depends_on_job_id(text: str) -> bool:
    """Return whether a schedule's fire times depend on the job's id."""
    if SEPARATOR in text:
        return any(map(depends_on_job_id, expressions_of(text)))
    text = text.strip()
    if match := _AWS_FORM.fullmatch(text):
        return match[1] == "rate" or spread.has_spread(match[2])
    return is_plain_interval(text) or spread.has_spread(text)


@lru_cache(CACHE_SIZE)
def _parse(timing: Timing, key: str) -> Schedule:
    problems: list[Problem] = []
    zone: Zone | None = None
    schedule: Schedule | None = None
    try:
        zone = find_zone(timing.timezone)
    except InvalidDocument as error:
        problems += error.problems
    try:
        schedule = _read(timing, zone or find_zone("UTC"), key)
    except InvalidDocument as error:
        problems += error.problems
    if schedule is None or problems:
        raise InvalidDocument(problems)
    return _bounded(schedule, timing)


def _bounded(schedule: Schedule, timing: Timing) -> Schedule:
    if isinstance(schedule, Never) or (timing.starts_us is None and timing.ends_us is None):
        return schedule
    starts = -_EVER if timing.starts_us is None else timing.starts_us
    ends = _EVER if timing.ends_us is None else timing.ends_us
    first = schedule.next_after(starts - 1)
    if first is None and timing.ends_us is None:
        reason = "leaves no fire times: all of them are earlier"
        raise InvalidDocument([Problem("starts_at", reason, "an earlier time, or none")])
    if first is None or first >= ends:
        reason = "leaves no fire times: " + (
            "it is not after starts_at" if ends <= starts else "none of them is earlier"
        )
        raise InvalidDocument([Problem("ends_at", reason, "a later time, or none")])
    return BoundedSchedule(schedule, ((starts, ends),))


def _read(timing: Timing, zone: Zone, key: str) -> Schedule:
    text = timing.text.strip()
    if len(text) > limits.SCHEDULE_LENGTH.maximum:
        raise _schedule_error(
            f"is longer than {limits.SCHEDULE_LENGTH.maximum} characters", "a shorter expression"
        )
    if not text:
        raise _schedule_error("is empty", 'such as "25 2 * * *" or "@every 90s"')
    if SEPARATOR in text:
        return _union(timing, zone, key)
    if timing.dialect is Dialect.AWS and (match := _AWS_FORM.fullmatch(text)):
        form, text = match[1], match[2].strip()
        if form == "rate":
            return _rate(text, key)
        if form == "at":
            return _local(text, zone)
    if text.startswith("@"):
        keyword, argument = [*text.split(maxsplit=1), ""][:2]
        keyword = keyword.lower()
        if keyword == "@every":
            if interval := fixed_start_interval(text):
                return interval.schedule(zone, timing.dst)
            return _phased(_period(argument), key)
        if keyword == "@at":
            return _once(argument)
        if keyword in (MANUALLY, REBOOT) and not argument:
            return Never()
        descriptors = list(DESCRIPTORS) if GRAMMARS[timing.dialect].has_descriptors else []
        if keyword not in descriptors or argument:
            in_dialect = (
                "" if timing.dialect is Dialect.DEBIAN else f" in the dialect {timing.dialect}"
            )
            examples = [*descriptors, "@every 90s", "@at 2027-01-01T09:00:00Z", MANUALLY, REBOOT]
            raise _schedule_error(f"{text!r} is unknown{in_dialect}", " ".join(examples))
    return _cron(text, timing, zone, key)


def _union(timing: Timing, zone: Zone, key: str) -> CronUnion:
    texts = expressions_of(timing.text)
    if len(texts) > limits.SCHEDULES.maximum:
        raise _schedule_error(
            f"has {len(texts)} expressions", f"at most {limits.SCHEDULES.maximum}"
        )
    parts, starts = [], []
    for number, text in enumerate(texts, 1):
        try:
            part = _read(timing._replace(text=text), zone, key)
        except InvalidDocument as error:
            problem = error.problems[0]
            raise _schedule_error(f"expression {number}: {problem.reason}", problem.hint) from None
        start = -_EVER
        if isinstance(part, BoundedSchedule) and has_fixed_start(text):
            start, part = part.spans[0][0], part.schedule
        if not isinstance(part, Cron):
            reason = f"expression {number}: {text!r} cannot be combined with other expressions"
            raise _schedule_error(
                reason,
                "cron expressions without years, descriptors such as @daily, "
                "or intervals of whole days with a fixed start",
            )
        parts.append(part)
        starts.append(start)
    return CronUnion(tuple(parts), tuple(starts))


def _cron(text: str, timing: Timing, zone: Zone, key: str) -> Schedule:
    dialect = timing.dialect
    if match := _ZONE_PREFIX.match(text):
        raise _schedule_error(
            f"the time zone prefix {match[0]!r} is not allowed in the expression",
            f"timezone: {match[1] or 'UTC'}",
        )
    try:
        fields = parse_fields(dialects.canonical(dialect, text, key))
    except FieldError as error:
        hint = "; ".join(filter(None, [error.hint, _other_dialects_hint(text)]))
        raise _schedule_error(f"{error.unit.name}: {error.reason}", hint) from None
    except ValueError as error:
        hint = "; ".join(filter(None, [GRAMMARS[dialect].counts, _other_dialects_hint(text)]))
        raise _schedule_error(str(error), hint) from None
    kind = ShiftedCron if timing.dst is DstPolicy.SHIFT else Cron
    try:
        cron = kind(timing.text, fields, zone, timing.dst)
    except ValueError:
        raise _schedule_error("never fires: no month has such a day", "a day that exists") from None
    if fields.years is None:
        return cron
    schedule = BoundedSchedule(cron, _year_spans(fields.years, zone))
    if schedule.next_after(-_EVER) is None:
        raise _schedule_error("never fires: none of its years has such a day", "a year that has it")
    return schedule


def _other_dialects_hint(text: str) -> str:
    """Return a hint that names the cron dialects which accept the expression, or ""."""
    names = [str(dialect) for dialect in dialects.accepting_dialects(text)]
    return (
        f"the dialect{'s' if len(names) > 1 else ''} {' and '.join(names)} would accept it"
        * bool(names)
    )


def _year_spans(years: Iterable[int], zone: Zone) -> tuple[Span, ...]:
    """Convert years to time spans in a zone, merging consecutive years."""
    spans: list[Span] = []
    for year in years:
        start, end = (
            zone.instant_at(from_datetime(datetime(y, 1, 1, tzinfo=UTC)) // SECOND_US) * SECOND_US
            for y in (year, year + 1)
        )
        if spans and spans[-1][1] == start:
            start = spans.pop()[0]
        spans.append((start, end))
    return tuple(spans)


def _period(text: str) -> int:
    period_us = parse_duration(text, "schedule")
    if period_us < _EVERY_US_MIN:
        reason = f"@every {format_duration(period_us)} is too frequent"
        raise _schedule_error(reason, "a period of at least 1s")
    return period_us


def _phased(period_us: int, key: str) -> Every:
    """Build an `@every` schedule whose phase, in whole seconds, derives from the job's id.

    Without an id, the phase is 0.
    """
    seconds = spread.digest_of("period", key) % (period_us // SECOND_US) if key else 0
    return Every(period_us, seconds * SECOND_US)


def _rate(text: str, key: str) -> Every:
    match = _RATE.fullmatch(text)
    if not match or (match[1] == "1") == bool(match[3]):
        reason = f"rate({text}) is not a rate"
        raise _schedule_error(
            reason, "rate(1 minute), rate(5 minutes), rate(1 hour) or rate(7 days)"
        )
    unit = {"minute": 60, "hour": 3_600, "day": 86_400}[match[2]]
    return _phased(int(match[1]) * unit * SECOND_US, key)


def _once(text: str) -> Once:
    hint = "@at 2027-01-01T09:00:00Z or @at 2027-01-01T09:00:00+01:00"
    moment = _moment(text, hint)
    if moment.utcoffset() is None:
        raise _schedule_error(f"{text.strip()!r} has no UTC offset", hint)
    return Once(from_datetime(moment))


def _local(text: str, zone: Zone) -> Once:
    hint = "at(2027-01-01T09:00:00), which uses the job's time zone"
    moment = _moment(text, hint)
    if moment.utcoffset() is not None:
        raise _schedule_error(f"at({text}) must not include a UTC offset", hint)
    return Once(from_datetime(moment.replace(tzinfo=ZoneInfo(zone.name))))


def _moment(text: str, hint: str) -> datetime:
    try:
        moment = datetime.fromisoformat(text.strip())
    except ValueError:
        raise _schedule_error(f"{text.strip()!r} is not a date and time", hint) from None
    if not 1970 <= moment.year <= _YEAR_MAX:
        raise _schedule_error(
            f"{text.strip()!r} is out of range", f"a year from 1970 to {_YEAR_MAX}"
        )
    return moment


def _schedule_error(reason: str, hint: str) -> InvalidDocument:
    return InvalidDocument([Problem("schedule", reason, hint)])
