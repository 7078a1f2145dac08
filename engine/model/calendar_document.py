"""Parses and formats calendar documents, as used by the REST API, YAML and the CLI."""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import date
from typing import Any, Final

from msgspec import UNSET

from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.english import CRON_WEEKDAYS
from engine.core.errors import InvalidDocument, Problem
from engine.model.calendar import NAME, WEEKDAYS, Calendar, iso_date
from engine.model.jobs.job import Document
from engine.model.validation.reader import NAME as NAMESPACE_NAME
from engine.model.validation.reader import Reader, match_spelling, one_of, shown

_READ_ONLY: Final = (
    *("closed", "spans", "through", "events", "warnings"),
    *("version", "updated_at", "updated_by", "jobs"),
)
_COUNTRY: Final = re.compile(r"[A-Z]{2}")
_SUBDIVISION: Final = re.compile(r"[\w .'-]{1,64}")
_DAYS: Final = (*WEEKDAYS, *CRON_WEEKDAYS)
_DATES: Final = tuple(
    re.compile(rf"\s*{day}(?:[ T]0?0:00(?::00(?:\.0+)?)?)?\s*")
    for day in (
        r"(?P<year>[0-9]{4})([-/.])(?P<month>[0-9]{1,2})\2(?P<day>[0-9]{1,2})",
        r"(?P<year>[0-9]{4})(?P<month>[0-9]{2})(?P<day>[0-9]{2})",
        r"(?P<day>[0-9]{1,2})\.(?P<month>[0-9]{1,2})\.(?P<year>[0-9]{4})",
    )
)
"""Unambiguous date formats that programs and spreadsheets commonly write."""


def parse_calendar(document: Mapping[str, Any]) -> Calendar:
    """Parse a calendar document, without resolving the days that it closes.

    Raises:
        InvalidDocument: the document is invalid, with a field path, reason and hint for each error.
    """
    problems: list[Problem] = []
    reader = Reader(document, "", problems)
    name = reader.text("name")
    if not NAME.fullmatch(name) and not any(problem.field == "name" for problem in problems):
        reason = f"{shown(name)} is not a name" if name else "is missing"
        reader.add_problem(
            "name", reason, "1 to 64 lower-case letters, digits, - and _, e.g. de-berlin"
        )
    dates, open_dates = _dates(reader, "dates"), _dates(reader, "open_dates")
    for text in sorted({*dates} & {*open_dates}):
        reader.add_problem(
            "open_dates",
            f"{text} is listed in dates as well",
            "the date in only one of dates and open_dates",
        )
    if (namespace := reader.text("namespace")) and not NAMESPACE_NAME.fullmatch(namespace):
        reader.add_problem("namespace", f"{shown(namespace)} is not a name", "such as billing")
    calendar = Calendar(
        namespace=namespace if "namespace" in document else UNSET,
        name=name or "-",
        description=reader.text("description"),
        weekend=_weekend(reader),
        country=_country(reader),
        subdivision=_subdivision(reader),
        dates=dates,
        open_dates=open_dates,
        ics=reader.text("ics", most=limits.CALENDAR_FILE.maximum),
    )
    reader.close(ignored=_READ_ONLY)
    InvalidDocument.raise_if_any(problems)
    return calendar


def calendar_document(calendar: Calendar) -> Document:
    """Return a calendar as it appears in API responses.

    `to` is the last closed day, and `until` is the first moment that is open again.
    """
    return {
        "name": calendar.name,
        **({"namespace": calendar.namespace} if calendar.namespace else {}),
        "description": calendar.description,
        # List the days in the usual order, with Sunday last.
        "weekend": [WEEKDAYS[day] for day in sorted(calendar.weekend, key=lambda day: day or 7)],
        "country": calendar.country,
        "subdivision": calendar.subdivision,
        "dates": list(calendar.dates),
        "open_dates": list(calendar.open_dates),
        "ics": calendar.ics,
        "closed": [
            {
                "from": iso_date(closed_range.first_day),
                "to": iso_date(closed_range.last_day),
                "label": closed_range.label,
            }
            for closed_range in calendar.closed
        ],
        "spans": [
            {"from": rfc3339(span.from_us), "until": rfc3339(span.until_us), "label": span.label}
            for span in calendar.spans
        ],
        "through": calendar.known_through or None,
        "version": calendar.version,
        "updated_at": rfc3339(calendar.updated_at or None),
        "updated_by": calendar.updated_by,
    }


def _weekend(reader: Reader) -> tuple[int, ...]:
    weekdays = set()
    for index, value in enumerate(_list(reader, "weekend", '["SAT", "SUN"]')):
        name = match_spelling(value, _DAYS) if isinstance(value, str) else value
        if name in _DAYS:
            weekdays.add(_DAYS.index(name) % len(WEEKDAYS))
        else:
            reason = f"{shown(value)} is not a day of the week"
            reader.add_problem(f"weekend[{index}]", reason, one_of(name, WEEKDAYS))
    if len(weekdays) == len(WEEKDAYS):
        reader.add_problem("weekend", "leaves no day of the week open", "six days at most")
    return tuple(sorted(weekdays))


def _country(reader: Reader) -> str:
    country = reader.text("country").upper()
    if country and not _COUNTRY.fullmatch(country):
        reason = f"{shown(country)} is not a country"
        reader.add_problem("country", reason, "a two-letter ISO 3166 code, such as DE")
    return country


def _subdivision(reader: Reader) -> str:
    subdivision = reader.text("subdivision").strip()
    if subdivision and not _SUBDIVISION.fullmatch(subdivision):
        reason = f"{shown(subdivision)} is not a state or region code"
        reader.add_problem(
            "subdivision", reason, "an ISO 3166-2 code without the country prefix, such as BY"
        )
    elif subdivision and not reader.document.get("country"):
        reader.add_problem("subdivision", "has no country", "country: DE")
    return subdivision


def _dates(reader: Reader, key: str) -> tuple[str, ...]:
    dates = set()
    for index, value in enumerate(_list(reader, key, '["2026-12-24"]')):
        try:
            dates.add(_date(value).isoformat())
        except ValueError:
            hint = "a day that exists, as text such as 2026-12-24"
            reader.add_problem(f"{key}[{index}]", f"{shown(value)} is not a date", hint)
    return tuple(sorted(dates))


def _date(value: object) -> date:
    """Parse a date in one of the accepted formats.

    Raises:
        ValueError: the value is not a date, or is ambiguous.
    """
    text = str(value) if isinstance(value, str | int) else ""
    match = next((candidate for shape in _DATES if (candidate := shape.fullmatch(text))), None)
    if match is None:
        raise ValueError(text)
    return date(int(match["year"]), int(match["month"]), int(match["day"]))


def _list(reader: Reader, key: str, example: str) -> list[object]:
    value = reader.take(key)
    if value is None:
        return []
    if not isinstance(value, list | tuple):
        reader.add_problem(key, f"{shown(value)} is not a list", example)
        return []
    if len(value) > limits.CALENDAR_DATES.maximum:
        reader.add_problem(
            key,
            f"has more than {limits.CALENDAR_DATES.maximum} entries",
            "a recurring event in ics instead",
        )
        return []
    return list(value)
