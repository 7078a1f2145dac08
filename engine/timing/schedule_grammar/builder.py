"""Builds a schedule from the terms of a phrase, and fails if any term is left unused."""

from __future__ import annotations

import re
from collections.abc import Sequence
from datetime import UTC, date, datetime, time, timedelta
from zoneinfo import ZoneInfo

from engine.timing.parse import REBOOT
from engine.timing.schedule_grammar.clarifications import apply_clarifications
from engine.timing.schedule_grammar.clauses import Clause
from engine.timing.schedule_grammar.dates import resolve_date, resolve_upcoming_date
from engine.timing.schedule_grammar.day_intervals import day_interval_schedule
from engine.timing.schedule_grammar.negation import apply_negations
from engine.timing.schedule_grammar.one_time import is_one_time, one_time_schedule
from engine.timing.schedule_grammar.parsing import ParsedSchedule, UnclearPhrase
from engine.timing.schedule_grammar.patterns import TO
from engine.timing.schedule_grammar.recurring import recurring_schedule
from engine.timing.schedule_grammar.terms import (
    UNIT_SECONDS,
    Descriptor,
    EndDate,
    Excluded,
    Holidays,
    Interval,
    Lifetime,
    MonthDays,
    Months,
    Once,
    StartDate,
    Term,
    Time,
    Weekdays,
    Zone,
)
from engine.timing.time_ranges import add_months


def build_schedule(terms: Sequence[Term], now: datetime) -> ParsedSchedule:
    """Return the schedule that all the terms describe together, or raise `UnclearPhrase`.

    `now` is in the time zone that applies if the terms name none.
    """
    phrase = Clause(apply_negations(apply_clarifications(terms)))
    if descriptor := phrase.take(Descriptor):
        phrase.take(Once, lambda _: descriptor.schedule == REBOOT)  # "once, at startup"
        phrase.close()
        return ParsedSchedule(descriptor.schedule)
    _check_open_ranges(terms)
    zone = _take_zone(phrase)
    now = now.astimezone(ZoneInfo(zone)) if zone else now
    if is_one_time(phrase):
        schedule = one_time_schedule(phrase, now)
        return ParsedSchedule(schedule, zone, notes=_midnight_notes(terms, schedule, now))
    starts, ends = _take_bounds(phrase, now)
    holidays = _take_holidays(phrase)
    start = starts.date() if starts else None
    schedule = day_interval_schedule(phrase, start, now) or recurring_schedule(phrase, start)
    has_end_date = any(isinstance(term, EndDate) for term in terms)
    notes = (f"The job does not run from {ends:%Y-%m-%d} on.",) if has_end_date else ()
    return ParsedSchedule(
        schedule, zone, _timestamp(starts), _timestamp(ends), holidays, notes=notes
    )


def _check_open_ranges(terms: Sequence[Term]) -> None:
    """Ask about "from Monday" without an end, which does not mean "on Mondays"."""
    for term in terms:
        is_range = isinstance(term, Weekdays | MonthDays | Months) and term.text.startswith("from ")
        if is_range and not re.search(TO, term.text):
            raise UnclearPhrase(
                f'what does "{term.text}" mean? Add the end of the range, or use "starting" for '
                "a start date",
                example="every day at 9am starting Monday",
            )


def _midnight_notes(terms: Sequence[Term], schedule: str, now: datetime) -> tuple[str, ...]:
    """Say which midnight a one-time job runs at, since a day has one at each end."""
    moment = datetime.fromisoformat(schedule.removeprefix("@at ")).astimezone(now.tzinfo)
    if moment.time() != time() or not any(isinstance(term, Time) for term in terms):
        return ()
    return (f"The job runs at the midnight with which {moment:%A, %Y-%m-%d} begins.",)


def _take_zone(phrase: Clause) -> str:
    zones = set[tuple[str, ...]]()
    while zone := phrase.take(Zone):
        if len(zone.names) > 1:
            raise UnclearPhrase(f"which time zone is {zone.text.upper()}?", zone.names)
        zones.add(zone.names)
    if len(zones) > 1:
        raise UnclearPhrase(
            "a job has one time zone; create a separate job for each",
            example="every day at 9am Berlin time",
        )
    return zones.pop()[0] if zones else ""


def _take_holidays(phrase: Clause) -> str | None:
    match phrase.take_exclusion(Holidays):
        case Excluded((Holidays(country),)):
            return country
    return None


def _take_bounds(phrase: Clause, now: datetime) -> tuple[datetime | None, datetime | None]:
    """Return when the schedule starts, and the first moment after its end."""

    def midnight(day: date) -> datetime:
        return datetime.combine(day, time(), now.tzinfo)

    starts = ends = None
    if start := phrase.take(StartDate):
        first_day = resolve_upcoming_date(start.date, now.date())
        starts = midnight(first_day + timedelta(days=start.is_excluded))
    first = starts or now
    if end := phrase.take(EndDate):
        # One phrase gave both dates, as a period that should repeat every year.
        if start and start.text == end.text and Interval(1, "year") in phrase.terms:
            raise UnclearPhrase(
                "a period that repeats every year must consist of whole months",
                example="every day at 9am from March to May",
            )
        last_day = resolve_date(end.date, max(first, now).date())
        # Without a start, an end date that has no year is its next occurrence.
        if not start and last_day.year > now.year:
            last_day = resolve_upcoming_date(end.date, now.date())
        # The start has passed this year but the end has not, so the user may mean either year.
        if first.year > now.year and last_day != resolve_date(end.date, now.date()):
            raise UnclearPhrase(
                "in which year does the period begin? Add the years to its dates",
                example="every day at 9am from 1 March 2099 to 15 May 2099",
            )
        ends = midnight(last_day + timedelta(days=not end.is_excluded))
    elif lifetime := phrase.take(Lifetime):
        # Months and years differ in length, so they are counted on the calendar.
        if lifetime.unit in UNIT_SECONDS:
            ends = first + timedelta(seconds=lifetime.count * UNIT_SECONDS[lifetime.unit])
        else:
            months = lifetime.count * (12 if lifetime.unit == "year" else 1)
            ends = midnight(add_months(first.date(), months))
    if ends and ends <= max(first, now):
        raise UnclearPhrase(
            "the schedule ends before its first run; choose a later end date",
            example="every day at 9am for 2 weeks",
        )
    return starts, ends


def _timestamp(moment: datetime | None) -> str:
    return f"{moment.astimezone(UTC):%Y-%m-%dT%H:%M:%SZ}" if moment else ""
