"""Applies a phrase such as "weekdays only" to a job's schedule, and keeps the other parts.

The grammar builds a whole schedule, with placeholders for what the phrase leaves out. Only the cron
fields that the phrase mentions are then copied into the job's schedule. The others stay as they are
written, which also keeps `H` and the dialect. `change_checks` decides whether the result is safe.
"""

from __future__ import annotations

import re
from dataclasses import replace
from datetime import UTC, datetime
from typing import Final
from zoneinfo import ZoneInfo

from app.features.assistant.change_ambiguities import (
    SAME_DAY,
    check_ordinals,
    check_same_day,
    mark_unclear_times,
)
from app.features.assistant.change_checks import REPLACE_TIMES, check_change, runs_of
from app.features.assistant.change_terms import DAYS, TIMES, Mention, mention_of
from app.features.assistant.cron_fields import (
    Expression,
    Expressions,
    days_in_dialect,
    join_schedule,
    split_schedule,
)
from app.features.assistant.relative_changes import (
    ADDITION,
    ADDITION_HINT,
    combine_expressions,
    minutes_of_day,
    shift_expressions,
    shift_minutes,
    with_hint,
)
from app.features.assistant.schedule_shapes import (
    date_limits,
    has_minute_range,
    has_window,
    times_in_each_hour,
)
from engine.core.clock import DAY_US, SECOND_US
from engine.core.errors import InvalidDocument
from engine.core.ids import Instant
from engine.timing.dialects import Dialect
from engine.timing.fields import parse_fields, values_of
from engine.timing.months import KINDS, kind_shape
from engine.timing.parse import Timing, has_fixed_start, schedule_of
from engine.timing.schedule import Once as OneTime
from engine.timing.schedule_grammar.builder import build_schedule
from engine.timing.schedule_grammar.clarifications import apply_clarifications
from engine.timing.schedule_grammar.clauses import Clause
from engine.timing.schedule_grammar.days import Days
from engine.timing.schedule_grammar.expressions import cron_expressions
from engine.timing.schedule_grammar.negation import apply_negations
from engine.timing.schedule_grammar.one_time import is_one_time
from engine.timing.schedule_grammar.parsing import ParsedSchedule, UnclearPhrase, UnknownWords
from engine.timing.schedule_grammar.scanner import scan
from engine.timing.schedule_grammar.tasks import separate_task, unknown_words
from engine.timing.schedule_grammar.terms import (
    And,
    BusinessHours,
    Clock,
    ClockValues,
    Comma,
    DayPart,
    Delay,
    Descriptor,
    Excluded,
    Frequency,
    Interval,
    MonthDays,
    Months,
    Once,
    SingleDate,
    Term,
    Time,
    Weekdays,
    WindowStart,
    Zone,
)
from engine.timing.zones import find_zone

_CONFIRMATION: Final = re.compile(rf",? ?{REPLACE_TIMES}", re.IGNORECASE)
_SAME_DAY: Final = re.compile(rf",? ?{SAME_DAY}\b", re.IGNORECASE)
_DAILY: Final = Interval(1, "day", text="every day")
_LEAP_CYCLE_US: Final = 1_461 * DAY_US


def change_schedule(
    phrase: str, timing: Timing, job_id: str, now: Instant
) -> tuple[ParsedSchedule, Dialect]:
    """Return a job's schedule after a change, and the dialect in which it is written.

    Raises:
        UnclearPhrase: the phrase is unclear, or a part that it does not mention cannot be kept.
    """
    written = re.sub(r"^cron:?\s+", "", phrase, flags=re.IGNORECASE)
    for dialect in (timing.dialect, Dialect.DEBIAN):
        if not _problem(Timing(written, dialect=dialect)):
            return ParsedSchedule(written), dialect
    phrase, confirmations = _CONFIRMATION.subn("", phrase)
    phrase, same_day = _SAME_DAY.subn("", phrase)
    minutes = shift_minutes(phrase)
    terms = [] if minutes else _terms_of(phrase)
    try:
        change = _ScheduleChange(timing, job_id, now, is_same_day=bool(same_day))
        if minutes:
            return change.shift(minutes), timing.dialect
        if ADDITION.match(phrase):
            return change.add(terms), timing.dialect
        return change.apply(terms, is_confirmed=bool(confirmations)), timing.dialect
    except UnclearPhrase as unclear:
        question = f'the schedule is now "{timing.text}"; {unclear.question}'
        raise UnclearPhrase(question, unclear.choices) from None


