"""Computes a calendar's closed days and times from public holidays and iCalendar events.

Holidays come from the `holidays` package. Events are parsed by `icalendar` and expanded by
`recurring-ical-events`. The result is stored with the calendar, so nodes do not need the same
versions of these packages.
"""

from __future__ import annotations

import re
import warnings
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, tzinfo
from difflib import get_close_matches
from functools import lru_cache
from textwrap import dedent
from threading import Lock
from typing import Final, NamedTuple
from zoneinfo import ZoneInfo

import holidays
import icalendar
import recurring_ical_events
from holidays.registry import COUNTRIES
from icalendar.timezone import tzp

from app.features.calendars.recurrence import PER_DAY_MAX, can_match, per_day, rules_of, steps_of
from app.formats.text import lines
from engine.core import limits
from engine.core.clock import DAY_US, from_datetime
from engine.core.errors import InvalidDocument, Problem
from engine.model.calendar import Calendar, ClosedDay, ClosedSpan
from engine.model.validation.hints import one_of
from engine.timing.zones import find_zone

STEPS_MAX: Final = 2_000_000
"""Limit on the work of expanding one calendar's events. A step is one period of a rule."""

_STEPS_PER_OCCURRENCE: Final = 20
_PROBLEMS_MAX: Final = 20
_YEAR_FIRST: Final = 1970
_LABEL_MAX: Final = 200
_LANGUAGE: Final = "en_US"
_EPOCH: Final = date(1970, 1, 1)
_MOMENTS: Final = ("DTSTART", "DTEND", "RECURRENCE-ID")
_COUNTRY_ALIASES: Final = {"UK": "GB", "EL": "GR"}  # the codes that the European Union uses
_BLANK_ENDS: Final = re.compile(r"[ \t]+(?=\r\n(?![ \t])|\Z)")
_PARSE_LOCK: Final = Lock()  # icalendar stores a file's time zones in process-wide state


class Country(NamedTuple):
    """A country with known holidays, and the codes of subdivisions that have their own."""

    code: str
    name: str
    subdivisions: tuple[str, ...]


