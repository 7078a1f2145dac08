"""Parses and formats calendar documents, as used by the REST API, YAML and the CLI."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from datetime import date
from typing import Annotated, Any, Final

from msgspec import UNSET
from pydantic import AfterValidator, BeforeValidator

from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.english import CRON_WEEKDAYS
from engine.model.calendar import NAME, WEEKDAYS, Calendar, iso_date
from engine.model.jobs.job import Document
from engine.model.validation.document_model import (
    NO_DEFAULT,
    DocumentModel,
    Problems,
)
from engine.model.validation.field_types import (
    Text,
    WrittenLike,
    invalid_value,
    matching,
    read_items,
    text_limit,
)
from engine.model.validation.hints import match_spelling, one_of, shown
from engine.model.validation.names import NAME as NAMESPACE_NAME

_READ_ONLY: Final = (
    *("closed", "spans", "through", "events", "warnings"),
    *("version", "updated_at", "updated_by", "jobs"),
)
_NAME_HINT: Final = "1 to 64 lower-case letters, digits, - and _, e.g. de-berlin"
_COUNTRY: Final = re.compile(r"[A-Za-z]{2}")
_SUBDIVISION: Final = re.compile(r"\s*[\w .'-]{1,64}\s*")
_SUBDIVISION_HINT: Final = "an ISO 3166-2 code without the country prefix, such as BY"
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


def _read_list(value: Any, read: Callable[[Any], Any], example: str) -> tuple[Any, ...]:
    """Read the distinct entries of a list, and sort them."""
    if not isinstance(value, list | tuple):
        raise invalid_value(f"{shown(value)} is not a list", example)
    if len(value) > limits.CALENDAR_DATES.maximum:
        reason = f"has more than {limits.CALENDAR_DATES.maximum} entries"
        raise invalid_value(reason, "a recurring event in ics instead")
    return tuple(sorted({*read_items([*value], read)}))


def _read_weekday(value: Any) -> int:
    name = match_spelling(value, _DAYS) if isinstance(value, str) else value
    if name not in _DAYS:
        raise invalid_value(f"{shown(value)} is not a day of the week", one_of(name, WEEKDAYS))
    return _DAYS.index(name) % len(WEEKDAYS)


def _read_weekend(value: Any) -> tuple[int, ...]:
    weekdays = _read_list(value, _read_weekday, '["SAT", "SUN"]')
    if len(weekdays) == len(WEEKDAYS):
        raise invalid_value("leaves no day of the week open", "six days at most")
    return weekdays


def _read_date(value: Any) -> str:
    """Read a date in one of the accepted formats, and return it in ISO form."""
    text = str(value) if isinstance(value, str | int) else ""
    for shape in _DATES:
        if match := shape.fullmatch(text):
            with suppress(ValueError):
                return date(int(match["year"]), int(match["month"]), int(match["day"])).isoformat()
    hint = "a day that exists, as text such as 2026-12-24"
    raise invalid_value(f"{shown(value)} is not a date", hint)


def _read_dates(value: Any) -> tuple[str, ...]:
    return _read_list(value, _read_date, '["2026-12-24"]')


class CalendarRequest(DocumentModel):
    """The user-editable fields of a business calendar."""

    REQUIRED = ("name",)
    READ_ONLY = frozenset(_READ_ONLY)

    name: Annotated[str, matching(NAME, "a name", _NAME_HINT)] = ""
    namespace: Annotated[str, matching(NAMESPACE_NAME, "a name", "such as billing"), NO_DEFAULT] = (
        ""
    )
    """The namespace that manages and uses the calendar, or "" for all. If omitted, it is kept."""
    description: Text = ""
    weekend: Annotated[tuple[int, ...], BeforeValidator(_read_weekend), WrittenLike(list[str])] = ()
    """Days of the week that are always closed, such as SAT."""
    country: Annotated[
        str,
        matching(_COUNTRY, "a country", "a two-letter ISO 3166 code, such as DE"),
        AfterValidator(str.upper),
    ] = ""
    """Country whose public holidays are closed days, as an ISO 3166 alpha-2 code."""
    subdivision: Annotated[
        str,
        matching(_SUBDIVISION, "a state or region code", _SUBDIVISION_HINT),
        AfterValidator(str.strip),
    ] = ""
    """State or province of the country whose public holidays are also closed days."""
    dates: Annotated[tuple[str, ...], BeforeValidator(_read_dates)] = ()
    """Additional closed days, as ISO dates."""
    open_dates: Annotated[tuple[str, ...], BeforeValidator(_read_dates)] = ()
    """Days that are open even if a weekend or holiday would close them."""
    ics: Annotated[str, text_limit(limits.CALENDAR_FILE.maximum)] = ""
    """Closures in iCalendar format. All-day events close whole days, and timed events close time
    ranges.
    """


def parse_calendar(document: Mapping[str, Any]) -> Calendar:
    """Parse a calendar document, without resolving the days that it closes.

    Raises:
        InvalidDocument: the document is invalid, with a field path, reason and hint for each error.
    """
    problems = Problems()
    calendar = problems.read(CalendarRequest, document)
    if not calendar.name:
        problems.add("name", "is missing", _NAME_HINT)
    for text in sorted({*calendar.dates} & {*calendar.open_dates}):
        hint = "the date in only one of dates and open_dates"
        problems.add("open_dates", f"{text} is listed in dates as well", hint)
    if calendar.subdivision and not document.get("country"):
        problems.add("subdivision", "has no country", "country: DE")
    problems.raise_if_any()
    namespace = calendar.namespace if "namespace" in document else UNSET
    return calendar.to_stored(Calendar, namespace=namespace)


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