def _terms_of(phrase: str) -> list[Term]:
    scanned = scan(ADDITION.sub("", phrase))
    try:
        # A change has no task, so there is no point in asking whether a word belongs to one.
        terms, task = separate_task(scanned, {term.text for term in scanned})
    except UnknownWords as unknown:
        raise with_hint(unknown, phrase) from None
    if task or not terms:
        raise with_hint(unknown_words(" ".join(task) or phrase), phrase)
    return terms


def check_replacement(schedule: str, timing: Timing) -> str:
    """Return a question if a language model's schedule may have lost a part of the job's.

    The model does not see the job, so it writes every day or midnight for what a sentence omits.
    """
    old, new = split_schedule(timing.text, timing.dialect), split_schedule(schedule, Dialect.DEBIAN)
    if old and new:
        is_midnight = {(part.minute, part.hour) for part in new} == {("0", "0")}
        has_fewer_runs = runs_of(new)["times"].number < runs_of(old)["times"].number
        if date_limits(old) <= date_limits(new) and not (has_fewer_runs or is_midnight):
            return ""
    return (
        f'"{schedule}" may drop a part of the current schedule, "{timing.text}"; if it is right, '
        "write that expression in the sentence"
    )


class _ScheduleChange:
    """One change to a job's current schedule."""

    def __init__(self, timing: Timing, job_id: str, now: Instant, *, is_same_day: bool):
        self._is_same_day = is_same_day
        self._timing = timing
        self._job_id = job_id
        self._now = now
        self._local_now = datetime.fromtimestamp(
            now / 1e6, ZoneInfo(find_zone(timing.timezone).name)
        )
        self._schedule = schedule_of(timing._replace(starts_us=None, ends_us=None), job_id)
        self._old = split_schedule(timing.text, timing.dialect, job_id)

    def shift(self, minutes: int) -> ParsedSchedule:
        """Return the schedule with every run moved by a number of minutes."""
        if isinstance(self._schedule, OneTime):
            at = self._schedule.at + minutes * 60 * SECOND_US
            if at <= self._now:
                raise UnclearPhrase("that time has passed", example="tomorrow at 9am")
            return ParsedSchedule(f"@at {datetime.fromtimestamp(at / 1e6, UTC):%Y-%m-%dT%H:%M:%SZ}")
        if not self._old:
            raise UnclearPhrase("it has no times of day to move", example="every day at 9am")
        text = self._join(shift_expressions(self._old, minutes))
        self._require_valid(text)
        return ParsedSchedule(text)

    def add(self, terms: list[Term]) -> ParsedSchedule:
        """Return the schedule with further runs, at the times or on the weekdays in the terms."""
        if not self._old or not all(
            isinstance(term, Time | DayPart | And | Comma)
            or (isinstance(term, Weekdays) and term.is_recurring)
            for term in terms
        ):
            raise UnclearPhrase(ADDITION_HINT if self._old else "write the whole new schedule")
        if {Time, And, Weekdays} <= {*map(type, terms)}:  # "also on Saturdays and at 5pm"
            raise UnclearPhrase(ADDITION_HINT)
        added = self.apply(terms, is_confirmed=True).schedule
        expressions = split_schedule(added, self._timing.dialect, self._job_id)
        text = self._join(combine_expressions(self._old, expressions))
        self._require_valid(text)
        timing = self._timing._replace(text=text, starts_us=None, ends_us=None)
        period = (self._now, self._now + _LEAP_CYCLE_US)
        if schedule_of(timing, self._job_id).count(*period) == self._schedule.count(*period):
            raise UnclearPhrase("it already runs then; name another day or time")
        return ParsedSchedule(text)

    def apply(self, terms: list[Term], *, is_confirmed: bool) -> ParsedSchedule:
        """Return the schedule with the parts that the terms mention replaced."""
        terms = mark_unclear_times(terms, self._minutes_of_day(self._timing.text))
        phrase = Clause(apply_negations(apply_clarifications(terms)))
        if isinstance(self._schedule, OneTime) and _is_date_or_time(phrase):
            return self._move_single_run(terms, self._schedule)
        check_ordinals(phrase, self._old)
        if phrase.has(Descriptor) or is_one_time(phrase):
            self._check_single_run(phrase)
            return build_schedule(terms, self._local_now)
        mentions = [mention_of(term) for term in phrase.terms]
        mentioned = {field for mention in mentions for field in mention.fields}
        if mentioned and has_fixed_start(self._timing.text) and not phrase.has(Interval):
            raise UnclearPhrase("its interval has a fixed start; write the whole new schedule")
        if mentioned and not (self._old or mentioned & TIMES):
            self._old = self._interval_as_cron()
        terms = [
            replace(term, is_recurring=True) if isinstance(term, Weekdays) else term
            for term in (*self._placeholders(phrase, mentioned), *terms)
        ]
        parsed = build_schedule(terms, self._local_now)
        stated = split_schedule(parsed.schedule, Dialect.DEBIAN)
        if not stated:  # @every
            if date_limits(self._old) or has_window(self._old):
                raise UnclearPhrase("that interval cannot keep its days and hours; use another")
            return parsed
        text = self._timing.text
        if mentioned:
            text = self._merge(stated, mentioned | self._implied_fields(phrase, mentions, stated))
        self._require_valid(text)
        after = split_schedule(text, self._timing.dialect, self._job_id)
        check_change(mentions, stated, self._old, after, is_confirmed=is_confirmed)
        if phrase.has(Time) and not mentioned & DAYS and "day" in date_limits(self._old):
            self._check_same_day(text)
        return parsed._replace(schedule=text)

    def _require_valid(self, text: str) -> None:
        if problem := _problem(Timing(text, dialect=self._timing.dialect)):
            raise UnclearPhrase(f'it would become "{text}" ({problem})')

    def _local_time(self, run: OneTime) -> datetime:
        return datetime.fromtimestamp(run.at / 1e6, self._local_now.tzinfo)

    def _minutes_of_day(self, text: str) -> set[int]:
        """Return the local minutes after midnight of a cron or one-time schedule."""
        timing = self._timing._replace(text=text, starts_us=None, ends_us=None)
        if isinstance(schedule := schedule_of(timing, self._job_id), OneTime):
            at = self._local_time(schedule)
            return {at.hour * 60 + at.minute}
        expressions = split_schedule(text, timing.dialect, self._job_id)
        return {minute for values in expressions.values() for minute in minutes_of_day(values)}

    def _check_same_day(self, text: str) -> None:
        if not self._is_same_day:
            check_same_day(self._minutes_of_day(self._timing.text), self._minutes_of_day(text))

    def _move_single_run(self, terms: list[Term], run: OneTime) -> ParsedSchedule:
        """Return a one-time schedule that keeps its date or time unless the terms give one."""
        phrase, at = Clause(terms), self._local_time(run)
        has_date = phrase.has(SingleDate, Months)
        kept: list[Term] = [] if phrase.has(Once) else [Once(text="once")]
        if not has_date:
            kept.append(SingleDate(f"{at:%Y-%m-%d}", text="the current date"))
        if not phrase.has(Time, DayPart, Zone):
            kept.append(Time(Clock(at.hour, at.minute, at.second, "24"), text="the current time"))
        parsed = build_schedule([*kept, *terms], self._local_now)
        if not (has_date or phrase.has(Zone)):
            self._check_same_day(parsed.schedule)
        return parsed

    def _check_single_run(self, phrase: Clause) -> None:
        """Ask before a recurring job runs only once, or a one-time job loses its day."""
        if not isinstance(self._schedule, OneTime):
            if not phrase.has(Descriptor, Once):
                raise UnclearPhrase("should it run only once from now on?", ("once",))
        elif not phrase.has(Descriptor, SingleDate, Delay, Weekdays, MonthDays):
            raise UnclearPhrase("on which day should it run?")

    def _interval_as_cron(self) -> Expressions:
        """Return an expression with the fire times of an `@every` schedule that repeats hourly."""
        times = times_in_each_hour(self._schedule, self._now, self._local_now)
        if times is None:
            raise UnclearPhrase("at which times should it run on these days?")
        (text,) = cron_expressions(Days(), times)
        return {
            days_in_dialect(expression, self._timing.dialect): values
            for expression, values in split_schedule(text, Dialect.DEBIAN).items()
        }

    def _placeholders(self, phrase: Clause, mentioned: set[str]) -> list[Term]:
        """Return the terms that complete a phrase, and those from which it excludes something."""
        terms: list[Term] = [] if mentioned & TIMES else [Time(Clock(12, half="24"), text="noon")]
        stated = [term for term in phrase.terms if not isinstance(term, Excluded)]
        fields = {field for term in stated for field in mention_of(term).fields}
        if "day" in mentioned - fields and "day" in date_limits(self._old):
            terms.append(Weekdays(self._current_weekdays(), text="the current days"))
        elif "day" not in fields and not phrase.has(Interval, Frequency, ClockValues):
            terms.append(_DAILY)
        if "month" in mentioned - fields and "month" in date_limits(self._old):
            first, *others = {values.months for values in self._old.values()}
            if others:
                raise UnclearPhrase("in which months should it run?")
            terms.append(Months(frozenset(values_of(first << 1)), text="the current months"))
        return terms

    def _current_weekdays(self) -> frozenset[int]:
        """Return the days of the week on which the job runs, or ask if it has other days."""
        first, *others = {values.days for values in self._old.values()}
        # Bit 0 is the first day of a month, and a month can begin on each day of the week.
        weekdays = frozenset(kind_shape(kind)[1] for kind in range(KINDS) if first[kind] & 1)
        listed = ",".join(map(str, weekdays))
        if others or not weekdays or parse_fields(f"* * * * {listed}").days != first:
            raise UnclearPhrase("on which days should it run?")
        return weekdays

    def _implied_fields(
        self, phrase: Clause, mentions: list[Mention], new: Expressions
    ) -> set[str]:
        """Return the fields that must change together with those that a phrase mentions."""
        if not self._old:
            return {*TIMES, *DAYS}
        implied, old = set[str](), self._old.values()
        units = {mention.unit for mention in mentions if mention.unit}
        if not (units or phrase.has(Time)):
            return implied
        # "at 9am" replaces "every 10 minutes", so the smaller fields that repeated must change too.
        if any(values.seconds.bit_count() > 1 for values in old):
            implied.add("second")
        if "second" in units or any(values.minutes.bit_count() > 1 for values in old):
            implied.add("minute")
        if len({expression.minute for expression in self._old}) > 1:
            implied.add("minute")
        if not units or phrase.has(Time, WindowStart, BusinessHours):
            return implied
        is_all_day = {expression.hour for expression in new} == {"*"}
        is_stepped = any("/" in expression.hour for expression in self._old)
        has_hours = any(
            isinstance(term, ClockValues) and term.unit == "hour" for term in phrase.terms
        )
        if units & {"second", "minute"} and has_minute_range(self._old):
            raise UnclearPhrase("between which times should it run?", ("from 0:00 to 23:59",))
        # "every 5 minutes" replaces a single time of day, but may or may not keep a range of hours.
        if not has_window(self._old):
            implied.add("hour")
        elif not has_hours and ("hour" in units or is_stepped or not is_all_day):
            raise UnclearPhrase("between which times should it run?", ("from 0:00 to 23:59",))
        return implied

    def _merge(self, new: Expressions, replaced: set[str]) -> str:
        """Copy the replaced fields of the new expressions into each of the current ones."""
        varying = {
            name
            for name in Expression._fields
            if len({getattr(old, name) for old in self._old}) > 1
        }
        if varying & (replaced - TIMES) and varying - replaced:
            raise UnclearPhrase("which of its parts should change? Write the whole new schedule")
        dialect = self._timing.dialect
        merged = [
            old._replace(**{name: getattr(part, name) for name in replaced})
            for old in self._old or [Expression()]
            for part in (days_in_dialect(expression, dialect) for expression in new)
        ]
        return self._join(merged)

    def _join(self, expressions: list[Expression]) -> str:
        is_wrapped = self._timing.text.startswith("cron(")
        return join_schedule(expressions, self._timing.dialect, is_wrapped=is_wrapped)


def _is_date_or_time(phrase: Clause) -> bool:
    """Return whether a phrase only gives a date, a time of day or both, without repetition."""
    kinds = (Time, DayPart, Zone, Once, Comma, SingleDate, Months, MonthDays)
    return (
        all(isinstance(term, kinds) and "every" not in term.text for term in phrase.terms)
        and phrase.has(Months) == phrase.has(MonthDays)
        and phrase.has(Time, SingleDate, Months)
    )


def _problem(timing: Timing) -> str:
    """Return why a schedule is invalid, or "" if it is valid."""
    try:
        schedule_of(timing)
    except InvalidDocument as error:
        return error.problems[0].reason
    return ""