@dataclass
class Events:
    """The closures of an iCalendar file's events in a range of years.

    Attributes:
        total: the number of events. A recurring event and its overrides count once.
        ignored: the number of events that close nothing, by reason.
        single_days: the last day of each all-day event that does not recur.
        steps: the work that the expansion took.
    """

    total: int
    days: set[ClosedDay] = field(default_factory=set)
    spans: set[ClosedSpan] = field(default_factory=set)
    ignored: Counter[str] = field(default_factory=Counter)
    single_days: set[int] = field(default_factory=set)
    steps: int = 0

    @property
    def last_day(self) -> int | None:
        """The last day that an event closes, wholly or in part."""
        ends = [(span.until_us - 1) // DAY_US for span in self.spans]
        return max([*ends, *(day.last_day for day in self.days)], default=None)

    def count_steps(self, steps: int) -> None:
        """Add to the work done, and raise `InvalidDocument` if it exceeds the limit."""
        self.steps += steps
        if self.steps > STEPS_MAX:
            hint = "use fewer recurring events, or ones that begin later or repeat less often"
            raise _ics_error("has too many recurrences to expand", hint)


def countries() -> list[Country]:
    """Return the countries whose public holidays are known, sorted by name."""
    names = {codes[1]: name.replace("_", " ").title() for name, codes in COUNTRIES.items()}
    supported = holidays.list_supported_countries(include_aliases=False)
    result = [
        Country(code, names.get(code, code), tuple(parts)) for code, parts in supported.items()
    ]
    return sorted(result, key=lambda country: country.name)


def resolve(calendar: Calendar, first_year: int, last_year: int, zone: str) -> Calendar:
    """Return the calendar with its closed days and times computed for a range of years.

    Both `first_year` and `last_year` are included. `zone` is the cluster's time zone.

    Raises:
        InvalidDocument: with a problem for each error in "country", "subdivision" and "ics".
    """
    problems: list[Problem] = []
    days: set[ClosedDay] = set()
    try:
        days.update(_holidays(calendar, first_year, last_year))
    except InvalidDocument as error:
        problems += error.problems
    try:
        events = read_events(calendar.ics, first_year, last_year, zone)
    except InvalidDocument as error:
        problems += error.problems
    InvalidDocument.raise_if_any(problems)
    return replace(
        calendar,
        closed=tuple(sorted(days | events.days)),
        spans=tuple(sorted(events.spans)),
        through_year=last_year,
    )


# ---- holidays -----------------------------------------------------------------------------------


def _holidays(calendar: Calendar, first_year: int, last_year: int) -> list[ClosedDay]:
    if not calendar.country:
        return []
    by_code = {country.code: country for country in countries()}
    country = by_code.get(calendar.country)
    if country is None:
        letter = calendar.country[0]
        alike = [
            f"{candidate.code} ({candidate.name})"
            for candidate in by_code.values()
            if candidate.code[0] == letter
        ]
        slip = by_code.get(_COUNTRY_ALIASES.get(calendar.country, ""))
        near = f"did you mean {slip.code}?" if slip else "one of " + ", ".join(sorted(alike))
        reason = f"the holidays of {calendar.country} are not known"
        raise InvalidDocument([Problem("country", reason, near)])
    if calendar.subdivision and calendar.subdivision not in country.subdivisions:
        reason = f"{country.name} has no subdivision {calendar.subdivision!r} with its own holidays"
        raise InvalidDocument(
            [Problem("subdivision", reason, _subdivision_hint(country, calendar))]
        )
    with warnings.catch_warnings():
        # Some countries' movable holidays are only known for some years. Other years stay open.
        warnings.simplefilter("ignore")
        spoken = holidays.country_holidays(country.code).supported_languages
        holiday_names = holidays.country_holidays(
            country.code,
            subdiv=calendar.subdivision or None,
            years=range(first_year, last_year + 1),
            # The default would be the machine's locale.
            language=_LANGUAGE if _LANGUAGE in spoken else None,
        )
    days = (((day - _EPOCH).days, label) for day, label in holiday_names.items())
    return [ClosedDay(day, day, label[:_LABEL_MAX]) for day, label in days]


def _subdivision_hint(country: Country, calendar: Calendar) -> str:
    if not country.subdivisions:
        return "leave it out"
    aliases = holidays.country_holidays(country.code).get_subdivision_aliases()
    names = {alias: code for code, alias_names in aliases.items() for alias in (code, *alias_names)}
    return _closest_code_hint(
        calendar.subdivision, names | {code: code for code in country.subdivisions}
    )


def _closest_code_hint(text: str, names: dict[str, str]) -> str:
    """Return a hint with the codes closest to a mistyped name or code, or with all codes."""
    by_letters = {name.casefold(): code for name, code in names.items()}
    if code := by_letters.get(text.casefold()):
        return f"write {code}"
    close = get_close_matches(text.casefold(), by_letters, n=3)
    if close:
        return "did you mean " + " or ".join(dict.fromkeys(by_letters[name] for name in close))
    return one_of("", sorted(set(names.values())))


# ---- events -------------------------------------------------------------------------------------


@lru_cache(maxsize=16)
def read_events(ics: str, first_year: int, last_year: int, zone: str) -> Events:
    """Return what an iCalendar file's events close. The result is cached, so do not modify it.

    A floating time is read in the zone that X-WR-TIMEZONE names, or else in `zone`.

    Raises:
        InvalidDocument: the file is invalid, or exceeds a limit.
    """
    all_series = _series(ics) if ics.strip() else []
    events = Events(len(all_series))
    years, local_zone = range(first_year, last_year + 1), ZoneInfo(find_zone(zone).name)
    for event in (event for series in all_series for event in series.walk("VEVENT")):
        start = event.decoded("DTSTART")
        events.count_steps(sum(steps_of(rule, start, last_year) for rule in rules_of(event)))
    for series in all_series:
        revisions = [event for event in series.walk("VEVENT") if "RECURRENCE-ID" not in event]
        if len(dates := {event.decoded("DTSTART") for event in revisions}) > 1:
            events.total += len(dates) - 1
            events.ignored["replaced by a later revision with the same UID"] += len(dates) - 1
        is_recurring = _keep_matching_rules(series, last_year)
        reason, closes = f"outside the years {first_year} to {last_year}", False
        for occurrence in _occurrences(series, years, is_recurring):
            events.count_steps(_STEPS_PER_OCCURRENCE)
            closed = _closure_of(occurrence, local_zone)
            if isinstance(closed, str):
                reason = closed
            elif isinstance(closed, ClosedSpan):
                closes = True
                events.spans.add(closed)
            elif _overlaps_years(closed, first_year, last_year):
                closes = True
                events.days.add(closed)
                if not is_recurring:
                    events.single_days.add(closed.last_day)
            if len(events.days) + len(events.spans) > (most := limits.CALENDAR_CLOSURES.maximum):
                reason = f"closes more than {most:,} times from {first_year} to {last_year}"
                raise _ics_error(reason, "use fewer events, or events that repeat less often")
        if not closes:
            events.ignored[reason] += 1
    return events


def _keep_matching_rules(series: icalendar.Calendar, last_year: int) -> bool:
    """Remove the recurrence rules that never match from a series, and return if any remain."""
    is_recurring = False
    for event in series.walk("VEVENT"):
        start, rules = event.decoded("DTSTART"), rules_of(event)
        event.pop("RRULE", None)
        for rule in rules:
            if can_match(rule, start, last_year):
                event.add("RRULE", rule)
                is_recurring = True
    return is_recurring


def _series(ics: str) -> list[icalendar.Calendar]:
    """Split an iCalendar file into one calendar per event, including its overrides."""
    # Normalize classic Mac line endings. Trailing blanks only matter on folded lines.
    text = "\n".join(lines(ics))
    if text.lstrip("\n").startswith((" ", "\t")):
        text = dedent(text)  # pasted from YAML or an email, with every line indented
    ics = _BLANK_ENDS.sub("", text.replace("\n", "\r\n"))
    with _PARSE_LOCK:
        tzp.use_default()
        try:
            calendars = icalendar.Calendar.from_ical(ics, multiple=True)
        except (ValueError, IndexError, KeyError) as error:
            reason = f"is not iCalendar: {str(error).splitlines()[0][:_LABEL_MAX]}"
            raise _ics_error(reason, "BEGIN:VCALENDAR ... END:VCALENDAR") from None
    begun = sum(line.strip().upper() == "BEGIN:VCALENDAR" for line in ics.splitlines())
    if len(calendars) < begun:
        raise _ics_error("is not iCalendar: the text is cut off", "add END:VCALENDAR at the end")
    problems: list[Problem] = []
    series: dict[tuple[int, str, int], icalendar.Calendar] = {}
    starts: dict[tuple[int, str, str], dict[str, int]] = {}
    for number, calendar in enumerate(calendars):
        if not isinstance(calendar, icalendar.Calendar):
            raise _ics_error("is not iCalendar: it has no VCALENDAR", "BEGIN:VCALENDAR")
        _check_zone(calendar)
        for position, event in enumerate(calendar.walk("VEVENT"), 1):
            problems += [
                _event_problem(event, position, message) for message in _event_errors(event)
            ]
            # Some publishers give all events one UID. Only a revision, which has another SEQUENCE,
            # or an override can move an event, so any other start is a separate event.
            uid = str(event.get("UID") or f"\0{position}")
            seen = starts.setdefault((number, uid, str(event.get("SEQUENCE", 0))), {})
            start = str(event.get("DTSTART"))
            key = (
                number,
                uid,
                0 if "RECURRENCE-ID" in event else seen.setdefault(start, len(seen)),
            )
            if key not in series:
                series[key] = icalendar.Calendar()
                if zone := calendar.get("X-WR-TIMEZONE"):
                    series[key].add("X-WR-TIMEZONE", str(zone))
            series[key].add_component(event)
    if problems:
        raise InvalidDocument(problems[:_PROBLEMS_MAX])
    return list(series.values())


def _check_zone(calendar: icalendar.Calendar) -> None:
    """Refuse an unknown X-WR-TIMEZONE, which the library would ignore."""
    if zone := calendar.get("X-WR-TIMEZONE"):
        try:
            find_zone(str(zone))
        except InvalidDocument:
            reason = f"X-WR-TIMEZONE: {str(zone)[:60]!r} is not a known time zone"
            raise _ics_error(reason, "write a name such as Europe/Berlin") from None


def _event_errors(event: icalendar.Component) -> Iterator[str]:
    """Yield the errors in an iCalendar event, before its recurrences are expanded."""
    yield from (f"{name}: {reason}" for name, reason in event.errors)
    if "DTSTART" not in event:
        yield "has no DTSTART"
    if event.errors or "DTSTART" not in event:
        return
    moments: dict[str, date] = {}
    for name in _MOMENTS:
        value = event.get(name)
        if value is None:
            continue
        if not isinstance(value, icalendar.vDDDTypes) or not isinstance(value.dt, date):
            yield f"{name}: is not a single date or time"
            return
        moments[name] = value.dt
        zone = value.params.get("TZID")
        if zone and isinstance(value.dt, datetime) and value.dt.tzinfo is None:
            yield f"{name}: {str(zone)[:60]!r} is not a known time zone, nor defined by a VTIMEZONE"
    if moments["DTSTART"].year < _YEAR_FIRST:
        yield f"begins before {_YEAR_FIRST}, the earliest year from which events can be repeated"
    if "DTEND" in moments and _moment(moments["DTEND"], UTC) < _moment(moments["DTSTART"], UTC):
        yield "ends before it begins"
    if any(per_day(rule) > PER_DAY_MAX for rule in rules_of(event)):
        yield "recurs more often than once an hour"


def _occurrences(
    series: icalendar.Calendar, years: range, is_recurring: bool
) -> Iterator[icalendar.Event]:
    """Yield a series' occurrences, some of them twice.

    A recurring series is expanded year by year, so that the caller can stop at a limit.
    """
    step = 1 if is_recurring else len(years)
    try:
        query = recurring_ical_events.of(series)
        for year in years[::step]:
            yield from query.between(date(year, 1, 1), date(year + step, 1, 1))
    except (ValueError, KeyError, TypeError, OverflowError, AttributeError) as error:
        event = series.walk("VEVENT")[0]
        raise InvalidDocument([_event_problem(event, 0, str(error).strip("'\""))]) from None


def _closure_of(event: icalendar.Event, zone: tzinfo) -> ClosedDay | ClosedSpan | str:
    """Return what an occurrence closes, or the reason why it closes nothing.

    All-day events count even if they are marked as free, because holiday calendars mark theirs so.
    """
    if str(event.get("STATUS", "")).upper() == "CANCELLED":
        return "cancelled"
    start, end = event.start, event.end
    label = _label(event)
    if not isinstance(start, datetime):
        first, last = (start - _EPOCH).days, (_day(end) - _EPOCH).days - 1
        return ClosedDay(first, max(first, last), label)
    if str(event.get("TRANSP", "")).upper() == "TRANSPARENT":
        return "marked as free"
    since, until = _moment(start, zone), _moment(end, zone)
    return ClosedSpan(since, until, label) if since < until else "without a duration"


def _overlaps_years(closed: ClosedDay, first_year: int, last_year: int) -> bool:
    first, after = ((date(year, 1, 1) - _EPOCH).days for year in (first_year, last_year + 1))
    return closed.last_day >= first and closed.first_day < after


def _moment(moment: date, zone: tzinfo) -> int:
    if not isinstance(moment, datetime):
        moment = datetime(moment.year, moment.month, moment.day, tzinfo=zone)
    return from_datetime(moment if moment.tzinfo else moment.replace(tzinfo=zone))


def _day(moment: date) -> date:
    return moment.date() if isinstance(moment, datetime) else moment


def _label(event: icalendar.Component) -> str:
    return str(event.get("SUMMARY") or event.get("UID") or "")[:_LABEL_MAX]


def _event_problem(event: icalendar.Component, position: int, message: str) -> Problem:
    label = _label(event)[:60]
    name = f"event {label!r}" if label else f"event {position}"
    return Problem("ics", f"{name}: {message[:_LABEL_MAX]}", "fix or remove the event")


def _ics_error(reason: str, hint: str) -> InvalidDocument:
    return InvalidDocument([Problem("ics", reason, hint)])
